/* SPDX-License-Identifier: Apache-2.0 */
/* The path to each kind of node, and what this node announces. */
#include "plan.h"

#include "base/arena.h"
#include "base/yaml.h"
#include "fact.h"
#include "k8s/object.h"
#include "view_private.h"

#define BUILTIN           "node.oarsman.dev/pod-routes: 'true', "
#define SUBNETS(s)        BUILTIN "node.oarsman.dev/direct-subnets: '" s "', "
#define KEY(name, value)  FLANNEL_KEY(name) ": '" value "', "
#define BACKEND(type, ip) KEY("kube-subnet-manager", "true") KEY("backend-type", type) KEY("public-ip", ip)
#define VTEP(vni, mac)    "{\"VNI\":" vni ",\"VtepMAC\":\"" mac "\"}"
#define VNI(vni, ip)      BACKEND("vxlan", ip) KEY("backend-data", VTEP(vni, "02:00:00:00:00:01"))
#define VXLAN(ip)         VNI("1", ip)
#define VXLAN6(ip)        KEY("public-ipv6", ip) KEY("backend-v6-data", VTEP("1", "02:00:00:00:00:06"))
#define NEAR              "192.0.2.2"
#define FAR               "198.51.100.2"

#define DOWN       "conditions: [{type: Ready, status: Unknown}],"
#define OTHER_PORT "daemonEndpoints: {kubeletEndpoint: {Port: 10251}},"

#define KEY_OWN                   "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
#define KEY_B                     "BAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
#define KEY_C                     "CAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
#define WIREGUARD_DATA(key, port) "{\"PublicKey\":\"" key "\",\"Port\":" port "}"
#define WIREGUARD(ip, key)        BACKEND("wireguard", ip) KEY("backend-data", WIREGUARD_DATA(key, "4000"))
#define WIREGUARD6(ip, key)       KEY("public-ipv6", ip) KEY("backend-v6-data", WIREGUARD_DATA(key, "4001"))

struct test_node {
    const char *ip, *meta, *ip6;
    const char *cidr;    /* NULL: 10.1.N.0/24 and fd01:N::/64 for the node nN. This node is n0. */
    bool is_unannotated; /* Otherwise this node is a new built-in one, unless meta says that it is built-in. */
    const char *status;  /* further fields */
};

struct test_case {
    const char *name;
    struct test_node self, peers[3];
    enum overlay_mode mode;
    bool foreign_link, tunnel_failed, is_routed, encrypts;
    enum wireguard_mode wireguard_mode;
    struct rt_cidrs cluster;
    const char *routes;  /* "=" marks a route that keeps the source address. */
    const char *state;   /* the tunnels, and the announced backend and addresses */
    const char *problem; /* a part of the messages; NULL: there are none */
};

static struct k8s_object *decode_node(const char *yaml)
{
    AUTO(buf_done) struct buf json = BUF_TEXT;
    struct k8s_object *o = NULL;
    struct err err = ERR_INIT;

    if (yaml_to_json("test", yaml, strlen(yaml), &json, &err) < 0 ||
        k8s_decode(&route_node_type, json.data, json.len, &o, &err) < 0)
        fail_msg("%s", err.msg);
    return o;
}

static struct k8s_object *make_node(size_t n, const struct test_node *t)
{
    const bool is_new = n == 0 && !t->is_unannotated && !strstr(str_or(t->meta, ""), BUILTIN);
    AUTO(free)
    char *meta = xasprintf("%s%s", is_new ? BUILTIN : "", str_or(t->meta, ""));
    AUTO(free)
    char *cidrs = n == 0 && !t->ip6 ? xstrdup("10.1.0.0/24") : xasprintf("'fd01:%zu::/64', 10.1.%zu.0/24", n, n);
    AUTO(free)
    char *yaml = xasprintf(
        "metadata: {name: n%zu, creationTimestamp: '202%zu-01-01T00:00:00Z', annotations: {%s a: b}}\n"
        "spec: {podCIDRs: [%s]}\n"
        "status: {%s addresses: [{type: Hostname, address: 192.0.2.9}, {type: InternalIP, address: '%s'},"
        " {type: InternalIP, address: '%s'}]}\n",
        n, n, meta, str_or(t->cidr, cidrs), str_or(t->status, ""), str_or(t->ip6, ""), t->ip ? t->ip : "192.0.2.1");

    return decode_node(yaml);
}

