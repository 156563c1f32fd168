/* SPDX-License-Identifier: Apache-2.0 */
/* Pods in the place of real placeholder processes. The test's own namespace is the outer pod, and its commands
 * configure each placeholder as a CNI plugin would. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>

#include "base/loop.h"
#include "base/worker.h"
#include "fact.h"
#include "network/placeholder.h"
#include "node.h"

#undef fork /* The child runs the placeholder's code, while the workers are idle. */

#define SOCKETS       "/tmp/placeholders"
#define OUTER_ADDRESS "10.50.0.100"
#define IN(netns)     "nsenter --net=/tmp/ns/" netns " "
#define LIST_NETWORK  "ip link; ip rule; ip -6 rule; ip route show table all"
#define RUN(shell)    assert_int_equal(node_shell(shell), 0)

enum { PORT = 8080, ROUNDS_MAX = 3000, ROUND_MS = 10 };

/* Each runs in the placeholder, with $A as the last part of its addresses. The host routes to both addresses. */
#define LIKE_CALICO                                                                     \
    "ip address add 10.50.0.$A/32 dev eth0; ip route add 169.254.1.1 dev eth0;"         \
    "ip route add default via 169.254.1.1; ip address add fd50::$A/128 dev eth0 nodad;" \
    "ip -6 route add default via fe80::1 dev eth0"
#define LIKE_AWS                                                                \
    "ip address add 10.50.0.$A/32 dev eth0; ip route add 169.254.7.7 dev eth0;" \
    "ip route add default via 169.254.7.7; ip neighbour add 169.254.7.7 lladdr ee:ee:ee:ee:ee:ee dev eth0"
#define LIKE_CILIUM                                                             \
    "ip address add 10.50.0.$A/32 dev eth0; ip route add 169.254.1.1 dev eth0;" \
    "ip route add default via 169.254.1.1 mtu 1300"
#define LIKE_PTP                                                                                   \
    "ip address add 10.50.0.$A/24 dev eth0; ip route delete 10.50.0.0/24;"                         \
    "ip route add 169.254.1.1 dev eth0 src 10.50.0.$A; ip route add 10.50.0.0/24 via 169.254.1.1;" \
    "ip route add default via 169.254.1.1 metric 7"

static struct loop *loop;
static struct rt_network *network;
static pid_t processes[4]; /* by the last part of the address */
static unsigned losses;

