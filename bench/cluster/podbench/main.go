// SPDX-License-Identifier: Apache-2.0

// Command podbench measures what a node does with pods, as seen from outside:
// through a watch of the API server and through /proc. It knows nothing about
// the node's programs, so that the same measurements fit any of them.
package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"oarsman.dev/tests/measure"
)

const help = `usage: podbench measure [FLAG...]      measures one node; prints a table, and JSON with -json FILE
       podbench trace [FLAG...]        one pod's start, step by step
       podbench alternate [FLAG...] NODE...
                                       compares the start times of running nodes and the floor, pod by pod
       podbench compare [-wasm] [-theirs FILE] [-floor FILE] FILE
                                       results side by side, and the budgets that the last one must keep
       podbench idle [-for 60s]        waits until the machine has nothing else to do

podbench measure -h lists the flags.
`

// words are a flag.
type words []string

func (w *words) String() string { return strings.Join(*w, " ") }

func (w *words) Set(text string) error {
	*w = strings.Fields(text)
	return nil
}

// options are what measure and trace are told.
type options struct {
	server, pki, node, image        string
	netns, agent, workload          string
	name, json, table, log, steps   string
	command                         words
	taskImage, httpImage, wasmImage string
	floor                           bool
	taskCommand, httpCommand        words
	pods, full                      int
	tasks, inflight                 int
	idle, timeout                   time.Duration
	exclude                         measure.PIDList
}

func (o *options) flags(command string) *flag.FlagSet {
	f := flag.NewFlagSet(command, flag.ExitOnError)
	f.StringVar(&o.server, "server", "https://127.0.0.1:6443", "the API server")
	f.StringVar(&o.pki, "pki", "", "folder with ca.crt, admin.crt, admin.key")
	f.StringVar(&o.node, "node", "", "the node to measure")
	f.StringVar(&o.image, "image", "127.0.0.1:5000/busybox:1", "the image of most pods")
	o.command = words{"/bin/sh", "-c", "trap 'exit 0' TERM; sleep 1000000 & wait"}
	f.Var(&o.command, "command", "its command, which runs until SIGTERM: words between blanks; empty: the image's own")
	f.StringVar(&o.taskImage, "task-image", "127.0.0.1:5000/busybox:1", "step tasks: an image")
	o.taskCommand = words{"true"}
	f.Var(&o.taskCommand, "task-command", "its command, which ends at once")
	f.StringVar(&o.httpImage, "http-image", "127.0.0.1:5000/busybox:1", "step http: an image")
	o.httpCommand = words{"httpd", "-f", "-p", "8080"}
	f.Var(&o.httpCommand, "http-command", "its command, which answers requests at port 8080")
	f.StringVar(&o.wasmImage, "wasm-image", "127.0.0.1:5000/sleep-wasm:1", "step wasm: a module that runs until SIGTERM")
	f.BoolVar(&o.floor, "floor", false, "be the node, too: a stand-in that reports pods Ready at once (needs node-NODE.crt in -pki)")
	f.IntVar(&o.tasks, "tasks", 200, "pods of the step tasks")
	f.IntVar(&o.inflight, "inflight", 16, "so many of them at once")
	f.StringVar(&o.netns, "netns", "", "network namespace of the node's programs, to find them by")
	f.Var(&o.exclude, "exclude", "pids in that namespace that are not the node's (comma-separated)")
	f.StringVar(&o.agent, "agent", "", "name of the agent's process")
	f.StringVar(&o.workload, "workload", "sh,sleep", "names of the containers' own processes, which are not the node's cost")
	f.StringVar(&o.name, "name", "", "what to call it in the output")
	f.StringVar(&o.json, "json", "", "file for the results, written after each step")
	f.StringVar(&o.table, "table", "", "file for the results as a table, written after each step")
	f.StringVar(&o.log, "log", "", "trace: the agent's log, shown between the steps")
	f.StringVar(&o.steps, "steps", "idle,traffic,bare,ordinary,volumes,streams,burst10,full,maps", "what to measure; also wasm, burst50, tasks, http")
	f.IntVar(&o.pods, "n", 20, "pods created one by one")
	f.IntVar(&o.full, "full", 50, "pods of the steps full and burst50")
	f.DurationVar(&o.idle, "idle", 60*time.Second, "how long CPU time and idle traffic are counted")
	f.DurationVar(&o.timeout, "timeout", 2*time.Minute, "how long a pod may take for anything")
	return f
}

func main() {
	command, arguments := "", []string(nil)
	if len(os.Args) > 1 {
		command, arguments = os.Args[1], os.Args[2:]
	}
	var o options
	var err error
	switch command {
	case "measure":
		o.flags(command).Parse(arguments)
		err = measureAll(&o)
	case "trace":
		o.flags(command).Parse(arguments)
		err = trace(&o)
	case "alternate":
		f := o.flags(command)
		f.Parse(arguments)
		err = alternate(&o, f.Args())
	case "compare":
		err = compareFiles(arguments)
	case "idle":
		f := flag.NewFlagSet(command, flag.ExitOnError)
		patience := f.Duration("for", 60*time.Second, "how long to wait for it")
		f.Parse(arguments)
		err = measure.WaitUntilIdle(*patience)
	default:
		fmt.Fprint(os.Stderr, help)
		os.Exit(2)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "podbench:", err)
		os.Exit(1)
	}
}

func connectFloor(o *options, node string, status func(*pod) object) (*floor, error) {
	a, err := newAPI(o.server, o.pki, "node-"+node)
	if err != nil {
		return nil, err
	}
	f, err := startFloor(a, node, status)
	if err != nil {
		return nil, fmt.Errorf("the stand-in node: %w", err)
	}
	return f, nil
}

func measureAll(o *options) error {
	steps, err := parseSteps(o.steps)
	if err != nil {
		return err
	}
	if o.floor {
		f, err := connectFloor(o, o.node, finalStatus)
		if err != nil {
			return err
		}
		defer f.stop()
	}
	b, err := newBench(o)
	if err != nil {
		return err
	}
	defer b.cleanUp()
	if err := b.warmUp(); err != nil {
		return err
	}
	err = b.runSteps(steps)
	b.result.print(os.Stdout)
	return err
}
