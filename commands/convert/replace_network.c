/* SPDX-License-Identifier: Apache-2.0 */
/* replace_network.c - removes a former agent's links and rules. Its Service rules would lead to pods that are gone. */
#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "join/join.h"
#include "network/links.h"
#include "replace_plan.h"

enum { RULES_PROGRAM_MS = 120000, LIMIT_SAVED_RULES_BYTES = 256 * MIB };

static int replace_restore_rules(const char *program, const struct buf *deletions, struct err *err)
{
    const char *const argv[] = { program, "--noflush", "--wait", NULL };
    AUTO(close) int input_fd = memfd_create("rules", MFD_CLOEXEC);
    AUTO(buf_done) struct buf errors = BUF_INIT(ERR_MSG_MAX);
    struct proc_exit exit;

    if (input_fd < 0)
        return err_errno(err, errno, "create the input of %s", program);
    if (file_write_all(input_fd, deletions->data, deletions->len, err) < 0)
        return err->code;
    (void)lseek(input_fd, 0, SEEK_SET);
    const struct proc_fd input = { .fd = input_fd, .child_fd = STDIN_FILENO };
    const struct proc_spec spec = { .path = program, .argv = argv, .fds = &input, .fds_len = 1 };
    effect("remove former rules");
    if (proc_run(&spec, RULES_PROGRAM_MS, NULL, &errors, &exit, err) < 0)
        return err->code;
    if (exit.code != 0)
        return err_set(err, -EIO, "%s: %.*s", program, (int)strcspn(buf_str(&errors), "\n"), buf_str(&errors));
    return 0;
}

/* A program that is missing, or whose backend the kernel lacks, has written no rules. */
static int replace_remove_iptables(const char *prefix, const char *name, struct err *err)
{
    AUTO(free) char *save = xasprintf("%s%s-save", prefix, name), *restore = xasprintf("%s%s-restore", prefix, name);
    AUTO(buf_done) struct buf saved = BUF_INIT(LIMIT_SAVED_RULES_BYTES), deletions = BUF_TEXT;
    const char *const argv[] = { save, NULL };
    struct err cause = ERR_INIT;
    struct proc_exit exit;
    const int r =
        proc_run(&(struct proc_spec){ .path = save, .argv = argv }, RULES_PROGRAM_MS, &saved, NULL, &exit, &cause);

    if (r < 0)
        return r == -ENOENT ? 0 : err_set(err, r, "%s", cause.msg);
    replace_delete_rules(buf_str(&saved), &deletions);
    return deletions.len > 0 ? replace_restore_rules(restore, &deletions, err) : 0;
}

/* These tables exist only in the nftables modes of kube-proxy and flannel, so a failure is usual. */
static void replace_remove_nftables(void)
{
    static const char *const tables[][2] = {
        { "ip", "kube-proxy" }, { "ip6", "kube-proxy" }, { "ip", "flannel-ipv4" }, { "ip6", "flannel-ipv6" }
    };

    for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
        const char *const argv[] = { "nft", "delete", "table", tables[i][0], tables[i][1], NULL };
        struct proc_exit exit;

        (void)proc_run(&(struct proc_spec){ .path = argv[0], .argv = argv }, RULES_PROGRAM_MS, NULL, NULL, &exit, NULL);
    }
}

/* k3s has its own iptables for machines without one. */
int replace_remove_network(const char *data_dir, struct err *err)
{
    static const char *const links[] = { "cni0",          "flannel.1",  "flannel-v6.1", "flannel-wg",
                                         "flannel-wg-v6", "kube-ipvs0", "kube-bridge",  "kube-dummy-if" };
    static const char *const programs[] = { "iptables",  "iptables-nft",  "iptables-legacy",
                                            "ip6tables", "ip6tables-nft", "ip6tables-legacy" };
    AUTO(free) char *bundled = data_dir ? xasprintf("%s/data/current/bin/aux/", data_dir) : NULL;

    for (size_t i = 0; i < ARRAY_LEN(programs); i++) {
        if (replace_remove_iptables("", programs[i], err) < 0)
            return err_wrap(err, "remove the former agent's rules");
        if (bundled && replace_remove_iptables(bundled, programs[i], err) < 0)
            return err_wrap(err, "remove the former agent's rules");
    }
    replace_remove_nftables();
    effect("remove former links");
    for (size_t i = 0; i < ARRAY_LEN(links); i++)
        if (rt_link_delete(links[i], err) < 0)
            return err->code;
    return 0;
}
