// SPDX-License-Identifier: Apache-2.0

// Command csi-driver is a small CSI driver for tests, with its registrar. A volume is a directory below -data, which
// the driver bind-mounts at the requested path. The driver logs each call to -data/calls. A call fails with the status
// in the file -data/fail-METHOD ("Unavailable message"), and hangs while -data/hang-METHOD exists.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	registration "k8s.io/kubelet/pkg/apis/pluginregistration/v1"
)

var (
	name  = flag.String("name", "test.csi.oarsman.dev", "name of the driver")
	root  = flag.String("root", "/var/lib/kubelet", "the kubelet's root directory")
	data  = flag.String("data", "/data", "directory for volumes, the call log and fault files")
	can   = flag.String("can", "1,2,3", "comma-separated numbers of the node capabilities")
	other = flag.String("endpoint", "", "socket of another driver, which is registered under the name instead")
	logMu sync.Mutex
)

type driver struct{ csi.UnimplementedNodeServer }

// beginCall logs a call, and injects the failure or hang that the test has configured.
func beginCall(ctx context.Context, method string, request any) error {
	text, _ := json.Marshal(request)
	logMu.Lock()
	file, err := os.OpenFile(*data+"/calls", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err == nil {
		_, err = fmt.Fprintf(file, "%s %s\n", method, text)
		file.Close()
	}
	logMu.Unlock()
	if err != nil {
		return err
	}
	for _, err := os.Stat(*data + "/hang-" + method); err == nil; _, err = os.Stat(*data + "/hang-" + method) {
		time.Sleep(50 * time.Millisecond)
	}
	if ctx.Err() != nil { // The caller is gone, and may already have undone this call.
		return status.FromContextError(ctx.Err()).Err()
	}
	if fault, err := os.ReadFile(*data + "/fail-" + method); err == nil {
		codeName, message, _ := strings.Cut(strings.TrimSpace(string(fault)), " ")
		for code := codes.OK; code <= codes.Unauthenticated; code++ {
			if code.String() == codeName {
				return status.Error(code, message)
			}
		}
	}
	return nil
}

func bind(from, to string, readOnly bool) error {
	if mounts, _ := os.ReadFile("/proc/self/mounts"); strings.Contains(string(mounts), " "+to+" ") {
		return nil
	}
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	if info.IsDir() {
		err = os.MkdirAll(to, 0o750)
	} else {
		err = os.WriteFile(to, nil, 0o600)
	}
	if err == nil {
		err = unix.Mount(from, to, "", unix.MS_BIND, "")
	}
	if err == nil && readOnly {
		err = unix.Mount("", to, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, "")
	}
	return err
}

func unbind(path string) error {
	if err := unix.Unmount(path, 0); err != nil && !errors.Is(err, unix.EINVAL) && !errors.Is(err, unix.ENOENT) {
		return err
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// source returns a volume's directory, or the block device that the test has created for it.
func source(volume string, capability *csi.VolumeCapability) (string, error) {
	path := filepath.Join(*data, "volumes", volume)
	if capability.GetBlock() != nil {
		return path, nil
	}
	return path, os.MkdirAll(path, 0o777)
}

func (driver) NodeGetInfo(ctx context.Context, r *csi.NodeGetInfoRequest) (*csi.NodeGetInfoResponse, error) {
	node, _ := os.Hostname()
	if text, err := os.ReadFile(*data + "/node-id"); err == nil {
		node = strings.TrimSpace(string(text))
	}
	return &csi.NodeGetInfoResponse{NodeId: node, MaxVolumesPerNode: 7,
		AccessibleTopology: &csi.Topology{Segments: map[string]string{"topology." + *name + "/zone": "z1"}},
	}, beginCall(ctx, "NodeGetInfo", r)
}

func (driver) NodeGetCapabilities(context.Context, *csi.NodeGetCapabilitiesRequest) (*csi.NodeGetCapabilitiesResponse, error) {
	response := &csi.NodeGetCapabilitiesResponse{}
	for number := range strings.SplitSeq(*can, ",") {
		var kind int32
		fmt.Sscan(number, &kind)
		response.Capabilities = append(response.Capabilities, &csi.NodeServiceCapability{Type: &csi.NodeServiceCapability_Rpc{
			Rpc: &csi.NodeServiceCapability_RPC{Type: csi.NodeServiceCapability_RPC_Type(kind)}}})
	}
	return response, nil
}

func (driver) NodeStageVolume(ctx context.Context, r *csi.NodeStageVolumeRequest) (*csi.NodeStageVolumeResponse, error) {
	if err := beginCall(ctx, "NodeStageVolume", r); err != nil {
		return nil, err
	}
	from, err := source(r.VolumeId, r.VolumeCapability)
	if err == nil && r.VolumeCapability.GetBlock() == nil {
		err = bind(from, r.StagingTargetPath, false)
	}
	return &csi.NodeStageVolumeResponse{}, err
}

func (driver) NodeUnstageVolume(ctx context.Context, r *csi.NodeUnstageVolumeRequest) (*csi.NodeUnstageVolumeResponse, error) {
	if err := beginCall(ctx, "NodeUnstageVolume", r); err != nil {
		return nil, err
	}
	// The node owns the staging directory, so files in it are no error.
	if err := unbind(r.StagingTargetPath); err != nil && !errors.Is(err, unix.ENOTEMPTY) {
		return nil, err
	}
	return &csi.NodeUnstageVolumeResponse{}, nil
}

func (driver) NodePublishVolume(ctx context.Context, r *csi.NodePublishVolumeRequest) (*csi.NodePublishVolumeResponse, error) {
	if err := beginCall(ctx, "NodePublishVolume", r); err != nil {
		return nil, err
	}
	from, err := source(r.VolumeId, r.VolumeCapability)
	if err == nil && r.StagingTargetPath != "" && r.VolumeCapability.GetBlock() == nil {
		from = r.StagingTargetPath
	}
	if err == nil {
		err = bind(from, r.TargetPath, r.Readonly)
	}
	return &csi.NodePublishVolumeResponse{}, err
}

func (driver) NodeUnpublishVolume(ctx context.Context, r *csi.NodeUnpublishVolumeRequest) (*csi.NodeUnpublishVolumeResponse, error) {
	if err := beginCall(ctx, "NodeUnpublishVolume", r); err != nil {
		return nil, err
	}
	return &csi.NodeUnpublishVolumeResponse{}, unbind(r.TargetPath)
}

func (driver) NodeExpandVolume(ctx context.Context, r *csi.NodeExpandVolumeRequest) (*csi.NodeExpandVolumeResponse, error) {
	return &csi.NodeExpandVolumeResponse{CapacityBytes: r.CapacityRange.RequiredBytes}, beginCall(ctx, "NodeExpandVolume", r)
}

func (driver) NodeGetVolumeStats(context.Context, *csi.NodeGetVolumeStatsRequest) (*csi.NodeGetVolumeStatsResponse, error) {
	return &csi.NodeGetVolumeStatsResponse{Usage: []*csi.VolumeUsage{
		{Unit: csi.VolumeUsage_BYTES, Total: 1000, Used: 300, Available: 700},
		{Unit: csi.VolumeUsage_INODES, Total: 100, Used: 3, Available: 97},
	}}, nil
}

type registrar struct {
	registration.UnimplementedRegistrationServer
}

func (registrar) GetInfo(context.Context, *registration.InfoRequest) (*registration.PluginInfo, error) {
	return &registration.PluginInfo{Type: "CSIPlugin", Name: *name, Endpoint: *other,
		SupportedVersions: []string{"1.0.0"}}, nil
}

func (registrar) NotifyRegistrationStatus(ctx context.Context, r *registration.RegistrationStatus) (
	*registration.RegistrationStatusResponse, error) {
	log.Printf("registered: %t %s", r.PluginRegistered, r.Error)
	if !r.PluginRegistered {
		time.AfterFunc(100*time.Millisecond, func() { os.Exit(1) }) // Real registrars exit too.
	}
	return &registration.RegistrationStatusResponse{}, nil
}

func socket(path string) string { return filepath.Join(*root, path) }

func serve(path string, register func(*grpc.Server)) {
	os.MkdirAll(filepath.Dir(path), 0o750)
	os.Remove(path)
	listener, err := net.Listen("unix", path)
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer()
	register(server)
	log.Fatal(server.Serve(listener))
}

func main() {
	flag.Parse()
	if *other == "" {
		*other = socket("plugins/" + *name + "/csi.sock")
		go serve(*other, func(s *grpc.Server) { csi.RegisterNodeServer(s, driver{}) })
	}
	serve(socket("plugins_registry/"+*name+"-reg.sock"), func(s *grpc.Server) {
		registration.RegisterRegistrationServer(s, registrar{})
	})
}
