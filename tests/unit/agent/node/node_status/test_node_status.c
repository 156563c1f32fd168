/* SPDX-License-Identifier: Apache-2.0 */
#include "node_private.h"

#include "base/clock.h"
#include "fact.h"

static char name[] = "n1", ip[] = "10.0.0.1", ip6[] = "fd00::1";
static char *ips[] = { ip, ip6, NULL };
static const struct machine_facts facts = { .name = name,
                                            .ips = ips,
                                            .cpus = 2,
                                            .memory_bytes = 1 << 30,
                                            .nodefs_bytes = 1 << 30,
                                            .boot_id = "b1",
                                            .architecture = "amd64",
                                            .swap_bytes = 4096 };
static const struct config config = { .port = 10250, .enable_server = true, .max_pods = 110 };
static const struct rt_handler handlers[] = { { .name = "runc" }, { .name = "", .recursive_readonly_mounts = true } };
static const bool no_pressure[NODE_PRESSURE_NR];

static struct node_status_in input(int64_t second)
{
    return (struct node_status_in){ .facts = &facts,
                                    .config = &config,
                                    .runtime_name = "oarsman",
                                    .runtime_version = "0.1",
                                    .health = { .runtime_ready = true, .network_ready = true },
                                    .handlers = handlers,
                                    .handlers_len = 2,
                                    .pressures = no_pressure,
                                    .wall_ns = second * NS_PER_S };
}

static const struct k8s_node_condition *condition(const struct k8s_node_status *s, const char *type)
{
    for (size_t i = 0; i < s->conditions.len; i++) {
        if (str_eq(s->conditions.items[i].type, type))
            return &s->conditions.items[i];
    }
    return NULL;
}

FACT(a_new_status_describes_the_node)
{
    static const struct k8s_node_status none;
    const struct node_status_in in = input(100);
    struct k8s_node_status s;
    AUTO(arena_unref) struct arena *arena = arena_new(1000000);
    node_status_build(&in, &none, arena, &s);
    assert_int_equal(s.conditions.len, 4);
    assert_string_equal(condition(&s, "Ready")->reason, "KubeletReady");
    assert_string_equal(condition(&s, "Ready")->message, "kubelet is posting ready status");
    assert_string_equal(condition(&s, "MemoryPressure")->reason, "KubeletHasSufficientMemory");
    assert_string_equal(condition(&s, "DiskPressure")->message, "kubelet has no disk pressure");
    assert_int_equal(s.addresses.len, 3);
    assert_string_equal(s.addresses.items[1].address, "fd00::1");
    assert_string_equal(s.addresses.items[2].type, "Hostname");
    assert_int_equal(s.daemon_endpoints.kubelet_endpoint.port, 10250);
    assert_string_equal(s.node_info.container_runtime_version, "oarsman://0.1");
    assert_true(str_has_prefix(s.node_info.kubelet_version, "v1.37.0+oarsman."));
    assert_int_equal(s.node_info.swap->capacity.value, 4096);
    assert_string_equal(s.runtime_handlers.items[0].name, "");
    assert_true(s.runtime_handlers.items[0].features->recursive_read_only_mounts.value);
    assert_string_equal(s.runtime_handlers.items[1].name, "runc");
    assert_true(node_status_ready(&s));
}

FACT(a_virtual_node_has_no_internal_ip_and_describes_its_network)
{
    static const struct k8s_node_status none;
    struct config_virtual_node node = { .network = VIRTUAL_NETWORK_HOST_CNI };
    const struct config in_pod = { .max_pods = 110, .virtual_node = &node };
    struct machine_facts limited = facts;
    struct node_status_in in = input(100);
    struct k8s_node_status first, second;
    AUTO(arena_unref) struct arena *arena = arena_new(1000000);
    limited.cpu_limit_milli = 1500;
    in.facts = &limited;
    in.config = &in_pod;
    node_status_build(&in, &none, arena, &first);
    assert_int_equal(k8s_quantity_milli(k8s_resource_list_get(&first.capacity, "cpu")), 1500);
    assert_int_equal(first.addresses.len, 1);
    assert_string_equal(first.addresses.items[0].type, "Hostname");
    assert_string_equal(first.addresses.items[0].address, ip);
    assert_string_equal(condition(&first, "PodNetworkIsolated")->status, "False");
    assert_non_null(strstr(condition(&first, "PodNetworkIsolated")->message, "Host ports"));
    node = (struct config_virtual_node){ .network = VIRTUAL_NETWORK_PLACEHOLDERS, .network_reason = "of Calico" };
    node_status_build(&in, &first, arena, &second);
    assert_string_equal(condition(&second, "PodNetworkIsolated")->status, "False");
    assert_string_equal(condition(&second, "PodNetworkIsolated")->reason, "Placeholders");
    node.network = VIRTUAL_NETWORK_BRIDGE;
    node_status_build(&in, &first, arena, &second);
    assert_int_equal(second.conditions.len, 5);
    assert_string_equal(condition(&second, "PodNetworkIsolated")->status, "True");
    assert_non_null(strstr(condition(&second, "PodNetworkIsolated")->message, "because of Calico. Services"));
}

