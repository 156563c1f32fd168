// SPDX-License-Identifier: Apache-2.0

// Command sidecar replaces the CSI sidecars that are not available as Go modules. The program's name selects one:
//
//	csi-node-driver-registrar  registers the driver at -csi-address with the node
//	livenessprobe              serves /healthz, which succeeds while that driver responds
//	hostpathplugin             is upstream's mock driver at -endpoint, or connects each client there to a client of
//	                           -proxy-endpoint, which is upstream's test
//	provider                   gives secrets-store-csi-driver one file, "password", at the socket -endpoint
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	registration "k8s.io/kubelet/pkg/apis/pluginregistration/v1"
	mock "k8s.io/kubernetes/test/e2e/storage/drivers/csi-test/mock/service"
	"sigs.k8s.io/secrets-store-csi-driver/provider/fake"
	secrets "sigs.k8s.io/secrets-store-csi-driver/provider/v1alpha1"
)

var (
	driverSocket = flag.String("csi-address", "", "the driver's socket")
	nodeSocket   = flag.String("kubelet-registration-path", "", "the path of the driver's socket on the node")
	health       = flag.String("http-endpoint", "", "where /healthz is served")
	endpoint     = flag.String("endpoint", "", "the socket to listen on")
	proxy        = flag.String("proxy-endpoint", "", "tcp://ADDRESS")
	driverName   = flag.String("drivername", "", "the mock driver's name")
	attach       = flag.Bool("enable-attach", false, "require volumes to be attached")
	attachLimit  = flag.Int64("attach-limit", 0, "the maximum number of attached volumes")
	topology     = flag.Bool("enable-topology", false, "report the node's topology")
	nodeExpands  = flag.Bool("node-expand-required", false, "the node has to expand its volumes")
	_            = flag.String("statedir", "", "no effect")
	_            = flag.String("v", "", "no effect")
	_            = flag.String("nodeid", "", "no effect")
	_            = flag.String("timeout", "", "no effect")
	_            = flag.String("probe-timeout", "", "no effect")
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func listen(path string) net.Listener {
	os.Remove(path)
	return must(net.Listen("unix", path))
}

func driver() csi.IdentityClient {
	soon := backoff.DefaultConfig
	soon.BaseDelay, soon.MaxDelay = 100*time.Millisecond, time.Second
	return csi.NewIdentityClient(must(grpc.NewClient("unix://"+*driverSocket,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: soon, MinConnectTimeout: time.Minute}))))
}

func serveHealth(check func(context.Context) error) {
	if *health == "" {
		return
	}
	log.Fatal(http.ListenAndServe(*health, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := check(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})))
}

type registrar struct {
	registration.UnimplementedRegistrationServer
	name string
}

func (r registrar) GetInfo(context.Context, *registration.InfoRequest) (*registration.PluginInfo, error) {
	return &registration.PluginInfo{Type: registration.CSIPlugin, Name: r.name, Endpoint: *nodeSocket,
		SupportedVersions: []string{"1.0.0"}}, nil
}

func (registrar) NotifyRegistrationStatus(_ context.Context, r *registration.RegistrationStatus) (
	*registration.RegistrationStatusResponse, error) {
	if !r.PluginRegistered {
		log.Fatalf("not registered: %s", r.Error)
	}
	return &registration.RegistrationStatusResponse{}, nil
}

func register(ending context.Context) {
	info := must(driver().GetPluginInfo(ending, &csi.GetPluginInfoRequest{}, grpc.WaitForReady(true)))
	server := grpc.NewServer()
	registration.RegisterRegistrationServer(server, registrar{name: info.Name})
	go serveHealth(func(context.Context) error { return nil })
	go server.Serve(listen("/registration/" + info.Name + "-reg.sock"))
	<-ending.Done()
	server.Stop() // Stop removes the socket.
}

func probe() {
	identity := driver()
	serveHealth(func(ctx context.Context) error {
		_, err := identity.Probe(ctx, &csi.ProbeRequest{})
		return err
	})
}

func runProxy() {
	clients, test := listen(*endpoint), must(net.Listen("tcp", strings.TrimPrefix(*proxy, "tcp://")))
	pass := func(to, from net.Conn) {
		io.Copy(to, from)
		to.Close()
	}
	for {
		client := must(clients.Accept())
		server := must(test.Accept())
		go pass(client, server)
		go pass(server, client)
	}
}

// logCall prints a call in the format that upstream's specs parse from the driver's log.
func logCall(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	response, err := handle(ctx, request)
	call := map[string]any{"Method": info.FullMethod, "Request": request, "Response": response}
	if err != nil {
		call["Error"], call["FullError"] = err.Error(), err
	}
	fmt.Printf("gRPCCall: %s\n", must(json.Marshal(call)))
	return response, err
}

// likeHostPath adds two features of the hostpath driver that the mock lacks: inline volumes, and mounting a volume that
// is no longer attached.
func likeHostPath(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	const inline = "csi-" // The node gives the IDs of inline volumes this prefix.
	attached := map[string]string{"device": "/dev/mock"}
	switch r := request.(type) {
	case *csi.NodeStageVolumeRequest:
		r.PublishContext = attached
	case *csi.NodePublishVolumeRequest:
		if strings.HasPrefix(r.VolumeId, inline) {
			return &csi.NodePublishVolumeResponse{}, os.MkdirAll(r.TargetPath, 0o750)
		}
		r.PublishContext = attached
	case *csi.NodeUnpublishVolumeRequest:
		if strings.HasPrefix(r.VolumeId, inline) {
			return &csi.NodeUnpublishVolumeResponse{}, os.RemoveAll(r.TargetPath)
		}
	}
	return handle(ctx, request)
}

func runMockDriver() {
	service := mock.New(mock.Config{DriverName: *driverName, DisableAttach: !*attach, AttachLimit: *attachLimit,
		EnableTopology: *topology, NodeExpansionRequired: *nodeExpands})
	server := grpc.NewServer(grpc.ChainUnaryInterceptor(logCall, likeHostPath))
	csi.RegisterIdentityServer(server, service)
	csi.RegisterControllerServer(server, service)
	csi.RegisterNodeServer(server, service)
	log.Fatal(server.Serve(listen(*endpoint)))
}

func runProvider() {
	os.Remove(*endpoint)
	server := must(fake.NewMocKCSIProviderServer(*endpoint))
	server.SetObjects(map[string]string{"password": "1"})
	server.SetFiles([]*secrets.File{{Path: "password", Mode: 0o644, Contents: []byte("sesame")}})
	if err := server.Start(); err != nil {
		log.Fatal(err)
	}
}

func main() {
	flag.Parse()
	ending, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	switch name := filepath.Base(os.Args[0]); name {
	case "csi-node-driver-registrar":
		register(ending)
	case "livenessprobe":
		go probe()
	case "hostpathplugin":
		if *proxy == "" {
			go runMockDriver()
		} else {
			go runProxy()
		}
	case "provider":
		runProvider()
	default:
		log.Fatalf("there is no sidecar %q", name)
	}
	<-ending.Done()
}
