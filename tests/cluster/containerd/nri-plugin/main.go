// SPDX-License-Identifier: Apache-2.0

// This NRI plugin logs its requests, one JSON object per line, and responds as the pod's annotations direct.
//
// The annotation "NAME.nri.test/METHOD" is "hang", "crash", "refuse", or the response in protobuf's JSON form. In it,
// "@POD" stands for the ID of that pod's newest container. The plugin directory's configuration file is the log's path.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/containerd/nri/pkg/api"
	"github.com/containerd/nri/pkg/stub"
	"github.com/containerd/ttrpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

var (
	name     = flag.String("name", os.Getenv(api.PluginNameEnvVar), "the plugin's name")
	index    = flag.String("index", "", "the plugin's index, if it connects by itself")
	socket   = flag.String("socket", "", "the runtime's socket")
	logPath  = flag.String("log", "", "the log; SIGUSR1 sends the UpdateContainers request in the file LOG.update")
	events   = flag.String("events", "", "subscribe only to these events")
	validate = flag.Bool("validate", false, "subscribe to validation")
	legacy   = flag.Bool("legacy", false, "accept notifications only through StateChange, as older plugins do")

	containerIDs sync.Map // by pod name
)

type (
	plugin    struct{}
	validator struct{ plugin }
	ctx       = context.Context
	pod       = *api.PodSandbox
	container = *api.Container
	resources = *api.LinuxResources
	updates   = []*api.ContainerUpdate
)

// The library subscribes to the events that have a method. intercept does the work.
func (plugin) Synchronize(ctx, []pod, []container) (updates, error)            { return nil, nil }
func (plugin) RunPodSandbox(ctx, pod) error                                    { return nil }
func (plugin) UpdatePodSandbox(ctx, pod, resources, resources) error           { return nil }
func (plugin) PostUpdatePodSandbox(ctx, pod) error                             { return nil }
func (plugin) StopPodSandbox(ctx, pod) error                                   { return nil }
func (plugin) RemovePodSandbox(ctx, pod) error                                 { return nil }
func (plugin) PostCreateContainer(ctx, pod, container) error                   { return nil }
func (plugin) StartContainer(ctx, pod, container) error                        { return nil }
func (plugin) PostStartContainer(ctx, pod, container) error                    { return nil }
func (plugin) UpdateContainer(ctx, pod, container, resources) (updates, error) { return nil, nil }
func (plugin) PostUpdateContainer(ctx, pod, container) error                   { return nil }
func (plugin) StopContainer(ctx, pod, container) (updates, error)              { return nil, nil }
func (plugin) RemoveContainer(ctx, pod, container) error                       { return nil }

func (plugin) CreateContainer(_ ctx, p pod, c container) (*api.ContainerAdjustment, updates, error) {
	containerIDs.Store(p.Name, c.Id)
	return nil, nil, nil
}

func (plugin) Configure(_ ctx, config, _, _ string) (api.EventMask, error) {
	if config != "" {
		*logPath = strings.TrimSpace(config)
	}
	if *events != "" {
		return api.ParseEventMask(*events)
	}
	return 0, nil
}

func (validator) ValidateContainerAdjustment(ctx, *api.ValidateContainerAdjustmentRequest) error {
	return nil
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func record(method string, request proto.Message) {
	if *logPath == "" {
		return
	}
	text, err := protojson.Marshal(request)
	check(err)
	file, err := os.OpenFile(*logPath, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	check(err)
	defer file.Close()
	fmt.Fprintf(file, "{\"method\":%q,\"request\":%s}\n", method, text)
}

func parse(text string, message proto.Message) {
	for podName, id := range containerIDs.Range {
		text = strings.ReplaceAll(text, fmt.Sprintf(`"@%s"`, podName), fmt.Sprintf("%q", id))
	}
	check(protojson.Unmarshal([]byte(text), message))
}

func intercept(c ctx, unmarshal ttrpc.Unmarshaler, info *ttrpc.UnaryServerInfo, handle ttrpc.Method) (any, error) {
	const oldMethods = " Configure Synchronize CreateContainer UpdateContainer StopContainer StateChange "
	method := path.Base(info.FullMethod)
	if *legacy && !strings.Contains(oldMethods, " "+method+" ") {
		return nil, status.Error(codes.Unimplemented, method)
	}
	var request any
	response, err := handle(c, func(into any) error {
		request = into
		return unmarshal(into)
	})
	record(method, request.(proto.Message))
	withPod, ok := request.(interface{ GetPod() pod })
	if err != nil || !ok {
		return response, err
	}
	switch order := withPod.GetPod().Annotations[*name+".nri.test/"+method]; order {
	case "":
	case "hang":
		time.Sleep(time.Hour)
	case "crash":
		os.Exit(3)
	case "refuse":
		return nil, errors.New("refused by the test")
	default:
		parse(order, response.(proto.Message))
	}
	return response, nil
}

func sendUpdates(s stub.Stub) {
	var request api.UpdateContainersRequest
	text, err := os.ReadFile(*logPath + ".update")
	check(err)
	parse(string(text), &request)
	_, err = s.UpdateContainers(request.Update)
	record("UpdateContainers", api.String(fmt.Sprint(err)))
}

func serve(signals <-chan os.Signal) {
	closed, onClose := context.WithCancel(context.Background())
	defer onClose()
	options := []stub.Option{
		stub.WithOnClose(onClose),
		stub.WithTTRPCOptions(nil, []ttrpc.ServerOpt{ttrpc.WithUnaryServerInterceptor(intercept)}),
	}
	if *index != "" {
		options = append(options, stub.WithPluginName(*name), stub.WithPluginIdx(*index), stub.WithSocketPath(*socket))
	}
	var handlers any = plugin{}
	if *validate {
		handlers = validator{}
	}
	s, err := stub.New(handlers, options...)
	check(err)
	for err = s.Start(context.Background()); err == nil; err = closed.Err() {
		select {
		case <-signals:
			sendUpdates(s)
		case <-closed.Done():
		}
	}
	fmt.Fprintln(os.Stderr, err)
}

func main() {
	flag.Parse()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1)
	for serve(signals); *index != ""; serve(signals) {
		time.Sleep(200 * time.Millisecond)
	}
}
