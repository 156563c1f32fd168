/* SPDX-License-Identifier: Apache-2.0 */
#include "kernel/xtables.h"

#include <arpa/inet.h> /* It and net/if.h must precede the kernel's headers. */
#include <errno.h>
#include <fcntl.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <net/if.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>

#include <linux/netfilter_ipv4/ip_tables.h>
#include <linux/netfilter_ipv6/ip6_tables.h>

#include "base/cleanup.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/program.h"
#include "base/str.h"
#include "kernel/nfnetlink.h"

#define FILTER_TABLE "filter"
#define LOCK_WAIT_S  "3"

enum { COMMAND_MS = 10000, MESSAGE_BYTES = 4096, FINGERPRINT_BYTES_MAX = 512 * 1024 };

/* ---- the kernel ---- */

static const char *table_name(struct xtables_filter table)
{
    return table.is_raw ? "raw" : FILTER_TABLE;
}

static const char *chain_name(struct xtables_filter table)
{
    return table.is_raw ? "PREROUTING" : "FORWARD";
}

/* Any request to iptables-legacy would create its table. */
static bool legacy_table_exists(struct xtables_filter table)
{
    AUTO(free) char *line = xasprintf("%s\n", table_name(table));
    const char *path = table.is_ipv6 ? "/proc/net/ip6_tables_names" : "/proc/net/ip_tables_names";
    AUTO(buf_done) struct buf names = BUF_INIT(MESSAGE_BYTES);

    if (file_read(AT_FDCWD, path, &names, NULL) < 0)
        return false;
    return strstr(buf_str(&names), line) != NULL;
}

struct chain_search {
    struct xtables_filter table;
    enum xtables_forward found;
};

static void read_forward_chain(const struct nlmsghdr *h, void *user)
{
    struct chain_search *search = user;
    const struct nlattr *table = nfnetlink_attr(h, NFTA_CHAIN_TABLE);
    const struct nlattr *name = nfnetlink_attr(h, NFTA_CHAIN_NAME);
    const struct nlattr *policy = nfnetlink_attr(h, NFTA_CHAIN_POLICY);

    if (!table || !name || !policy)
        return;
    if (!str_eq(mnl_attr_get_str(table), table_name(search->table)))
        return;
    if (!str_eq(mnl_attr_get_str(name), chain_name(search->table)))
        return;
    search->found = ntohl(mnl_attr_get_u32(policy)) == NF_DROP ? XTABLES_FORWARD_DROPS : XTABLES_FORWARD_PRESENT;
}

enum xtables_forward xtables_find_forward(struct xtables_filter table)
{
    struct chain_search search = { .table = table, .found = XTABLES_FORWARD_ABSENT };
    union nfnetlink_request request = { .bytes = "" };

    if (table.is_legacy)
        return legacy_table_exists(table) ? XTABLES_FORWARD_PRESENT : XTABLES_FORWARD_ABSENT;
    const struct nlmsghdr *h = nfnetlink_put_header(&request, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETCHAIN, NLM_F_DUMP,
                                                    table.is_ipv6 ? NFPROTO_IPV6 : NFPROTO_IPV4);

    if (nfnetlink_dump(h, read_forward_chain, &search) < 0)
        return XTABLES_FORWARD_PRESENT; /* The program can still tell. */
    return search.found;
}

static uint64_t extend_fingerprint(uint64_t fingerprint, const void *data, size_t len)
{
    const uint64_t pair[] = { fingerprint, str_hash(data, len) };

    return str_hash(pair, sizeof(pair));
}

/* Counters and the data of extensions change with the traffic, so only addresses, interfaces and targets count. */
static uint64_t fingerprint_entries(uint64_t fingerprint, const unsigned char *entries, size_t len, bool is_ipv6)
{
    const size_t match_len = is_ipv6 ? sizeof(struct ip6t_ip6) : sizeof(struct ipt_ip);
    const size_t offsets_at = is_ipv6 ? offsetof(struct ip6t_entry, target_offset)
                                      : offsetof(struct ipt_entry, target_offset);
    struct {
        uint16_t target, next;
    } offsets;
    struct xt_standard_target target;

    for (size_t at = 0; at + offsets_at + sizeof(offsets) <= len; at += offsets.next) {
        memcpy(&offsets, entries + at + offsets_at, sizeof(offsets));
        if (offsets.next == 0 || at + offsets.target + sizeof(target) > len)
            break;
        memcpy(&target, entries + at + offsets.target, sizeof(target));
        const char *name = target.target.u.user.name;

        fingerprint = extend_fingerprint(fingerprint, entries + at, match_len);
        fingerprint = extend_fingerprint(fingerprint, name, strnlen(name, XT_EXTENSION_MAXNAMELEN));
        if (*name == '\0')
            fingerprint = extend_fingerprint(fingerprint, &target.verdict, sizeof(target.verdict));
    }
    return fingerprint;
}