static struct route_plan plan_case(const struct test_case *c)
{
    struct local_address addresses[] = { { AF_INET, 2, 24, { 192, 0, 2, 1 } },
                                         { AF_INET, 2, 24, { 192, 0, 2, 77 } },
                                         { AF_INET6, 2, 128, { 0xfd, [15] = 1 } } };
    struct cidr connected[] = { { { 192, 0, 2 }, 4, 24 }, { { 0xfd }, 16, 64 }, { { 172, 16 }, 4, 16 } };
    const struct rt_underlay underlay = { .addresses = { .items = addresses, .len = ARRAY_LEN(addresses) },
                                          .connected = connected,
                                          .connected_len = ARRAY_LEN(connected),
                                          .foreign_link = { c->foreign_link ? 'f' : '\0' } };
    struct k8s_object *objects[4] = { make_node(0, &c->self) };
    const struct route_node *nodes[4];
    char cluster[] = "10.1.0.0/16";
    char *const routed[] = { c->is_routed ? cluster : NULL, NULL };
    const struct ip_endpoint server = { { 4, { 10, 9, 0, 1 } }, 6443 };
    size_t len = 1;

    for (; len < ARRAY_LEN(objects) && c->peers[len - 1].ip; len++)
        objects[len] = make_node(len, &c->peers[len - 1]);
    for (size_t i = 0; i < len; i++)
        nodes[i] = k8s_object_get(objects[len - 1 - i]);
    const struct route_plan plan = route_plan(&(struct route_plan_input){
        .nodes = nodes,
        .nodes_len = len,
        .node_name = "n0",
        .underlay = &underlay,
        .mode = c->mode,
        .port = 8472,
        .max_tunnel_mtu = 1300,
        .tunnel_failed = { c->tunnel_failed },
        .encryption = { .is_on = c->encrypts,
                        .mode = c->wireguard_mode,
                        .port = 51820,
                        .cluster = c->cluster,
                        .has_key = true },
        .routed_cidrs = routed,
        .api_servers = &server,
        .api_servers_len = 1,
        .ranges.in_use = pod_ranges_parse(c->self.ip6 ? "fd01::/64,10.1.0.0/24" : "10.1.0.0/24") });
    for (size_t i = 0; i < len; i++)
        k8s_object_unref(objects[i]);
    return plan;
}

static void describe(const struct route_plan *plan, struct buf *routes, struct buf *state)
{
    const struct route_announcement *a = plan->announcement;

    for (size_t i = 0; i < plan->routes_len; i++) {
        const struct rt_route *r = &plan->routes[i];
        buf_puts(routes, i ? ", " : "");
        for (size_t k = 0; k < plan->unmasqueraded_len; k++)
            if (cidr_contains(&plan->unmasqueraded[k], r->pods.address, r->pods.address_len))
                buf_puts(routes, "=");
        const char *tunnel = r->is_encrypted ? "wireguard" : "tunnel";
        buf_printf(routes, "%s %s", r->is_tunneled ? tunnel : "via", IP_ADDRESS_TEXT(&r->node));
    }
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        if (plan->needs_tunnel[f])
            buf_printf(state, "link%s.%u ", f ? "6" : "", plan->tunnels[f].vni);
    if (a->backend)
        buf_printf(state, "%s%s%s", a->backend, a->public_ip ? " v4" : "", a->public_ipv6 ? " v6" : "");
}

