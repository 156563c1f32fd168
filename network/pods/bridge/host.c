/* SPDX-License-Identifier: Apache-2.0 */
#include <net/if.h> /* It must precede the kernel's headers. */

#include "pods/bridge/host.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <string.h>

#include "base/buf.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/local_addresses.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/proc.h"
#include "base/str.h"
#include "kernel/xtables.h"
#include "network/cni_kernel.h"

#define IPV4_FORWARDING "/proc/sys/net/ipv4/ip_forward"
#define IPV6_CONF       "/proc/sys/net/ipv6/conf"
#define IPV6_FORWARDING IPV6_CONF "/all/forwarding"
#define BRIDGE_NF_CALL  "/proc/sys/net/bridge/bridge-nf-call-"
/* Interface names follow, each with a space after it. */
#define ALIAS_PREFIX "oarsman: IPv6 forwarding was off; accept_ra was 2 on: "

enum { HOST_COMMAND_DEADLINE_MS = 5000 };

/* Returns the first character of the value, or -errno. */
static int read_sysctl_digit(const char *path, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(16);
    const int r = file_read(AT_FDCWD, path, &text, err);

    return r < 0 ? r : buf_str(&text)[0];
}

static bool host_command_succeeds(const char *const *argv)
{
    struct proc_exit exit = { 0 };

    return proc_run(&(struct proc_spec){ .path = argv[0], .argv = argv }, HOST_COMMAND_DEADLINE_MS, NULL, NULL, &exit,
                    NULL) == 0 &&
           exit.code == 0;
}

/* ---- IPv6 settings of an interface ---- */

bool bridge_host_has_ipv6(void)
{
    return path_presence(IPV6_CONF, NULL) != PATH_ABSENT;
}

int bridge_host_set_ipv6(const char *link, const char *name, const char *value, struct err *err)
{
    AUTO(free) char *path = xasprintf(IPV6_CONF "/%s/%s", link, name);
    const int r = file_write_value(AT_FDCWD, path, value, NULL);

    return r < 0 && r != -ENOENT ? err_errno(err, -r, "write %s", path) : 0;
}

/* Returns 1 or 0, which is also the result for an interface that has gone, or -errno. */
static int ipv6_setting_is(const char *link, const char *name, char digit, struct err *err)
{
    AUTO(free) char *path = xasprintf(IPV6_CONF "/%s/%s", link, name);
    const int r = read_sysctl_digit(path, NULL);

    return r < 0 && r != -ENOENT ? err_errno(err, -r, "read %s", path) : r == digit;
}

/*
 * ---- forwarding ----
 *
 * When IPv6 forwarding is turned on, the kernel deletes the default routes from router advertisements and ignores new
 * advertisements, except on interfaces with accept_ra=2. Without forwarding, 1 and 2 mean the same.
 */

struct accept_ra_walk {
    char alias[NETLINK_ALIAS_BYTES];
    struct err *err;
};

static int record_accept_ra(int dirfd, const char *link, void *user)
{
    struct accept_ra_walk *walk = user;
    const size_t len = strlen(walk->alias);
    const int r = ipv6_setting_is(link, "accept_ra", '2', walk->err);

    (void)dirfd;
    if (r > 0) /* An interface whose name does not fit is restored to 1. */
        (void)snprintf(walk->alias + len, sizeof(walk->alias) - len, "%s ", link);
    return r < 0 ? r : 0;
}

static int raise_accept_ra(int dirfd, const char *link, void *user)
{
    const struct accept_ra_walk *walk = user;
    int r = ipv6_setting_is(link, "accept_ra", '1', walk->err);

    (void)dirfd;
    if (r > 0)
        r = ipv6_setting_is(link, "forwarding", '0', walk->err);
    return r > 0 ? bridge_host_set_ipv6(link, "accept_ra", "2", walk->err) : r;
}

