// SPDX-License-Identifier: Apache-2.0

// Command devices has these modes.
//
// "devices plugin RESOURCE" is a device plugin with the features that upstream's sample lacks: GetPreferredAllocation,
// PreStartContainer and CDI devices. It prints the calls.
//
// "devices list SOCKET" prints the responses of the pod resources API as JSON.
//
// "devices pods SOCKET list|watch|UID" calls the Pods API, and prints each pod or event as a line of JSON.
//
// "devices driver NAME NODE ROOT" is a DRA driver that prints the calls and returns CDI devices. It publishes its
// devices in the cluster that KUBECONFIG names.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	core "k8s.io/api/core/v1"
	resourceapi "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	pluginapi "k8s.io/kubelet/pkg/apis/deviceplugin/v1beta1"
	dra "k8s.io/kubelet/pkg/apis/dra/v1"
	registration "k8s.io/kubelet/pkg/apis/pluginregistration/v1"
	podresources "k8s.io/kubelet/pkg/apis/podresources/v1"
	podsapi "k8s.io/kubelet/pkg/apis/pods/v1alpha1"
	plugin "k8s.io/kubernetes/pkg/kubelet/cm/devicemanager/plugin/v1beta1"
)

func main() {
	var err error
	switch {
	case len(os.Args) == 3 && os.Args[1] == "plugin":
		err = serve(os.Args[2])
	case len(os.Args) == 3 && os.Args[1] == "list":
		err = list(os.Args[2])
	case len(os.Args) == 4 && os.Args[1] == "pods":
		err = readPods(os.Args[2], os.Args[3])
	case len(os.Args) == 5 && os.Args[1] == "driver":
		err = runDriver(os.Args[2], os.Args[3], os.Args[4])
	default:
		err = fmt.Errorf("usage: devices plugin RESOURCE | devices list SOCKET | devices pods SOCKET list|watch|UID | devices driver NAME NODE ROOT")
	}
	if err != nil {
		log.Fatal(err)
	}
}

func serve(resource string) error {
	ctx := context.Background()
	devices := []*pluginapi.Device{}
	for i := range 4 {
		devices = append(devices, &pluginapi.Device{
			ID:       fmt.Sprintf("device-%d", i),
			Health:   pluginapi.Healthy,
			Topology: &pluginapi.TopologyInfo{Nodes: []*pluginapi.NUMANode{{ID: int64(i % 2)}}},
		})
	}
	socket := fmt.Sprintf("%stest-%d.sock", pluginapi.DevicePluginPath, time.Now().UnixNano())
	stub := plugin.NewDevicePluginStub(klog.FromContext(ctx), devices, socket, resource, true, true)
	stub.SetGetPreferredAllocFunc(func(r *pluginapi.PreferredAllocationRequest, _ map[string]*pluginapi.Device) (*pluginapi.PreferredAllocationResponse, error) {
		response := &pluginapi.PreferredAllocationResponse{}
		for _, request := range r.ContainerRequests {
			fmt.Printf("prefer %d of %d\n", request.AllocationSize, len(request.AvailableDeviceIDs))
			slices.Sort(request.AvailableDeviceIDs) // The kubelet sends them in random order.
			last := request.AvailableDeviceIDs[len(request.AvailableDeviceIDs)-int(request.AllocationSize):]
			response.ContainerResponses = append(response.ContainerResponses, &pluginapi.ContainerPreferredAllocationResponse{DeviceIDs: last})
		}
		return response, nil
	})
	stub.SetAllocFunc(func(r *pluginapi.AllocateRequest, _ map[string]*pluginapi.Device) (*pluginapi.AllocateResponse, error) {
		response := &pluginapi.AllocateResponse{}
		for _, container := range r.ContainerRequests {
			fmt.Println("allocate", container.DevicesIds)
			got := &pluginapi.ContainerAllocateResponse{
				Envs:    map[string]string{"DEVICES": fmt.Sprint(container.DevicesIds), "OWN": "plugin"},
				Devices: []*pluginapi.DeviceSpec{{ContainerPath: "/dev/plugged", HostPath: "/dev/full", Permissions: "rw"}},
			}
			for _, id := range container.DevicesIds {
				got.CdiDevices = append(got.CdiDevices, &pluginapi.CDIDevice{Name: resource + "=" + id})
			}
			response.ContainerResponses = append(response.ContainerResponses, got)
		}
		return response, nil
	})
	if err := stub.Start(ctx); err != nil {
		return err
	}
	if err := stub.Register(ctx, pluginapi.KubeletSocket, resource, pluginapi.DevicePluginPath); err != nil {
		return err
	}
	stub.Watch(ctx, pluginapi.KubeletSocket, resource, pluginapi.DevicePluginPath)
	return nil
}

// driver serves the registration service and the DRA service on one socket.
type driver struct {
	dra.UnimplementedDRAPluginServer
	registration.UnimplementedRegistrationServer
	name, socket string
	client       kubernetes.Interface
}