static void enter(void)
{
    node_enter();
    node_add_outside();
    (void)node_add_netns("host");
    RUN("ip link set up0 netns /tmp/ns/host && ip address add " OUTER_ADDRESS "/32 dev lo");
    RUN(IN("host") "sh -ec 'ip address add " NODE_ADDRESS "/24 dev up0; ip link set up0 up; ip link set lo up;"
                   "sysctl -q net.ipv4.ip_forward=1 net.ipv6.conf.default.accept_dad=0;"
                   "ip address add 169.254.1.1/32 dev lo; ip address add fd51::1/128 dev lo'");
    RUN(IN("outside") "ip route add 10.50.0.0/24 via " NODE_ADDRESS);
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static void leave(void)
{
    loop = loop_free(loop);
}
ALL_FACTS(enter, leave);

static void count_loss(void *user, const char *sandbox_id)
{
    (void)user;
    (void)sandbox_id;
    losses++;
}

static void start_agent(void)
{
    const struct rt_network_config config = { .mode = RT_NETWORK_PLACEHOLDERS, .placeholder_dir = SOCKETS };
    struct err err = ERR_INIT;

    assert_int_equal(node_start(loop, &config, &network, &err), 0);
    rt_network_on_loss(network, count_loss, NULL);
    losses = 0;
}

static void stop_agent(void)
{
    worker_drain(loop);
    network = rt_network_free(network);
}

static void kill_placeholder(int number)
{
    assert_int_equal(kill(processes[number], SIGKILL), 0);
    assert_int_equal(waitpid(processes[number], NULL, 0), processes[number]);
    processes[number] = 0;
}

static void remove_all(void)
{
    (void)node_sweep(loop, network, NULL);
    stop_agent();
    for (int i = 0; i < (int)ARRAY_LEN(processes); i++)
        if (processes[i])
            kill_placeholder(i);
    RUN(IN("host") "tc qdisc delete dev up0 ingress 2>/dev/null; :");
    RUN("rm -r " SOCKETS "; for a in 1 2 3; do " IN("host") "ip link delete host$a 2>/dev/null; done; :");
}
EACH_FACT(start_agent, remove_all);

static void run_placeholder_process(int number)
{
    AUTO(free) char *netns = xasprintf("/tmp/ns/placeholder%d", number), *name = xasprintf("placeholder%d", number);

    processes[number] = fork();
    assert_true(processes[number] >= 0);
    if (processes[number] > 0)
        return;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    closefrom(STDERR_FILENO + 1);
    if (setns(open(netns, O_RDONLY | O_CLOEXEC), CLONE_NEWNET) < 0)
        _exit(2);
    _exit(rt_placeholder_run(SOCKETS, name, NULL) < 0);
}

static void wait_for_pool_size(int64_t size)
{
    for (int i = 0; i < ROUNDS_MAX && rt_network_pods_max(network) != size; i++)
        (void)loop_once(loop, ROUND_MS);
    assert_int_equal(rt_network_pods_max(network), size);
}

/* The host accepts only the placeholder's own source address and, for IPv4, sends only to its MAC address. */
static void add_placeholder(int number, const char *configuration)
{
    AUTO(free) char *name = xasprintf("placeholder%d", number);
    const int64_t size = rt_network_pods_max(network);
    AUTO(free)
    char *commands = xasprintf("nsenter --net=/tmp/ns/host sh -e <<'END'\n"
                               "export A=%d; netns=%s;"
                               "ip link add host$A address ee:ee:ee:ee:ee:ee mtu 1400 up type veth"
                               " peer name eth0 address 02:00:00:00:00:0$A mtu 1400 netns $netns;"
                               "sysctl -q net.ipv4.conf.host$A.rp_filter=1; ip address add fe80::1/64 dev host$A;"
                               "nsenter --net=$netns sh -ec 'ip link set eth0 up; %s';"
                               "ip route add 10.50.0.$A dev host$A; ip route add fd50::$A dev host$A;"
                               "ip neighbour add 10.50.0.$A lladdr 02:00:00:00:00:0$A dev host$A\nEND",
                               number, node_add_netns(name), configuration);

    RUN(commands);
    run_placeholder_process(number);
    wait_for_pool_size(size + 1);
}

static struct node_result attach(const char *id)
{
    const struct rt_network_pod pod = { .sandbox_id = id, .netns_path = node_add_netns(id) };

    return node_attach(loop, network, &pod);
}

static void must_attach(const char *id, const char *address)
{
    const struct node_result result = attach(id);

    assert_string_equal(result.err.msg, "");
    assert_string_equal(result.ip, address);
}

static void must_detach(const char *id)
{
    const struct node_result result = node_detach(loop, network, id, NULL);

    assert_string_equal(result.err.msg, "");
}

/* Both directions work, without address translation. */
static void must_be_connected(const char *id, const char *address)
{
    AUTO(free) char *netns = xasprintf("/tmp/ns/%s", id);
    AUTO(close) int in_pod = node_listen(netns, SOCK_STREAM, PORT);
    AUTO(close) int outside = node_listen("/tmp/ns/outside", SOCK_STREAM, PORT);

    assert_string_equal(str_or(node_reach("/tmp/ns/outside", SOCK_STREAM, address, PORT, in_pod), ""), NODE_OUTSIDE);
    assert_string_equal(str_or(node_reach(netns, SOCK_STREAM, NODE_OUTSIDE, PORT, outside), ""), address);
}

FACT(a_pod_gets_the_address_of_its_placeholder)
{
    static const char *const plugins[] = { LIKE_CALICO, LIKE_AWS, LIKE_CILIUM, LIKE_PTP };

    for (size_t i = 0; i < ARRAY_LEN(plugins); i++) {
        add_placeholder(1, plugins[i]);
        must_attach("pod", "10.50.0.1");
        must_be_connected("pod", "10.50.0.1");
        remove_all();
        start_agent();
    }
}

FACT(a_pod_sends_no_packet_that_is_too_large_for_the_routes_of_its_placeholder)
{
    add_placeholder(1, LIKE_CILIUM);
    must_attach("pod", "10.50.0.1");
    RUN(IN("pod") "ip link show eth0 | grep -q 'mtu 1400'");
    RUN(IN("pod") "ip route show default | grep -q 'mtu 1300'");
}

FACT(a_packet_that_would_just_reach_the_placeholder_reaches_its_pod)
{
    add_placeholder(1, LIKE_CALICO);
    must_attach("pod", "10.50.0.1");
    RUN(IN("outside") "sysctl -q net.ipv4.ip_default_ttl=2");
    must_be_connected("pod", "10.50.0.1");
    RUN(IN("outside") "sysctl -q net.ipv4.ip_default_ttl=64");
}

FACT(the_host_finds_a_pod_without_a_permanent_neighbour)
{
    add_placeholder(1, LIKE_CALICO);
    must_attach("pod", "10.50.0.1");
    RUN(IN("host") "ip neighbour delete 10.50.0.1 dev host1");
    must_be_connected("pod", "10.50.0.1");
}

FACT(the_node_and_its_other_pods_reach_a_pod_without_the_host)
{
    add_placeholder(1, LIKE_CALICO);
    must_attach("server", "10.50.0.1");
    add_placeholder(2, LIKE_CALICO);
    must_attach("client", "10.50.0.2");
    RUN(IN("host") "sh -ec 'ip link set host1 down; ip link set host2 down'");
    AUTO(close) int server = node_listen_dual_stack("/tmp/ns/server", SOCK_STREAM, PORT);

    assert_string_equal(str_or(node_reach("/tmp/ns/client", SOCK_STREAM, "10.50.0.1", PORT, server), ""), "10.50.0.2");
    assert_string_equal(str_or(node_reach("/tmp/ns/client", SOCK_STREAM, "fd50::1", PORT, server), ""), "fd50::2");
    assert_string_equal(str_or(node_reach(NULL, SOCK_STREAM, "10.50.0.1", PORT, server), ""), OUTER_ADDRESS);
}

FACT(a_pod_cannot_send_from_the_address_of_another)
{
    static const char *const targets[] = { "10.50.0.1", "fd50::1" };

    add_placeholder(1, LIKE_CALICO);
    must_attach("server", "10.50.0.1");
    add_placeholder(2, LIKE_CALICO);
    must_attach("client", "10.50.0.2");
    AUTO(close) int server = node_listen_dual_stack("/tmp/ns/server", SOCK_DGRAM, PORT);

    assert_non_null(node_reach("/tmp/ns/client", SOCK_DGRAM, "10.50.0.1", PORT, server));
    RUN(IN("client") "sh -ec 'ip address add 10.50.0.3/32 dev eth0; ip address add fd50::3/128 dev eth0 nodad;"
                     "ip route add 10.50.0.1 via 169.254.1.1 src 10.50.0.3;"
                     "ip address delete fd50::2/128 dev eth0'");
    for (size_t i = 0; i < ARRAY_LEN(targets); i++) {
        AUTO(close) int fd = node_connect("/tmp/ns/client", SOCK_DGRAM, targets[i], PORT);

        assert_int_equal(send(fd, "x", 1, 0), 1);
    }
    assert_int_equal(recv(server, &(char){ 0 }, 1, MSG_DONTWAIT), -1);
}

FACT(a_placeholder_without_a_pod_has_its_address_again)
{
    AUTO(free) char *before = node_output(LIST_NETWORK);

    add_placeholder(1, LIKE_CALICO);
    must_attach("pod", "10.50.0.1");
    must_detach("pod");
    must_be_connected("placeholder1", "10.50.0.1");
    AUTO(free) char *after = node_output(LIST_NETWORK);
    assert_string_equal(after, before);
}

/* Like Calico's eBPF data plane, this puts the IPv4 packets from outside into a pod with the host's MAC address. */
static void redirect_outside_to_peer(void)
{
    AUTO(free) char *link = node_output(IN("host") "ip link show host1");
    const struct bpf_insn program[] = {
        { BPF_LDX | BPF_MEM | BPF_W, BPF_REG_2, BPF_REG_1, offsetof(struct __sk_buff, protocol), 0 },
        { BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_0, 0, 0, 0 },
        { BPF_JMP | BPF_JNE | BPF_K, BPF_REG_2, 0, 3, htons(ETH_P_IP) },
        { BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_1, 0, 0, (int32_t)strtol(link, NULL, 10) },
        { BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_2, 0, 0, 0 },
        { BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_redirect_peer },
        { BPF_JMP | BPF_EXIT, 0, 0, 0, 0 },
    };
    union bpf_attr load, pin;

    memset(&load, 0, sizeof(load));
    load.prog_type = BPF_PROG_TYPE_SCHED_CLS;
    load.insn_cnt = ARRAY_LEN(program);
    load.insns = (uint64_t)(uintptr_t)program;
    load.license = (uint64_t)(uintptr_t) "Apache-2.0";
    AUTO(close) int program_fd = (int)syscall(SYS_bpf, BPF_PROG_LOAD, &load, sizeof(load));

    assert_true(program_fd >= 0);
    RUN("mkdir /tmp/bpf && mount -t bpf bpf /tmp/bpf");
    memset(&pin, 0, sizeof(pin));
    pin.pathname = (uint64_t)(uintptr_t) "/tmp/bpf/redirect";
    pin.bpf_fd = (uint32_t)program_fd;
    assert_int_equal(syscall(SYS_bpf, BPF_OBJ_PIN, &pin, sizeof(pin)), 0);
    RUN(IN("host") "tc qdisc add dev up0 ingress");
    RUN(IN("host") "tc filter add dev up0 ingress bpf direct-action object-pinned /tmp/bpf/redirect");
}

FACT(a_pod_receives_what_an_ebpf_data_plane_delivers_to_its_placeholder)
{
    add_placeholder(1, LIKE_CALICO);
    redirect_outside_to_peer();
    must_be_connected("placeholder1", "10.50.0.1");
    must_attach("pod", "10.50.0.1");
    must_be_connected("pod", "10.50.0.1");
}

FACT(ipv6_works_at_once)
{
    add_placeholder(1, LIKE_CALICO);
    must_attach("pod", "10.50.0.1");
    AUTO(close) int on_host = node_listen_dual_stack("/tmp/ns/host", SOCK_STREAM, PORT);

    assert_string_equal(str_or(node_reach("/tmp/ns/pod", SOCK_STREAM, "fd51::1", PORT, on_host), ""), "fd50::1");
}

FACT(each_placeholder_serves_one_pod_and_the_longest_unused_one_is_next)
{
    assert_false(rt_network_health(network).ready);
    add_placeholder(1, LIKE_CALICO);
    assert_true(rt_network_health(network).ready);
    must_attach("first", "10.50.0.1");
    add_placeholder(2, LIKE_CALICO);
    must_attach("second", "10.50.0.2");
    const struct node_result refusal = attach("third");
    assert_string_equal(refusal.err.msg, "no placeholder pod is free: 2 run on the host of this virtual node");

    must_detach("second");
    must_detach("first");
    must_attach("third", "10.50.0.2");
    must_detach("third");
    must_attach("fourth", "10.50.0.1");
    must_be_connected("fourth", "10.50.0.1");
}

FACT(rate_limits_are_outside_the_pod)
{
    const struct rt_network_pod pod = {
        .sandbox_id = "pod", .netns_path = "/tmp/ns/pod", .ingress_bits = 8000000, .egress_bits = 16000000
    };

    add_placeholder(1, LIKE_CALICO);
    (void)node_add_netns("pod");
    assert_int_equal(node_attach(loop, network, &pod).err.code, 0);
    must_be_connected("pod", "10.50.0.1");
    RUN("tc qdisc | grep -q 'dev oarp.* rate 8Mbit'");
    RUN("tc qdisc | grep -q 'dev oaru.* rate 16Mbit'");
}

FACT(a_terminating_placeholder_waits_for_its_pod)
{
    int status = -1;

    add_placeholder(1, LIKE_CALICO);
    must_attach("pod", "10.50.0.1");
    assert_false(rt_network_is_lost(network, "pod"));
    assert_int_equal(kill(processes[1], SIGTERM), 0);
    wait_for_pool_size(0);
    assert_true(rt_network_is_lost(network, "pod"));
    assert_true(losses > 0);
    must_be_connected("pod", "10.50.0.1");
    assert_int_equal(waitpid(processes[1], &status, WNOHANG), 0);

    must_detach("pod");
    assert_int_equal(waitpid(processes[1], &status, 0), processes[1]);
    processes[1] = 0;
    assert_int_equal(status, 0);
    RUN("test -z \"$(ls -A " SOCKETS ")\"");
}

FACT(a_restarted_placeholder_is_not_free_before_its_old_pod_has_left)
{
    add_placeholder(1, LIKE_CALICO);
    must_attach("old", "10.50.0.1");
    kill_placeholder(1);
    wait_for_pool_size(0);
    run_placeholder_process(1);
    wait_for_pool_size(1);
    assert_true(rt_network_is_lost(network, "old"));
    assert_int_equal(attach("new").err.code, -ENOSPC);
    must_detach("old");
    must_attach("new", "10.50.0.1");
    must_be_connected("new", "10.50.0.1");
    RUN("test $(ls -A " SOCKETS " | wc -l) = 1");
}

FACT(a_restarted_agent_keeps_the_pods_whose_placeholders_still_run)
{
    add_placeholder(1, LIKE_CALICO);
    must_attach("kept", "10.50.0.1");
    add_placeholder(2, LIKE_CALICO);
    must_attach("lost", "10.50.0.2");
    stop_agent();
    kill_placeholder(2);
    must_be_connected("kept", "10.50.0.1");

    assert_int_equal(kill(processes[1], SIGSTOP), 0); /* A slow placeholder is not a lost one. */
    start_agent();
    assert_false(rt_network_is_lost(network, "kept"));
    assert_true(rt_network_is_lost(network, "lost"));
    assert_int_equal(kill(processes[1], SIGCONT), 0);
    wait_for_pool_size(1);
    assert_int_equal(attach("third").err.code, -ENOSPC);
    must_be_connected("kept", "10.50.0.1");
}

FACT(the_remains_of_a_killed_outer_pod_are_replaced)
{
    add_placeholder(1, LIKE_CALICO);
    must_attach("old", "10.50.0.1");
    node_forget(network, "old");
    must_attach("new", "10.50.0.1");
    must_be_connected("new", "10.50.0.1");
}

FACT(only_the_owner_may_connect_whatever_the_umask)
{
    const mode_t old_umask = umask(0);

    add_placeholder(1, LIKE_CALICO);
    (void)umask(old_umask);
    RUN("test $(stat -c %a " SOCKETS "/*) = 600");
}

FACT(another_client_does_not_take_the_address_from_a_pod)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX, .sun_path = "/tmp/other-client" };
    AUTO(close) int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    char byte;

    add_placeholder(1, LIKE_CALICO);
    must_attach("pod", "10.50.0.1");
    RUN("ln -sf " SOCKETS "/* /tmp/other-client");
    assert_int_equal(connect(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
    add_placeholder(2, LIKE_CALICO); /* The agent handles its events meanwhile. */
    assert_false(rt_network_is_lost(network, "pod"));
    assert_int_equal(recv(fd, &byte, sizeof(byte), MSG_DONTWAIT), -1);
}

FACT(a_placeholder_without_an_address_is_reported)
{
    add_placeholder(1, ":");
    const struct node_result result = attach("pod");

    assert_true(str_has_prefix(result.err.msg, "use the placeholder pod placeholder1@"));
    assert_non_null(strstr(result.err.msg, ": its interface has no IP address"));
}