static int restore_accept_ra(int dirfd, const char *link, void *user)
{
    const struct accept_ra_walk *walk = user;
    AUTO(free) char *word = xasprintf(" %s ", link);
    const bool is_original = strstr(walk->alias + strlen(ALIAS_PREFIX) - 1, word);
    const int r = is_original ? 0 : ipv6_setting_is(link, "accept_ra", '2', walk->err);

    (void)dirfd;
    return r > 0 ? bridge_host_set_ipv6(link, "accept_ra", "1", walk->err) : r;
}

bool bridge_host_enabled_ipv6(const struct netlink_link *bridge)
{
    return str_has_prefix(bridge->alias, ALIAS_PREFIX);
}

struct bridge_survey {
    bool has_foreign, enabled_ipv4;
    char alias[NETLINK_ALIAS_BYTES]; /* It is empty unless one of our bridges has turned IPv6 forwarding on. */
};

static void survey_bridge(void *user, const struct netlink_link *bridge)
{
    struct bridge_survey *survey = user;

    survey->has_foreign |= bridge->group == 0;
    survey->enabled_ipv4 |= bridge->group == BRIDGE_GROUP_OF_HOST;
    if (bridge_host_enabled_ipv6(bridge))
        memcpy(survey->alias, bridge->alias, sizeof(survey->alias));
}

int bridge_host_choose_group(struct netlink *nl, uint32_t *ret, struct err *err)
{
    struct bridge_survey others = { 0 };
    const int forwarding = read_sysctl_digit(IPV4_FORWARDING, err);

    if (forwarding < 0)
        return err->code;
    if (netlink_each_bridge(nl, survey_bridge, &others, err) < 0)
        return err->code;
    *ret = forwarding == '0' || others.enabled_ipv4 ? BRIDGE_GROUP_OF_HOST : BRIDGE_GROUP_OF_ROUTER;
    return 0;
}

bool bridge_host_forwarding_is_off(bool ipv6)
{
    return read_sysctl_digit(ipv6 ? IPV6_FORWARDING : IPV4_FORWARDING, NULL) == '0';
}

int bridge_host_forward_ipv4(struct err *err)
{
    const int forwarding = read_sysctl_digit(IPV4_FORWARDING, err);

    if (forwarding != '0')
        return forwarding < 0 ? forwarding : 0;
    effect("ip_forward");
    return file_write_value(AT_FDCWD, IPV4_FORWARDING, "1", err);
}

int bridge_host_forward_link(const char *link, struct err *err)
{
    AUTO(free) char *path = xasprintf("/proc/sys/net/ipv4/conf/%s/forwarding", link);

    if (read_sysctl_digit(path, NULL) != '0')
        return 0;
    effect("link forwarding");
    return file_write_value(AT_FDCWD, path, "1", err);
}

/* The settings are read before the aliases. If another worker has already changed them, its alias is therefore seen. */
int bridge_host_forward_ipv6(struct netlink *nl, const struct netlink_link *bridge, struct err *err)
{
    struct accept_ra_walk walk = { ALIAS_PREFIX, err };
    struct bridge_survey all = { 0 };
    const int forwarding = read_sysctl_digit(IPV6_FORWARDING, err);
    const bool is_off = forwarding == '0';

    if (forwarding < 0)
        return err->code;
    if (is_off) {
        if (path_each(IPV6_CONF, record_accept_ra, &walk, err) < 0)
            return err->code;
    }
    if (netlink_each_bridge(nl, survey_bridge, &all, err) < 0)
        return err->code;
    if ((is_off || all.alias[0]) && bridge_group_is_ours(bridge->group)) {
        if (netlink_set_alias(nl, bridge->index, all.alias[0] ? all.alias : walk.alias, err) < 0)
            return err->code;
    }
    if (!is_off)
        return 0;
    effect("IPv6 forwarding");
    const int r = path_each(IPV6_CONF, raise_accept_ra, &walk, err);
    return r < 0 ? r : file_write_value(AT_FDCWD, IPV6_FORWARDING, "1", err);
}