static const struct test_case cases[] = {
    { "alone", .routes = "" },
    { "kindnet", .peers = { { .ip = NEAR } }, .routes = "via " NEAR },
    { "unknown, far", .peers = { { .ip = FAR } }, .problem = "n1 gets no route" },
    { "virtual node", .peers = { { .ip = "" } } },
    { "no subnets yet", .peers = { { NEAR, .meta = BUILTIN } }, .routes = "=via " NEAR },
    { "no subnets yet, on another interface", .peers = { { "172.16.0.2", .meta = BUILTIN } },
      .routes = "via 172.16.0.2" },
    { "no subnets yet, after flannel", .peers = { { FAR, .meta = BUILTIN VXLAN(FAR) } }, .problem = "no tunnel" },
    { "not annotated yet", .self.is_unannotated = true, .peers = { { NEAR, .meta = VXLAN(NEAR) } },
      .routes = "=tunnel " NEAR, .state = "link.1 " },
    { "not annotated yet, after flannel",
      .self = { .meta = VXLAN("192.0.2.1") "node.oarsman.dev/direct-subnets: 192.0.2.1/24, ", .is_unannotated = true },
      .peers = { { NEAR, .meta = VXLAN(NEAR) } }, .routes = "=tunnel " NEAR, .state = "link.1 vxlan v4" },
    { "same machine", .peers = { { "192.0.2.77", .meta = SUBNETS("192.0.2.77/32"), .status = OTHER_PORT } } },
    { "built-in, near", .peers = { { NEAR, .meta = SUBNETS(NEAR "/24") VXLAN(NEAR) } }, .routes = "=via " NEAR },
    { "built-in, far", .peers = { { FAR, .meta = SUBNETS(FAR "/24") VXLAN(FAR) } }, .routes = "=tunnel " FAR,
      .state = "link.1 vxlan v4" },
    { "built-in, not ready", .peers = { { FAR, .meta = SUBNETS(FAR "/24") } }, .state = "link.1 vxlan v4",
      .problem = "not announced" },
    { "built-in, down", .peers = { { FAR, .meta = SUBNETS(FAR "/24"), .status = DOWN } }, .state = "link.1 vxlan v4" },
    { "the peer has a smaller subnet", .peers = { { NEAR, .meta = SUBNETS(NEAR "/31") VXLAN(NEAR) } },
      .routes = "=tunnel " NEAR, .state = "link.1 vxlan v4" },
    { "always", .mode = OVERLAY_ALWAYS, .peers = { { NEAR, .meta = SUBNETS(NEAR "/24") VXLAN(NEAR) } },
      .routes = "=tunnel " NEAR, .state = "link.1 vxlan v4" },
    { "only IPv6 is near", .self.ip6 = "fd00::1",
      .peers = { { FAR, SUBNETS(FAR "/24,fd00::2/64") VXLAN(FAR), .ip6 = "fd00::2" } },
      .routes = "=tunnel " FAR ", =via fd00::2", .state = "link.1 vxlan v4" },
    { "IPv6 only", .self = { "", .ip6 = "fd00::1" },
      .peers = { { "", BACKEND("vxlan", "") VXLAN6("fd09::2"), .ip6 = "fd09::2" } }, .routes = "=tunnel fd09::2",
      .state = "link6.1 vxlan v6" },
    { "flannel, near", .peers = { { NEAR, .meta = VXLAN(NEAR) } }, .routes = "=tunnel " NEAR,
      .state = "link.1 vxlan v4" },
    { "DirectRouting", .mode = OVERLAY_CROSS_SUBNET, .peers = { { NEAR, .meta = VXLAN(NEAR) } }, .routes = "=via " NEAR,
      .state = "vxlan v4" },
    { "never", .mode = OVERLAY_NEVER, .peers = { { NEAR, .meta = VXLAN(NEAR) } }, .routes = "via " NEAR },
    { "dual-stack flannel", .self.ip6 = "fd00::1", .peers = { { NEAR, .meta = VXLAN(FAR) VXLAN6("fd09::2") } },
      .routes = "=tunnel " FAR ", =tunnel fd09::2", .state = "link.1 link6.1 vxlan v4 v6" },
    { "a missing family", .peers = { { NEAR, .meta = VXLAN(NEAR) VXLAN6("fd09::2") } }, .routes = "via " NEAR,
      .problem = "IP families" },
    { "host-gw", .peers = { { FAR, .meta = BACKEND("host-gw", NEAR) } }, .routes = "=via " NEAR,
      .state = "host-gw v4" },
    { "host-gw, far", .peers = { { FAR, .meta = BACKEND("host-gw", FAR) } }, .problem = "no route" },
    { "wireguard", .peers = { { NEAR, .meta = WIREGUARD(NEAR, KEY_B) }, { FAR, .meta = SUBNETS(FAR "/24") } },
      .routes = "via " NEAR, .problem = "n1 encrypts" },
    { "ipip", .peers = { { NEAR, .meta = BACKEND("ipip", NEAR) } }, .routes = "via " NEAR,
      .problem = "n1 uses the flannel backend \"ipip\"" },
    { "built-in, encrypting", .peers = { { NEAR, .meta = SUBNETS(NEAR "/24") WIREGUARD(NEAR, KEY_B) } },
      .problem = "n1 encrypts" },
    { "no longer encrypting", .self.meta = SUBNETS("192.0.2.1/24") WIREGUARD("192.0.2.1", KEY_OWN) },
    { "encrypting alone", .encrypts = true, .state = "wireguard v4" },
    { "encrypting", .encrypts = true,
      .peers = { { NEAR, .meta = SUBNETS(NEAR "/24") WIREGUARD(NEAR, KEY_B) }, { FAR, .meta = WIREGUARD(FAR, KEY_C) } },
      .routes = "=wireguard " NEAR ", =wireguard " FAR, .state = "wireguard v4" },
    { "encrypting, without a fallback", .encrypts = true,
      .peers = { { NEAR, .meta = SUBNETS(NEAR "/24") }, { FAR, .meta = VXLAN(FAR) }, { .ip = NEAR "0" } },
      .state = "wireguard v4", .problem = "n1 has announced no WireGuard key" },
    { "encrypting, without a link", .encrypts = true, .tunnel_failed = true,
      .peers = { { NEAR, .meta = WIREGUARD(NEAR, KEY_B) }, { NEAR "0", .meta = BUILTIN WIREGUARD(NEAR "0", KEY_C) } },
      .state = "wireguard v4" },
    { "a short key", .encrypts = true, .peers = { { NEAR, .meta = WIREGUARD(NEAR, "AAAA") } }, .state = "wireguard v4",
      .problem = "no WireGuard key" },
    { "one key twice", .encrypts = true,
      .peers = { { NEAR, .meta = WIREGUARD(NEAR, KEY_B) }, { FAR, .meta = WIREGUARD(FAR, KEY_B) } },
      .routes = "=wireguard " NEAR, .state = "wireguard v4", .problem = "n2 has the WireGuard key of another" },
    { "our own key", .encrypts = true, .peers = { { NEAR, .meta = WIREGUARD(NEAR, KEY_OWN) } }, .state = "wireguard v4",
      .problem = "n1 has the WireGuard key of another" },
    { "a mode without its address", .encrypts = true, .wireguard_mode = WIREGUARD_IPV6,
      .peers = { { NEAR, .meta = WIREGUARD(NEAR, KEY_B) } }, .state = "wireguard v4",
      .problem = "no WireGuard address" },
    { "the majority's VNI",
      .peers = { { NEAR, .meta = VXLAN(NEAR) },
                 { FAR, .meta = VNI("4096", FAR) },
                 { FAR "0", .meta = VNI("4096", FAR "0") } },
      .routes = "via " NEAR ", =tunnel " FAR ", =tunnel " FAR "0", .state = "link.4096 vxlan v4",
      .problem = "n1 has a different" },
    { "invalid VNI", .peers = { { FAR, .meta = VNI("16777216", FAR) } }, .problem = "invalid" },
    { "multicast address", .peers = { { FAR, .meta = VXLAN("224.0.0.1") } }, .problem = "invalid" },
    { "zero MAC",
      .peers = { { FAR, .meta = BACKEND("vxlan", FAR) KEY("backend-data", VTEP("1", "00:00:00:00:00:00")) } },
      .problem = "invalid" },
    { "null data", .peers = { { FAR, .meta = BACKEND("vxlan", FAR) KEY("backend-data", "null") } },
      .problem = "invalid" },
    { "no VXLAN", .tunnel_failed = true, .peers = { { NEAR, .meta = VXLAN(NEAR) } }, .routes = "via " NEAR },
    { "the last peer has left", .self.meta = SUBNETS("192.0.2.1/24") VXLAN("192.0.2.1") },
    { "flanneld runs here", .foreign_link = true, .self.meta = SUBNETS("192.0.2.1/24") VXLAN("192.0.2.1"),
      .peers = { { FAR, .meta = VXLAN(FAR) } }, .state = "vxlan v4", .problem = "belongs to flanneld" },
    { "routers know our pods", .is_routed = true, .peers = { { FAR, .meta = SUBNETS(FAR "/24") } },
      .problem = "no tunnel" },
    { "routers know its pods", .peers = { { FAR, .meta = SUBNETS(FAR "/0") } }, .problem = "no tunnel" },
    { "no IPv6 address", .self.ip6 = "", .peers = { { NEAR, .meta = BUILTIN } }, .routes = "=via " NEAR,
      .problem = "--node-ip" },
    { "Vagrant", .peers = { { "192.0.2.1", .meta = VXLAN(FAR) } }, .routes = "=tunnel " FAR,
      .state = "link.1 vxlan v4" },
    { "built-in, with our address behind another NAT",
      .peers = { { "192.0.2.1", .meta = SUBNETS("192.0.2.1/24") VXLAN(FAR) } }, .routes = "=tunnel " FAR,
      .state = "link.1 vxlan v4" },
    { "the same with WireGuard", .encrypts = true,
      .peers = { { "192.0.2.1", .meta = SUBNETS("192.0.2.1/24") WIREGUARD(FAR, KEY_B) } }, .routes = "=wireguard " FAR,
      .state = "wireguard v4" },
    { "the same without a tunnel", .mode = OVERLAY_NEVER, .peers = { { "192.0.2.1", .meta = VXLAN(FAR) } },
      .problem = "no tunnel" },
    { "overlaps the API server", .peers = { { NEAR, .cidr = "10.9.0.0/24" } }, .problem = "overlaps" },
    { "overlaps our pods", .peers = { { NEAR, .cidr = "10.0.0.0/8" } }, .problem = "overlaps" },
    { "overlaps our address", .peers = { { "172.16.0.2", .cidr = "192.0.2.0/25" } }, .problem = "overlaps" },
    { "the older node wins", .peers = { { NEAR, .cidr = "10.2.1.0/24" }, { NEAR "0", .cidr = "10.2.0.0/16" } },
      .routes = "via " NEAR, .problem = "n2 gets no route" },
};

