// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"
)

const secrets = "/api/v1/namespaces/kube-system/secrets"

func (s *supervisor) joinHandlers() map[string]http.HandlerFunc {
	controller := *program + "-controller"
	return map[string]http.HandlerFunc{
		"readyz":                        text([]byte("ok")),
		"server-ca.crt":                 text(readPKI("ca.crt")),
		"client-ca.crt":                 text(readPKI("client-ca.crt")),
		"config":                        sendConfig,
		"apiservers":                    s.sendAPIServers,
		"client-kube-proxy.crt":         clientCertificate("system:kube-proxy"),
		"client-" + controller + ".crt": clientCertificate("system:" + controller),
		"serving-kubelet.crt":           s.forNode(servingCertificate),
		"client-kubelet.crt": s.forNode(func(name string) http.HandlerFunc {
			return clientCertificate("system:node:"+name, "system:nodes")
		}),
	}
}

func sendConfig(w http.ResponseWriter, _ *http.Request) {
	_, pods, _ := net.ParseCIDR("10.42.0.0/16")
	_, services, _ := net.ParseCIDR("10.96.0.0/16")
	config := object{
		"ClusterDNS": "10.96.0.10", "ClusterDNSs": []string{"10.96.0.10"}, "ClusterDomain": "cluster.local",
		"ClusterIPRange": pods, "ClusterIPRanges": []any{pods}, "ServiceIPRange": services, "ServiceIPRanges": []any{services},
		"HTTPSPort": 6443, "SupervisorPort": netip.MustParseAddrPort(*listen).Port(),
		"FlannelBackend": "vxlan", "FlannelIPv6Masq": false, "FlannelExternalIP": false, "EgressSelectorMode": "agent",
		"DisableCCM": false, "DisableKubeProxy": false, "DisableNPC": false, "DisableServiceLB": false,
	}
	if *program == "rke2" {
		config["FlannelBackend"], config["DisableNPC"], config["DisableServiceLB"] = "none", true, true
	}
	check(json.Unmarshal([]byte(*overrides), &config))
	sendJSON(w, http.StatusOK, config)
}

func (s *supervisor) sendAPIServers(w http.ResponseWriter, _ *http.Request) {
	var slice struct {
		Endpoints []struct{ Addresses []string }
	}
	s.call(http.MethodGet, "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes", nil, &slice)
	servers := []string{}
	for _, endpoint := range slice.Endpoints {
		servers = append(servers, net.JoinHostPort(endpoint.Addresses[0], "6443"))
	}
	sendJSON(w, http.StatusOK, servers)
}

func (s *supervisor) forNode(next func(name string) http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		name, given := strings.ToLower(r.Header.Get(*program+"-Node-Name")), r.Header.Get(*program+"-Node-Password")
		identity, isNode := strings.CutPrefix(s.authenticate(r).Username, "system:node:")
		status := s.call(http.MethodGet, "/api/v1/nodes/"+name, nil, nil)
		switch {
		case name == "":
			sendError(w, http.StatusBadRequest, "node name not set")
		case given == "":
			sendError(w, http.StatusBadRequest, "node password not set")
		case isNode && identity != name:
			sendError(w, http.StatusBadRequest, "header node name does not match auth node name")
		case status == http.StatusServiceUnavailable:
			sendError(w, status, "runtime core not ready")
		case isNode && status != http.StatusOK:
			sendError(w, http.StatusUnauthorized, fmt.Sprintf("unable to verify node identity: nodes %q not found", name))
		case !s.ensurePassword(name, given):
			sendError(w, http.StatusForbidden, "unable to verify password for node "+name+": hash does not match")
		default:
			next(name)(w, r)
		}
	}
}

// ensurePassword stores the first password of a node, and compares later ones with it.
func (s *supervisor) ensurePassword(node, given string) bool {
	var stored struct{ Data struct{ Hash []byte } }
	name, hash := node+".node-password."+*program, sha256.Sum256([]byte(given))
	secret := object{"metadata": object{"name": name}, "data": object{"hash": hash[:]}}
	if s.call(http.MethodPost, secrets, secret, nil) == http.StatusCreated {
		go s.adopt(name, node)
	}
	s.call(http.MethodGet, secrets+"/"+name, nil, &stored)
	return bytes.Equal(stored.Data.Hash, hash[:])
}

// adopt waits for the Node and makes it the Secret's owner, so that its deletion releases the name.
func (s *supervisor) adopt(secret, name string) {
	var node struct{ Metadata struct{ UID string } }
	for s.call(http.MethodGet, "/api/v1/nodes/"+name, nil, &node) != http.StatusOK {
		time.Sleep(500 * time.Millisecond)
	}
	owner := object{"apiVersion": "v1", "kind": "Node", "name": name, "uid": node.Metadata.UID}
	s.call(http.MethodPatch, secrets+"/"+secret, object{"metadata": object{"ownerReferences": []any{owner}}}, nil)
}

func clientCertificate(name string, groups ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		sign(w, r, "client-ca", &x509.Certificate{
			Subject:     pkix.Name{CommonName: name, Organization: groups},
			ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		})
	}
}

func servingCertificate(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var ips []net.IP
		for address := range strings.SplitSeq(strings.TrimSuffix("127.0.0.1,"+r.Header.Get(*program+"-Node-IP"), ","), ",") {
			ip := net.ParseIP(address)
			if ip == nil {
				sendError(w, http.StatusInternalServerError, "Internal error occurred: invalid node IP address <nil>")
				return
			}
			ips = append(ips, ip)
		}
		sign(w, r, "ca", &x509.Certificate{
			Subject:     pkix.Name{CommonName: name},
			ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
			DNSNames:    []string{name, "localhost"},
			IPAddresses: ips,
		})
	}
}

// sign sends the certificate and its CA. Without a valid DER request it chooses the key, and sends that too.
func sign(w http.ResponseWriter, r *http.Request, issuer string, template *x509.Certificate) {
	var public any
	var private []byte
	body, _ := io.ReadAll(r.Body)
	if request, err := x509.ParseCertificateRequest(body); err == nil && r.Method == http.MethodPost && !*ownKeys {
		public = request.PublicKey
	} else {
		key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
		public = key.Public()
		private = pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: must(x509.MarshalECPrivateKey(key))})
	}
	ca := keyPair(issuer)
	// As in k3s, a certificate is valid from the creation of its CA, not from its own.
	template.NotBefore, template.NotAfter = ca.Leaf.NotBefore, time.Now().Add(*life)
	template.KeyUsage = x509.KeyUsageKeyEncipherment | x509.KeyUsageDigitalSignature
	der := must(x509.CreateCertificate(rand.Reader, template, ca.Leaf, public, ca.PrivateKey))
	_ = pem.Encode(w, &pem.Block{Type: "CERTIFICATE", Bytes: der})
	_, _ = w.Write(append(readPKI(issuer+".crt"), private...))
}
