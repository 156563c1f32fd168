// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"
	"time"

	"oarsman.dev/tests/measure"
)

func TestUsageCountsWhatWasUsedBetweenTheLooks(t *testing.T) {
	first := []measure.Process{{PID: 1, Start: 5, Name: "agent", CPU: time.Second}, {PID: 2, Start: 5, Name: "sh"}}
	second := []measure.Process{
		{PID: 1, Start: 5, Name: "agent", CPU: 2 * time.Second, Memory: measure.Memory{RSS: 10}},
		{PID: 2, Start: 9, Name: "helper", CPU: time.Second, Memory: measure.Memory{RSS: 5}},
		{PID: 3, Start: 9, Name: "sh", Memory: measure.Memory{RSS: 100}},
	}
	u := usageOf(first, second, 10*time.Second, 0, "agent", []string{"sh"})
	if u.Agent.CPU != 10 || u.Agent.RSS != 10 {
		t.Errorf("agent: %+v", u.Agent)
	}
	if u.All.CPU != 20 || u.All.RSS != 15 || u.All.Processes != 2 {
		t.Errorf("all: %+v", u.All)
	}
}

func TestBudgets(t *testing.T) {
	readyAfter := func(ms float64) *lives { return &lives{Ready: measure.Distribution{P50: ms}} }
	theirs := &result{Ordinary: readyAfter(281), Bare: readyAfter(1000), Burst50: &burst{AllReady: 2700}}
	lowest := &result{Bare: readyAfter(20), Wasm: readyAfter(20), Burst50: &burst{AllReady: 200}}
	for _, c := range []struct {
		name   string
		ours   result
		lowest *result
		wanted string // in the output
		fails  bool
	}{
		{"a fourteenth of theirs", result{Ordinary: readyAfter(20)}, lowest, "1/14", false},
		{"more than a fourteenth", result{Ordinary: readyAfter(21)}, lowest, "1/14  MISSED", true},
		{"2.4 floors", result{Bare: readyAfter(48)}, lowest, "2.4 x floor", false},
		{"a slow bare pod", result{Bare: readyAfter(49)}, lowest, "2.4 x floor  MISSED", true},
		{"a slow Wasm pod", result{Wasm: readyAfter(49)}, lowest, "2.4 x floor  MISSED", true},
		{"a slow burst", result{Burst50: &burst{AllReady: 301}}, lowest, "1/9  MISSED", true},
		{"no floor", result{Bare: readyAfter(49)}, &result{}, "2.4 x floor  not judged", false},
		{"too much memory", result{Idle: &usage{Agent: cost{Memory: measure.Memory{Private: 5 << 10}}}}, lowest, "4 MiB  MISSED", true},
		{"a failed step", result{Name: "ours", Failures: []string{"bare: why"}}, lowest, "FAILED on ours: bare: why", true},
	} {
		var out strings.Builder
		err := compare(&out, theirs, &result{}, &c.ours, c.lowest, false)
		if (err != nil) != c.fails || !strings.Contains(out.String(), c.wanted) {
			t.Errorf("%s: error %v, output %s", c.name, err, &out)
		}
	}
}

func TestOnlyTheRequestsOfNodesAreCounted(t *testing.T) {
	const metrics = `apiserver_flowcontrol_dispatched_requests_total{flow_schema="exempt",priority_level="exempt"} 900
apiserver_flowcontrol_dispatched_requests_total{flow_schema="system-node-high",priority_level="node-high"} 7
apiserver_flowcontrol_dispatched_requests_total{flow_schema="system-nodes",priority_level="system"} 1e+03
`
	if sum, err := sumOf(requestSeries, []byte(metrics)); sum != 1007 || err != nil {
		t.Errorf("sum %v, error %v", sum, err)
	}
	if _, err := sumOf(requestSeries, []byte("other_total 1\n")); err == nil {
		t.Error("a missing counter is not an error")
	}
}
