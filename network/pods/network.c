/* SPDX-License-Identifier: Apache-2.0 */
/* The whole: configuration, health, records, and how requests become operations. */
#include "network/network.h"

#include <errno.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "network/services.h"
#include "network_internal.h"
#include "network_record.h"
#include "operation/task.h"
#include "pods/bridge/bridge.h"
#include "pods/cni/cni.h"
#include "pods/cni/records.h"

#define DEFAULT_BRIDGE   "oarsman0"
#define DEFAULT_TABLE    "oarsman"
#define DEFAULT_CONF_DIR "/etc/cni/net.d"
#define NO_SERVICES_YET  "the rules of Services are not installed yet"
enum { MTU_MIN = 576, MTU_MAX = 65535, DEFAULT_PLUGIN_MS = 120000 };

static const struct network_mode *const network_modes[] = {
    [RT_NETWORK_BRIDGE] = &network_bridge,
    [RT_NETWORK_CNI] = &network_cni,
    [RT_NETWORK_PLACEHOLDERS] = &network_placeholders,
};

const struct network_mode *network_mode_named(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(network_modes); i++)
        if (str_eq(network_modes[i]->name, name))
            return network_modes[i];
    return NULL;
}

void network_changed(struct rt_network *n)
{
    if (n->changed)
        n->changed(n->changed_user);
}

static void network_on_watch(struct cni_watch *w)
{
    struct rt_network *n = container_of(w, struct rt_network, cni.watch);
    cni_collect_hurry(n);
    cni_status_refresh(n);
    network_changed(n);
}

/* Names go into rules and requests: letters, digits, '-', '_' and '.', a letter first. */
static int check_name(const char *what, const char *name, size_t max_len, struct err *err)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    size_t len = strlen(name);
    if (len == 0 || len > max_len || !strchr(letters, name[0]) ||
        name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.")] != '\0')
        return err_set(err, -EINVAL,
                       "network: %s \"%.64s\": expected a letter, then letters, digits, '-', '_' or '.', at "
                       "most %zu characters in total",
                       what, name, max_len);
    return 0;
}

static int set_bridge(struct rt_network *n, const struct rt_network_config *c, struct err *err)
{
    n->bridge.name = xstrdup(str_or(c->bridge, DEFAULT_BRIDGE));
    n->bridge.table = xstrdup(str_or(c->nft_table, n->bridge.name));
    n->bridge.mtu = c->mtu;
    list_init(&n->bridge.unlink_waiting);
    nft_runner_init(&n->bridge.nft, n->loop, str_or(c->nft, "nft"), &n->bridge.watch);
    n->bridge.tunnel_port = n->bridge.nft_socket = -1;
    bridge_repair_init(n);
    n->bridge.guest = c->guest;
    n->bridge.forward_rules = c->forward_rules;
    n->bridge.cursor_path = xstrdup(c->cursor_path);
    bridge_load_cursor(n);
    int r = check_name("bridge", n->bridge.name, IFNAMSIZ - 1, err);
    if (r == 0)
        r = check_name("nft table", n->bridge.table, 64, err);
    if (r == 0 && c->mtu && (c->mtu < MTU_MIN || c->mtu > MTU_MAX))
        r = err_set(err, -EINVAL, "network: mtu %u: expected between %d and %d", n->bridge.mtu, MTU_MIN, MTU_MAX);
    if (r == 0)
        r = bridge_masquerade_init(&n->bridge.masquerade, c->non_masquerade_cidrs, err);
    return r == 0 && c->cidr ? rt_network_set_cidr(n, c->cidr, err) : r;
}

static int set_cni(struct rt_network *n, const struct rt_network_config *c, struct err *err)
{
    n->cni.bin_dirs = strv_new();
    for (size_t i = 0; i < c->cni_bin_dirs.len; i++)
        strv_push(&n->cni.bin_dirs, c->cni_bin_dirs.items[i]);
    if (c->cni_bin_dirs.len == 0) {
        strv_push(&n->cni.bin_dirs, "/opt/cni/bin");
        strv_push(&n->cni.bin_dirs, "/usr/lib/cni");
    }
    n->cni.timeout_ms = c->cni_timeout_ms > 0 ? c->cni_timeout_ms : DEFAULT_PLUGIN_MS;
    n->cni.record_dir = xstrdup(c->record_dir);
    n->cni.netns_dir = xstrdup(c->netns_dir);
    n->cni.host_process = xstrdup(c->host_process);
    if (n->mode != &network_cni)
        return 0;
    const char *dir = str_or(c->cni_conf_dir, DEFAULT_CONF_DIR);
    AUTO(free) char *dir_on_host = c->host_process ? cni_host_path(c->host_process, dir) : NULL;
    cni_watch_start(&n->cni.watch, n->loop, str_or(dir_on_host, dir), network_on_watch);
    return cni_status_start(n, err);
}