FACT(each_kind_of_node_gets_its_path)
{
    for (const struct test_case *c = cases; c < cases + ARRAY_LEN(cases); c++) {
        AUTO(route_plan_done) struct route_plan plan = plan_case(c);
        AUTO(buf_done) struct buf routes = BUF_TEXT;
        AUTO(buf_done) struct buf state = BUF_TEXT;
        AUTO(buf_done) struct buf problems = BUF_TEXT;

        describe(&plan, &routes, &state);
        for (size_t i = 0; i < ROUTE_PROBLEM_NR; i++)
            buf_puts(&problems, str_or(plan.problems[i], ""));
        if (!str_eq(buf_str(&routes), str_or(c->routes, "")) || !str_eq(buf_str(&state), str_or(c->state, "")) ||
            (c->problem ? !strstr(buf_str(&problems), c->problem) : problems.len > 0))
            fail_msg("%s: %s; %s; %s", c->name, buf_str(&routes), buf_str(&state), buf_str(&problems));
    }
}

FACT(the_announcement_follows_the_administrators_annotations)
{
    static const struct test_case c = { .self = { .meta = KEY("node-public-ip", "192.0.2.77")
                                                      KEY("public-ip-overwrite", "203.0.113.1"),
                                                  .ip6 = "fd00::1" },
                                        .peers = { { FAR, .meta = VXLAN(FAR) } } };
    AUTO(route_plan_done) struct route_plan plan = plan_case(&c);

    assert_string_equal(IP_ADDRESS_TEXT(&plan.tunnels[RT_ROUTE_IPV4].local), "192.0.2.77");
    assert_string_equal(plan.announcement->public_ip, "203.0.113.1");
    assert_string_equal(plan.announcement->subnets, "192.0.2.1/24,fd00::1/64");
    /* A release that derived another MAC address would interrupt the tunnels during the upgrade. */
    assert_string_equal(plan.announcement->data, VTEP("1", "0a:0f:65:50:b5:07"));
}

