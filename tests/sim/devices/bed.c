/* SPDX-License-Identifier: Apache-2.0 */
#include "bed.h"

#include <stdarg.h>

struct bed bed;

struct bed_container { /* what the agent has passed to the runtime */
    uint32_t masks[PLUGINS];
    int claimed[DRIVERS];
    const struct bed_pod *pod;
};

static struct rt_containers_ops watched_ops;
static const struct rt_containers_ops *fake_ops;

void bed_violate(const char *format, ...)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    va_list ap;

    va_start(ap, format);
    buf_vprintf(&text, format, ap);
    va_end(ap);
    log_debug("broken", "devices", "what=" LOG_Q, LOG_QUOTE(buf_str(&text)));
    (void)fprintf(stderr, "violation at %lld ms: %s\n", (long long)sim_now_ms(), buf_str(&text));
    bed.violations++;
}

/* ---- pods ---- */

static void add_container(struct buf *json, const char *head, unsigned gpus, unsigned nics, bool claim)
{
    buf_printf(json, "{%s,'resources':{'limits':{'example.org/gpu':'%u','example.org/nic':'%u'}%s}}", head, gpus, nics,
               claim ? ",'claims':[{'name':'mine','request':'it'}]" : "");
}

const char *bed_create(const struct bed_pod *spec)
{
    struct bed_pod *pod = &bed.pods[bed.pods_len];
    AUTO(buf_done) struct buf json = BUF_TEXT;
    AUTO(free) char *head = xasprintf("'name':'c','image':'%s'", str_or(spec->image, "server:1"));

    *pod = *spec;
    buf_printf(&json, "{'metadata':{'name':'pod-%zu'},'spec':{'restartPolicy':'%s','terminationGracePeriodSeconds':5,",
               bed.pods_len++, str_or(pod->policy, "Always"));
    if (pod->claim.name[0])
        buf_printf(&json, "'resourceClaims':[{'name':'mine','resourceClaimName':'%s'}],", pod->claim.name);
    buf_puts(&json, "'initContainers':[");
    if (pod->sidecar_gpus)
        add_container(&json, "'name':'s','image':'server:1','restartPolicy':'Always'", pod->sidecar_gpus, 0, false);
    buf_puts(&json, pod->sidecar_gpus && pod->init_gpus ? "," : "");
    if (pod->init_gpus)
        add_container(&json, "'name':'i','image':'job:1'", pod->init_gpus, 0, false);
    buf_puts(&json, "],'containers':[");
    add_container(&json, head, pod->counts[GPU], pod->counts[NIC], pod->claim.name[0]);
    buf_puts(&json, "]}}");
    return pod->uid = world_create(&bed.world, buf_str(&json));
}

bool bed_holds(const struct bed_pod *pod)
{
    const struct world_pod *p = world_pod(&bed.world, pod->uid);

    return !p->gone && !p->was_terminal;
}

bool bed_is_prepared(const char *claim_uid)
{
    for (size_t v = 0; v < DRIVERS; v++)
        for (size_t i = 0; i < DRIVER_DEVICES; i++)
            if (claim_uid[0] && str_eq(bed.drivers[v].owners[i], claim_uid))
                return true;
    return false;
}

bool bed_claim_is_in_use(const char *claim_uid)
{
    const struct bed_container *c;

    map_each(c, &bed.running)
        if (str_eq(c->pod->claim.uid, claim_uid) && (c->claimed[0] != NO_DEVICE || c->claimed[1] != NO_DEVICE))
            return true;
    return false;
}

/* ---- containers ---- */