func (d *driver) GetInfo(context.Context, *registration.InfoRequest) (*registration.PluginInfo, error) {
	return &registration.PluginInfo{
		Type: registration.DRAPlugin, Name: d.name, Endpoint: d.socket, SupportedVersions: []string{dra.DRAPluginService},
	}, nil
}

func (d *driver) NotifyRegistrationStatus(_ context.Context, s *registration.RegistrationStatus) (*registration.RegistrationStatusResponse, error) {
	fmt.Println("registered", s.PluginRegistered, s.Error)
	return &registration.RegistrationStatusResponse{}, nil
}

func (d *driver) NodePrepareResources(ctx context.Context, r *dra.NodePrepareResourcesRequest) (*dra.NodePrepareResourcesResponse, error) {
	response := &dra.NodePrepareResourcesResponse{Claims: map[string]*dra.NodePrepareResourceResponse{}}
	for _, wanted := range r.Claims {
		fmt.Println("prepare", wanted.Name)
		claim, err := d.client.ResourceV1().ResourceClaims(wanted.Namespace).Get(ctx, wanted.Name, meta.GetOptions{})
		if err != nil {
			return nil, err
		}
		result := &dra.NodePrepareResourceResponse{}
		for _, device := range claim.Status.Allocation.Devices.Results {
			result.Devices = append(result.Devices, &dra.Device{
				RequestNames: []string{device.Request},
				PoolName:     device.Pool,
				DeviceName:   device.Device,
				CdiDeviceIds: []string{d.name + "/claimed=" + device.Device},
			})
		}
		response.Claims[wanted.Uid] = result
	}
	return response, nil
}

func (d *driver) NodeUnprepareResources(_ context.Context, r *dra.NodeUnprepareResourcesRequest) (*dra.NodeUnprepareResourcesResponse, error) {
	response := &dra.NodeUnprepareResourcesResponse{Claims: map[string]*dra.NodeUnprepareResourceResponse{}}
	for _, claim := range r.Claims {
		fmt.Println("unprepare", claim.Name)
		response.Claims[claim.Uid] = &dra.NodeUnprepareResourceResponse{}
	}
	return response, nil
}

func runDriver(name, node, root string) error {
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err != nil {
		return err
	}
	d := &driver{name: name, socket: filepath.Join(root, "plugins_registry", name+".sock"), client: kubernetes.NewForConfigOrDie(config)}
	slice := &resourceapi.ResourceSlice{
		ObjectMeta: meta.ObjectMeta{Name: node + "-" + name},
		Spec: resourceapi.ResourceSliceSpec{
			Driver:   name,
			NodeName: &node,
			Pool:     resourceapi.ResourcePool{Name: node, Generation: 1, ResourceSliceCount: 1},
			Devices:  []resourceapi.Device{{Name: "a"}, {Name: "b"}},
		},
	}
	_, err = d.client.ResourceV1().ResourceSlices().Create(context.Background(), slice, meta.CreateOptions{})
	if err != nil && !errors.IsAlreadyExists(err) {
		return err
	}
	_ = os.Remove(d.socket)
	listener, err := net.Listen("unix", d.socket)
	if err != nil {
		return err
	}
	server := grpc.NewServer()
	dra.RegisterDRAPluginServer(server, d)
	registration.RegisterRegistrationServer(server, d)
	return server.Serve(listener)
}

func list(socket string) error {
	connection, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer connection.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	client := podresources.NewPodResourcesListerClient(connection)
	pods, err := client.List(ctx, &podresources.ListPodResourcesRequest{})
	if err != nil {
		return err
	}
	all, err := client.GetAllocatableResources(ctx, &podresources.AllocatableResourcesRequest{})
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(map[string]any{"pods": pods.PodResources, "allocatable": all.Devices})
}

func printPods(event string, encoded ...[]byte) error {
	for _, bytes := range encoded {
		var pod core.Pod
		if err := pod.Unmarshal(bytes); err != nil {
			return err
		}
		if err := json.NewEncoder(os.Stdout).Encode(map[string]any{"event": event, "pod": &pod}); err != nil {
			return err
		}
	}
	return nil
}

func readPods(socket, what string) error {
	connection, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer connection.Close()
	ctx, client := context.Background(), podsapi.NewPodsClient(connection)
	switch what {
	case "list":
		response, err := client.ListPods(ctx, &podsapi.ListPodsRequest{})
		if err != nil {
			return err
		}
		return printPods("", response.Pods...)
	case "watch":
		stream, err := client.WatchPods(ctx, &podsapi.WatchPodsRequest{})
		for err == nil {
			var event *podsapi.WatchPodsEvent
			if event, err = stream.Recv(); err == nil {
				err = printPods(event.Type.String(), event.Pod)
			}
		}
		return err
	default:
		response, err := client.GetPod(ctx, &podsapi.GetPodRequest{PodUID: what})
		if err != nil {
			return err
		}
		return printPods("", response.Pod)
	}
}