int rt_network_new(struct loop *loop, const struct rt_network_config *config, struct rt_network **ret, struct err *err)
{
    AUTO(rt_network_free) struct rt_network *n = NEW(struct rt_network);
    n->loop = loop;
    n->mode = network_modes[config->mode];
    int r = set_bridge(n, config, err);
    if (r == 0)
        r = set_cni(n, config, err);
    if (r < 0)
        return r;
    if (n->mode == &network_placeholders)
        placeholder_pool_start(&n->placeholders, loop, config->placeholder_dir, &n->records,
                               network_on_placeholders_changed);
    *ret = TAKE_PTR(n);
    return 0;
}

void network_destroy(struct rt_network *n)
{
    const struct network_record *r;

    bridge_watch_stop(n); /* Until now, a repair could have started it again. */
    loop_timer_stop(&n->bridge.repair_retry);
    fiber_group_cancel(&n->bridge.unlinker);
    placeholder_pool_done(&n->placeholders);
    if (n->bridge.nft.loop)
        nft_runner_done(&n->bridge.nft);
    for (size_t i = 0; (r = network_record_next(&n->records, &i));)
        network_record_drop(&n->records, r->sandbox_id);
    map_done(&n->records);
    map_done(&n->leaving);
    strv_free(n->cni.bin_dirs);
    free(n->cni.record_dir);
    free(n->cni.netns_dir);
    free(n->cni.host_process);
    if (n->bridge.nft_socket >= 0)
        (void)close(n->bridge.nft_socket);
    free(n->bridge.table_peers.items);
    bridge_allocator_done(&n->bridge.allocator);
    bridge_masquerade_done(&n->bridge.masquerade);
    free(n->bridge.host);
    free(n->bridge.hold_reason);
    free(n->bridge.cursor_path);
    free(n->bridge.name);
    free(n->bridge.table);
    free(n);
}

struct rt_network *rt_network_free(struct rt_network *n)
{
    if (!n)
        return NULL;
    n->changed = NULL;
    cni_collect_stop(n);
    cni_watch_stop(&n->cni.watch);
    cni_status_stop(n);
    n->closing = true;
    if (n->bridge.repair)
        fiber_wake_now(n->bridge.repair); /* It begins, or ends, even if the loop does not run again. */
    else
        network_destroy(n);
    return NULL;
}

struct rt_network_health rt_network_health(struct rt_network *n)
{
    if (n->awaits_services)
        return (struct rt_network_health){ .message = NO_SERVICES_YET };
    return n->mode->health(n);
}

void rt_services_await(struct rt_network *n)
{
    n->awaits_services = map_len(&n->records) == 0;
}

void rt_services_report_installed(struct rt_network *n)
{
    if (!n->awaits_services)
        return;
    n->awaits_services = false;
    network_changed(n);
}

void rt_network_on_change(struct rt_network *n, rt_network_changed_fn fn, void *user)
{
    n->changed = fn;
    n->changed_user = user;
}

/* ---- records ---- */

static void add_network_record(struct rt_network *n, const struct network_record *r)
{
    bridge_mark_addresses(n, network_record_get(&n->records, r->sandbox_id), false);
    bridge_mark_addresses(n, r, true);
    network_record_put(&n->records, r);
}

static int plan_ports(struct network_record *want, const struct rt_network_pod *pod, struct arena *arena,
                      struct err *err)
{
    if (pod->ports_len > LIMIT_NETWORK_PORTS)
        return err_set(err, -E2BIG, "the pod has %zu ports: at most %d are supported", pod->ports_len,
                       LIMIT_NETWORK_PORTS);
    struct network_port *ports = arena_alloc(arena, (pod->ports_len + 1) * sizeof(*ports));
    size_t len = 0;
    for (size_t i = 0; ports && i < pod->ports_len; i++) {
        const struct rt_port_mapping *p = &pod->ports[i];
        if (p->host_port == 0)
            continue;
        ports[len] = (struct network_port){ .protocol = (int32_t)p->protocol,
                                            .container_port = p->container_port,
                                            .host_port = p->host_port,
                                            .host_ip = p->host_ip };
        int r = network_port_check(&ports[len++], err);
        if (r < 0)
            return r;
    }
    want->ports.items = ports;
    want->ports.len = len;
    return 0;
}

