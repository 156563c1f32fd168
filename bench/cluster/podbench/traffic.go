// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Only nodes reach the API server at this address. The benchmark and the control plane use loopback.
const trafficRules = `table ip podbench {
	chain input {
		type filter hook input priority 0;
		ip daddr 10.77.0.254 tcp dport 6443 counter
		ip saddr 10.77.0.254 tcp sport 6443 counter
	}
}`

var (
	// The API server's flow control assigns all requests of nodes, including watches, to these two flow schemas.
	requestSeries = regexp.MustCompile(`(?m)^apiserver_flowcontrol_dispatched_requests_total\{flow_schema="system-node(?:s|-high)".*\} (\S+)$`)
	byteCounters  = regexp.MustCompile(`counter packets \d+ bytes (\d+)`)
)

// traffic is what a node and the API server have exchanged.
type traffic struct{ Requests, KiB float64 }

type apiTraffic struct{ IdleMinute, PodStart, PodDeletion traffic }

func (t traffic) minus(u traffic) traffic { return traffic{t.Requests - u.Requests, t.KiB - u.KiB} }
func (t traffic) times(f float64) traffic { return traffic{t.Requests * f, t.KiB * f} }

// sumOf adds the numbers that the pattern captures. Finding none is an error, because a sum of 0 would keep any budget.
func sumOf(pattern *regexp.Regexp, text []byte) (sum float64, err error) {
	matches := pattern.FindAllSubmatch(text, -1)
	if len(matches) == 0 {
		return 0, fmt.Errorf("no counter matches %s", pattern)
	}
	for _, match := range matches {
		value, err := strconv.ParseFloat(string(match[1]), 64)
		if err != nil {
			return 0, err
		}
		sum += value
	}
	return sum, nil
}

func nft(commands string) ([]byte, error) {
	command := exec.Command("nft", "-f", "-")
	command.Stdin = strings.NewReader(commands + "\n")
	out, err := command.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("nft: %w: %s", err, out)
	}
	return out, nil
}

func (b *bench) readTraffic() (traffic, error) {
	var metrics []byte
	rules, err := nft("list table ip podbench")
	if err := errors.Join(err, b.api.do("GET", "/metrics", nil, &metrics)); err != nil {
		return traffic{}, err
	}
	requests, err1 := sumOf(requestSeries, metrics)
	size, err2 := sumOf(byteCounters, rules)
	return traffic{requests, size / 1024}, errors.Join(err1, err2)
}

// trafficOf returns the traffic during the action and the pause after it, and how long both took.
func (b *bench) trafficOf(action func() error, pause time.Duration) (traffic, time.Duration, error) {
	before, err := b.readTraffic()
	start := time.Now()
	if err == nil {
		err = action()
	}
	if err != nil {
		return traffic{}, 0, err
	}
	time.Sleep(pause)
	after, err := b.readTraffic()
	return after.minus(before), time.Since(start), err
}

// trafficPerPod takes the pods to a state one after the other, and subtracts the traffic of an idle node.
func (b *bench) trafficPerPod(names []string, request func(string) (time.Time, error), s state, idleMinute traffic) (traffic, error) {
	all, took, err := b.trafficOf(func() error {
		for _, name := range names {
			if _, err := request(name); err != nil {
				return err
			}
			if _, err := b.watch.wait(name, s, b.timeout); err != nil {
				return err
			}
		}
		return nil
	}, settle)
	return all.minus(idleMinute.times(took.Minutes())).times(1 / float64(len(names))), err
}

func (b *bench) measureTraffic() (t *apiTraffic, err error) {
	if _, err := nft(trafficRules); err != nil {
		return nil, err
	}
	defer func() {
		_, deletion := nft("delete table ip podbench")
		err = errors.Join(err, deletion)
	}()
	time.Sleep(settle)
	idle, took, err := b.trafficOf(func() error { return nil }, b.idle)
	if err != nil {
		return nil, err
	}
	t = &apiTraffic{IdleMinute: idle.times(1 / took.Minutes())}
	names := make([]string, b.pods)
	for i := range names {
		names[i] = b.nextName()
	}
	create := func(name string) (time.Time, error) { return b.create(name, b.pod(true)) }
	if t.PodStart, err = b.trafficPerPod(names, create, ready, t.IdleMinute); err != nil {
		return nil, err
	}
	t.PodDeletion, err = b.trafficPerPod(names, b.remove, gone, t.IdleMinute)
	return t, err
}

func (t *apiTraffic) print(out io.Writer) {
	if t == nil {
		return
	}
	const row = "%-36s %8.1f %8.1f\n"
	fmt.Fprintf(out, "%-36s %8s %8s\n", "to and from the API server", "requests", "KiB")
	fmt.Fprintf(out, row, "  idle node, per minute", t.IdleMinute.Requests, t.IdleMinute.KiB)
	fmt.Fprintf(out, row, "  per pod start", t.PodStart.Requests, t.PodStart.KiB)
	fmt.Fprintf(out, row, "  per pod deletion", t.PodDeletion.Requests, t.PodDeletion.KiB)
}