static struct rt_op *watch_create(struct rt_containers *s, const struct rt_container_config *config,
                                  const struct rt_call *call)
{
    AUTO(free) char *key = xasprintf("%s/%s#%u", config->sandbox_id, config->name, config->attempt);
    struct bed_container *c = map_get(&bed.configs, key);

    if (!c)
        (void)map_put(&bed.configs, key, c = NEW(struct bed_container));
    *c = (struct bed_container){ .claimed = { NO_DEVICE, NO_DEVICE }, .pod = c->pod };
    for (size_t p = 0; p < PLUGINS; p++) {
        struct bed_plugin *plugin = &bed.plugins[p];

        for (size_t i = 0; i < config->envs_len; i++)
            if (str_eq(config->envs[i].key, plugin->variable))
                c->masks[p] = (uint32_t)strtoul(config->envs[i].value, NULL, 10);
        if (plugin->options.pre_start_required && c->masks[p] & ~plugin->pre_started)
            bed_violate("%s is created without PreStartContainer", key);
        plugin->pre_started &= ~c->masks[p];
    }
    for (size_t i = 0; i < config->cdi_devices.len; i++) { /* "dra.example.org/DRIVER=DEVICE" */
        const char *name = strchr(config->cdi_devices.items[i], '/');
        c->claimed[name[1] - '0'] = name[3] - '0';
    }
    return fake_ops->create(s, config, call);
}

static void check_plugin_devices(const struct bed_container *c, const char *name, size_t p)
{
    const struct bed_pod *pod = c->pod;
    const unsigned wanted = *name == 'c'   ? pod->counts[p]
                            : p != GPU     ? 0
                            : *name == 'i' ? pod->init_gpus
                                           : pod->sidecar_gpus;
    const struct bed_container *other;

    if (bed.plugins[p].devices <= 32 && (unsigned)__builtin_popcount(c->masks[p]) != wanted)
        bed_violate("%s/%s starts without its %u of %s", pod->uid, name, wanted, bed.plugins[p].resource);
    if (c->masks[p] & ~bed.plugins[p].allocated)
        bed_violate("%s/%s starts with devices that were not allocated since the boot", pod->uid, name);
    map_each(other, &bed.running)
        if (other->masks[p] & c->masks[p])
            bed_violate("%s/%s starts with a device of %s", pod->uid, name, other->pod->uid);
}

static void check_claimed_devices(const struct bed_container *c, const char *name, size_t v)
{
    const struct bed_claim *claim = &c->pod->claim;
    const bool is_prepared = !str_eq(bed.drivers[v].skips, "*");
    const int wanted = claim->name[0] && *name == 'c' && is_prepared ? claim->devices[v] : NO_DEVICE;

    if (c->claimed[v] != wanted)
        bed_violate("%s/%s starts with device %d of driver %zu, not %d", c->pod->uid, name, c->claimed[v], v, wanted);
    else if (wanted != NO_DEVICE &&
             !(bed.drivers[v].usable[wanted] && str_eq(bed.drivers[v].owners[wanted], claim->uid)))
        bed_violate("%s/%s starts although its claim is not prepared", c->pod->uid, name);
}

static void on_fact(const struct rt_fake_fact *fact)
{
    const struct rt_container *rt = fact->container;

    if (fact->kind != RT_FAKE_STARTED && fact->kind != RT_FAKE_ENDED && fact->kind != RT_FAKE_GONE)
        return;
    AUTO(free) char *key = xasprintf("%s/%s#%u", rt->sandbox_id, rt->name, rt->attempt);
    struct bed_container *c = map_get(&bed.configs, key);
    if (fact->kind != RT_FAKE_STARTED) {
        (void)map_remove(&bed.running, key);
        return;
    }
    for (size_t i = 0; i < bed.pods_len; i++)
        if (str_eq(bed.pods[i].uid, fact->sandbox->uid))
            c->pod = &bed.pods[i];
    for (size_t p = 0; p < PLUGINS; p++)
        check_plugin_devices(c, rt->name, p);
    for (size_t v = 0; v < DRIVERS; v++)
        check_claimed_devices(c, rt->name, v);
    (void)map_put(&bed.running, key, c);
}

static void on_step(void)
{
    for (size_t i = 0; i < bed.pods_len; i++) {
        struct bed_pod *pod = &bed.pods[i];

        if (pod->was_terminal || !world_pod(&bed.world, pod->uid)->was_terminal)
            continue;
        pod->was_terminal = true;
        if (!str_eq(pod->claim.name, "shared") && bed_is_prepared(pod->claim.uid))
            bed_violate("%s has a terminal phase while its claim is prepared", pod->uid);
        if (!bed.may_refuse && str_eq(world_status(&bed.world, pod->uid)->reason, "UnexpectedAdmissionError"))
            bed_violate("%s is rejected for no reason: %s", pod->uid, world_status(&bed.world, pod->uid)->message);
    }
}