int bridge_host_restore_forwarding(struct netlink *nl, const struct netlink_link *deleted, struct err *err)
{
    struct accept_ra_walk walk = { .err = err };
    struct bridge_survey others = { 0 };
    int r = netlink_each_bridge(nl, survey_bridge, &others, err);

    if (r < 0 || others.has_foreign)
        return r;
    if (deleted->group == BRIDGE_GROUP_OF_HOST && !others.enabled_ipv4) {
        effect("ip_forward back");
        r = file_write_value(AT_FDCWD, IPV4_FORWARDING, "0", err);
    }
    if (r < 0 || !bridge_host_enabled_ipv6(deleted) || others.alias[0])
        return r;
    effect("IPv6 forwarding back");
    memcpy(walk.alias, deleted->alias, sizeof(walk.alias));
    r = file_write_value(AT_FDCWD, IPV6_FORWARDING, "0", err);
    return r < 0 ? r : path_each(IPV6_CONF, restore_accept_ra, &walk, err);
}

/* ---- br_netfilter ---- */

bool bridge_host_has_netfilter(void)
{
    return path_presence(BRIDGE_NF_CALL "iptables", NULL) != PATH_ABSENT;
}

/* A newly loaded module filters all bridges, which could cut off virtual machines. Ours has its own switch. */
void bridge_host_load_netfilter(void)
{
    static const char *const all_bridges[] = { BRIDGE_NF_CALL "iptables", BRIDGE_NF_CALL "ip6tables",
                                               BRIDGE_NF_CALL "arptables" };

    if (bridge_host_has_netfilter())
        return;
    effect("modprobe");
    if (!host_command_succeeds((const char *const[]){ "modprobe", "br_netfilter", NULL }))
        return;
    for (size_t i = 0; i < ARRAY_LEN(all_bridges); i++)
        (void)file_write_value(AT_FDCWD, all_bridges[i], "0", NULL); /* A failure leaves the kernel's default. */
}

/* ---- CNI plugins ---- */

int rt_cni_prepare_kernel(bool has_ipv6, struct err *err)
{
    struct accept_ra_walk walk = { .err = err };

    if (bridge_host_forward_ipv4(err) < 0)
        return err->code;
    if (has_ipv6 && bridge_host_forwarding_is_off(true)) {
        effect("IPv6 forwarding");
        if (path_each(IPV6_CONF, raise_accept_ra, &walk, err) < 0)
            return err->code;
        if (file_write_value(AT_FDCWD, IPV6_FORWARDING, "1", err) < 0)
            return err->code;
    }
    bridge_host_load_netfilter();
    if (!bridge_host_has_netfilter())
        return err_set(err, -ENOTSUP, "cannot load the kernel module br_netfilter");
    effect("bridge-nf-call");
    if (file_write_value(AT_FDCWD, BRIDGE_NF_CALL "iptables", "1", err) < 0)
        return err->code;
    return has_ipv6 ? file_write_value(AT_FDCWD, BRIDGE_NF_CALL "ip6tables", "1", err) : 0;
}

/* ---- iptables ---- */

/* Appends the subnets of these links in one family, as iptables prints them. */
static int list_subnets(char *const *links, bool is_ipv6, char ***subnets, struct err *err)
{
    AUTO(local_addresses_done) struct local_addresses all = { .len = 0 };

    if (!*links)
        return 0;
    if (local_addresses_list(is_ipv6 ? AF_INET6 : AF_INET, &all, err) < 0)
        return err->code;
    for (; *links; links++) {
        const unsigned index = if_nametoindex(*links);

        for (size_t i = 0; i < all.len; i++) {
            const struct local_address *a = &all.items[i];
            struct ip_address network = ip_address_from_bytes(a->bytes, is_ipv6 ? 16 : 4);

            if (a->interface_index != index || a->prefix_len == 0)
                continue;
            for (unsigned bit = a->prefix_len; bit < 8u * network.len; bit++)
                network.bytes[bit / 8] &= (uint8_t) ~(0x80u >> bit % 8);
            strv_pushf(subnets, "%s/%u", IP_ADDRESS_TEXT(&network), a->prefix_len);
        }
    }
    return 0;
}