#define TUNNEL_TO(list) "node.oarsman.dev/tunnel-to: '" list "', "

FACT(either_end_can_ask_for_the_tunnel)
{
    static const struct test_case ours = { .self.meta = TUNNEL_TO("0.0.0.0/0"),
                                           .peers = { { NEAR, .meta = SUBNETS(NEAR "/24") VXLAN(NEAR) } } };
    static const struct test_case theirs = {
        .peers = { { NEAR, .meta = SUBNETS(NEAR "/24") VXLAN(NEAR) TUNNEL_TO("192.0.2.1/32") },
                   { NEAR "0", .meta = SUBNETS(NEAR "0/24") VXLAN(NEAR "0") TUNNEL_TO(NEAR "/32") } }
    };
    AUTO(route_plan_done) struct route_plan all = plan_case(&ours);
    AUTO(route_plan_done) struct route_plan one = plan_case(&theirs);

    assert_true(all.routes[0].is_tunneled && all.paths[0].is_fallback);
    assert_string_equal(all.announcement->subnets, "192.0.2.1/24");
    assert_true(one.routes[0].is_tunneled && !one.paths[0].is_fallback);
    assert_false(one.routes[1].is_tunneled);
}

FACT(each_kind_of_node_is_tested_at_an_address_that_it_has)
{
    static const struct test_case c = { .peers = { { NEAR, .meta = SUBNETS(NEAR "/24") },
                                                   { FAR, .meta = VXLAN(FAR) },
                                                   { FAR "0", .meta = SUBNETS(FAR "0/24") } } };
    AUTO(route_plan_done) struct route_plan plan = plan_case(&c);

    assert_int_equal(plan.paths_len, 3);
    assert_string_equal(IP_ADDRESS_TEXT(&plan.paths[0].ends.source), "10.1.0.1");
    assert_string_equal(IP_ADDRESS_TEXT(&plan.paths[0].ends.target), "10.1.1.1");
    assert_true(plan.paths[0].can_fall_back);
    assert_string_equal(IP_ADDRESS_TEXT(&plan.paths[1].ends.target), "10.1.2.0");
    assert_true(plan.paths[2].kind == PATH_UNROUTED && plan.paths[2].lacks_its_tunnel);
    assert_false(plan.lacks_tunnel);
}

