{{- /* SPDX-License-Identifier: Apache-2.0 */}}

{{- /* Gives the provisioner of the default StorageClass, or nothing. Of several defaults, Kubernetes uses the newest. */}}
{{- define "oarsman.defaultProvisioner" }}
{{- $newest := "" }}
{{- $provisioner := "" }}
{{- range (lookup "storage.k8s.io/v1" "StorageClass" "" "").items }}
{{- $marks := pick (.metadata.annotations | default dict) "storageclass.kubernetes.io/is-default-class" "storageclass.beta.kubernetes.io/is-default-class" }}
{{- if and (has "true" (values $marks)) (gt .metadata.creationTimestamp $newest) }}
{{- $newest = .metadata.creationTimestamp }}
{{- $provisioner = .provisioner }}
{{- end }}
{{- end }}
{{- $provisioner }}
{{- end }}

{{- /* Gives "true" if the default StorageClass can hold a node's state. Overlayfs does not work on a network file system. */}}
{{- define "oarsman.defaultClassWorks" }}
{{- $provisioner := include "oarsman.defaultProvisioner" . }}
{{- $networkFileSystems := `(?i)nfs|efs|cephfs|gluster|lustre|smb|filestore|azure-file|file\.csi\.azure` }}
{{- if and $provisioner (not (regexMatch $networkFileSystems $provisioner)) }}true{{ end }}
{{- end }}

{{- /* Gives the name of a node's claim, or nothing. Its argument is a list of the root context and the node's name. */}}
{{- define "oarsman.claim" }}
{{- $root := first . }}
{{- $name := last . }}
{{- $persistence := $root.Values.persistence | default dict }}
{{- if $persistence.existingClaim }}
{{- $persistence.existingClaim }}
{{- else if kindIs "bool" $persistence.enabled }}
{{- ternary $name "" $persistence.enabled }}
{{- else if $persistence.storageClass }}
{{- $name }}
{{- else if lookup "v1" "PersistentVolumeClaim" $root.Release.Namespace $name }}
{{- /* A node keeps its claim, even if the cluster no longer has a default class. */}}
{{- $name }}
{{- else if include "oarsman.defaultClassWorks" $root }}
{{- $name }}
{{- end }}
{{- end }}