FACT(the_network_policy_condition_survives_a_restart_and_goes_with_the_feature)
{
    static const struct k8s_node_status none;
    struct k8s_node_condition policy = { .status = "True", .reason = "Forbidden" };
    struct node_status_in in = input(100);
    struct k8s_node_status first, second;
    AUTO(arena_unref) struct arena *arena = arena_new(1000000);
    in.network_policy = &policy;
    node_status_build(&in, &none, arena, &first);
    policy = (struct k8s_node_condition){ .status = NULL };
    node_status_build(&in, &first, arena, &second);
    assert_string_equal(condition(&second, "NetworkPolicyUnavailable")->reason, "Forbidden");
    in.network_policy = NULL;
    node_status_build(&in, &first, arena, &second);
    assert_int_equal(second.conditions.len, first.conditions.len - 1);
}

FACT(the_allocatable_amount_of_an_extended_resource_follows_its_capacity)
{
    const struct k8s_resource added = { "example.com/added", k8s_quantity_from_value(4, K8S_DECIMAL_SI) };
    const struct k8s_resource removed = { "example.com/removed", added.quantity };
    const struct k8s_node_status before = { .capacity = { &added, 1 }, .allocatable = { &removed, 1 } };
    const struct node_status_in in = input(100);
    struct k8s_node_status s;
    AUTO(arena_unref) struct arena *arena = arena_new(1000000);
    node_status_build(&in, &before, arena, &s);
    assert_non_null(k8s_resource_list_get(&s.allocatable, added.name));
    assert_int_equal(k8s_resource_list_get(&s.allocatable, added.name)->whole, 4);
    assert_null(k8s_resource_list_get(&s.allocatable, removed.name));
}

FACT(a_krustlet_compatible_node_has_its_architecture)
{
    static const struct k8s_node_status none;
    const struct config krustlet = { .port = 10250, .max_pods = 110, .wasm_krustlet = true };
    struct node_status_in in = input(100);
    struct k8s_node_status s;
    AUTO(arena_unref) struct arena *arena = arena_new(1000000);
    in.config = &krustlet;
    node_status_build(&in, &none, arena, &s);
    assert_string_equal(s.node_info.architecture, "wasm-wasi");
    assert_string_equal(s.node_info.operating_system, "linux");
    in.config = &config;
    node_status_build(&in, &none, arena, &s);
    assert_string_equal(s.node_info.architecture, "amd64");
}

FACT(reasons_for_not_ready_are_the_kubelets)
{
    static const struct k8s_node_status none;
    static const struct {
        struct rt_health health;
        const char *message;
    } cases[] = {
        { { true, NULL, false, "no networks found in /etc/cni/net.d", false },
          "container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin "
          "returns error: no networks found in /etc/cni/net.d" },
        { { false, "conmon is gone", true, NULL, false },
          "container runtime not ready: RuntimeReady=false reason:RuntimeNotReady message:conmon is gone" },
        { { false, "a", false, "b", false },
          "[container runtime not ready: RuntimeReady=false reason:RuntimeNotReady message:a, container runtime network "
          "not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin returns error: b]" },
    };
    for (size_t i = 0; i < 3; i++) {
        struct node_status_in in = input(100);
        struct k8s_node_status s;
        AUTO(arena_unref) struct arena *arena = arena_new(1000000);
        in.health = cases[i].health;
        node_status_build(&in, &none, arena, &s);
        assert_false(node_status_ready(&s));
        assert_string_equal(condition(&s, "Ready")->reason, "KubeletNotReady");
        assert_string_equal(condition(&s, "Ready")->message, cases[i].message);
    }
}

FACT(a_new_node_is_ready_when_it_has_its_csi_node)
{
    static const struct k8s_node_status none;
    struct node_status_in in = input(100);
    struct k8s_node_status lacking, ready, again;
    AUTO(arena_unref) struct arena *arena = arena_new(1000000);
    in.lacks_csi_node = true;
    node_status_build(&in, &none, arena, &lacking);
    assert_string_equal(condition(&lacking, "Ready")->message, "CSINode is not yet initialized");
    in.lacks_csi_node = false;
    node_status_build(&in, &lacking, arena, &ready);
    assert_true(node_status_ready(&ready));
    in.lacks_csi_node = true; /* another agent has begun, and has not looked yet */
    node_status_build(&in, &ready, arena, &again);
    assert_true(node_status_ready(&again));
}

FACT(transition_times_change_with_the_status_alone)
{
    static const struct k8s_node_status none;
    struct k8s_node_status first, quiet, beat, changed;
    AUTO(arena_unref) struct arena *arena = arena_new(1000000);
    struct node_status_in in = input(100);
    node_status_build(&in, &none, arena, &first);
    in.wall_ns = 200 * NS_PER_S;
    node_status_build(&in, &first, arena, &quiet);
    assert_int_equal(condition(&quiet, "Ready")->last_heartbeat_time.unix_ns, 100 * NS_PER_S);
    in.beat = true;
    node_status_build(&in, &first, arena, &beat);
    assert_int_equal(condition(&beat, "Ready")->last_heartbeat_time.unix_ns, 200 * NS_PER_S);
    assert_int_equal(condition(&beat, "Ready")->last_transition_time.unix_ns, 100 * NS_PER_S);
    in.health.network_ready = false;
    node_status_build(&in, &first, arena, &changed);
    assert_int_equal(condition(&changed, "Ready")->last_transition_time.unix_ns, 200 * NS_PER_S);
    assert_int_equal(condition(&changed, "DiskPressure")->last_transition_time.unix_ns, 100 * NS_PER_S);
}