FACT(without_its_tunnel_a_node_is_out_of_reach_for_flannel)
{
    static const struct test_case c = { .tunnel_failed = true, .peers = { { NEAR, .meta = VXLAN(NEAR) } } };
    AUTO(route_plan_done) struct route_plan plan = plan_case(&c);

    assert_true(plan.lacks_tunnel && plan.paths[0].is_one_way);
}

struct view_case {
    struct test_case cluster;
    enum path_state state, last_result;
    enum routes_reach reach;
    const char *text; /* a part of "ROUTE: STATE" */
};

static void check_view_case(const struct view_case *c)
{
    AUTO(route_plan_done) struct route_plan plan = plan_case(&c->cluster);
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(free) struct path_table *paths = NEW(struct path_table);
    struct k8s_object *object = make_node(1, &c->cluster.peers[0]);
    const struct route_node *node = k8s_object_get(object);
    const struct routes_view_input input = { .nodes = &node,
                                             .nodes_len = 1,
                                             .node_name = "n0",
                                             .plan = &plan,
                                             .paths = paths,
                                             .encrypts = c->cluster.encrypts };
    const struct ip_address pod = ip_address_parse("10.1.1.7");
    const struct ip_address future_pod = ip_address_parse("10.1.200.7");
    const struct ip_address outside = ip_address_parse("203.0.113.1");

    (void)path_table_set(paths, plan.paths, plan.paths_len, 0);
    paths->items[0].state = c->state;
    paths->items[0].last_result = c->last_result;
    paths->items[0].tested_kind = paths->items[0].path.kind;
    const struct routes_view *view = routes_view_new(&input, arena);
    const struct routes_peer peer = routes_view_find(view, &pod);
    const char *text = arena_printf(arena, "%s: %s", peer.route, peer.state);

    if (peer.reach != c->reach || !strstr(text, c->text))
        fail_msg("expected %d and \"%s\", got %d and \"%s\"", c->reach, c->text, peer.reach, text);
    assert_null(routes_view_find(view, &outside).node);
    assert_int_equal(routes_view_guards_server(view, &future_pod), c->cluster.encrypts);
    assert_false(routes_view_guards_server(view, &outside));
    assert_int_equal(routes_view_guards_client(view, &outside), c->cluster.encrypts);
    path_table_done(paths);
    k8s_object_unref(object);
}

FACT(a_diagnosis_gets_the_route_and_its_state)
{
    const struct test_case near = { .peers = { { NEAR, .meta = SUBNETS(NEAR "/24") } } };
    const struct test_case far = { .peers = { { FAR, .meta = SUBNETS(FAR "/24") VXLAN(FAR) } } };
    const struct test_case off_link = { .peers = { { .ip = FAR } } };
    const struct test_node with_key = { NEAR, .meta = SUBNETS(NEAR "/24") WIREGUARD(NEAR, KEY_B) };
    const struct view_case view_cases[] = {
        { near, PATH_UNTESTED, PATH_UNTESTED, ROUTES_REACHES, "direct route: its first test is under way" },
        { near, PATH_WORKS, PATH_WORKS, ROUTES_REACHES, "direct route: its last test has passed" },
        { near, PATH_WORKS, PATH_SILENT, ROUTES_UNKNOWN, "its last test has failed" },
        { near, PATH_SILENT, PATH_SILENT, ROUTES_UNREACHABLE, "node n1 responds neither" },
        { near, PATH_UNTESTABLE, PATH_UNTESTABLE, ROUTES_UNKNOWN, "cannot send probes" },
        { far, PATH_BROKEN, PATH_BROKEN, ROUTES_UNREACHABLE, "VXLAN tunnel: node n1 responds at " FAR },
        { far, PATH_LOSES_LARGE, PATH_LOSES_LARGE, ROUTES_LOSES_LARGE, "although small ones arrive" },
        { off_link, PATH_UNTESTED, PATH_UNTESTED, ROUTES_UNKNOWN, "no route: " },
        { off_link, PATH_WORKS, PATH_WORKS, ROUTES_REACHES, "no route: its last test has passed" },
        { { .encrypts = true, .peers = { with_key } }, PATH_WORKS, PATH_WORKS, ROUTES_REACHES, "WireGuard tunnel" },
        { { .encrypts = true, .peers = { near.peers[0] } },
          PATH_WORKS,
          PATH_WORKS,
          ROUTES_LACKS_TUNNEL,
          "no WireGuard key" },
        { { .peers = { with_key } }, PATH_UNTESTED, PATH_UNTESTED, ROUTES_LACKS_TUNNEL, "but this node does not" },
    };

    for (size_t i = 0; i < ARRAY_LEN(view_cases); i++)
        check_view_case(&view_cases[i]);
}

