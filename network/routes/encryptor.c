/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Three things keep a pod's packet from leaving in clear, and all of them outlive the agent. The route of a peer leads
 * into WireGuard, which drops what it cannot encrypt. An unreachable route takes over if that one is missing. And the
 * tunnels' table drops what still heads for another interface.
 */
#include "encryptor.h"

#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"

static struct rt_cidrs parse_cidr_setting(char *const *texts)
{
    struct rt_cidrs cidrs = { .items = xcalloc(strv_len(texts) + 1, sizeof(*cidrs.items)) };

    for (char *const *text = texts; text && *text; text++)
        if (cidr_parse_network(*text, &cidrs.items[cidrs.len]) == 0)
            cidrs.len++;
    return cidrs;
}

struct encryptor *encryptor_new(const struct routes_opts *opts)
{
    static const char *const modes[WIREGUARD_MODE_NR] = {
        [WIREGUARD_SEPARATE] = "separate",
        [WIREGUARD_AUTO] = "auto",
        [WIREGUARD_IPV4] = "ipv4",
        [WIREGUARD_IPV6] = "ipv6",
    };
    const struct routes_wireguard_opts *w = &opts->wireguard;
    struct encryptor *e = NEW(struct encryptor);

    e->bridge = xstrdup(opts->bridge);
    e->state_dir = xstrdup(opts->state_dir);
    if (!w->is_on)
        return e;
    e->settings =
        (struct encryption_settings){ .is_on = true, .port = w->port, .cluster = parse_cidr_setting(w->cluster_cidrs) };
    for (enum wireguard_mode mode = 0; mode < WIREGUARD_MODE_NR; mode++)
        if (str_eq(w->mode, modes[mode]))
            e->settings.mode = mode;
    e->routed = parse_cidr_setting(opts->non_masquerade_cidrs);
    e->wireguard = rt_wireguard_new(&(struct rt_wireguard_opts){
        .bridge = opts->bridge, .state_dir = opts->state_dir, .preshared_key_file = w->preshared_key_file });
    return e;
}

void encryptor_load_keys(struct encryptor *e)
{
    err_clear(&e->err);
    if (e->wireguard)
        e->settings.has_key = rt_wireguard_load_keys(e->wireguard, &e->settings.public_key, &e->err) == 0;
}

/* The key goes last, because it is the record of the rest. */
static int remove_encryption(const struct encryptor *e, struct err *err)
{
    int r = rt_wireguard_remove_links(e->bridge, err);

    if (r == 0)
        r = rt_routes_set_unreachable(NULL, 0, true, err);
    return r < 0 ? r : rt_wireguard_remove_key(e->state_dir, err);
}

static void keep_first_failure(struct encryptor *e, const struct err *err)
{
    if (err->code && !e->err.code)
        err_copy(&e->err, err);
}

/* An error leaves the MTU as it was read, so one failed request does not withdraw a link that works. */
static unsigned sync_wireguard_link(struct encryptor *e, enum rt_route_family which,
                                    const struct rt_wireguard_link *link, unsigned mtu, bool only_restores)
{
    struct err err = ERR_INIT;

    if (!e->settings.has_key || (only_restores && (mtu || !link->port)))
        return mtu;
    (void)rt_wireguard_set(e->wireguard, which, link, &mtu, &err);
    keep_first_failure(e, &err);
    return mtu;
}

void encryptor_sync(struct encryptor *e, const struct encryption_plan *plan, const struct rt_underlay *underlay,
                    bool only_restores)
{
    struct err err = ERR_INIT;

    if (!e->wireguard) {
        if (!e->is_removed && !only_restores)
            e->is_removed = remove_encryption(e, &e->err) == 0;
        return;
    }
    (void)rt_routes_set_unreachable(plan->peers.items, plan->peers.len, !only_restores, &err);
    keep_first_failure(e, &err);
    e->has_failed = !e->settings.has_key;
    memset(e->mtu, 0, sizeof(e->mtu));
    for (enum rt_route_family which = 0; which < RT_ROUTE_FAMILY_NR; which++) {
        const struct rt_wireguard_link *link = &plan->links[which];
        const unsigned mtu = sync_wireguard_link(e, which, link, underlay->wireguard_mtu[which], only_restores);

        if (link->port && !mtu)
            e->has_failed = true;
        for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++)
            if (link->addresses[f].len)
                e->mtu[f] = mtu;
    }
}

int routes_remove_encryption(const char *bridge, const char *state_dir, struct err *err)
{
    AUTO(free) char *key = xasprintf("%s/" RT_WIREGUARD_KEY_FILE, state_dir);
    const int r = path_presence(key, err);

    if (r < 0 || r == PATH_ABSENT)
        return r < 0 ? r : 0;
    if (bridge) {
        if (rt_routes_uninstall(bridge, err) < 0)
            return err->code;
    }
    return rt_wireguard_remove_key(state_dir, err);
}
