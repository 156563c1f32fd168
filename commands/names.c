/* SPDX-License-Identifier: Apache-2.0 */
/*
 * names.c - the table of oarsman's own names in the Kubernetes API.
 *
 * The help and the manual's reference come from it. The linter "names" checks that it has exactly the names that the
 * programs and the manifests use. A final word in capitals stands for any name.
 */
#include "names.h"

#include "base/buf.h"
#include "base/mem.h"

enum name_kind { NAME_POD_ANNOTATION, NAME_LABEL, NAME_NODE, NAME_CONDITION, NAME_INTERNAL };

static const struct name {
    enum name_kind kind;
    const char *name, *help;
} names[] = {
    { .kind = NAME_POD_ANNOTATION,
      .name = "oarsman.dev/sleep-after",
      .help = "The idle time after which the pod sleeps, up to 1000h. 0s turns sleep off. It also works on a "
              "RuntimeClass." },
    { .kind = NAME_POD_ANNOTATION,
      .name = "oarsman.dev/sleep-freeze",
      .help = "When a sleeping pod is also frozen: auto (the default), always or never. It also works on a "
              "RuntimeClass." },
    { .kind = NAME_POD_ANNOTATION,
      .name = "oarsman.dev/sleep-ignore",
      .help = "Ports, port names, addresses, CIDRs and HTTP paths whose traffic does not keep the pod awake, "
              "separated by commas. It also works on a RuntimeClass." },
    { .kind = NAME_POD_ANNOTATION,
      .name = "oarsman.dev/startup-cpu-boost",
      .help = "true, false, or a duration as a time limit. Each container runs without its CPU limit until it is "
              "ready, if the node has maxStartupCPUBoost." },
    { .kind = NAME_POD_ANNOTATION,
      .name = "startup-cpu-boost.oarsman.dev/CONTAINER",
      .help = "The same for one container." },
    { .kind = NAME_POD_ANNOTATION,
      .name = "wasm.oarsman.dev/allowed-hosts",
      .help = "The only hosts that a component may reach, as a JSON array or separated by commas. Sockets and name "
              "lookups are then forbidden." },
    { .kind = NAME_POD_ANNOTATION,
      .name = "wasm.oarsman.dev/max-outbound-requests",
      .help = "The limit on a component's concurrent outbound requests. There is none by default." },
    { .kind = NAME_POD_ANNOTATION,
      .name = "wasm.oarsman.dev/max-concurrent-requests",
      .help = "The limit on requests that a handler serves at once, from 1 to 2048. The default is 128." },
    { .kind = NAME_POD_ANNOTATION,
      .name = "wasm.oarsman.dev/paths-from",
      .help = "The directory in which a C, Rust or Python module resolves its paths: root or working-directory." },
    { .kind = NAME_POD_ANNOTATION,
      .name = "wasm.oarsman.dev/component-volumes",
      .help = "The volumes that the components of a Spin application may use, as COMPONENT=VOLUME pairs, separated "
              "by commas." },
    { .kind = NAME_POD_ANNOTATION,
      .name = "wasm.oarsman.dev/sleep-after",
      .help = "The idle time of handlers only, which takes precedence for them. It also works on a RuntimeClass." },
    { .kind = NAME_POD_ANNOTATION,
      .name = "hooks.oarsman.dev/data",
      .help = "The data sets that the pod needs, each with an optional size: corpus=2Gi, model." },
    { .kind = NAME_POD_ANNOTATION,
      .name = "hooks.oarsman.dev/calls",
      .help = "The applications that the pod calls, each with an optional weight: db=3, cache." },
    { .kind = NAME_LABEL,
      .name = "oarsman.dev/wasm",
      .help = "With true, a pod without a RuntimeClass gets oarsman-wasm. It needs admission.yaml and Kubernetes "
              "1.36." },
    { .kind = NAME_LABEL,
      .name = "oarsman.dev/tolerate",
      .help = "With true, a DaemonSet also runs on oarsman nodes. It needs daemonsets.yaml and Kubernetes 1.36." },
    { .kind = NAME_LABEL,
      .name = "oarsman.dev/hooks",
      .help = "With enabled, a namespace's pods use the scheduler oarsman. It needs admission.yaml, scheduler.yaml "
              "and Kubernetes 1.36." },
    { .kind = NAME_LABEL,
      .name = "oarsman.dev/plan",
      .help = "With true, the pods that arrive together are placed as a group. It needs scheduler.yaml." },
    { .kind = NAME_NODE,
      .name = "oarsman.dev/node",
      .help = "The taint, with the effect NoSchedule and no value. --register-taint=false omits it." },
    { .kind = NAME_NODE,
      .name = "node.oarsman.dev/runtime-HANDLER",
      .help = "A label with the value true for each of the node's runtime handlers." },
    { .kind = NAME_NODE,
      .name = "node.oarsman.dev/engine",
      .help = "A label with the node's first handler, such as oarsman or crun." },
    { .kind = NAME_NODE, .name = "node.oarsman.dev/virtual", .help = "A label with the value true on a virtual node." },
    { .kind = NAME_NODE,
      .name = "node.oarsman.dev/pod-cidrs",
      .help = "An annotation with the node's pod CIDRs, if its Node has no spec.podCIDR." },
    { .kind = NAME_NODE,
      .name = "node.oarsman.dev/tunnel-to",
      .help = "An annotation with the nodes whose direct route has failed. Remove it to try those routes again." },
    { .kind = NAME_NODE,
      .name = "node.oarsman.dev/network-revision",
      .help = "An annotation with the value 2. Only nodes of release 0.4.0 read it." },
    { .kind = NAME_NODE,
      .name = "hooks.oarsman.dev/data",
      .help = "Your annotation with the data sets that the node has, each with an optional size." },
    { .kind = NAME_NODE,
      .name = "hooks.oarsman.dev/cost",
      .help = "Your annotation with the node's cost, in any unit." },
    { .kind = NAME_NODE,
      .name = "hooks.oarsman.dev/pressure",
      .help = "An annotation with the percentage of the last minute in which processes were stalled (PSI)." },
    { .kind = NAME_NODE,
      .name = "hooks.oarsman.dev/starts",
      .help = "An annotation with rounded counts of container starts, such as good=96 failed=3." },
    { .kind = NAME_NODE,
      .name = "hooks.oarsman.dev/compiled",
      .help = "An annotation with the images whose WebAssembly modules are compiled." },
    { .kind = NAME_NODE,
      .name = "hooks.oarsman.dev/energy",
      .help = "An annotation with the joules for each CPU second, if the processor has RAPL counters." },
    { .kind = NAME_CONDITION,
      .name = "oarsman.dev/Sleeping",
      .help = "A pod condition. The pod is asleep, or the reason says why not." },
    { .kind = NAME_CONDITION,
      .name = "hooks.oarsman.dev/plan",
      .help = "A scheduling gate. The pod waits to be placed with its group." },
    { .kind = NAME_INTERNAL,
      .name = "node.oarsman.dev/pod-routes",
      .help = "Whether the node adds routes to other nodes' pods." },
    { .kind = NAME_INTERNAL,
      .name = "node.oarsman.dev/direct-subnets",
      .help = "The subnets outside of which the node wants a tunnel." },
    { .kind = NAME_INTERNAL,
      .name = "oarsman.dev/owner",
      .help = "It marks this node's sandboxes and containers in a CRI runtime." },
    { .kind = NAME_INTERNAL,
      .name = "oarsman.dev/record",
      .help = "The parts of a request that a CRI runtime does not report back." },
    { .kind = NAME_INTERNAL,
      .name = "oarsman.dev/NetworkPolicyEnforced",
      .help = "A pod condition of release 0.4.0, which the agent removes." },
    { .kind = NAME_INTERNAL, .name = "oarsman.dev/v1alpha1", .help = "The apiVersion of an OarsmanConfiguration." },
    { .kind = NAME_INTERNAL, .name = "wasm.oarsman.dev", .help = "An admission policy." },
    { .kind = NAME_INTERNAL, .name = "scheduler.oarsman.dev", .help = "An admission policy." },
    { .kind = NAME_INTERNAL, .name = "daemonsets.oarsman.dev", .help = "An admission policy." },
    { .kind = NAME_INTERNAL, .name = "virtual-node-daemonsets.oarsman.dev", .help = "An admission policy." },
    { .kind = NAME_INTERNAL, .name = "plan.oarsman.dev", .help = "The webhook that adds the scheduling gate." },
};

void names_print(struct buf *out)
{
    static const char *const headings[NAME_INTERNAL] = {
        [NAME_POD_ANNOTATION] = "Pod annotations",
        [NAME_LABEL] = "Labels that you set",
        [NAME_NODE] = "Names on a Node",
        [NAME_CONDITION] = "Conditions and gates",
    };

    for (enum name_kind kind = 0; kind < NAME_INTERNAL; kind++) {
        buf_printf(out, "%s%s:\n", kind ? "\n" : "", headings[kind]);
        for (size_t i = 0; i < ARRAY_LEN(names); i++)
            if (names[i].kind == kind)
                buf_printf(out, "  %s\n      %s\n", names[i].name, names[i].help);
    }
}
