// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// A server plays the scripts of one case on loopback, and records the requests.
type server struct {
	testCase
	listener    net.Listener
	port        int
	connections sync.WaitGroup
	lock        sync.Mutex
	requests    []string
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// certificate is self-signed, has expired, and names nobody.
func certificate(key crypto.Signer, usage x509.KeyUsage) []tls.Certificate {
	template := &x509.Certificate{KeyUsage: usage, NotBefore: time.Unix(0, 0), NotAfter: time.Unix(1, 0)}
	der := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	return []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}
}

// hugeKey is an RSA key beyond Go's limit. Its exponent is 1, so that a signature is only the padded SHA-256 digest.
type hugeKey struct{}

const hugeKeyBytes = 1032

func (hugeKey) Public() crypto.PublicKey {
	return &rsa.PublicKey{N: new(big.Int).SetBytes(bytes.Repeat([]byte{0xff}, hugeKeyBytes)), E: 1}
}

func (hugeKey) Sign(_ io.Reader, digest []byte, _ crypto.SignerOpts) ([]byte, error) {
	end := append([]byte("\x00\x30\x31\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x01\x05\x00\x04\x20"), digest...)
	return slices.Concat([]byte{0, 1}, bytes.Repeat([]byte{0xff}, hugeKeyBytes-2-len(end)), end), nil
}

var defaultCertificate = certificate(must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)), 0)

func startServer(c testCase) *server {
	s := &server{testCase: c, listener: must(net.Listen("tcp", podIP+":0"))}
	s.port = s.listener.Addr().(*net.TCPAddr).Port
	s.connections.Go(func() {
		for {
			connection, err := s.listener.Accept()
			if err != nil {
				return
			}
			s.connections.Go(func() { s.serve(connection.(*net.TCPConn)) })
		}
	})
	return s
}

// stop returns the requests, once the client has closed its connections.
func (s *server) stop() string {
	s.listener.Close()
	s.connections.Wait()
	return strings.Join(s.requests, "")
}

// record returns the script for the request. The last script repeats.
func (s *server) record(request string, scripts []string) string {
	s.lock.Lock()
	defer s.lock.Unlock()
	s.requests = append(s.requests, request)
	if len(scripts) == 0 {
		scripts = []string{okResponse}
	}
	return strings.ReplaceAll(scripts[min(len(s.requests), len(scripts))-1], "PORT", fmt.Sprint(s.port))
}

func (s *server) serve(raw *net.TCPConn) {
	defer raw.Close()
	raw.SetDeadline(time.Now().Add(2 * time.Minute))
	var connection net.Conn = raw
	request := ""
	if s.tls != nil {
		config := s.tls.Clone()
		if config.Certificates == nil {
			config.Certificates = defaultCertificate
		}
		if s.http2 != nil {
			config.NextProtos = []string{"h2"}
		}
		secure := tls.Server(raw, config)
		if secure.Handshake() != nil {
			return
		}
		state := secure.ConnectionState()
		connection, request = secure, fmt.Sprintf("[name=%s protocol=%s] ", state.ServerName, state.NegotiatedProtocol)
		if state.NegotiatedProtocol == "h2" {
			s.serveHTTP2(secure, request)
			return
		}
	}
	reader := bufio.NewReader(connection)
	if first, _ := reader.Peek(1); string(first) == "\x16" { // a TLS handshake
		io.WriteString(connection, "HTTP/1.0 400 Bad Request\r\n\r\n")
		io.Copy(io.Discard, reader)
		return
	}
	for !strings.HasSuffix(request, "\r\n\r\n") {
		line, err := reader.ReadString('\n')
		if err != nil {
			return
		}
		request += line
	}
	s.play(s.record(request, s.scripts), connection, raw)
}

var scriptStep = regexp.MustCompile(`<[a-z]+>`)

func (s *server) play(script string, connection net.Conn, raw *net.TCPConn) {
	steps := append(scriptStep.FindAllString(script, -1), "<close>")
	for i, text := range scriptStep.Split(script, -1) {
		io.WriteString(connection, text)
		switch steps[i] {
		case "<close>":
			connection.Close()
			return
		case "<drop>":
			return
		case "<reset>":
			raw.SetLinger(0)
			return
		case "<raw>":
			connection = raw
		case "<stall>":
			io.Copy(io.Discard, connection)
		case "<pause>":
			raw.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
			if _, err := connection.Read(make([]byte, 1)); !os.IsTimeout(err) {
				s.record("[the client did not wait]", nil)
			}
			raw.SetReadDeadline(time.Now().Add(2 * time.Minute))
		case "<repeat>":
			more := bytes.Repeat([]byte(text), 1+(64<<10)/len(text))
			for n, err := 0, error(nil); err == nil && n < 32<<20; n += len(more) {
				_, err = connection.Write(more)
			}
			io.Copy(io.Discard, connection)
		}
	}
}

func (s *server) serveHTTP2(connection net.Conn, prefix string) {
	io.ReadFull(connection, make([]byte, len(http2.ClientPreface)))
	framer := http2.NewFramer(connection, connection)
	framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	framer.WriteSettings()
	for {
		frame, err := framer.ReadFrame()
		if err != nil {
			return
		}
		if settings, ok := frame.(*http2.SettingsFrame); ok && !settings.IsAck() {
			framer.WriteSettingsAck()
		}
		headers, ok := frame.(*http2.MetaHeadersFrame)
		if !ok {
			continue
		}
		// Go sends the fields in a random order.
		slices.SortStableFunc(headers.Fields, func(a, b hpack.HeaderField) int { return strings.Compare(a.Name, b.Name) })
		request := prefix
		for _, field := range headers.Fields {
			request += field.Name + ": " + field.Value + "\n"
		}
		for step := range strings.SplitSeq(s.record(request, s.http2), "|") {
			writeFrame(connection, framer, headers.StreamID, step)
		}
	}
}

func writeFrame(connection net.Conn, framer *http2.Framer, stream uint32, step string) {
	step, end := strings.CutSuffix(step, " END")
	switch kind, rest, _ := strings.Cut(step, " "); kind {
	case "HEADERS":
		var block bytes.Buffer
		encoder := hpack.NewEncoder(&block)
		for _, field := range strings.Fields(rest) {
			name, value, _ := strings.Cut(field, "=")
			encoder.WriteField(hpack.HeaderField{Name: name, Value: value})
		}
		framer.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: block.Bytes(), EndHeaders: true, EndStream: end})
	case "DATA":
		framer.WriteData(stream, end, []byte(rest))
	case "RESET":
		framer.WriteRSTStream(stream, http2.ErrCodeInternal)
	case "REFUSE":
		framer.WriteRSTStream(stream, http2.ErrCodeRefusedStream)
	case "GOAWAY":
		framer.WriteGoAway(stream, http2.ErrCodeNo, nil)
	case "CLOSE":
		connection.(*tls.Conn).CloseWrite()
	case "RAW":
		io.WriteString(connection, rest)
	}
}
