# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # lib.sh sets the variables.
#
# A FUSE file system that hangs on demand, in the mount namespace of n1. Its server belongs to the node, so stopping the node kills
# it, which aborts all requests.

mount_hanging_fs() { # mount_hanging_fs DIRECTORY
	mkdir -p "$1" "$S/hanging"
	process_start "$S/hanging" server "$node_tool" exec "$S" n1 "$tests/support/hanging-fs" "$1" "$S/hanging"
	eventually 20 test -e "$S/hanging/requests"
}

freeze() { touch "$S/hanging/frozen"; }
thaw() { rm "$S/hanging/frozen"; }

claim() { # claim NAME SOURCE
	apply <<-END
		---
		{apiVersion: v1, kind: PersistentVolume, metadata: {name: $1}, spec: {capacity: {storage: 8Mi}, accessModes: [ReadWriteMany], storageClassName: "", claimRef: {namespace: default, name: $1}, $2}}
		---
		{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1}, spec: {storageClassName: "", volumeName: $1, accessModes: [ReadWriteMany], resources: {requests: {storage: 8Mi}}}}
	END
}