int rt_network_plan(struct rt_network *n, const struct rt_network_pod *pod, struct arena *arena, struct json_raw *ret,
                    struct err *err)
{
    AUTO(buf_done) struct buf capabilities = BUF_INIT(LIMIT_NETWORK_RECORD_BYTES);
    AUTO(arena_unref) struct arena *own = arena_new(4 * LIMIT_NETWORK_RECORD_BYTES);
    struct network_record want = { .version = NETWORK_RECORD_VERSION,
                                   .mode = n->mode->name,
                                   .sandbox_id = pod->sandbox_id,
                                   .uid = pod->uid,
                                   .name = pod->name,
                                   .namespace_ = pod->namespace_,
                                   .netns_path = pod->netns_path,
                                   .ingress_bits = pod->ingress_bits,
                                   .egress_bits = pod->egress_bits };
    if (!path_is_name(pod->sandbox_id))
        return err_set(err, -EINVAL, "sandbox id \"%.100s\" is not a valid name", pod->sandbox_id);
    if (n->awaits_services)
        return err_set(err, -EAGAIN, NO_SERVICES_YET);
    int r = plan_ports(&want, pod, own, err);
    if (r == 0 && n->mode == &network_cni) {
        cni_request_capabilities(pod, &capabilities);
        if (buf_too_large(&capabilities))
            return err_set(err, -E2BIG, "the pod's arguments for network plugins are too long");
        want.cni_capabilities = (struct json_raw){ buf_str(&capabilities), capabilities.len };
    }
    if (r == 0)
        r = n->mode->plan(n, &want, own, err);
    if (r == 0)
        r = network_record_print(&want, arena, ret, err);
    if (r == 0)
        add_network_record(n, &want);
    return r;
}

void rt_network_forget(struct rt_network *n, const char *sandbox_id)
{
    const struct network_record *r = network_record_get(&n->records, sandbox_id);
    const bool is_stray = r && n->bridge.has_range && bridge_is_stray(n, r);
    AUTO(free) char *placeholder = r ? xstrdup(r->placeholder) : NULL;
    bridge_release_addresses(n, r);
    (void)map_remove(&n->leaving, sandbox_id);
    network_record_drop(&n->records, sandbox_id);
    if (placeholder && n->mode == &network_placeholders)
        placeholder_pool_release(&n->placeholders, placeholder);
    if (is_stray && !bridge_has_strays(n))
        bridge_follow_range(n);
}

int rt_network_adopt(struct rt_network *n, const char *sandbox_id, const struct json_raw *record, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * LIMIT_NETWORK_RECORD_BYTES);
    struct network_record r;
    int rc = network_record_parse(sandbox_id, record, arena, &r, err);
    if (rc == 0 && !network_mode_named(r.mode))
        rc = err_set(err, -ENOTSUP, "network record of sandbox %s: unknown mode \"%.32s\"", sandbox_id, r.mode);
    if (rc == 0)
        add_network_record(n, &r);
    return rc;
}

void rt_network_adopted(struct rt_network *n)
{
    const struct network_record *r;
    if (n->mode == &network_bridge)
        bridge_localnet_start(n);
    for (size_t i = 0; (r = network_record_next(&n->records, &i));)
        if (str_eq(r->mode, network_bridge.name)) {
            bridge_repair(n);
            return;
        }
}

/* ---- operations ---- */

struct network_task {
    struct rt_task task;
    struct net_op op;
};

static struct net_op *net_op_of(struct rt_task *t)
{
    return &container_of(t, struct network_task, task)->op;
}

static void network_task_free(struct rt_task *t)
{
    struct network_task *task = container_of(t, struct network_task, task);

    task->op.n->operations--;
    arena_unref(task->op.arena);
    free(task);
}

static struct rt_op *network_task_run(struct rt_network *n, const char *sandbox_id, const char *netns_path,
                                      const struct rt_call *call, rt_task_body_fn body)
{
    struct network_task *task = NEW(struct network_task);
    struct arena *arena = arena_new(4 * LIMIT_NETWORK_RECORD_BYTES);
    struct rt_op *op = rt_task_init(&task->task, n->loop, call, 0, network_task_free);

    op->cancel = NULL;
    task->op = (struct net_op){ .n = n,
                                .arena = arena,
                                .sandbox_id = arena_strdup(arena, sandbox_id),
                                .netns_path = arena_strdup(arena, netns_path) };
    n->operations++;
    rt_task_run(&task->task, NULL, body);
    return op;
}

