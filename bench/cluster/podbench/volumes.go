// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"time"
)

const (
	configMapsPath = "/api/v1/namespaces/default/configmaps"
	secretsPath    = "/api/v1/namespaces/default/secrets"
)

// maps is how many ConfigMaps the step of that name has mounted, in so many pods.
const maps, mapPods = 1000, 10

// mounted is what volumes cost a start: pods with and without them, in turns.
type mounted struct{ Without, With *lives }

func (b *bench) put(path, name string) error {
	metadata := object{"name": name, "labels": object{"podbench": b.run}}
	return b.api.do("POST", path, object{"apiVersion": "v1", "metadata": metadata, "data": object{"key": "dmFsdWU="}}, nil)
}

func configMapVolume(volume, name string) object {
	return object{"name": volume, "configMap": object{"name": name}}
}

// measureVolumes compares a bare pod with what charts make of one: a token, two ConfigMaps, a Secret and an emptyDir.
func (b *bench) measureVolumes() (*mounted, error) {
	name := b.nextName()
	for path, object := range map[string]string{configMapsPath: name, secretsPath: name} {
		if err := b.put(path, object); err != nil {
			return nil, err
		}
	}
	if err := b.put(configMapsPath, name+"-more"); err != nil {
		return nil, err
	}
	full := b.pod(true)
	full.volumes = []object{configMapVolume("settings", name), configMapVolume("more", name+"-more"),
		{"name": "secret", "secret": object{"secretName": name}}, {"name": "scratch", "emptyDir": object{}}}
	all, err := b.inTurns(b.pod(false), full)
	if err != nil {
		return nil, err
	}
	return &mounted{all[0], all[1]}, nil
}

// measureMaps looks at what ConfigMaps cost that are mounted and do not change.
func (b *bench) measureMaps() (u *usage, err error) {
	k, names := b.pod(false), []string{}
	for i := range maps {
		name := fmt.Sprintf("%s-map-%d", b.run, i)
		if err := b.put(configMapsPath, name); err != nil {
			return nil, err
		}
		k.volumes = append(k.volumes, configMapVolume(fmt.Sprintf("m%d", i), name))
		if len(k.volumes) < maps/mapPods {
			continue
		}
		names = append(names, b.nextName())
		if _, err := b.create(names[len(names)-1], k); err != nil {
			return nil, err
		}
		k.volumes = nil
	}
	for _, name := range names {
		if _, err := b.watch.wait(name, ready, b.timeout); err != nil {
			return nil, err
		}
	}
	time.Sleep(settle)
	if u, err = b.measureUsage(); err != nil {
		return nil, err
	}
	_, _, err = b.inParallel(names, b.remove, gone)
	return u, err
}
