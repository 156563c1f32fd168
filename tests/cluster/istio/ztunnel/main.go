// SPDX-License-Identifier: Apache-2.0

// A substitute for Istio's ztunnel. It acknowledges and prints the requests of the CNI agent, and proxies nothing.
package main

import (
	"fmt"
	"log"
	"net"
	"syscall"
	"time"

	"google.golang.org/protobuf/proto"
	"istio.io/istio/pkg/zdsapi"
)

func send(connection *net.UnixConn, message proto.Message) error {
	data, err := proto.Marshal(message)
	if err == nil {
		_, err = connection.Write(data)
	}
	return err
}

// namespaceOf returns the inode number of the network namespace in a control message.
func namespaceOf(control []byte) string {
	messages, err := syscall.ParseSocketControlMessage(control)
	if err != nil || len(messages) == 0 {
		return "none"
	}
	descriptors, err := syscall.ParseUnixRights(&messages[0])
	if err != nil {
		log.Fatal(err)
	}
	defer syscall.Close(descriptors[0])
	var status syscall.Stat_t
	if err := syscall.Fstat(descriptors[0], &status); err != nil {
		log.Fatal(err)
	}
	return fmt.Sprint(status.Ino)
}

func serve() error {
	connection, err := net.DialUnix("unixpacket", nil, &net.UnixAddr{Name: "/run/ztunnel/ztunnel.sock"})
	if err != nil {
		return err
	}
	defer connection.Close()

	var response proto.Message = &zdsapi.ZdsHello{Version: zdsapi.Version_V1}
	data, control := make([]byte, 4096), make([]byte, syscall.CmsgSpace(4))
	for {
		if err := send(connection, response); err != nil {
			return err
		}
		size, controlSize, _, _, err := connection.ReadMsgUnix(data, control)
		if err != nil {
			return err
		}
		var request zdsapi.WorkloadRequest
		if err := proto.Unmarshal(data[:size], &request); err != nil {
			return err
		}
		switch payload := request.Payload.(type) {
		case *zdsapi.WorkloadRequest_Add:
			fmt.Println("add", payload.Add.Uid, namespaceOf(control[:controlSize]))
		case *zdsapi.WorkloadRequest_Keep: // The agent knows the pod, but has not found its namespace.
			fmt.Println("keep", payload.Keep.Uid)
		case *zdsapi.WorkloadRequest_Del:
			fmt.Println("delete", payload.Del.Uid)
		case *zdsapi.WorkloadRequest_SnapshotSent:
			fmt.Println("complete")
		}
		response = &zdsapi.WorkloadResponse{Payload: &zdsapi.WorkloadResponse_Ack{Ack: &zdsapi.Ack{}}}
	}
}

func main() {
	for {
		log.Print(serve())
		time.Sleep(time.Second)
	}
}
