// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"oarsman.dev/tests/measure"
)

// A sampler takes one time in milliseconds. A node gets one sample for every podsPerSample pods of the flag -n.
type sampler struct {
	podsPerSample int
	sample        func(*bench) (float64, error)
}

var samplers = map[string]sampler{
	"bare":     {1, func(b *bench) (float64, error) { return b.sampleStart(b.pod(false)) }},
	"ordinary": {1, func(b *bench) (float64, error) { return b.sampleStart(b.pod(true)) }},
	"wasm":     {1, func(b *bench) (float64, error) { return b.sampleStart(kind{image: b.wasmImage}) }},
	"burst50":  {5, (*bench).sampleBurst},
}

// The pauses let the node finish its cleanup and send its events, which would slow down the next node.
func (b *bench) sampleStart(k kind) (float64, error) {
	times, err := b.life(k)
	time.Sleep(250 * time.Millisecond)
	return times[ready], err
}

func (b *bench) sampleBurst() (float64, error) {
	r, err := b.burst(b.full, nil)
	if err != nil {
		return 0, err
	}
	time.Sleep(4 * time.Second)
	return r.AllReady, nil
}

// collect samples all nodes in each round, in a random order. The first round only warms them up.
func (s sampler) collect(benches []*bench, pods int) ([][]float64, error) {
	samples := make([][]float64, len(benches))
	for round := range 1 + max(1, pods/s.podsPerSample) {
		for _, i := range rand.Perm(len(benches)) {
			ms, err := s.sample(benches[i])
			if errors.Is(err, errMissed) {
				benches[i].cleanUp()
				time.Sleep(settle)
				ms, err = s.sample(benches[i])
			}
			if err != nil {
				return nil, fmt.Errorf("node %s: %w", benches[i].node, err)
			}
			if round > 0 {
				samples[i] = append(samples[i], ms)
			}
		}
	}
	return samples, nil
}

// recordStatus returns the status that the node reports for a bare pod, without the scheduler's condition.
func (b *bench) recordStatus() (object, error) {
	defer b.cleanUp()
	name := b.nextName()
	if _, err := b.create(name, b.pod(false)); err != nil {
		return nil, err
	}
	if _, err := b.watch.wait(name, ready, b.timeout); err != nil {
		return nil, err
	}
	var p struct{ Status object }
	if err := b.api.do("GET", podsPath+"/"+name, nil, &p); err != nil {
		return nil, err
	}
	conditions, _ := p.Status["conditions"].([]any)
	p.Status["conditions"] = slices.DeleteFunc(conditions, func(item any) bool {
		condition, _ := item.(map[string]any)
		return condition["type"] == "PodScheduled"
	})
	return p.Status, nil
}

// alternate compares running nodes and two stand-ins pod by pod, so that a change in the machine's speed affects all
// alike. The stand-in "replay" sends a real node's complete status, which costs the API server more than the floor's.
func alternate(o *options, nodes []string) error {
	steps := strings.Split(o.steps, ",")
	for _, step := range steps {
		if _, ok := samplers[step]; !ok {
			return fmt.Errorf("the step %q cannot alternate; expected bare, ordinary, wasm or burst50", step)
		}
	}
	var benches []*bench
	for _, node := range slices.Concat(nodes, []string{"floor", "replay"}) {
		own := *o
		own.node = node
		b, err := newBench(&own)
		if err != nil {
			return err
		}
		defer b.cleanUp()
		benches = append(benches, b)
	}
	recorded, err := benches[0].recordStatus()
	if err != nil {
		return fmt.Errorf("record a status of node %s: %w", benches[0].node, err)
	}
	for node, status := range map[string]func(*pod) object{"floor": finalStatus, "replay": func(*pod) object { return recorded }} {
		f, err := connectFloor(o, node, status)
		if err != nil {
			return err
		}
		defer f.stop()
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer table.Flush()
	fmt.Fprintln(table, "step\tnode\tsamples\tp50, ms\tp90, ms\tp50 / floor")
	for _, step := range steps {
		progress("alternating: %s", step)
		samples, err := samplers[step].collect(benches, o.pods)
		if err != nil {
			return fmt.Errorf("step %s: %w", step, err)
		}
		lowest := measure.DistributionOf(samples[len(nodes)])
		for i, b := range benches {
			d := measure.DistributionOf(samples[i])
			fmt.Fprintf(table, "%s\t%s\t%d\t%.1f\t%.1f\t%.2f\n", step, b.node, len(samples[i]), d.P50, d.P90, d.P50/lowest.P50)
		}
	}
	return nil
}
