// SPDX-License-Identifier: Apache-2.0

// Command prober CHECK_TOOL [REGEX] compares oarsman's HTTP probes and hooks with the kubelet's. Both get a server of
// their own for each case. Their results, and the requests that the servers received, must be equal.
package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	v1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/tools/record"
	kubecontainer "k8s.io/kubernetes/pkg/kubelet/container"
	"k8s.io/kubernetes/pkg/kubelet/lifecycle"
	httpprobe "k8s.io/kubernetes/pkg/probe/http"
)

const podIP = "127.0.0.1"

// A run is a case as a probe or a hook, with a server that has TLS or not.
type run struct {
	testCase
	hook    bool
	patient bool // This is the second attempt, which has the long timeout.
}

// A client returns "RESULT: MESSAGE". A result of "broken" or "unknown" counts neither as success nor as failure.
type client func(r run, action *v1.HTTPGetAction) string

// timeout is short only where the case is about it. OARSMAN_TIME_SCALE multiplies it.
func (r run) timeout() time.Duration {
	scale, _ := strconv.Atoi(os.Getenv("OARSMAN_TIME_SCALE"))
	if r.timesOut && !r.patient {
		return 3 * time.Second * time.Duration(max(scale, 1))
	}
	return 30 * time.Second * time.Duration(max(scale, 1))
}

func kubeletProbe(r run, action *v1.HTTPGetAction) string {
	request, err := httpprobe.NewRequestForHTTPGetAction(action, &v1.Container{}, podIP, "probe")
	if err != nil {
		return "unknown: " + err.Error()
	}
	result, message, err := httpprobe.New(false).Probe(request, r.timeout())
	if err != nil {
		return "broken: " + err.Error()
	}
	return string(result) + ": " + message
}

func kubeletHook(r run, action *v1.HTTPGetAction) string {
	// NewMainKubelet configures its client in the same way, but without a timeout.
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	defer transport.CloseIdleConnections()
	doer := &http.Client{Transport: transport, CheckRedirect: httpprobe.RedirectChecker(false), Timeout: r.timeout()}
	events := record.NewFakeRecorder(1)
	action.Host = cmp.Or(action.Host, podIP)
	_, err := lifecycle.NewHandlerRunner(doer, nil, nil, events).Run(context.Background(), kubecontainer.ContainerID{},
		&v1.Pod{}, &v1.Container{}, &v1.LifecycleHandler{HTTPGet: action})
	if err != nil {
		return "failure: " + err.Error()
	}
	if len(events.Events) > 0 {
		return "warning: " + strings.TrimPrefix(<-events.Events, "Warning LifecycleHTTPFallback ")
	}
	return "success: "
}

func kubelet(r run, action *v1.HTTPGetAction) string {
	if r.hook {
		return kubeletHook(r, action)
	}
	return kubeletProbe(r, action)
}

func oarsman(r run, action *v1.HTTPGetAction) string {
	text, _ := json.Marshal(action)
	command := exec.Command(os.Args[1], r.kind(), fmt.Sprint(r.timeout().Milliseconds()), string(text))
	command.Stderr = os.Stderr
	output, err := command.Output()
	if err != nil {
		return "crash: " + err.Error()
	}
	// A hook has no use for the body, and fails whatever the kind of error.
	if result, message, _ := strings.Cut(string(output), ": "); r.hook && result == "success" {
		return "success: "
	} else if r.hook && result == "unknown" {
		return "failure: " + message
	}
	return string(output)
}

func (r run) kind() string {
	if r.hook {
		return "hook"
	}
	return "probe"
}

func (r run) String() string {
	if r.tls != nil {
		return r.name + " (" + r.kind() + ", TLS)"
	}
	return r.name + " (" + r.kind() + ")"
}

// An outcome has what must be equal. Only the wording of errors may differ.
type outcome struct{ result, requests, detail string }

func (r run) observe(c client) outcome {
	s := startServer(r.testCase)
	action := &v1.HTTPGetAction{Host: r.host, Path: r.path, Port: intstr.FromInt(s.port), Scheme: v1.URISchemeHTTP}
	if (r.tls != nil) != r.wrongScheme {
		action.Scheme = v1.URISchemeHTTPS
	}
	for _, header := range r.headers {
		name, value, _ := strings.Cut(header, ":")
		action.HTTPHeaders = append(action.HTTPHeaders, v1.HTTPHeader{Name: name, Value: value})
	}
	anyPort := strings.NewReplacer(fmt.Sprint(":", s.port), ":PORT")
	o := outcome{result: anyPort.Replace(c(r, action))}
	o.requests = anyPort.Replace(s.stop())
	if result, message, _ := strings.Cut(o.result, ": "); result != "success" && result != "warning" &&
		!strings.HasPrefix(message, "HTTP probe failed") {
		o.result, o.detail = result, message
	}
	return o
}

func (r run) agrees() bool {
	var theirs outcome
	var both sync.WaitGroup
	both.Go(func() { theirs = r.observe(kubelet) })
	ours := r.observe(oarsman)
	both.Wait()
	equal := ours.result == theirs.result && ours.requests == theirs.requests
	// On a busy machine, the short timeout or the kubelet's 10 s for a handshake may end before the server has responded.
	if !equal && !r.patient && (r.timesOut || strings.HasSuffix(theirs.detail, "TLS handshake timeout")) {
		r.patient = true
		return r.agrees()
	}
	if !equal || len(os.Args) > 2 {
		const side = "  %s: %.200q %.300s\n    received %.900q\n"
		fmt.Printf("%s: %v\n"+side+side, map[bool]string{true: "equal", false: "DIFFERENT"}[equal], r,
			"kubelet", theirs.result, theirs.detail, theirs.requests, "oarsman", ours.result, ours.detail, ours.requests)
	}
	return equal
}

func allRuns() (runs []run) {
	for _, c := range allCases() {
		variants := []testCase{c}
		if c.tls == nil && !c.plainOnly {
			c.tls = &tls.Config{}
			variants = append(variants, c)
		}
		for _, variant := range variants {
			runs = append(runs, run{testCase: variant})
			if !c.timesOut && c.http2 == nil { // A hook has neither a timeout nor HTTP/2.
				runs = append(runs, run{testCase: variant, hook: true})
			}
		}
	}
	return runs
}

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: prober CHECK_TOOL [REGEX]")
	}
	selected := regexp.MustCompile(strings.Join(os.Args[2:], "|"))
	log.SetOutput(io.Discard) // net/http logs what it thinks of the servers.
	var count, different atomic.Int32
	var all sync.WaitGroup
	// Runs that wait for their timeout need little CPU time, so more of them go at once.
	slots := map[bool]chan bool{false: make(chan bool, 4), true: make(chan bool, 8)}
	for _, r := range allRuns() {
		if !selected.MatchString(r.String()) {
			continue
		}
		count.Add(1)
		all.Go(func() {
			slots[r.timesOut] <- true
			if !r.agrees() {
				different.Add(1)
			}
			<-slots[r.timesOut]
		})
	}
	all.Wait()
	fmt.Printf("%d of %d runs differ from the kubelet\n", different.Load(), count.Load())
	if different.Load() > 0 || count.Load() == 0 {
		os.Exit(1)
	}
}
