// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"
)

// state is a moment in a pod's life that a watcher can see.
type state int

const (
	bound state = iota
	running
	ready
	ended
	gone
	states
)

func (s state) String() string { return [...]string{"bound", "running", "ready", "ended", "gone"}[s] }

// errMissed means that a pod reached a state while no watch was open, so nobody knows when.
var errMissed = errors.New("the watch missed the event")

// Variables, so that tests can shorten them.
var (
	retryPause  = 100 * time.Millisecond
	retryPeriod = time.Minute // The watcher gives up when it cannot list and watch for this long.
)

// arrival says whether a pod has reached a state, and when. The time is zero if the event was missed.
type arrival struct {
	reached bool
	when    time.Time
}

// event is a change of a pod, or with the type "LISTED" a pod from a list.
type event struct {
	Type   string
	Object pod
}

// watcher records when each pod was first seen in each state.
type watcher struct {
	api      *api
	ctx      context.Context
	stop     context.CancelFunc
	selector string                 // the query that selects the pods
	hook     func(event, time.Time) // optional; the time is zero for a listed pod
	version  string                 // the resourceVersion to resume from

	mutex   sync.Mutex
	changed *sync.Cond
	seen    map[string]*[states]arrival
	last    map[string]pod
	resumes int
	failed  error
}

func byRun(run string) string { return "labelSelector=" + url.QueryEscape("podbench="+run) }

// watch begins to follow the selected pods, over a connection of its own.
func (a *api) watch(selector string, hook func(event, time.Time)) (*watcher, error) {
	own := *a
	own.client = a.connection()
	w := &watcher{api: &own, selector: selector, hook: hook, seen: map[string]*[states]arrival{}, last: map[string]pod{}}
	w.changed = sync.NewCond(&w.mutex)
	w.ctx, w.stop = context.WithCancel(context.Background())
	stream, err := w.listAndOpen()
	if err != nil {
		w.stop()
		return nil, err
	}
	go func() {
		err := w.follow(stream)
		w.update(func() { w.failed = fmt.Errorf("the watch ended: %w", err) })
	}()
	return w, nil
}

func (w *watcher) update(change func()) {
	w.mutex.Lock()
	change()
	w.mutex.Unlock()
	w.changed.Broadcast()
}

// follow resumes a closed watch at once from the last resourceVersion, which delays an event by one request at most.
// After 410 Gone it must list again. It also does so after any other failure, because the events that it could
// replay then would arrive too late to be measured.
func (w *watcher) follow(stream io.ReadCloser) error {
	for {
		version, opened := w.version, time.Now()
		err := w.read(stream)
		if w.ctx.Err() != nil {
			return w.ctx.Err()
		}
		w.update(func() { w.resumes++ })
		if err == nil && w.version == version && time.Since(opened) < retryPause {
			err = errors.New("the server closed it at once")
		}
		if err == nil {
			if stream, err = w.open(); err == nil {
				continue
			}
		}
		progress("the watch cannot be resumed (%v): listing the pods again", err)
		for deadline := time.Now().Add(retryPeriod); err != nil; stream, err = w.listAndOpen() {
			if w.ctx.Err() != nil || time.Now().After(deadline) {
				return err
			}
			time.Sleep(retryPause)
		}
	}
}

func (w *watcher) open() (io.ReadCloser, error) {
	path := podsPath + "?" + w.selector + "&watch=1&allowWatchBookmarks=true&resourceVersion=" + url.QueryEscape(w.version)
	request, err := http.NewRequestWithContext(w.ctx, "GET", w.api.server+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := w.api.client.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		response.Body.Close()
		return nil, &apiError{response.StatusCode, "watch", response.Status}
	}
	return response.Body, nil
}

// read records events until the stream ends. It returns nil if the stream can be resumed.
func (w *watcher) read(stream io.ReadCloser) error {
	defer stream.Close()
	for decoder := json.NewDecoder(stream); ; {
		var line struct {
			Type   string
			Object json.RawMessage
		}
		if decoder.Decode(&line) != nil {
			return nil
		}
		now := time.Now()
		if line.Type == "ERROR" {
			return fmt.Errorf("the server sent %s", line.Object)
		}
		e := event{Type: line.Type}
		if err := json.Unmarshal(line.Object, &e.Object); err != nil {
			return err
		}
		w.version = e.Object.Metadata.ResourceVersion
		if e.Type != "BOOKMARK" {
			w.record(e, now)
		}
	}
}

// listAndOpen records the states that pods have reached unseen, without a time, and watches from there.
func (w *watcher) listAndOpen() (io.ReadCloser, error) {
	var list struct {
		Metadata struct{ ResourceVersion string }
		Items    []pod
	}
	if err := w.api.do("GET", podsPath+"?"+w.selector, nil, &list); err != nil {
		return nil, err
	}
	listed := map[string]bool{}
	for _, p := range list.Items {
		listed[p.Metadata.Name] = true
		w.record(event{"LISTED", p}, time.Time{})
	}
	w.update(func() {
		for name, arrivals := range w.seen {
			for s := range arrivals {
				// A pod that has vanished may have passed through any state.
				arrivals[s].reached = arrivals[s].reached || !listed[name]
			}
		}
	})
	w.version = list.Metadata.ResourceVersion
	return w.open()
}

func (w *watcher) record(e event, when time.Time) {
	if w.hook != nil {
		w.hook(e, when)
	}
	p := &e.Object
	in := [states]bool{gone: true}
	if e.Type != "DELETED" {
		in = [states]bool{
			bound:   p.Spec.NodeName != "",
			running: p.Status.Phase == "Running",
			ready:   p.condition("Ready") == "True",
			ended:   p.Status.Phase == "Succeeded" || p.Status.Phase == "Failed",
		}
	}
	w.update(func() {
		name := p.Metadata.Name
		if w.seen[name] == nil {
			w.seen[name] = &[states]arrival{}
		}
		w.last[name] = *p
		for s := range states {
			if in[s] && !w.seen[name][s].reached {
				w.seen[name][s] = arrival{true, when}
			}
		}
	})
}

// resumeCount is how often the watch had to be opened again.
func (w *watcher) resumeCount() int {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.resumes
}

// address is the pod's, once it has one.
func (w *watcher) address(name string) string {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.last[name].Status.PodIP
}

// wait returns when the pod was first seen in that state, or errMissed.
func (w *watcher) wait(name string, s state, patience time.Duration) (time.Time, error) {
	deadline := time.Now().Add(patience)
	alarm := time.AfterFunc(patience+time.Millisecond, func() { w.update(func() {}) })
	defer alarm.Stop()
	w.mutex.Lock()
	defer w.mutex.Unlock()
	for {
		if arrivals := w.seen[name]; arrivals != nil && arrivals[s].reached {
			if arrivals[s].when.IsZero() {
				return time.Time{}, fmt.Errorf("pod %s became %s: %w", name, s, errMissed)
			}
			return arrivals[s].when, nil
		}
		if w.failed != nil {
			return time.Time{}, w.failed
		}
		if time.Now().After(deadline) {
			last := w.last[name]
			return time.Time{}, fmt.Errorf("pod %s is not %s after %v: %s", name, s, patience, last.explain())
		}
		w.changed.Wait()
	}
}
