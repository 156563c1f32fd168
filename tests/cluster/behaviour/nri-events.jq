# SPDX-License-Identifier: Apache-2.0
# Reduces the test plugin's log to the requests about $pod, without the values that differ between any two nodes.
def present(f): f |= (. != null);
def private: "^io.cri-containerd|^oci_|cri.sandbox-(cpu|memory)|^oarsman|^kubectl|^kubernetes.io/config|container.hash|nri.test/";
def names: with_entries(select(.key | test(private) | not) |
  if .key | test("uid$|-id$|directory$") then .value = "" else . end);
def namespaces: map({(.type): (.path != null)}) | add;
def resources: del(.devices, .unified, .memory.swap) | .hugepageLimits |= (. // [] | map(select(.limit)));

def pod:
  present(.id, .uid, .ips, .linux.cgroupParent) | (.labels, .annotations) |= names |
  # oarsman has no pause container, and holds all of the pod's namespaces by their paths.
  del(.pid, .linux.cgroupsPath, .linux.resources, .annotations["io.kubernetes.cri.podsandbox.image-name"]) |
  .linux.namespaces |= (map(.type) | sort) |
  (.linux.podOverhead, .linux.podResources) |= resources;

def container:
  present(.id, .podSandboxId, .pid, .createdAt, .startedAt, .finishedAt, .linux.cgroupsPath) | (.labels, .annotations) |= names |
  del(.image.digest, .statusReason) | # Only containerd sends the first, and only oarsman the second.
  .env |= sort | .hooks //= {} |
  .mounts |= (map({(.destination): (.options | any(. == "ro"))}) | add | del(.["/dev/null"])) |
  .rlimits |= (. // [] | map(select(.soft != "1024"))) | # oarsman sets a default for open files.
  .linux.devices |= (. // [] | map({path, type, major, minor}) | sort) |
  .linux.namespaces |= namespaces | .linux.resources |= resources;

select(.method | IN("Configure", "UpdateContainers") | not) | select((.request.pod.name // "") == $pod) |
.method as $method | .request |
(.pod // empty, .pods[]?) |= pod |
(.container // empty, .containers[]?) |= container |
(.linuxResources // empty, .overheadLinuxResources // empty) |= resources |
(.owners.owners // empty) |= [.[]] |
(.update[]?.containerId) |= "" |
(.container.linux.seccompPolicy // empty) |= .defaultAction |
# containerd drops the marks of removed variables, and joins the node's namespaces through the pause container.
del(.adjust.linux.rdt) | (.adjust.env // empty) |= map(select(.key | startswith("-") | not)) |
if .pod.ips == false then del(.container.linux.namespaces | .network, .uts) else . end |
# containerd creates the process later, and forgets the state of a container that has exited. The kubelet removes it at any time.
if $method == "PostCreateContainer" then del(.container.pid) else . end |
if $method == "RemoveContainer" then del(.container.state, .pod.linux.namespaces) else . end |
{($method): .}