FACT(a_node_that_is_down_needs_no_tunnel)
{
    static const struct test_case c = { .tunnel_failed = true,
                                        .peers = { { FAR, .meta = VXLAN(FAR), .status = DOWN } } };
    AUTO(route_plan_done) struct route_plan plan = plan_case(&c);

    assert_false(plan.lacks_tunnel);
}

FACT(another_machine_with_our_address_is_tested_and_guarded)
{
    static const struct test_case c = { .encrypts = true,
                                        .peers = { { "192.0.2.1", .meta = SUBNETS("192.0.2.1/24") },
                                                   { "192.0.2.1", .meta = BUILTIN, .status = OTHER_PORT } } };
    AUTO(route_plan_done) struct route_plan plan = plan_case(&c);

    assert_int_equal(plan.paths_len, 1);
    assert_true(plan.paths[0].has_our_address && !plan.paths[0].can_fall_back);
    assert_int_equal(plan.encryption.peers.len, 1);
    assert_string_equal(CIDR_TEXT(&plan.encryption.peers.items[0]), "10.1.1.0/24");
}

static void describe_wireguard_links(const struct encryption_plan *plan, struct buf *ret)
{
    for (size_t i = 0; i < ARRAY_LEN(plan->links); i++) {
        for (size_t k = 0; k < plan->links[i].peers_len; k++) {
            const struct rt_wireguard_peer *peer = &plan->links[i].peers[k];

            buf_printf(ret, "%u>%s#%u", plan->links[i].port, IP_ADDRESS_TEXT(&peer->endpoint.address),
                       peer->endpoint.port);
            for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++)
                if (peer->pods[f].address_len)
                    buf_printf(ret, " %s", CIDR_TEXT(&peer->pods[f]));
            buf_putc(ret, ';');
        }
    }
}

FACT(wireguard_has_the_links_and_ports_of_flannels_modes)
{
    static const char *const expected[WIREGUARD_MODE_NR] = {
        [WIREGUARD_SEPARATE] = "51820>" NEAR "#4000 10.1.1.0/24;51821>fd00::2#4001 fd01:1::/64;",
        [WIREGUARD_AUTO] = "51820>" NEAR "#4000 10.1.1.0/24 fd01:1::/64;",
        [WIREGUARD_IPV4] = "51820>" NEAR "#4000 10.1.1.0/24 fd01:1::/64;",
        [WIREGUARD_IPV6] = "51820>fd00::2#4000 10.1.1.0/24 fd01:1::/64;",
    };

    for (enum wireguard_mode mode = 0; mode < WIREGUARD_MODE_NR; mode++) {
        const struct test_case c = { .self.ip6 = "fd00::1",
                                     .encrypts = true,
                                     .wireguard_mode = mode,
                                     .peers = {
                                         { NEAR, .meta = WIREGUARD(NEAR, KEY_B) WIREGUARD6("fd00::2", KEY_B) } } };
        AUTO(route_plan_done) struct route_plan plan = plan_case(&c);
        AUTO(buf_done) struct buf links = BUF_TEXT;

        describe_wireguard_links(&plan.encryption, &links);
        assert_string_equal(buf_str(&links), expected[mode]);
        assert_int_equal(plan.encryption.links[RT_ROUTE_IPV4].max_mtu, 1300);
        assert_int_equal(plan.paths[0].tunnel_port, 51820);
        assert_int_equal(plan.paths[1].tunnel_port, mode == WIREGUARD_SEPARATE ? 51821 : 51820);
        assert_string_equal(plan.announcement->data, WIREGUARD_DATA(KEY_OWN, "51820"));
        assert_string_equal(plan.announcement->data_v6,
                            mode == WIREGUARD_SEPARATE ? WIREGUARD_DATA(KEY_OWN, "51821") : plan.announcement->data);
    }
}

