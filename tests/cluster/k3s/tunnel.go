// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strings"

	"github.com/rancher/remotedialer"
)

// nodeAt returns the name of the Node that has this address, or else the address. As in k3s, a Hostname does not count.
func (s *supervisor) nodeAt(host string) string {
	var nodes struct {
		Items []struct {
			Metadata struct{ Name string }
			Status   struct {
				Addresses []struct{ Type, Address string }
			}
		}
	}
	s.call(http.MethodGet, "/api/v1/nodes", nil, &nodes)
	for _, node := range nodes.Items {
		for _, address := range node.Status.Addresses {
			if address.Address == host && address.Type != "Hostname" {
				return node.Metadata.Name
			}
		}
	}
	return host
}

// connect asks a node for a loopback port. Unlike k3s it asks for any port, so that a test can see the agent refuse.
// Like k3s, it dials an IP address that is no Node's directly.
func (s *supervisor) connect(tunnel *remotedialer.Server, w http.ResponseWriter, r *http.Request) {
	host, port, _ := net.SplitHostPort(r.Host)
	name := s.nodeAt(host)
	dial, target := tunnel.Dialer(name), "127.0.0.1:"+port
	if net.ParseIP(name) != nil {
		dial, target = new(net.Dialer).DialContext, r.Host
	}
	node, err := dial(r.Context(), "tcp", target)
	if err != nil {
		sendError(w, http.StatusBadGateway, err.Error())
		return
	}
	client, buffered, err := http.NewResponseController(w).Hijack()
	check(err)
	_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
	go func() {
		_, _ = io.Copy(node, buffered)
		_ = node.Close()
		_ = client.Close() // As in k3s, the first error in either direction drops what is still buffered.
	}()
	if _, err := io.Copy(client, node); err != nil {
		log.Printf("connection to %s: %v", r.Host, err)
	}
	_ = client.Close()
}

// startTunnel serves the egress socket, on which a GET lists the connected nodes. It returns the handler for nodes.
func (s *supervisor) startTunnel() http.Handler {
	tunnel := remotedialer.New(func(r *http.Request) (string, bool, error) {
		name, ok := strings.CutPrefix(s.authenticate(r).Username, "system:node:")
		return name, ok, nil
	}, func(w http.ResponseWriter, _ *http.Request, code int, err error) { sendError(w, code, err.Error()) })
	_ = os.Remove(*egress)
	listener := must(net.Listen("unix", *egress))
	go func() {
		log.Fatal(http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodConnect {
				s.connect(tunnel, w, r)
			} else {
				sendJSON(w, http.StatusOK, tunnel.ListClients())
			}
		})))
	}()
	return tunnel
}
