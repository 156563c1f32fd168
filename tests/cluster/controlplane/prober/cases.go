// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
)

// A testCase runs as a probe and as a hook, each with and without TLS. It has no expected result but the kubelet's.
type testCase struct {
	name string
	// One script for each request, by default okResponse. A script is the text to send, with PORT for the server's
	// port, and with these steps. After it, the server closes the connection.
	//
	//	<pause>   waits briefly, and records if the client leaves    <stall>  waits until the client leaves
	//	<repeat>  repeats the text since the previous step           <flush>  ends a write
	//	<drop>    closes without a TLS notification                  <reset>  sends a TCP reset
	//	<raw>     sends the rest without TLS
	scripts     []string
	http2       []string    // The same for HTTP/2: frames, separated by "|".
	tls         *tls.Config // The case runs only with TLS.
	plainOnly   bool
	wrongScheme bool // The action has the scheme that the server does not speak.
	timesOut    bool
	host, path  string
	headers     []string // "NAME:VALUE"
}

const (
	status200  = "HTTP/1.1 200 OK\r\n"
	okResponse = status200 + "Content-Length: 2\r\n\r\nok"
	chunked    = status200 + "Transfer-Encoding: chunked\r\n\r\n"
)

var responses = map[string]string{
	"bare LF":                     "HTTP/1.1 200 OK\n\nok\n",
	"bare LF with a length":       "HTTP/1.1 200 OK\nContent-Length: 2\n\nok<stall>",
	"mixed line endings":          "HTTP/1.1 200 OK\nA: b\r\n\nok",
	"bare CR":                     "HTTP/1.1 200 OK\r\rok",
	"small pieces":                "HT<pause>TP/1.1 200 OK\r<pause>\nContent-Length: 2\r\n\r<pause>\no<pause>k",
	"blank line first":            "\r\n" + okResponse,
	"no empty line":               status200,
	"no response":                 "",
	"HTTP/0.9":                    "ok\n",
	"another protocol":            "220 mail.example ESMTP\r\n<stall>",
	"HTTP/1.0":                    "HTTP/1.0 200 OK\r\n\r\nok",
	"HTTP/1.0 ignores chunked":    "HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nok",
	"version 2.0":                 "HTTP/2.0 200 OK\r\n\r\nok",
	"version 2":                   "HTTP/2 200\r\n\r\nok",
	"version in lower case":       "http/1.1 200 OK\r\n\r\nok",
	"no reason":                   "HTTP/1.1 200\r\n\r\nok",
	"spaces before the status":    "HTTP/1.1   200 OK\r\n\r\nok",
	"no space after the status":   "HTTP/1.1 200OK\r\n\r\nok",
	"CR after the status":         "HTTP/1.1 200\r\r\n\r\nok",
	"status 20":                   "HTTP/1.1 20 OK\r\n\r\n",
	"status 099":                  "HTTP/1.1 099 Odd\r\n\r\n",
	"status 204 with a length":    "HTTP/1.1 204 No Content\r\nContent-Length: 5\r\n\r\n<stall>",
	"status 304":                  "HTTP/1.1 304 Not Modified\r\nTransfer-Encoding: chunked\r\n\r\n<stall>",
	"status 399":                  "HTTP/1.1 399 Odd\r\n\r\nbody",
	"status 400":                  "HTTP/1.1 400 Bad Request\r\n\r\nbody",
	"status 999":                  "HTTP/1.1 999 Odd\r\n\r\n",
	"100 first":                   "HTTP/1.1 100 Continue\r\n\r\n<pause>" + okResponse,
	"many 103 first":              strings.Repeat("HTTP/1.1 103 Hints\r\nContent-Length: 7\r\n\r\n", 20) + okResponse,
	"100 alone":                   "HTTP/1.1 100 Continue\r\n\r\n",
	"101":                         "HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n",
	"folded header":               status200 + "Content-Length:\r\n\t2\r\n\r\nok<stall>",
	"folded first header":         status200 + " A: b\r\n\r\nok",
	"header without a colon":      status200 + "healthy\r\n\r\nok",
	"header without a name":       status200 + ": b\r\n\r\nok",
	"space in a header name":      status200 + "Content-Length : 9\r\nA B: c\r\n\r\nok",
	"bracket in a header name":    status200 + "A[]: b\r\n\r\nok",
	"NUL in a header":             status200 + "A: b\x00c\r\n\r\nok",
	"Latin-1 in a header":         status200 + "A: \xe9\r\n\r\nok",
	"header of 2 MB":              status200 + "A: " + strings.Repeat("b", 2<<20) + "\r\n\r\nok",
	"NUL late in a long header":   status200 + "A: " + strings.Repeat("b", 200<<10) + "\x00bbb\r\n\r\nok",
	"long folded header":          status200 + "A: b" + strings.Repeat("\r\n "+strings.Repeat("b", 999), 200) + "\r\n\r\nok",
	"TLS alert":                   "\x15\x03\x01\x00\x02\x02\x0a",
	"endless 103":                 "<flush>HTTP/1.1 103 Hints\r\nLink: " + strings.Repeat("b", 999) + "\r\n\r\n<repeat>",
	"endless header":              status200 + "A: <flush>b<repeat>",
	"length twice":                status200 + "Content-Length: 2\r\ncontent-length:2 \r\n\r\nok",
	"two lengths":                 status200 + "Content-Length: 2\r\nContent-Length: 3\r\n\r\nok!",
	"two spellings of a length":   status200 + "Content-Length: 2\r\nContent-Length: 02\r\n\r\nok",
	"empty length":                status200 + "Content-Length:\r\n\r\nok",
	"negative length":             status200 + "Content-Length: -1\r\n\r\nok",
	"length with a sign":          status200 + "Content-Length: +2\r\n\r\nok",
	"length out of range":         status200 + "Content-Length: 9223372036854775808\r\n\r\nok",
	"body beyond its length":      okResponse + " and more<stall>",
	"short body":                  status200 + "Content-Length: 3\r\n\r\nok",
	"short body of an error":      "HTTP/1.1 500 Error\r\nContent-Length: 3\r\n\r\nno",
	"short body beyond the limit": status200 + "Content-Length: 99999\r\n\r\n" + strings.Repeat("x", 10240) + "<stall>",
	"short body below the limit":  status200 + "Content-Length: 99999\r\n\r\n" + strings.Repeat("x", 10239),
	"slow body":                   status200 + "\r\no<pause>k",
	"endless body":                status200 + "\r\n<flush>x<repeat>",
	"body that is not gzip":       status200 + "Content-Encoding: gzip\r\n\r\nok",
	"chunks":                      chunked + "1;a=b\r\no\r\n00A \r\n0123456789\r\n0\r\n\r\n<stall>",
	"chunks and a length":         status200 + "Content-Length: 99\r\nTransfer-Encoding: Chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
	"chunks and trailers":         chunked + "2\r\nok\r\n0\r\nContent-Length: x\r\n\r\n<stall>",
	"malformed trailer":           chunked + "2\r\nok\r\n0\r\nnonsense\r\n\r\n",
	"forbidden trailer":           status200 + "Trailer: Content-Length\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
	"chunks with bare LF":         chunked + "2\nok\n0\n\n",
	"no last chunk":               chunked + "2\r\nok\r\n",
	"no line after the chunks":    chunked + "2\r\nok\r\n0\r\n",
	"chunk beyond its size":       chunked + "1\r\nok\r\n0\r\n\r\n",
	"chunk size out of range":     chunked + "10000000000000002\r\nok\r\n0\r\n\r\n",
	"no chunks":                   chunked + "ok\r\n",
	"endless chunks":              chunked + "<flush>1\r\nx\r\n<repeat>",
	"endless chunk extensions":    chunked + "<flush>1;" + strings.Repeat("e", 999) + "\r\nx\r\n<repeat>",
	"identity encoding":           status200 + "Transfer-Encoding: identity\r\n\r\nok",
	"chunked twice":               status200 + "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
	"reset at once":               "<reset>",
	"reset in the headers":        status200 + "<pause><reset>",
	"reset in the body":           status200 + "\r\nok<pause><reset>",
	"reset after the body":        okResponse + "<reset>",
	"no close notification":       "HTTP/1.0 200 OK\r\n\r\nok<drop>",
	"error, no notification":      "HTTP/1.0 503 Unavailable\r\n\r\nno<drop>",
	"short body, no notification": status200 + "Content-Length: 3\r\n\r\nok<drop>",
	"half a TLS record":           "HTTP/1.0 200 OK\r\n\r\nok<raw>\x17\x03\x03\x01\x01half<drop>",
	"redirect without a location": "HTTP/1.1 302 Found\r\n\r\nbody",
	"redirect loop":               redirect(302, "again/"),
}