static void expect_guarded(struct test_case c, const char *peers, const char *cluster)
{
    c.encrypts = true;
    AUTO(route_plan_done) struct route_plan plan = plan_case(&c);
    const struct rt_cidrs *lists[] = { &plan.encryption.peers, &plan.encryption.cluster };

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        AUTO(buf_done) struct buf text = BUF_TEXT;

        for (size_t k = 0; k < lists[i]->len; k++)
            buf_printf(&text, "%s%s", k ? " " : "", CIDR_TEXT(&lists[i]->items[k]));
        assert_string_equal(buf_str(&text), i == 0 ? peers : cluster);
    }
}

FACT(encryption_guards_the_pods_of_unknown_nodes_but_no_machine)
{
    struct cidr configured = { { 10, 8 }, 4, 13 };

    expect_guarded((struct test_case){ .peers = { { NEAR, .ip6 = "fd00::2" } } }, "10.1.1.0/24 fd01:1::/64",
                   "10.1.0.0/16 fd01:1::/56");
    expect_guarded((struct test_case){ .peers = { { "10.1.200.1", .cidr = "10.1.1.0/24" } } }, "10.1.1.0/24",
                   "10.1.0.0/17");
    /* The API server is 10.9.0.1, and 172.16.0.0/16 is a connected network. */
    expect_guarded((struct test_case){ .peers = { { NEAR, .cidr = "10.9.5.0/24" }, { FAR, .cidr = "10.9.0.0/24" } } },
                   "10.9.5.0/24", "10.1.0.0/16 10.9.4.0/22");
    expect_guarded((struct test_case){ .self.cidr = "172.16.2.0/24" }, "", "172.16.2.0/23");
    expect_guarded((struct test_case){ .cluster = { &configured, 1 }, .peers = { { NEAR, .cidr = "10.2.0.0/24" } } },
                   "10.2.0.0/24", "10.1.0.0/24 10.2.0.0/24 10.8.0.0/13");
    expect_guarded((struct test_case){ .self.cidr = "none" }, "", "0.0.0.0/0 ::/0");
}

FACT(encryption_lists_each_address_of_the_nodes_and_the_api_server_once)
{
    const struct test_case c = { .encrypts = true,
                                 .peers = { { NEAR, .ip6 = "fd00::2", .meta = WIREGUARD(FAR, KEY_B) } } };
    AUTO(route_plan_done) struct route_plan plan = plan_case(&c);
    AUTO(buf_done) struct buf text = BUF_TEXT;

    for (size_t i = 0; i < plan.encryption.machines.len; i++)
        buf_printf(&text, "%s ", CIDR_TEXT(&plan.encryption.machines.items[i]));
    assert_string_equal(buf_str(&text), "10.9.0.1/32 192.0.2.1/32 " NEAR "/32 " FAR "/32 fd00::2/128 ");
}

FACT(a_status_report_is_no_change)
{
    AUTO(k8s_object_unref) struct k8s_object *before = decode_node("metadata: {name: a, resourceVersion: '1'}");
    AUTO(k8s_object_unref)
    struct k8s_object *report = decode_node("metadata: {name: a, resourceVersion: '2', annotations: {a: b}}\n"
                                            "status: {conditions: [{type: DiskPressure, status: 'True'}]}");
    AUTO(k8s_object_unref)
    struct k8s_object *down =
        decode_node("metadata: {name: a}\nstatus: {conditions: [{type: Ready, status: Unknown}]}");
    AUTO(k8s_object_unref)
    struct k8s_object *moved = decode_node("metadata: {name: a, annotations: {" KEY("public-ip", FAR) "a: b}}");

    assert_true(route_node_equal(k8s_object_get(before), k8s_object_get(report)));
    assert_false(route_node_equal(k8s_object_get(before), k8s_object_get(moved)));
    assert_false(route_node_equal(k8s_object_get(before), k8s_object_get(down)));
}

FACT(each_address_of_another_node_may_send_to_the_tunnel)
{
    const struct test_case c = {
        .peers = { { .ip = NEAR, .meta = VXLAN("203.0.113.7") KEY("node-public-ip", "10.0.0.7"), .ip6 = "fd00::2" },
                   { .ip = FAR, .meta = VXLAN(FAR) } }
    };
    AUTO(route_plan_done) struct route_plan plan = plan_case(&c);
    AUTO(buf_done) struct buf text = BUF_TEXT;

    for (size_t i = 0; i < plan.senders.len; i++) {
        const struct cidr *sender = &plan.senders.items[i];
        const struct ip_address address = ip_address_from_bytes(sender->address, sender->address_len);

        buf_printf(&text, "%s ", IP_ADDRESS_TEXT(&address));
    }
    assert_string_equal(buf_str(&text), "10.0.0.7 " NEAR " " FAR " 203.0.113.7 fd00::2 ");
}
