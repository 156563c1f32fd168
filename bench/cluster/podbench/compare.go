// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	"oarsman.dev/tests/measure"
)

// limit is the most that a figure of ours may be. One of its first three fields is set, or none for a figure that is only shown.
type limit struct {
	share    float64 // of theirs
	floors   float64 // a multiple of the floor
	absolute float64
	slack    float64 // added to a share, for the resolution of the measurement
}

var (
	shownOnly = limit{}
	nearFloor = limit{floors: 2.4}
)

// budget is one line of the comparison.
type budget struct {
	what, unit string
	value      func(*result) (float64, bool)
	limit      limit
}

func readyP50(l *lives) float64 { return l.Ready.P50 }
func readyP90(l *lives) float64 { return l.Ready.P90 }
func goneP50(l *lives) float64  { return l.Gone.P50 }
func allReady(b *burst) float64 { return b.AllReady }
func allGone(b *burst) float64  { return b.AllGone }

var budgets = []budget{
	{"ordinary pod, created -> Ready, p50", "ms", of(ordinary, readyP50), limit{share: 1.0 / 14}},
	{"ordinary pod, created -> Ready, p90", "ms", of(ordinary, readyP90), limit{share: 1.0 / 6}},
	{"bare pod, created -> Ready, p50", "ms", of(bare, readyP50), nearFloor},
	{"bare pod, created -> Ready, p90", "ms", of(bare, readyP90), shownOnly},
	{"compiled Wasm pod, created -> Ready, p50", "ms", of(wasm, readyP50), nearFloor},
	{"compiled Wasm pod, created -> Ready, p90", "ms", of(wasm, readyP90), shownOnly},
	{"deleted -> gone, p50", "ms", of(bare, goneP50), limit{share: 1.0 / 24}},
	{"deleted -> gone, p90", "ms", of(bare, func(l *lives) float64 { return l.Gone.P90 }), limit{share: 1.0 / 10}},
	{"exec, request -> first output, p50", "ms", of(streamed, func(s *streams) float64 { return s.Start.P50 }), limit{share: 1.0 / 2}},
	{"exec of 100 MiB, p50", "ms", of(streamed, func(s *streams) float64 { return s.Volume.P50 }), limit{share: 1 / 0.8}},
	{"five volumes, beyond a bare pod, p50", "ms", of(volumes, func(m *mounted) float64 { return m.With.Ready.P50 - m.Without.Ready.P50 }), limit{absolute: 10}},
	{"agent CPU with 1000 idle ConfigMaps", "%", of(idleMaps, func(u *usage) float64 { return u.Agent.CPU }), limit{absolute: 0.2}},
	{"burst of 10, all Ready", "ms", of(burst10, allReady), shownOnly},
	{"burst of 10, all gone", "ms", of(burst10, allGone), shownOnly},
	{"burst of 50, all Ready", "ms", of(burst50, allReady), limit{share: 1.0 / 9}},
	{"burst of 50, all gone", "ms", of(burst50, allGone), shownOnly},
	{"burst of 50, CPU seconds to start", "s", of(burst50, func(b *burst) float64 { return b.StartCPU }), shownOnly},
	{"API requests of an idle node, per minute", "", of(apiUse, func(t *apiTraffic) float64 { return t.IdleMinute.Requests }), limit{share: 1, slack: 1}},
	{"API traffic of an idle node, per minute", "KiB", of(apiUse, func(t *apiTraffic) float64 { return t.IdleMinute.KiB }), limit{share: 1}},
	{"API requests per pod start", "", of(apiUse, func(t *apiTraffic) float64 { return t.PodStart.Requests }), limit{share: 1}},
	{"API traffic per pod start", "KiB", of(apiUse, func(t *apiTraffic) float64 { return t.PodStart.KiB }), limit{share: 1}},
	{"API requests per pod deletion", "", of(apiUse, func(t *apiTraffic) float64 { return t.PodDeletion.Requests }), limit{share: 1}},
	{"API traffic per pod deletion", "KiB", of(apiUse, func(t *apiTraffic) float64 { return t.PodDeletion.KiB }), limit{share: 1}},
	{"agent without pods, private", "MiB", of(idle, func(u *usage) float64 { return measure.MiB(u.Agent.Private) }), limit{absolute: 4}},
	{"agent without pods, RSS", "MiB", of(idle, func(u *usage) float64 { return measure.MiB(u.Agent.RSS) }), limit{absolute: 12}},
	{"agent with 50 pods, private", "MiB", of(full, func(u *usage) float64 { return measure.MiB(u.Agent.Private) }), limit{absolute: 10}},
	{"agent with 50 pods, RSS", "MiB", of(full, func(u *usage) float64 { return measure.MiB(u.Agent.RSS) }), limit{absolute: 24}},
	{"all programs without pods, PSS", "MiB", of(idle, func(u *usage) float64 { return measure.MiB(u.All.PSS) }), shownOnly},
	{"all programs with 50 pods, PSS", "MiB", of(full, func(u *usage) float64 { return measure.MiB(u.All.PSS) }), limit{share: 1.0 / 25}},
	{"agent CPU with 50 idle pods", "%", of(full, func(u *usage) float64 { return u.Agent.CPU }), limit{absolute: 0.2}},
	{"all programs' CPU with 50 idle pods", "%", of(full, func(u *usage) float64 { return u.All.CPU }), shownOnly},
}

