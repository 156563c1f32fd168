// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
)

// attempts is how often a step is run when the watch misses one of its events.
const attempts = 3

// benchStep measures one part of the result.
type benchStep struct {
	name    string
	measure func(b *bench, r *result) error
}

var allSteps = map[string]func(b *bench, r *result) error{
	"idle":     func(b *bench, r *result) (err error) { r.Idle, err = b.measureSettledUsage(); return },
	"bare":     func(b *bench, r *result) (err error) { r.Bare, err = b.oneByOne(b.pod(false)); return },
	"ordinary": func(b *bench, r *result) (err error) { r.Ordinary, err = b.oneByOne(b.pod(true)); return },
	"wasm":     func(b *bench, r *result) (err error) { r.Wasm, err = b.measureWasm(); return },
	"volumes":  func(b *bench, r *result) (err error) { r.Volumes, err = b.measureVolumes(); return },
	"maps":     func(b *bench, r *result) (err error) { r.Maps, err = b.measureMaps(); return },
	"traffic":  func(b *bench, r *result) (err error) { r.Traffic, err = b.measureTraffic(); return },
	"tasks":    func(b *bench, r *result) (err error) { r.Tasks, err = b.measureTasks(); return },
	"streams":  func(b *bench, r *result) (err error) { r.Streams, err = b.measureStreams(); return },
	"http":     func(b *bench, r *result) (err error) { r.Answer, err = b.measureAnswers(); return },
	"burst10":  func(b *bench, r *result) (err error) { r.Burst10, err = b.burst(10, nil); return },
	"burst50":  func(b *bench, r *result) (err error) { r.Burst50, err = b.burst(b.full, nil); return },
	"full": func(b *bench, r *result) (err error) {
		r.Burst50, err = b.burst(b.full, func() (err error) { r.Full, err = b.measureSettledUsage(); return })
		return
	},
}

func parseSteps(list string) (steps []benchStep, err error) {
	for name := range strings.SplitSeq(list, ",") {
		if allSteps[name] == nil {
			return nil, fmt.Errorf("there is no step %q", name)
		}
		steps = append(steps, benchStep{name, allSteps[name]})
	}
	return steps, nil
}

// runSteps saves the result after each step, and goes on after a step that fails.
func (b *bench) runSteps(steps []benchStep) error {
	for _, s := range steps {
		if err := b.runStep(s); err != nil {
			progress("%s: %s failed: %v", b.name, s.name, err)
			b.result.Failures = append(b.result.Failures, fmt.Sprintf("%s: %v", s.name, err))
		}
		b.result.WatchResumes = b.watch.resumeCount()
		if err := b.save(); err != nil {
			return err
		}
	}
	if n := len(b.result.Failures); n > 0 {
		return fmt.Errorf("%d of %d steps failed", n, len(steps))
	}
	return nil
}

// runStep keeps nothing of an attempt that fails, and deletes its pods.
func (b *bench) runStep(s benchStep) (err error) {
	for range attempts {
		progress("%s: %s", b.name, s.name)
		r := *b.result
		if err = s.measure(b, &r); err == nil {
			*b.result = r
			return nil
		}
		b.cleanUp()
		time.Sleep(settle)
		if !errors.Is(err, errMissed) {
			break
		}
	}
	return err
}

func (b *bench) save() error {
	text, err := json.MarshalIndent(b.result, "", "  ")
	if err != nil {
		return err
	}
	var table bytes.Buffer
	b.result.print(&table)
	return errors.Join(replaceFile(b.json, append(text, '\n')), replaceFile(b.table, table.Bytes()))
}

// replaceFile leaves either the old or the new content if the program is killed. An empty path means no file.
func replaceFile(path string, content []byte) error {
	if path == "" {
		return nil
	}
	if err := os.WriteFile(path+".new", content, 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