var paths = []string{
	"", "healthz", "*", "?a=b", "/a?", "/a#b", "/a b?c d", "/é?é", "/100%", "/100%?a=b#c", "/a%2fb", "/a%2fb c", "/a?b=%",
	"/a#%", "/set?to={}", "/{a}|[b]", "/(a)![b]'", "/a/../b/./c", "//a/b", "///a", "/a//b", "/a\nb", "/a:b", "a:b", "1:b",
	":8080/healthz", "localhost:8080/healthz", "http://localhost:8080/healthz?a=b", "HTTPS://other.invalid",
	"http://user:p%40ss@localhost/a", "http://localhost:port/a", "http://[::1]:80/a", "http://$(HOST)/a", "http:/a",
}

var locations = []string{
	"/c", "c", "../../../c/./d/..", "?r", "#f", "c d?e f", "/é", "/100%", "//127.0.0.1:PORT/c", "http:/c", "mailto:a",
	"http://localhost:PORT/c", "http://other.invalid/", "ftp://127.0.0.1/", "http://127.0.0.1:99999/", "http://[::1/",
	"http://127.0.0.1:PORT", "https://127.0.0.1:PORT/c/../d", "HTTP://user@127.0.0.1:PORT/c", "/c//../d", "/.//c",
}

var headerLists = [][]string{
	{"Host:"}, {"host:example.com", "Host:second"}, {"Host:a b"}, {"Host:http://example.com/"},
	{"User-Agent:"}, {"user-agent:one", "User-Agent:two"}, {"Accept:"}, {"Accept:", "Accept:b"}, {"accept:a", "ACCEPT:b"},
	{"z-last:1", "x-a:2", "X-EMPTY:", "X-A: 1\t"}, {"X-A:a\nb"}, {"X-A:é"}, {"Connection:keep-alive"}, {"Connection:Close"},
	{"Connection:Upgrade", "Upgrade:websocket"}, {"Content-Length:9", "Transfer-Encoding:chunked", "Trailer:a"},
	{"Accept-Encoding:br"}, {"Range:bytes=0-1"}, {"Expect:100-continue"},
}