// quoted is what another says of itself, or was measured elsewhere.
type quoted struct {
	budget
	figure float64 // theirs, as it was written down; 0: not known
}

// wasmBudgets are those for pods that are WebAssembly, beside what runwasi's shim for wasmtime 0.6 costs under kubelet 1.37 with
// containerd 2.4, as measured on such a machine. A share is one of that.
var wasmBudgets = []quoted{
	{budget{"created -> Ready, p50", "ms", of(bare, readyP50), nearFloor}, 211},
	{budget{"created -> Ready, p90", "ms", of(bare, readyP90), shownOnly}, 0},
	{budget{"created -> first HTTP answer, p50", "ms", of(answered, func(d *measure.Distribution) float64 { return d.P50 }), shownOnly}, 229},
	{budget{"deleted -> gone, p50", "ms", of(bare, goneP50), limit{share: 1.0 / 24}}, 3273},
	{budget{"burst of 50, all Ready", "ms", of(burst50, allReady), limit{share: 1.0 / 9}}, 8700},
	{budget{"burst of 50, all gone", "ms", of(burst50, allGone), shownOnly}, 0},
	{budget{"a pod of 50, PSS", "MiB", of(full, func(u *usage) float64 { return measure.MiB(u.All.PSS) / 50 }), shownOnly}, 4.7},
	{budget{"a pod of 50, RSS", "MiB", of(full, func(u *usage) float64 { return measure.MiB(u.All.RSS) / 50 }), shownOnly}, 49},
	{budget{"CPU of all programs, 50 idle pods", "%", of(full, func(u *usage) float64 { return u.All.CPU }), shownOnly}, 66},
	{budget{"a task, from its creation until it is gone", "ms", of(tasked, func(t *tasks) float64 { return 1000 / t.PerSecond }), limit{share: 1.0 / 8}}, 1000 / 2.7},
}

func answered(r *result) *measure.Distribution { return r.Answer }
func tasked(r *result) *tasks                  { return r.Tasks }

func volumes(r *result) *mounted { return r.Volumes }
func idleMaps(r *result) *usage  { return r.Maps }

func apiUse(r *result) *apiTraffic { return r.Traffic }

func streamed(r *result) *streams { return r.Streams }

func bare(r *result) *lives     { return r.Bare }
func ordinary(r *result) *lives { return r.Ordinary }
func wasm(r *result) *lives     { return r.Wasm }
func burst10(r *result) *burst  { return r.Burst10 }
func burst50(r *result) *burst  { return r.Burst50 }
func idle(r *result) *usage     { return r.Idle }
func full(r *result) *usage     { return r.Full }

// of looks a value up in a part of the result that may not have been measured.
func of[T any](part func(*result) *T, value func(*T) float64) func(*result) (float64, bool) {
	return func(r *result) (float64, bool) {
		if p := part(r); p != nil {
			return value(p), true
		}
		return 0, false
	}
}

