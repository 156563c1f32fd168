// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"oarsman.dev/tests/measure"
)

// volume is what one command writes, in MiB.
const volume = 100

// Channels of an exec over WebSocket, as kubectl speaks it.
const (
	protocol = "v5.channel.k8s.io"
	stdout   = 1
	status   = 3
)

// measureStreams: how long until a command in a running container has said its first word, and until a large output has come.
func (b *bench) measureStreams() (*streams, error) {
	name := b.nextName()
	if _, err := b.create(name, b.pod(false)); err != nil {
		return nil, err
	}
	if _, err := b.watch.wait(name, ready, b.timeout); err != nil {
		return nil, err
	}
	var starts, volumes []float64
	for range b.pods {
		first, _, err := b.exec(name, 3, "echo", "hi")
		if err != nil {
			return nil, err
		}
		starts = append(starts, first)
	}
	for range max(3, b.pods/4) {
		_, all, err := b.exec(name, volume<<20, "dd", "if=/dev/zero", "bs=1M", fmt.Sprintf("count=%d", volume))
		if err != nil {
			return nil, err
		}
		volumes = append(volumes, all)
	}
	if _, err := b.remove(name); err != nil {
		return nil, err
	}
	_, err := b.watch.wait(name, gone, b.timeout)
	return &streams{Start: measure.DistributionOf(starts), Volume: measure.DistributionOf(volumes)}, err
}

// exec runs a command that writes so many bytes; returns the milliseconds until the first and until the last of them and its status.
func (b *bench) exec(pod string, bytes int, command ...string) (first, all float64, err error) {
	query := url.Values{"stdout": {"true"}, "container": {"main"}, "command": command}
	request, err := http.NewRequest("GET", b.api.server+podsPath+"/"+pod+"/exec?"+query.Encode(), nil)
	if err != nil {
		return 0, 0, err
	}
	for name, value := range map[string]string{"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
		"Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Protocol": protocol} {
		request.Header.Set(name, value)
	}
	start := time.Now()
	answer, err := (&http.Transport{TLSClientConfig: b.api.tls.Clone(), DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return 0, 0, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusSwitchingProtocols {
		return 0, 0, fmt.Errorf("exec: %s", answer.Status)
	}
	for reader := bufio.NewReaderSize(answer.Body, 1<<16); ; {
		channel, payload, err := readMessage(reader)
		if err != nil {
			return 0, 0, fmt.Errorf("exec: %d bytes are missing: %w", bytes, err)
		}
		if channel == stdout && len(payload) > 0 && first == 0 {
			first = measure.Milliseconds(start, time.Now())
		}
		switch {
		case channel == stdout:
			bytes -= len(payload)
		case channel == status && (bytes != 0 || !strings.Contains(string(payload), `"Success"`)):
			return 0, 0, fmt.Errorf("exec: %d bytes are missing: %s", bytes, payload)
		case channel == status:
			return first, measure.Milliseconds(start, time.Now()), nil
		}
	}
}

// readMessage takes one frame of a server: what it sends is neither masked nor, to us, in parts.
func readMessage(reader *bufio.Reader) (channel int, payload []byte, err error) {
	const binaryFrame, closeFrame = 0x82, 0x88
	var head [2]byte
	if _, err = io.ReadFull(reader, head[:]); err != nil {
		return 0, nil, err
	}
	size := uint64(head[1])
	if extended := map[byte]int{126: 2, 127: 8}[head[1]]; extended > 0 {
		var length [8]byte
		if _, err = io.ReadFull(reader, length[8-extended:]); err != nil {
			return 0, nil, err
		}
		size = binary.BigEndian.Uint64(length[:])
	}
	payload = make([]byte, size)
	if _, err = io.ReadFull(reader, payload); err != nil {
		return 0, nil, err
	}
	switch {
	case head[0] == closeFrame:
		return 0, nil, errors.New("closed by the server")
	case head[0] != binaryFrame || size == 0:
		return -1, nil, nil
	}
	return int(payload[0]), payload[1:], nil
}
