// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const testTimeout = time.Minute

func TestMain(m *testing.M) {
	settle, retryPause = 0, time.Millisecond
	os.Exit(m.Run())
}

// exchange is a GET that the server expects, and its response.
type exchange struct {
	request string // "list", or "watch " and the resourceVersion
	code    int    // 0 means 200
	body    string
}

// scriptedServer answers the GETs of the script in order. It keeps the last watch open, and sends all other requests
// to the channel.
func scriptedServer(t *testing.T, script ...exchange) (*api, chan string) {
	var mutex sync.Mutex
	writes := make(chan string, 100)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != "GET" {
			body, _ := io.ReadAll(r.Body)
			writes <- fmt.Sprintf("%s %s %s", r.Method, r.URL, body)
			return
		}
		request := "list"
		if r.URL.Query().Has("watch") {
			request = "watch " + r.URL.Query().Get("resourceVersion")
		}
		mutex.Lock()
		next := exchange{request, http.StatusServiceUnavailable, ""}
		if len(script) > 0 {
			next, script = script[0], script[1:]
		}
		isLast := len(script) == 0
		mutex.Unlock()
		if request != next.request {
			t.Errorf("the request is %q, not %q", request, next.request)
		}
		w.WriteHeader(max(next.code, http.StatusOK))
		io.WriteString(w, next.body)
		if isLast && next.code == 0 {
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
	}))
	t.Cleanup(server.Close)
	return &api{server: server.URL, client: server.Client()}, writes
}

func startWatch(t *testing.T, script ...exchange) *watcher {
	a, _ := scriptedServer(t, script...)
	w, err := a.watch(byRun("test"), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.stop)
	return w
}

func podJSON(name string, version int, isReady bool) string {
	return fmt.Sprintf(`{"metadata": {"name": %q, "uid": %[1]q, "resourceVersion": "%d"}, "spec": {"nodeName": "n"},
		"status": {"conditions": [{"type": "Ready", "status": %q}]}}`, name, version, map[bool]string{true: "True", false: "False"}[isReady])
}

func eventJSON(kind, object string) string {
	return fmt.Sprintf(`{"type": %q, "object": %s}`, kind, object) + "\n"
}

func list(version int, pods ...string) exchange {
	return exchange{"list", 0, fmt.Sprintf(`{"metadata": {"resourceVersion": "%d"}, "items": [%s]}`, version, strings.Join(pods, ","))}
}

func expectArrival(t *testing.T, w *watcher, name string, s state, wanted error) {
	t.Helper()
	when, err := w.wait(name, s, testTimeout)
	if !errors.Is(err, wanted) || when.IsZero() != (wanted != nil) {
		t.Errorf("pod %s %s: time %v and error %v; wanted the error %v", name, s, when, err, wanted)
	}
}

func TestClosedWatchResumesFromTheLastVersion(t *testing.T) {
	w := startWatch(t,
		list(10),
		exchange{"watch 10", 0, eventJSON("ADDED", podJSON("a", 11, false))},
		exchange{"watch 11", 0, eventJSON("BOOKMARK", `{"metadata": {"resourceVersion": "20"}}`) + `{"type": "MODI`},
		exchange{"watch 20", 0, eventJSON("MODIFIED", podJSON("a", 21, true))},
	)
	expectArrival(t, w, "a", bound, nil)
	expectArrival(t, w, "a", ready, nil)
	if n := w.resumeCount(); n != 2 {
		t.Errorf("the watch was resumed %d times", n)
	}
}

