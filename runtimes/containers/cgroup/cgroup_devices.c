/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cgroup_devices.c - a container's device rules, and its cgroups in the v1 hierarchies that have no limits.
 *
 * On cgroup v1 the rules are written to the devices hierarchy one by one. On cgroup v2 they become a BPF program, which
 * the kernel runs whenever a process opens or creates a device node.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/bpf.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "cgroup_internal.h"

/* ---- cgroup v2 ---- */

enum { INSNS_PER_RULE = 12, INSNS_OVERHEAD = 16 };

struct device_program {
    struct bpf_insn *insns;
    size_t len;
};

static void program_add(struct device_program *p, uint8_t code, uint8_t dst, uint8_t src, int16_t off, int32_t imm)
{
    p->insns[p->len++] = (struct bpf_insn){
        .code = code, .dst_reg = (unsigned)dst & 0xfU, .src_reg = (unsigned)src & 0xfU, .off = off, .imm = imm
    };
}

static int32_t access_bits(const char *access)
{
    int32_t bits = 0;

    if (strchr(access, 'r'))
        bits |= BPF_DEVCG_ACC_READ;
    if (strchr(access, 'w'))
        bits |= BPF_DEVCG_ACC_WRITE;
    if (strchr(access, 'm'))
        bits |= BPF_DEVCG_ACC_MKNOD;
    return bits;
}

/* Returns false if the rule matches everything; the verifier would reject further instructions as unreachable. An allow
 * rule matches if it covers all of the requested access, and a deny rule if it covers any of it. Register 2 holds the
 * device type, 3 the requested access, 4 the major and 5 the minor number. */