var http2Responses = map[string][]string{
	"body":              {"HEADERS :status=200|DATA o|DATA k END"},
	"status 503":        {"HEADERS :status=503 END"},
	"103 first":         {"HEADERS :status=103 content-length=9|HEADERS :status=200 END"},
	"trailers":          {"HEADERS :status=200|DATA ok|HEADERS grpc-status=0 END"},
	"HTTP/1 headers":    {"HEADERS :status=200 connection=close content-length=x|DATA ok END"},
	"capital in a name": {"HEADERS :status=200 Server=a END"},
	"no status":         {"HEADERS a=b END"},
	"short body":        {"HEADERS :status=200 content-length=3|DATA ok END"},
	"long body":         {"HEADERS :status=200 content-length=1|DATA ok END"},
	"large body":        {"HEADERS :status=200|DATA " + strings.Repeat("x", 11000)},
	"reset at once":     {"RESET"},
	"reset in the body": {"HEADERS :status=200|DATA o|RESET"},
	"close in the body": {"HEADERS :status=200|DATA o|CLOSE"},
	"shutdown":          {"GOAWAY|HEADERS :status=200|DATA ok END"},
	"refused once":      {"REFUSE", "HEADERS :status=200 END"},
	"redirect":          {"HEADERS :status=302 location=/b END", "HEADERS :status=200 END"},
	"HTTP/1 instead":    {"RAW " + okResponse + "|CLOSE"},
}

func redirect(status int, location string) string {
	return fmt.Sprintf("HTTP/1.1 %d Moved\r\nLocation: %s\r\nConnection: close\r\n\r\nmoved", status, location)
}

