// SPDX-License-Identifier: Apache-2.0

// This program stands in for the supervisor of a k3s or RKE2 server, in front of a real API server. Its tunnel is the
// real remotedialer library. Its other endpoints imitate the status codes and messages in k3s's pkg/server/handlers.
package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const apiServer = "127.0.0.1:6443"

var (
	listen    = flag.String("listen", "", "HOST:PORT of the supervisor")
	apiListen = flag.String("api-listen", "", "HOST:PORT of the API, if it is separate as in RKE2")
	egress    = flag.String("egress", "", "path of the socket for the API server's CONNECT requests")
	pki       = flag.String("pki", "", "directory of the cluster's certificates")
	program   = flag.String("program", "k3s", "k3s or rke2")
	password  = flag.String("password", "", "password of the users node and server")
	life      = flag.Duration("certificate-life", 365*24*time.Hour, "lifetime of issued certificates")
	overrides = flag.String("config", "{}", "JSON object whose fields replace those of the agent configuration")
	etcdOnly  = flag.Bool("disable-apiserver", false, "refuse the API's requests, as a server that runs only etcd does")
	ownKeys   = flag.Bool("ignore-csr", false, "send a private key with each certificate, as older servers do")
)

type object = map[string]any

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func readPKI(name string) []byte { return must(os.ReadFile(filepath.Join(*pki, name))) }

func keyPair(name string) tls.Certificate {
	return must(tls.X509KeyPair(readPKI(name+".crt"), readPKI(name+".key")))
}

func authority(name string) *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(readPKI(name + ".crt"))
	return pool
}

func transport(identity string) *http.Transport {
	return &http.Transport{
		TLSClientConfig:     &tls.Config{RootCAs: authority("ca"), Certificates: []tls.Certificate{keyPair(identity)}},
		MaxIdleConnsPerHost: 32,
		DisableCompression:  true,
	}
}

func sendJSON(w http.ResponseWriter, code int, value any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(value)
}

func sendError(w http.ResponseWriter, code int, message string) {
	reason := strings.ReplaceAll(http.StatusText(code), " ", "")
	if code == http.StatusInternalServerError || code == http.StatusBadGateway {
		reason = "InternalError"
	}
	log.Printf("response %d: %s", code, message)
	sendJSON(w, code, object{
		"kind": "Status", "apiVersion": "v1", "metadata": object{},
		"status": "Failure", "message": message, "reason": reason, "code": code,
	})
}

func text(content []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		_, _ = w.Write(content)
	}
}

type supervisor struct {
	admin    *http.Client
	clientCA *x509.CertPool
}

// call sends a request to the API server as the administrator, and returns its status. body and result may be nil.
func (s *supervisor) call(method, path string, body, result any) int {
	var content io.Reader
	if body != nil {
		content = bytes.NewReader(must(json.Marshal(body)))
	}
	request := must(http.NewRequest(method, "https://"+apiServer+path, content))
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := s.admin.Do(request)
	if err != nil {
		return http.StatusServiceUnavailable
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode < 300 && json.NewDecoder(response.Body).Decode(&result) != nil {
		return http.StatusServiceUnavailable
	}
	return response.StatusCode
}

type user struct {
	Username string
	Groups   []string
}

// certificateUser returns the zero value for a request without a valid client certificate.
func (s *supervisor) certificateUser(r *http.Request) user {
	if len(r.TLS.PeerCertificates) == 0 {
		return user{}
	}
	leaf := r.TLS.PeerCertificates[0]
	if _, err := leaf.Verify(x509.VerifyOptions{Roots: s.clientCA, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}); err != nil {
		return user{}
	}
	return user{leaf.Subject.CommonName, leaf.Subject.Organization}
}

func (s *supervisor) authenticate(r *http.Request) user {
	if name, given, _ := r.BasicAuth(); given == *password {
		if role, ok := map[string]string{"node": ":agent", "server": ":server"}[name]; ok {
			return user{name, []string{*program + role}}
		}
	}
	var review struct{ Status struct{ User user } }
	review.Status.User = s.certificateUser(r)
	if token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok && review.Status.User.Username == "" {
		s.call(http.MethodPost, "/apis/authentication.k8s.io/v1/tokenreviews", object{"spec": object{"token": token}}, &review)
	}
	return review.Status.User
}

// require answers 401 for invalid credentials, and 403 for missing credentials or a user outside the groups.
func (s *supervisor) require(next http.Handler, groups ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		who := s.authenticate(r)
		log.Printf("%s %s by %q", r.Method, r.URL.Path, who.Username)
		switch {
		case who.Username == "" && (r.Header.Get("Authorization") != "" || len(r.TLS.PeerCertificates) > 0):
			sendError(w, http.StatusUnauthorized, "not authorized")
		case !slices.ContainsFunc(groups, func(group string) bool { return slices.Contains(who.Groups, group) }):
			sendError(w, http.StatusForbidden, "forbidden")
		default:
			next.ServeHTTP(w, r)
		}
	}
}

// apiProxy passes a certificate's user on in headers. k3s needs no proxy, because its API server is in the same process.
func (s *supervisor) apiProxy() http.Handler {
	byToken, byHeaders := transport("front-proxy"), transport("front-proxy")
	byToken.TLSClientConfig.Certificates = nil
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		who := s.certificateUser(r)
		proxy := httputil.ReverseProxy{
			Transport: byHeaders,
			ErrorLog:  log.New(io.Discard, "", 0),
			Rewrite: func(p *httputil.ProxyRequest) {
				p.Out.URL.Scheme, p.Out.URL.Host = "https", apiServer
				p.Out.Header["X-Remote-User"], p.Out.Header["X-Remote-Group"] = []string{who.Username}, who.Groups
			},
			ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
				sendError(w, http.StatusServiceUnavailable, "apiserver not ready")
			},
		}
		if who.Username == "" {
			proxy.Transport = byToken
		}
		proxy.ServeHTTP(w, r)
	})
}

func serve(address string, handler http.Handler) {
	config := &tls.Config{Certificates: []tls.Certificate{keyPair("apiserver")}, ClientAuth: tls.RequestClientCert}
	server := http.Server{Addr: address, Handler: handler, TLSConfig: config}
	log.Fatal(server.ListenAndServeTLS("", ""))
}

func main() {
	flag.Parse()
	s := &supervisor{&http.Client{Transport: transport("admin"), Timeout: 30 * time.Second}, authority("client-ca")}
	prefix := "/v1-" + *program + "/"
	mux := http.NewServeMux()
	mux.Handle("/cacerts", text(readPKI("ca.crt")))
	mux.Handle("/ping", text([]byte("pong")))
	mux.Handle(prefix+"connect", s.require(s.startTunnel(), "system:nodes"))
	for name, handler := range s.joinHandlers() {
		mux.Handle(prefix+name, s.require(handler, *program+":agent", "system:nodes", "system:bootstrappers"))
	}
	if *etcdOnly {
		mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
			sendError(w, http.StatusServiceUnavailable, "apiserver disabled")
		})
	} else if *apiListen == "" {
		mux.Handle("/", s.apiProxy())
	} else {
		go serve(*apiListen, s.apiProxy())
	}
	serve(*listen, mux)
}