static int network_attach(struct rt_task *t, struct err *err)
{
    const struct net_op *op = net_op_of(t);
    FIBER_UNCANCELLABLE;

    int r = op->n->mode->attach(op, err);
    if (r < 0)
        return r;

    const struct network_record *record = net_op_record(op);
    struct rt_attachment result = { .addresses = { record->addresses.items, record->addresses.len } };
    r = network_record_print(record, op->arena, &result.record, err);
    if (r < 0)
        return r;
    return rt_task_succeed(t, &result);
}

struct rt_op *rt_network_attach(struct rt_network *n, const char *sandbox_id, const struct rt_call *call)
{
    return network_task_run(n, sandbox_id, NULL, call, network_attach);
}

static int network_detach(struct rt_task *t, struct err *err)
{
    const struct net_op *op = net_op_of(t);
    const struct network_record *record = net_op_record(op);
    FIBER_UNCANCELLABLE;

    if (!record)
        return 0;
    return network_mode_named(record->mode)->detach(op, err);
}

struct rt_op *rt_network_detach(struct rt_network *n, const char *sandbox_id, const char *netns_path,
                                const struct rt_call *call)
{
    return network_task_run(n, sandbox_id, netns_path, call, network_detach);
}

/* ---- the record of an attachment ---- */

JSON_TYPE(network_port, NETWORK_PORT_FIELDS);
JSON_TYPE(network_record, NETWORK_RECORD_FIELDS);

int network_port_check(const struct network_port *p, struct err *err)
{
    if (p->protocol != RT_TCP && p->protocol != RT_UDP && p->protocol != RT_SCTP)
        return err_set(err, -EINVAL, "host port %d: unknown protocol %d", p->host_port, p->protocol);
    if (p->host_port < 1 || p->host_port > UINT16_MAX || p->container_port < 1 || p->container_port > UINT16_MAX)
        return err_set(err, -EINVAL, "host port %d to container port %d: ports are between 1 and 65535", p->host_port,
                       p->container_port);
    return 0;
}

int network_record_parse(const char *sandbox_id, const struct json_raw *text, struct arena *arena,
                         struct network_record *ret, struct err *err)
{
    int r = json_decode(&network_record_type, text->text, text->len, NULL, arena, ret, err);
    if (r == 0 && ret->version > NETWORK_RECORD_VERSION)
        r = err_set(err, -ENOTSUP, "version %d is newer than this program's %d", ret->version, NETWORK_RECORD_VERSION);
    if (r == 0 && !str_eq(ret->sandbox_id, sandbox_id))
        r = err_set(err, -EINVAL, "belongs to sandbox \"%.100s\"", ret->sandbox_id);
    return r < 0 ? err_wrap(err, "network record of sandbox %.100s", sandbox_id) : 0;
}

int network_record_print(const struct network_record *r, struct arena *arena, struct json_raw *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_NETWORK_RECORD_BYTES);
    int code = json_encode(&network_record_type, r, &text);
    *ret = (struct json_raw){ arena_strndup(arena, buf_str(&text), text.len), text.len };
    return code < 0 || !ret->text ? err_set(err, -E2BIG, "network record of sandbox %s is too big", r->sandbox_id) : 0;
}

struct kept {
    struct arena *arena;
    struct network_record record;
};

static void kept_free(struct kept *k)
{
    if (k)
        arena_unref(k->arena);
    free(k);
}

const struct network_record *network_record_get(const struct map *records, const char *sandbox_id)
{
    const struct kept *k = map_get(records, sandbox_id);
    return k ? &k->record : NULL;
}

void network_record_put(struct map *records, const struct network_record *r)
{
    struct kept *k = NEW(struct kept);
    void *copy = NULL;
    k->arena = arena_new(SIZE_MAX);
    (void)json_copy(&network_record_type, r, 0, k->arena, &copy); /* fails in a full arena alone */
    k->record = *(struct network_record *)copy;
    kept_free(map_put(records, k->record.sandbox_id, k)); /* r may lie in what is replaced */
}

void network_record_drop(struct map *records, const char *sandbox_id)
{
    kept_free(map_remove(records, sandbox_id));
}

const struct network_record *network_record_next(const struct map *records, size_t *i)
{
    const char *key;
    void *value;
    return map_next(records, i, &key, &value) ? &((struct kept *)value)->record : NULL;
}