/* ---- the agent ---- */

static void on_resources_changed(void *user)
{
    const struct device_resource *all;
    const size_t len = devices_resources(bed.world.providers.devices, &all);

    (void)user;
    for (size_t i = 0; i < len && !bed.world.dying; i++)
        for (size_t p = 0; p < PLUGINS; p++)
            if (str_eq(all[i].name, bed.plugins[p].resource)) {
                bed.plugins[p].shown = (struct device_resource){ NULL, all[i].capacity, all[i].allocatable };
                bed.plugins[p].advertised |= all[i].allocatable > 0;
            }
}

static void on_start(void)
{
    const struct devices_opts opts = { .root_dir = "/root-dir",
                                       .node_name = "node-1",
                                       .checkpoint_path = bed.checkpoint_path,
                                       .plugin_dir = "/plugins",
                                       .changed = on_resources_changed };

    (void)snprintf(bed.checkpoint_path, sizeof(bed.checkpoint_path), "/devices-%u.json", ++bed.world.serial);
    if (devices_new(bed.world.loop, &opts, &bed.world.providers.devices, NULL) < 0)
        abort();
    on_resources_changed(NULL);
    peers_on_agent_start();
}

static void on_kill(void)
{
    bed.world.providers.devices = devices_free(bed.world.providers.devices);
    bed.checkpoint_path[0] = '\0';
    peers_on_agent_kill();
}

static void on_power_cut(void)
{
    free(TAKE(bed.checkpoint, xstrdup(bed.synced_checkpoint)));
    map_done(&bed.running);
    for (size_t p = 0; p < PLUGINS; p++)
        bed.plugins[p].allocated = bed.plugins[p].pre_started = 0;
    for (size_t v = 0; v < DRIVERS; v++)
        memset(bed.drivers[v].usable, 0, sizeof(bed.drivers[v].usable));
}

void bed_init(uint64_t seed)
{
    static const struct world_extension extension = { on_start, on_kill, on_power_cut, on_fact, on_step };
    struct world *w = &bed.world;

    bed = (struct bed){ .pods_len = 0 };
    world_init(w, seed);
    w->extension = &extension;
    fake_ops = w->providers.runtime->containers->ops;
    watched_ops = *fake_ops;
    watched_ops.create = watch_create;
    w->providers.runtime->containers->ops = &watched_ops;
    rt_fake_script(w->fake, "server:1", &(struct rt_fake_script){ .present = true, .stop_ms = 300 });
    rt_fake_script(w->fake, "deaf:1", &(struct rt_fake_script){ .present = true, .ignores_stop = true });
    rt_fake_script(w->fake, "job:1", &(struct rt_fake_script){ .present = true, .exits = true, .run_ms = 900 });
    rt_fake_script(w->fake, "crash:1",
                   &(struct rt_fake_script){
                       .present = true, .exits = true, .run_ms = 2000, .exit_code = 2, .runs_before_steady = 2 });
    peers_init();
}

void bed_check_released(void)
{
    for (size_t i = 0; i < bed.pods_len; i++) {
        if (!world_pod(&bed.world, bed.pods[i].uid)->gone || !world_is_clean(&bed.world, bed.pods[i].uid))
            bed_violate("%s is not gone", bed.pods[i].uid);
        if (bed_is_prepared(bed.pods[i].claim.uid))
            bed_violate("claim %s is still prepared", bed.pods[i].claim.uid);
    }
    if (strstr(str_or(bed.synced_checkpoint, ""), "\"grants\"") ||
        strstr(str_or(bed.synced_checkpoint, ""), "\"claims\""))
        bed_violate("the checkpoint is not empty: %s", bed.synced_checkpoint);
}

size_t bed_done(void)
{
    void *c;

    world_kill_agent(&bed.world);
    peers_done();
    sim_run_for(bed.world.loop, 10); /* A write of the dead agent ends, and frees its memory. */
    const size_t violations = bed.violations + world_broken(&bed.world);
    world_done(&bed.world);
    map_each(c, &bed.configs)
        free(c);
    map_done(&bed.configs);
    map_done(&bed.running);
    free(bed.checkpoint);
    free(bed.synced_checkpoint);
    return violations;
}