/* The requests of both families have the same numbers and headers. */
static uint64_t fingerprint_legacy_filter(uint64_t fingerprint, bool is_ipv6)
{
    const int level = is_ipv6 ? IPPROTO_IPV6 : IPPROTO_IP;
    struct ipt_getinfo info = { .name = FILTER_TABLE };
    socklen_t len = sizeof(info);

    if (!legacy_table_exists((struct xtables_filter){ .is_ipv6 = is_ipv6 }))
        return fingerprint;
    AUTO(close) int fd = socket(is_ipv6 ? AF_INET6 : AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);

    if (fd < 0 || getsockopt(fd, level, IPT_SO_GET_INFO, &info, &len) < 0)
        return fingerprint;
    fingerprint = extend_fingerprint(fingerprint, &info, sizeof(info));
    if (info.size > FINGERPRINT_BYTES_MAX)
        return fingerprint;
    len = (socklen_t)(sizeof(struct ipt_get_entries) + info.size);
    AUTO(free) struct ipt_get_entries *entries = xcalloc(1, len);

    memcpy(entries->name, FILTER_TABLE, sizeof(FILTER_TABLE));
    entries->size = info.size;
    if (getsockopt(fd, level, IPT_SO_GET_ENTRIES, entries, &len) < 0)
        return fingerprint;
    return fingerprint_entries(fingerprint, (const unsigned char *)entries->entrytable, info.size, is_ipv6);
}

uint64_t xtables_legacy_fingerprint(void)
{
    return fingerprint_legacy_filter(fingerprint_legacy_filter(0, false), true);
}

/* ---- the programs ---- */

/* input is a descriptor, or -1. */
static int run_xtables_program(const char *const *argv, int input, struct buf *out, struct err *err)
{
    const struct proc_fd fds[] = { { input, 0 } };
    const struct proc_spec spec = { .path = argv[0], .argv = argv, .fds = fds, .fds_len = input >= 0 };
    AUTO(buf_done) struct buf errors = BUF_INIT(MESSAGE_BYTES);
    struct proc_exit exit = { .code = 0 };
    const int r = proc_run(&spec, COMMAND_MS, out, &errors, &exit, err);

    if (r < 0)
        return r;
    if (exit.timed_out)
        return err_set(err, -ETIMEDOUT, "%s did not exit within %d s", argv[0], COMMAND_MS / 1000);
    if (exit.code == 0)
        return 0;
    const char *message = buf_str(&errors);

    while (*message == '#' && strchr(message, '\n')) /* a warning about the other backend */
        message = strchr(message, '\n') + 1;
    return err_set(err, -EIO, "%s: exit code %d: %.*s", argv[0], exit.code, (int)strcspn(message, "\n"), message);
}

/* Some distributions have only one backend, under the plain name. suffix is "" or "-restore". */
static int find_xtables_program(struct xtables_filter table, const char *suffix, char **ret, struct err *err)
{
    const char *family = table.is_ipv6 ? "ip6tables" : "iptables";
    AUTO(free) char *name = xasprintf("%s-%s%s", family, table.is_legacy ? "legacy" : "nft", suffix);
    AUTO(free) char *plain_name = xasprintf("%s%s", family, suffix);
    AUTO(buf_done) struct buf version = BUF_INIT(MESSAGE_BYTES);

    if (program_find(name, NULL, ret, NULL) == 0)
        return 0;
    const int r = run_xtables_program((const char *const[]){ family, "--version", NULL }, -1, &version, err);

    if (r < 0)
        return r;
    const bool is_legacy = !strstr(buf_str(&version), "nf_tables");

    if (is_legacy != table.is_legacy)
        return err_set(err, -ENOENT, "the program %s is not installed", name);
    return program_find(plain_name, NULL, ret, err);
}

int xtables_list(struct xtables_filter table, struct buf *ret, struct err *err)
{
    AUTO(free) char *program = NULL;
    int r = find_xtables_program(table, "", &program, err);

    if (r < 0)
        return r;
    const char *name = table_name(table);
    const char *const argv[] = { program, "-w", LOCK_WAIT_S, "-S", table.is_raw ? "-t" : NULL, name, NULL };
    AUTO(free) char *policy = xasprintf("-P %s ", chain_name(table));

    r = run_xtables_program(argv, -1, ret, err);
    if (r < 0)
        return r;
    if (buf_too_large(ret))
        return err_set(err, -E2BIG, "%s: the table %s has too many rules", program, name);
    if (!strstr(buf_str(ret), policy))
        return err_set(err, -EIO, "%s cannot read the table %s, which nft has written", program, name);
    return 0;
}

int xtables_apply(struct xtables_filter table, const char *commands, struct err *err)
{
    AUTO(free) char *program = NULL;
    AUTO(free) char *input = xasprintf("*%s\n%sCOMMIT\n", table_name(table), commands);
    const int r = find_xtables_program(table, "-restore", &program, err);

    if (r < 0)
        return r;
    AUTO(close) int fd = memfd_create("iptables", MFD_CLOEXEC);

    if (fd < 0 || pwrite(fd, input, strlen(input), 0) != (ssize_t)strlen(input))
        return err_errno(err, errno, "write the input of %s", program);
    effect("iptables");
    return run_xtables_program((const char *const[]){ program, "-w", LOCK_WAIT_S, "--noflush", NULL }, fd, NULL, err);
}