func TestRelistInventsNoTime(t *testing.T) {
	for name, failure := range map[string]exchange{
		"410 as an event":  {"watch 13", 0, eventJSON("ERROR", `{"kind": "Status", "status": "Failure", "code": 410}`)},
		"410 as a status":  {"watch 13", http.StatusGone, ""},
		"an absent server": {"watch 13", http.StatusServiceUnavailable, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := startWatch(t,
				list(10),
				exchange{"watch 10", 0, eventJSON("ADDED", podJSON("missed", 11, false)) +
					eventJSON("ADDED", podJSON("vanished", 12, false)) + eventJSON("ADDED", podJSON("later", 13, false))},
				failure,
				exchange{"list", http.StatusServiceUnavailable, ""},
				list(30, podJSON("missed", 25, true), podJSON("later", 13, false)),
				exchange{"watch 30", 0, eventJSON("MODIFIED", podJSON("missed", 31, true)) + eventJSON("MODIFIED", podJSON("later", 32, true))},
			)
			expectArrival(t, w, "later", ready, nil)
			expectArrival(t, w, "missed", bound, nil)
			expectArrival(t, w, "missed", ready, errMissed)
			expectArrival(t, w, "vanished", bound, nil)
			expectArrival(t, w, "vanished", gone, errMissed)
		})
	}
}

func TestWatcherGivesUpOnAServerThatStaysAway(t *testing.T) {
	defer func(period time.Duration) { retryPeriod = period }(retryPeriod)
	retryPeriod = 10 * time.Millisecond
	w := startWatch(t, list(10), exchange{"watch 10", 0, eventJSON("ADDED", podJSON("a", 11, false))},
		exchange{"watch 11", http.StatusServiceUnavailable, ""})
	var refused *apiError
	if _, err := w.wait("a", ready, testTimeout); !errors.As(err, &refused) {
		t.Errorf("the error is %v", err)
	}
}

func TestStepsAreSavedOneByOneAndSurviveAFailure(t *testing.T) {
	a, _ := scriptedServer(t)
	o := &options{json: filepath.Join(t.TempDir(), "result.json")}
	b := &bench{options: o, api: a, watch: &watcher{}, result: newResult(o)}
	saved := func() (r result) {
		text, err := os.ReadFile(o.json)
		if err = errors.Join(err, json.Unmarshal(text, &r)); err != nil {
			t.Fatal(err)
		}
		return r
	}
	runs := 0
	err := b.runSteps([]benchStep{
		{"first", func(_ *bench, r *result) error { r.Bare = &lives{}; return nil }},
		{"broken", func(_ *bench, r *result) error {
			if saved().Bare == nil {
				t.Error("the first step was not saved before the second")
			}
			r.Burst10 = &burst{}
			return errors.New("why")
		}},
		{"repeated", func(_ *bench, r *result) error {
			if runs++; runs == 1 {
				return errMissed
			}
			r.Ordinary = &lives{}
			return nil
		}},
	})
	r := saved()
	if err == nil || r.Bare == nil || r.Ordinary == nil || r.Burst10 != nil || !slices.Equal(r.Failures, []string{"broken: why"}) {
		t.Errorf("error %v, result %+v", err, r)
	}
}

func TestFloorReportsReadyAndFinishesDeletions(t *testing.T) {
	deleted := `{"metadata": {"name": "b", "uid": "b", "resourceVersion": "12", "deletionTimestamp": "2026-01-01T00:00:00Z"}}`
	a, writes := scriptedServer(t, list(10),
		exchange{"watch 10", 0, eventJSON("ADDED", podJSON("a", 11, false)) + eventJSON("MODIFIED", deleted)})
	f, err := startFloor(a, "floor", finalStatus)
	if err != nil {
		t.Fatal(err)
	}
	defer f.stop()
	wanted := [][2]string{
		{"POST /api/v1/nodes ", `"name":"floor"`},
		{"PATCH " + leasesPath + "/floor ", "renewTime"},
		{"PATCH " + podsPath + "/a/status ", `"status":"True","type":"Ready"`},
		{"DELETE " + podsPath + "/b?gracePeriodSeconds=0 ", ""},
	}
	for len(wanted) > 0 {
		select {
		case request := <-writes:
			wanted = slices.DeleteFunc(wanted, func(w [2]string) bool {
				return strings.HasPrefix(request, w[0]) && strings.Contains(request, w[1])
			})
		case <-time.After(testTimeout):
			t.Fatalf("these requests did not come: %q", wanted)
		}
	}
}