func tlsCases() []testCase {
	key := must(rsa.GenerateKey(rand.Reader, 1024))
	huge := []tls.Certificate{{PrivateKey: hugeKey{}, SupportedSignatureAlgorithms: []tls.SignatureScheme{tls.PKCS1WithSHA256},
		Certificate: [][]byte{must(x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, hugeKey{}.Public(), key))}}}
	tls12 := func(suite uint16) *tls.Config {
		return &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite}, Certificates: certificate(key, 0)}
	}
	return []testCase{
		{name: "TLS 1.1", tls: &tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}},
		{name: "TLS 1.2 with CBC and a small key", tls: tls12(tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA)},
		{name: "TLS 1.2 with ChaCha20", tls: tls12(tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256)},
		{name: "TLS 1.2 with RSA key exchange", tls: tls12(tls.TLS_RSA_WITH_AES_128_GCM_SHA256)},
		{name: "TLS 1.2, no notification", tls: &tls.Config{MaxVersion: tls.VersionTLS12}, scripts: []string{status200 + "\r\nok<drop>"}},
		{name: "P-521 only", tls: &tls.Config{CurvePreferences: []tls.CurveID{tls.CurveP521}}},
		{name: "Ed25519", tls: &tls.Config{Certificates: certificate(ed25519.NewKeyFromSeed(make([]byte, 32)), 0)}},
		{name: "TLS 1.2, huge key", tls: &tls.Config{MaxVersion: tls.VersionTLS12, Certificates: huge}},
		{name: "certificate of a CA", tls: &tls.Config{Certificates: certificate(key, x509.KeyUsageCertSign)}},
		{name: "TLS 1.2, key not for signing", tls: &tls.Config{MaxVersion: tls.VersionTLS12, Certificates: certificate(key, x509.KeyUsageKeyEncipherment)}},
		{name: "optional client certificate", tls: &tls.Config{ClientAuth: tls.RequestClientCert}},
		{name: "required client certificate", tls: &tls.Config{ClientAuth: tls.RequireAnyClientCert}},
		{name: "ALPN with HTTP/1.1", tls: &tls.Config{NextProtos: []string{"http/1.1"}}},
		{name: "ALPN with another protocol", tls: &tls.Config{NextProtos: []string{"other"}}},
		{name: "HTTP/2 with headers", tls: &tls.Config{}, http2: http2Responses["body"], path: "/a b?c",
			headers: []string{"Host:example.com", "X-A:2", "x-a:1", "Connection:keep-alive", "Accept:"}},
		{name: "HTTP/2 with a late body", tls: &tls.Config{}, http2: []string{"HEADERS :status=200"}, timesOut: true},
	}
}

func allCases() []testCase {
	custom := []string{"Host:example.com", "Authorization:secret", "Content-Type:a/b"}
	cases := slices.Concat(tlsCases(), []testCase{
		{name: "late headers", scripts: []string{status200 + "<stall>"}, timesOut: true},
		{name: "late body", scripts: []string{status200 + "\r\no<stall>"}, timesOut: true},
		{name: "late body of an error", scripts: []string{"HTTP/1.1 500 Error\r\n\r\n<stall>"}, timesOut: true, plainOnly: true},
		{name: "late body of a redirect", scripts: []string{redirect(302, "/b") + "<stall>", okResponse}, timesOut: true, plainOnly: true},
		{name: "large body of a redirect", scripts: []string{"HTTP/1.1 302 Found\r\nLocation: /b\r\nContent-Length: 3000\r\n\r\n<stall>", okResponse}},
		{name: "short body of a redirect", scripts: []string{"HTTP/1.1 302 Found\r\nLocation: /b\r\nLocation: /c\r\nContent-Length: 9\r\n\r\n", okResponse}},
		{name: "redirect with a referer", scripts: []string{redirect(302, "/b"), okResponse}, headers: []string{"Referer:me"}},
		{name: "wrong scheme", wrongScheme: true, headers: custom},
		{name: "wrong scheme, no response", wrongScheme: true, plainOnly: true, scripts: []string{""}},
		{name: "host name", host: "localhost"},
		{name: "host name that needs a lookup", host: "Localhost"},
		{name: "host with a port", host: "localhost:8080", plainOnly: true},
		{name: "host that is a URL", host: "http://localhost", plainOnly: true},
		{name: "host with a path", host: "localhost/a", plainOnly: true},
	})
	for name, script := range responses {
		cases = append(cases, testCase{name: name, scripts: []string{script}})
	}
	for name, scripts := range http2Responses {
		cases = append(cases, testCase{name: "HTTP/2: " + name, tls: &tls.Config{}, http2: scripts})
	}
	for _, path := range paths {
		cases = append(cases, testCase{name: fmt.Sprintf("path %q", path), path: path, plainOnly: true})
	}
	for _, headers := range headerLists {
		cases = append(cases, testCase{name: fmt.Sprintf("headers %q", headers), headers: headers, plainOnly: true})
	}
	for _, location := range locations {
		cases = append(cases, testCase{name: fmt.Sprintf("location %q", location), path: "/a/b?q#x y", headers: custom,
			scripts: []string{redirect(302, location), okResponse}})
	}
	for _, status := range []int{201, 300, 301, 303, 305, 307, 308} {
		cases = append(cases, testCase{name: fmt.Sprint("location with status ", status), headers: custom, plainOnly: true,
			scripts: []string{redirect(status, "/b"), "HTTP/1.1 404 Not Found\r\n\r\n"}})
	}
	return cases
}