/* Returns 1 if it has changed the table. If iptables cannot read it, Docker has no rules there either. */
static int sync_raw_table(struct xtables_filter table, const struct forward_rules *want, const char *filter_listing,
                          struct err *err)
{
    AUTO(strv_free)
    char **links = forward_rules_closed_bridges(want->mode == RT_FORWARD_RULES_NEVER ? "" : filter_listing);
    AUTO(strv_free) char **subnets = strv_new();
    AUTO(buf_done) struct buf listing = BUF_INIT(LIMIT_NFT_BYTES);
    AUTO(buf_done) struct buf commands = BUF_TEXT;

    table.is_raw = true;
    if (list_subnets(links, table.is_ipv6, &subnets, err) < 0)
        return err->code;
    if (!*subnets && xtables_find_forward(table) == XTABLES_FORWARD_ABSENT)
        return 0;
    int r = xtables_list(table, &listing, err);

    if (r < 0)
        return r == -EIO ? 0 : r;
    forward_rules_plan_raw(want->bridge, subnets, buf_str(&listing), &commands);
    if (commands.len == 0)
        return 0;
    r = xtables_apply(table, buf_str(&commands), err);
    return r < 0 ? r : 1;
}

/* Returns 1 if it has changed a table. */
static int sync_filter_table(struct xtables_filter table, const struct forward_rules *want, struct err *err)
{
    const enum xtables_forward forward = xtables_find_forward(table);
    AUTO(buf_done) struct buf listing = BUF_INIT(LIMIT_NFT_BYTES);
    AUTO(buf_done) struct buf commands = BUF_TEXT;

    if (forward == XTABLES_FORWARD_ABSENT)
        return 0;
    int r = xtables_list(table, &listing, err);

    if (r < 0) {
        /* A table with this name may be written for nft, or be unused. It matters only if it is known to drop. */
        const bool is_foreign = r == -ENOENT || (r == -EIO && !table.is_legacy);
        const bool is_needed = forward == XTABLES_FORWARD_DROPS && want->mode == RT_FORWARD_RULES_AUTO;

        return is_foreign && !is_needed ? 0 : r;
    }
    forward_rules_plan(want, buf_str(&listing), &commands);
    if (commands.len > 0) {
        if (xtables_apply(table, buf_str(&commands), err) < 0)
            return err->code;
    }
    r = sync_raw_table(table, want, buf_str(&listing), err);
    return r == 0 ? commands.len > 0 : r;
}

int bridge_host_sync_forward_rules(const struct forward_rules *want, bool ipv4, bool ipv6, struct err *err)
{
    static const struct xtables_filter tables[] = {
        { .is_legacy = false, .is_ipv6 = false },
        { .is_legacy = false, .is_ipv6 = true },
        { .is_legacy = true, .is_ipv6 = false },
        { .is_legacy = true, .is_ipv6 = true },
    };
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* Pods that start together would add the same rules. */
    struct err failure = ERR_INIT;
    bool has_changed = false;

    (void)pthread_mutex_lock(&mutex);
    for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
        struct err table_err = ERR_INIT;

        if (tables[i].is_ipv6 ? !ipv6 : !ipv4)
            continue;
        const int r = sync_filter_table(tables[i], want, &table_err);

        has_changed |= r > 0;
        if (r < 0)
            failure = table_err;
    }
    (void)pthread_mutex_unlock(&mutex);
    if (failure.code)
        return err_set(err, failure.code, "%s", failure.msg);
    return has_changed;
}