static bool program_add_rule(struct device_program *p, const struct rt_device_rule *r)
{
    const int32_t all = BPF_DEVCG_ACC_READ | BPF_DEVCG_ACC_WRITE | BPF_DEVCG_ACC_MKNOD;
    int32_t bits = r->type == 'a' ? all : access_bits(r->access);
    size_t jumps[4], jumps_len = 0;

    if (r->type != 'a') {
        jumps[jumps_len++] = p->len;
        program_add(p, BPF_JMP | BPF_JNE | BPF_K, BPF_REG_2, 0, 0,
                    r->type == 'b' ? BPF_DEVCG_DEV_BLOCK : BPF_DEVCG_DEV_CHAR);
    }
    if (r->type != 'a' && r->major >= 0) {
        jumps[jumps_len++] = p->len;
        program_add(p, BPF_JMP | BPF_JNE | BPF_K, BPF_REG_4, 0, 0, (int32_t)r->major);
    }
    if (r->type != 'a' && r->minor >= 0) {
        jumps[jumps_len++] = p->len;
        program_add(p, BPF_JMP | BPF_JNE | BPF_K, BPF_REG_5, 0, 0, (int32_t)r->minor);
    }
    if (bits != all) {
        program_add(p, BPF_ALU | BPF_MOV | BPF_X, BPF_REG_1, BPF_REG_3, 0, 0);
        program_add(p, BPF_ALU | BPF_AND | BPF_K, BPF_REG_1, 0, 0, r->allow ? ~bits : bits);
        jumps[jumps_len++] = p->len;
        program_add(p, BPF_JMP | (r->allow ? BPF_JNE : BPF_JEQ) | BPF_K, BPF_REG_1, 0, 0, 0);
    }
    program_add(p, BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_0, 0, 0, r->allow);
    program_add(p, BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
    for (size_t i = 0; i < jumps_len; i++)
        p->insns[jumps[i]].off = (int16_t)(p->len - jumps[i] - 1);
    return jumps_len > 0;
}

/* The last matching rule wins, so the rules are tested in reverse order. */
static struct device_program compile_device_rules(const struct rt_device_rule *rules, size_t len)
{
    struct device_program p = { .insns = xcalloc(len * INSNS_PER_RULE + INSNS_OVERHEAD, sizeof(*p.insns)) };

    program_add(&p, BPF_LDX | BPF_MEM | BPF_W, BPF_REG_2, BPF_REG_1, offsetof(struct bpf_cgroup_dev_ctx, access_type),
                0);
    program_add(&p, BPF_ALU | BPF_MOV | BPF_X, BPF_REG_3, BPF_REG_2, 0, 0);
    program_add(&p, BPF_ALU | BPF_AND | BPF_K, BPF_REG_2, 0, 0, 0xffff);
    program_add(&p, BPF_ALU | BPF_RSH | BPF_K, BPF_REG_3, 0, 0, 16);
    program_add(&p, BPF_LDX | BPF_MEM | BPF_W, BPF_REG_4, BPF_REG_1, offsetof(struct bpf_cgroup_dev_ctx, major), 0);
    program_add(&p, BPF_LDX | BPF_MEM | BPF_W, BPF_REG_5, BPF_REG_1, offsetof(struct bpf_cgroup_dev_ctx, minor), 0);
    for (size_t i = len; i > 0; i--)
        if (!program_add_rule(&p, &rules[i - 1]))
            return p;
    program_add(&p, BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_0, 0, 0, 0);
    program_add(&p, BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
    return p;
}

int cgroup_devices_attach(const char *dir, const struct rt_device_rule *rules, size_t len, struct err *err)
{
    AUTO(close) int cgroup_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct device_program p = compile_device_rules(rules, len);
    AUTO(free) void *insns = p.insns;
    static const char license[] = "Apache-2.0";
    union bpf_attr load = { .prog_type = BPF_PROG_TYPE_CGROUP_DEVICE,
                            .insn_cnt = (uint32_t)p.len,
                            .insns = (uint64_t)(uintptr_t)insns,
                            .license = (uint64_t)(uintptr_t)license };
    AUTO(close) int program = (int)syscall(SYS_bpf, BPF_PROG_LOAD, &load, sizeof(load));

    if (cgroup_fd < 0 || program < 0)
        return err_errno(err, errno, "apply the device rules of cgroup %s", dir);
    union bpf_attr attach = { .target_fd = (uint32_t)cgroup_fd,
                              .attach_bpf_fd = (uint32_t)program,
                              .attach_type = BPF_CGROUP_DEVICE,
                              .attach_flags = BPF_F_ALLOW_MULTI };
    effect("device program");
    if (syscall(SYS_bpf, BPF_PROG_ATTACH, &attach, sizeof(attach)) < 0)
        return err_errno(err, errno, "apply the device rules of cgroup %s", dir);
    return 0;
}

/* ---- cgroup v1 ---- */

static int write_device_rules_v1(const struct cgroup_hierarchy *h, const char *cgroup,
                                 const struct rt_device_rule *rules, size_t len, struct err *err)
{
    AUTO(close) int fd = -1;

    if (!rules)
        return 0;
    for (const struct rt_device_rule *r = rules; r < rules + len; r++) {
        AUTO(free) char *path = xasprintf("%s%s/devices.%s", h->mount, cgroup, r->allow ? "allow" : "deny");
        char text[80] = "a", major[24] = "*", minor[24] = "*";

        if (r->major >= 0)
            (void)snprintf(major, sizeof(major), "%" PRId64, r->major);
        if (r->minor >= 0)
            (void)snprintf(minor, sizeof(minor), "%" PRId64, r->minor);
        if (r->type != 'a')
            (void)snprintf(text, sizeof(text), "%c %s:%s %s", r->type, major, minor, r->access);
        if (r == rules || r->allow != r[-1].allow) {
            if (fd >= 0)
                (void)close(fd);
            fd = open(path, O_WRONLY | O_CLOEXEC);
        }
        if (fd < 0)
            return err_errno(err, errno, "write \"%s\" to %s", text, path);
        if (write(fd, text, strlen(text)) < 0)
            return err_errno(err, errno, "write \"%s\" to %s", text, path);
    }
    return 0;
}

/* A new cpuset cgroup has no CPUs and no memory nodes, so no process can join it. It inherits those of the nearest
 * ancestor that has some, and so do the cgroups in between.
 *
 * Each such write makes the kernel rebuild its scheduling domains from all cpusets. With cgroup.clone_children, which
 * is inherited, it copies both sets into later cgroups without that. */
static int inherit_cpuset(const struct cgroup_hierarchy *h, const char *cgroup, const char *file, bool is_last)
{
    AUTO(free) char *level = xstrdup(cgroup);
    AUTO(buf_done) struct buf set = BUF_INIT(4 * KIB);
    int r;

    while ((r = cgroup_files_access.read(h, level, file, &set)) == 0 && set.len <= 1 && level[0]) {
        buf_clear(&set);
        *strrchr(level, '/') = '\0';
    }
    for (size_t at = strlen(level); r == 0 && cgroup[at];) {
        level[at] = '/';
        at += 1 + strcspn(cgroup + at + 1, "/");
        r = cgroup_files_access.write(h, level, file, buf_str(&set));
        if (r == 0 && is_last && cgroup[at])
            (void)cgroup_files_access.write(h, level, "cgroup.clone_children", "1"); /* This only saves time. */
    }
    return r;
}

int cgroup_create_in_hierarchy(const struct cgroup_hierarchy *h, const char *cgroup, struct err *err)
{
    const bool is_cpuset = h->controllers & CGROUP_CPUSET;
    int r;

    effect("cgroup mkdir");
    r = cgroup_files_access.make(h, cgroup);
    if (r == 0 && is_cpuset)
        r = inherit_cpuset(h, cgroup, "cpuset.cpus", false);
    if (r == 0 && is_cpuset)
        r = inherit_cpuset(h, cgroup, "cpuset.mems", true);
    return r < 0 ? err_errno(err, -r, "create cgroup %s%s", h->mount, cgroup) : 0;
}

/* A hierarchy is named after one of its controllers only, so its files tell which others are mounted with it. */
static const struct cgroup_hierarchy *find_devices_hierarchy(const struct rt_cgroups *c)
{
    for (size_t i = 0; i < c->len; i++)
        if (str_eq(c->items[i].name, "devices"))
            return &c->items[i];
    for (size_t i = 0; i < c->len; i++) {
        AUTO(free) char *path = xasprintf("%s/devices.deny", c->items[i].mount);

        if (path_presence(path, NULL) != PATH_ABSENT) /* If this is the wrong one, writing the rules fails. */
            return &c->items[i];
    }
    return NULL;
}

static int apply_device_rules_v1(const struct rt_cgroups *c, const char *cgroup, const struct rt_device_rule *rules,
                                 size_t len, struct err *err)
{
    const struct cgroup_hierarchy *h = find_devices_hierarchy(c);

    if (h)
        return write_device_rules_v1(h, cgroup, rules, len, err);
    if (len > 0 && rules[len - 1].type == 'a' && rules[len - 1].allow)
        return 0; /* A privileged container may use every device. */
    return err_set(err, -ENOTSUP,
                   "cannot restrict the devices of cgroup %s: the cgroup v1 devices controller is not mounted", cgroup);
}

int rt_cgroup_make_rest(const struct rt_cgroups *c, const char *path, const struct rt_device_rule *rules, size_t len,
                        bool oom_group, struct err *err)
{
    AUTO(free) char *cgroup = rt_cgroup_name(c, path);
    int r = cgroup_path_check(path, err);

    for (size_t i = 0; r == 0 && i < c->len; i++) {
        const struct cgroup_hierarchy *h = &c->items[i];

        if (h->name[0] && !(h->controllers & CGROUP_MADE))
            r = cgroup_create_in_hierarchy(h, cgroup, err);
    }
    if (r < 0)
        return r;
    if (c->version->number == 1)
        return apply_device_rules_v1(c, cgroup, rules, len, err);
    const struct cgroup_hierarchy *memory = cgroup_hierarchy_of(c, CGROUP_MEMORY);
    AUTO(free) char *dir = cgroup_path_in(c, memory, path, NULL);
    effect("cgroup limit");
    if (oom_group) {
        r = memory->access->write(memory, cgroup, "memory.oom.group", "1");
        if (r < 0)
            return err_errno(err, -r, "set memory.oom.group of cgroup %s", path);
    }
    return cgroup_devices_attach(dir, rules, len, err);
}
