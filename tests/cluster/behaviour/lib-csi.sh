# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# The tests' CSI driver as a process of a node, with volumes that need an attachment. Source it after lib.sh.

driver=test.csi.oarsman.dev

start_driver() { # start_driver NODE-TOOL NODE ROOT-DIR [CAPABILITY-NUMBERS]
	local programs
	programs=$("$tests/cluster/build-controlplane" --csi)
	mkdir -p "$S/csi/volumes"
	touch "$S/csi/calls"
	k apply -f - >/dev/null <<<"{apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: $driver}, spec: {attachRequired: true, volumeLifecycleModes: [Persistent, Ephemeral]}}"
	process_start "$S" csi-driver "$1" exec "$S" "$2" "$programs/csi-driver" -name "$driver" -root "$3" -data "$S/csi" -can "${4:-1}"
	eventually 60 is csinode "$2" '{.spec.drivers[0].name}' "$driver"
}

claim() { # claim NAME [ACCESS-MODE [VOLUME-MODE [CSI-FIELDS]]] : a PersistentVolume with that handle, and its claim
	local common="accessModes: [${2:-ReadWriteOnce}], volumeMode: ${3:-Filesystem}, storageClassName: ''"
	apply <<-END
		---
		{apiVersion: v1, kind: PersistentVolume, metadata: {name: $1}, spec: {$common, capacity: {storage: 8Mi}, csi: {driver: $driver, volumeHandle: $1, ${4-}}}}
		---
		{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1}, spec: {$common, volumeName: $1, resources: {requests: {storage: 8Mi}}}}
	END
}

create_disk() { # create_disk HANDLE : sets disk, which the test must detach
	truncate -s 8M "$S/disk"
	disk=$(losetup --find --show "$S/disk")
	mknod "$S/csi/volumes/$1" b "$(($(stat -c 0x%t "$disk")))" "$(($(stat -c 0x%T "$disk")))"
}

attachment() { k get volumeattachments -o jsonpath="{.items[?(@.spec.source.persistentVolumeName==\"$1\")].metadata.name}"; }
attach() { # attach NAME : does the work of the driver's attacher
	eventually 60 prints 'csi-*' attachment "$1"
	k patch volumeattachment "$(attachment "$1")" --subresource=status --type=merge -p '{"status": {"attached": true}}' >/dev/null
}

calls() { sed -n "s/^Node\([A-Z][a-z]*\)Volume .*\"volume_id\":\"$1\".*/\1/p" "$S/csi/calls" | uniq | xargs; } # calls HANDLE-REGEX
