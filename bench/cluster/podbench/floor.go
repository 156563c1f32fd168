// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"net/http"
	"net/url"
	"time"
)

// floor is a stand-in node that runs nothing. It reports a pod Ready as soon as it sees the binding, and finishes a
// deletion as soon as it sees it. Its figures are the cost of the control plane, which no real node can undercut.
type floor struct {
	api    *api // with the identity of the node, so that requests are authorized and admitted as a real node's are
	name   string
	watch  *watcher
	sent   map[string]string // the last request that was sent for each pod, by UID
	status func(*pod) object
}

const leasesPath = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"

func startFloor(a *api, name string, status func(*pod) object) (*floor, error) {
	f := &floor{api: a, name: name, sent: map[string]string{}, status: status}
	if err := f.register(); err != nil {
		return nil, err
	}
	var err error
	if f.watch, err = a.watch("fieldSelector="+url.QueryEscape("spec.nodeName="+name), f.handle); err != nil {
		return nil, err
	}
	go f.renewLease()
	return f, nil
}

func (f *floor) stop() { f.watch.stop() }

func (f *floor) register() error {
	resources := object{"cpu": "64", "memory": "256Gi", "pods": "1000"}
	err := f.api.do("POST", "/api/v1/nodes", object{
		"metadata": object{"name": f.name, "labels": object{"kubernetes.io/hostname": f.name}},
		"status": object{"capacity": resources, "allocatable": resources,
			"conditions": []object{{"type": "Ready", "status": "True", "lastHeartbeatTime": timestamp()}}},
	}, nil)
	if err != nil {
		return err
	}
	return f.api.do("POST", leasesPath, object{
		"metadata": object{"name": f.name},
		"spec":     object{"holderIdentity": f.name, "leaseDurationSeconds": 40},
	}, nil)
}

// Without a lease the node controller would mark the node's pods as not Ready.
func (f *floor) renewLease() {
	for {
		now := time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")
		f.send("PATCH", leasesPath+"/"+f.name, object{"spec": object{"renewTime": now}})
		select {
		case <-f.watch.ctx.Done():
			return
		case <-time.After(10 * time.Second):
		}
	}
}

func (f *floor) handle(e event, _ time.Time) {
	p := e.Object
	uid, path := p.Metadata.UID, podsPath+"/"+p.Metadata.Name
	switch {
	case e.Type == "DELETED":
		delete(f.sent, uid)
	case p.Metadata.DeletionTimestamp != "":
		if f.sent[uid] != "DELETE" {
			f.sent[uid] = "DELETE"
			go f.send("DELETE", path+"?gracePeriodSeconds=0", nil)
		}
	case f.sent[uid] == "":
		f.sent[uid] = "PATCH"
		go f.send("PATCH", path+"/status", object{"status": f.status(&p)})
	}
}

// A failed request needs no retry: the pod then times out, and its step fails.
func (f *floor) send(method, path string, body any) {
	var refused *apiError
	err := f.api.do(method, path, body, nil)
	if err != nil && (!errors.As(err, &refused) || refused.code != http.StatusNotFound) {
		progress("floor: %v", err)
	}
}

// finalStatus is Running and Ready, or Succeeded for a pod that runs once.
func finalStatus(p *pod) object {
	now := timestamp()
	phase, isReady, state := "Running", "True", object{"running": object{"startedAt": now}}
	if p.Spec.RestartPolicy == "Never" {
		phase, isReady, state = "Succeeded", "False", object{"terminated": object{"exitCode": 0, "finishedAt": now}}
	}
	containers := []object{}
	for _, c := range p.Spec.Containers {
		containers = append(containers, object{"name": c.Name, "image": c.Image, "ready": isReady == "True", "state": state})
	}
	return object{"phase": phase, "startTime": now, "containerStatuses": containers, "conditions": []object{
		{"type": "Initialized", "status": "True", "lastTransitionTime": now},
		{"type": "ContainersReady", "status": isReady, "lastTransitionTime": now},
		{"type": "Ready", "status": isReady, "lastTransitionTime": now},
	}}
}

func timestamp() string { return time.Now().UTC().Format(time.RFC3339) }