// readResult returns an empty result for an empty path.
func readResult(path, name string) (*result, error) {
	r := &result{Name: name}
	if path == "" {
		return r, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, r); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}

func compareFiles(arguments []string) error {
	f := flag.NewFlagSet("compare", flag.ExitOnError)
	isWasm := f.Bool("wasm", false, "all of our pods were Wasm pods")
	theirsPath := f.String("theirs", "", "the results of the kubelet")
	floorPath := f.String("floor", "", "the results of the stand-in node")
	containerdPath := f.String("containerd", "", "the results of oarsman on containerd")
	f.Parse(arguments)
	if f.NArg() != 1 {
		return errors.New("compare needs one file with our results after its flags")
	}
	theirs, err1 := readResult(*theirsPath, "kubelet")
	lowest, err2 := readResult(*floorPath, "floor")
	ours, err3 := readResult(f.Arg(0), "")
	onContainerd, err4 := readResult(*containerdPath, "containerd")
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return err
	}
	return compare(os.Stdout, theirs, onContainerd, ours, lowest, *isWasm)
}

// figure is a value that may not have been measured.
type figure struct {
	value float64
	known bool
}

func (b *budget) figureOf(r *result) (f figure) {
	f.value, f.known = b.value(r)
	return f
}

func (f figure) String() string {
	if !f.known {
		return "-"
	}
	return fmt.Sprintf("%.1f", f.value)
}

// per formats the quotient of two figures.
func (f figure) per(divisor figure, format string) string {
	if !f.known || !divisor.known || divisor.value <= 0 {
		return "-"
	}
	return fmt.Sprintf(format, f.value/divisor.value)
}

// compare prints a line for each figure of ours. It fails if a budget is missed or a step has failed.
// No budget applies to oarsman on containerd.
func compare(out io.Writer, theirs, onContainerd, ours, lowest *result, isWasm bool) error {
	const columns = "%-44s %4s %9s %22s %9s %9s %8s %8s"
	rows := wasmBudgets
	fmt.Fprintf(out, "\n"+columns, "", "", theirs.Name, "oarsman on containerd", ours.Name, lowest.Name, "ratio", "x floor")
	if isWasm {
		fmt.Fprintf(out, " %9s %8s", "runwasi", "ratio")
	} else {
		rows = nil
		for _, b := range budgets {
			rows = append(rows, quoted{budget: b})
		}
	}
	fmt.Fprintf(out, " %12s\n", "budget")
	missed, failed := 0, 0
	for _, b := range rows {
		t, o, f := b.figureOf(theirs), b.figureOf(ours), b.figureOf(lowest)
		if !o.known {
			continue
		}
		fmt.Fprintf(out, columns, b.what, b.unit, t, b.figureOf(onContainerd), o, f, t.per(o, "1/%.1f"), o.per(f, "%.2f"))
		if isWasm {
			t = figure{b.figure, b.figure > 0}
			fmt.Fprintf(out, " %9s %8s", t, t.per(o, "1/%.1f"))
		}
		promise, most := b.allows(t, f)
		fmt.Fprintf(out, " %12s", promise)
		if most.known && o.value > most.value {
			missed++
			fmt.Fprint(out, "  MISSED")
		} else if !most.known && promise != "" {
			fmt.Fprint(out, "  not judged")
		}
		fmt.Fprintln(out)
	}
	for _, r := range []*result{theirs, onContainerd, ours, lowest} {
		r.printFailures(out)
		failed += len(r.Failures)
	}
	if missed+failed > 0 {
		return fmt.Errorf("%d budgets are missed, and %d steps have failed", missed, failed)
	}
	return nil
}

// allows returns the budget as text, and the most that ours may be if that is known.
func (b *budget) allows(theirs, lowest figure) (promise string, most figure) {
	switch l := b.limit; {
	case l.share > 0:
		return fmt.Sprintf("1/%.2g", 1/l.share), figure{theirs.value*l.share + l.slack, theirs.known}
	case l.floors > 0:
		return fmt.Sprintf("%g x floor", l.floors), figure{lowest.value * l.floors, lowest.known}
	case l.absolute > 0:
		return fmt.Sprintf("%g %s", l.absolute, b.unit), figure{l.absolute, true}
	}
	return "", figure{}
}
