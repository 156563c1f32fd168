# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # sourced by ../run, which has the cluster
# This test installs the widely used secrets-store-csi-driver from its own manifests. Only the image registry is
# changed.

manifests=${drivers[0]}/secrets-store
driver_manifests() {
	local name
	for name in csidriver rbac-secretproviderclass secrets-store.csi.x-k8s.io_secretproviderclass{es,podstatuses} secrets-store-csi-driver; do
		echo ---
		sed -E 's,image: .*/,image: 127.0.0.1:5000/e2e/,' "$manifests/$name.yaml"
	done
}

fact "secrets-store-csi-driver registers, and mounts its provider's secret in a pod"
driver_manifests | k apply -f - >/dev/null
k wait --for=condition=Established crd --all >/dev/null
pod provider <<END
containers:
- name: c
  image: 127.0.0.1:5000/e2e/provider:1
  args: [-endpoint=/providers/fake.sock]
  volumeMounts: [{name: providers, mountPath: /providers}]
volumes: [{name: providers, hostPath: {path: /var/run/secrets-store-csi-providers}}]
END
apply <<<"{apiVersion: secrets-store.csi.x-k8s.io/v1, kind: SecretProviderClass, metadata: {name: vault}, spec: {provider: fake, parameters: {a: b}}}"
pod reader <<END
terminationGracePeriodSeconds: 1
containers: [{name: c, image: $image, command: [sleep, '1000'], volumeMounts: [{name: v, mountPath: /v, readOnly: true}]}]
volumes: [{name: v, csi: {driver: secrets-store.csi.k8s.io, readOnly: true, volumeAttributes: {secretProviderClass: vault}}}]
END
eventually 90 is pod reader '{.status.phase}' Running
[[ $(k exec reader -- cat /v/password) == sesame ]] || fail "the secret is not there"

fact "the volume is unmounted with its pod, and the driver is unregistered with its DaemonSet"
k delete pod reader provider --timeout=60s >/dev/null
must prints_no 'kubernetes.io~csi' on_node cat /proc/self/mounts
driver_manifests | k delete -f - --timeout=60s >/dev/null
eventually 30 is csinode n1 '{.spec.drivers[*].name}' ""