FACT(foreign_conditions_and_fields_are_carried_over)
{
    const struct k8s_node_condition foreign[] = { { .type = "KernelDeadlock", .status = "True" },
                                                  { .type = "Ready", .status = "Unknown" } };
    const struct k8s_attached_volume volume = { .name = "v" };
    const struct k8s_node_status before = { .conditions = { foreign, 2 }, .volumes_attached = { &volume, 1 } };
    const struct node_status_in in = input(100);
    struct k8s_node_status s;
    AUTO(arena_unref) struct arena *arena = arena_new(1000000);
    node_status_build(&in, &before, arena, &s);
    assert_int_equal(s.conditions.len, 5);
    assert_string_equal(condition(&s, "KernelDeadlock")->status, "True");
    assert_string_equal(condition(&s, "Ready")->status, "True");
    assert_int_equal(s.volumes_attached.len, 1);
}

static void collect(void *user, const char *reason)
{
    struct buf *b = user;
    buf_printf(b, "%s ", reason);
}

FACT(events_follow_from_the_step)
{
    static const struct k8s_node_status none;
    const bool short_of_memory[NODE_PRESSURE_NR] = { [NODE_MEMORY_PRESSURE] = true };
    struct k8s_node_status first, second, third;
    AUTO(arena_unref) struct arena *arena = arena_new(1000000);
    AUTO(buf_done) struct buf told = BUF_INIT(1000);
    struct node_status_in in = input(100);
    in.health.network_ready = false;
    node_status_build(&in, &none, arena, &first);
    node_status_events(&none, &first, collect, &told);
    assert_string_equal(buf_str(&told), "NodeHasSufficientMemory NodeHasNoDiskPressure NodeHasSufficientPID ");
    buf_clear(&told);
    in.health.network_ready = true;
    in.pressures = short_of_memory;
    node_status_build(&in, &first, arena, &second);
    node_status_events(&first, &second, collect, &told);
    assert_string_equal(buf_str(&told), "NodeHasInsufficientMemory NodeReady ");
    buf_clear(&told);
    node_status_build(&in, &second, arena, &third);
    node_status_events(&second, &third, collect, &told);
    assert_string_equal(buf_str(&told), "");
}

FACT(a_cloud_controller_sets_the_addresses)
{
    static char external[] = "external";
    static char *given[] = { ip, NULL };
    static const struct k8s_node_address theirs[] = { { "ExternalIP", "203.0.113.1" } };
    struct config c = config;
    struct node_status_in in = input(100);
    struct k8s_node_status before = { .node_info.boot_id = "" }, s;
    AUTO(arena_unref) struct arena *arena = arena_new(1000000);
    c.cloud_provider = external;
    in.config = &c;
    node_status_build(&in, &before, arena, &s);
    assert_int_equal(s.addresses.len, 1);
    assert_string_equal(s.addresses.items[0].type, "Hostname");
    c.node_ips = given;
    node_status_build(&in, &before, arena, &s);
    assert_string_equal(s.addresses.items[0].address, "10.0.0.1");
    before.addresses.items = theirs;
    before.addresses.len = 1;
    node_status_build(&in, &before, arena, &s);
    assert_int_equal(s.addresses.len, 1);
    assert_string_equal(s.addresses.items[0].address, "203.0.113.1");
}

FACT(a_stalled_agent_is_not_ready_and_gives_the_cause)
{
    static const struct k8s_node_status none;
    AUTO(arena_unref) struct arena *arena = arena_new(1000000);
    struct node_status_in in = input(100);
    struct k8s_node_status s;
    in.stall = "all workers are blocked";
    node_status_build(&in, &none, arena, &s);
    assert_string_equal(condition(&s, "Ready")->status, "False");
    assert_string_equal(condition(&s, "Ready")->reason, "KubeletNotReady");
    assert_string_equal(condition(&s, "Ready")->message, "all workers are blocked");
}

FACT(a_reconnecting_runtime_keeps_a_node_ready_but_does_not_make_it_ready)
{
    static const struct k8s_node_status none;
    struct node_status_in in = input(100);
    struct k8s_node_status ready, after;
    AUTO(arena_unref) struct arena *arena = arena_new(1000000);
    node_status_build(&in, &none, arena, &ready);
    in.health = (struct rt_health){ .lists_are_stale = true };
    in.runtime_is_reconnecting = true;
    node_status_build(&in, &ready, arena, &after);
    assert_true(node_status_ready(&after));
    node_status_build(&in, &none, arena, &after);
    assert_false(node_status_ready(&after));
}
