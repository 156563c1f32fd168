/* SPDX-License-Identifier: Apache-2.0 */
/*
 * filter.c - writes the seccomp filter of a profile, and loads it.
 *
 * The filter is a plain list of comparisons, and the kernel caches its result for the calls that are always allowed.
 * libseccomp only supplies the numbers: its compiler would leave its heap in every helper, of which a node runs many.
 */
#include "filter.h"

#include <endian.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <seccomp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"

#define CALLS_ALWAYS                                                                                          \
    "read write writev close brk getrandom futex futex_time64 "                                               \
    "clock_gettime clock_gettime64 gettimeofday time getpid gettid rt_sigaction rt_sigprocmask rt_sigreturn " \
    "sigreturn sched_yield restart_syscall exit exit_group"
#define CALLS_MAPPINGS "mmap mmap2 munmap mremap mprotect madvise"
#define CALLS_THREADS  "set_robust_list rseq"

enum {
    INSTRUCTIONS_MAX = 512,
    CALL_NAME_BYTES = 64,
};

struct program {
    struct sock_filter code[INSTRUCTIONS_MAX];
    size_t len; /* It goes on counting when code is full. */
};

static void emit(struct program *p, uint16_t code, uint32_t operand, uint8_t skip_if_true, uint8_t skip_if_false)
{
    if (p->len < INSTRUCTIONS_MAX)
        p->code[p->len] = (struct sock_filter){ code, skip_if_true, skip_if_false, operand };
    p->len++;
}

static void emit_load(struct program *p, size_t offset)
{
    emit(p, BPF_LD | BPF_W | BPF_ABS, (uint32_t)offset, 0, 0);
}

static void emit_skip_unless(struct program *p, uint32_t value, uint8_t count)
{
    emit(p, BPF_JMP | BPF_JEQ | BPF_K, value, 0, count);
}

static void emit_return(struct program *p, uint32_t action)
{
    emit(p, BPF_RET | BPF_K, action, 0, 0);
}

/* Between the parts that the next two functions write, the accumulator holds the number of the call. */
static void allow_calls(struct program *p, const char *names)
{
    while (*names) {
        const size_t len = strcspn(names, " ");
        char name[CALL_NAME_BYTES];

        (void)snprintf(name, sizeof(name), "%.*s", (int)len, names);
        names += len + strspn(names + len, " ");

        const int number = seccomp_syscall_resolve_name(name);
        if (number < 0)
            continue;
        emit_skip_unless(p, (uint32_t)number, 1);
        emit_return(p, SECCOMP_RET_ALLOW);
    }
}

/* Compares one half of an argument. allow_by_rule() sets the target of the jump. */
static void emit_word_condition(struct program *p, size_t offset, uint32_t mask, uint32_t value)
{
    if (mask == 0 && value == 0)
        return;
    emit_load(p, offset);
    if (mask != UINT32_MAX)
        emit(p, BPF_ALU | BPF_AND | BPF_K, mask, 0, 0);
    emit_skip_unless(p, value, 0);
}

static void emit_condition(struct program *p, const struct confine_rule *condition)
{
    const size_t argument = offsetof(struct seccomp_data, args) + condition->argument * sizeof(uint64_t);
    const size_t low_word = BYTE_ORDER == LITTLE_ENDIAN ? 0 : sizeof(uint32_t);
    const size_t high_word = sizeof(uint32_t) - low_word;

    emit_word_condition(p, argument + low_word, (uint32_t)condition->mask, (uint32_t)condition->value);
    emit_word_condition(p, argument + high_word, (uint32_t)(condition->mask >> 32), (uint32_t)(condition->value >> 32));
}

/* len counts the rule and its further conditions. */
static void allow_by_rule(struct program *p, const struct confine_rule *rule, size_t len)
{
    const int number = seccomp_syscall_resolve_name(rule->call);
    const size_t start = p->len;

    if (number < 0)
        return;
    emit_skip_unless(p, (uint32_t)number, 0);
    for (size_t i = 0; i < len; i++)
        emit_condition(p, &rule[i]);
    emit_return(p, SECCOMP_RET_ALLOW);
    emit_load(p, offsetof(struct seccomp_data, nr));

    /* A comparison that fails continues at that load. */
    const size_t load = p->len - 1;
    for (size_t i = start; i < load && i < INSTRUCTIONS_MAX; i++) {
        if (BPF_CLASS(p->code[i].code) == BPF_JMP)
            p->code[i].jf = (uint8_t)(load - i - 1);
    }
}

static void allow_by_rules(struct program *p, const struct confine_rule *rules, size_t rules_len)
{
    for (size_t start = 0; start < rules_len;) {
        size_t end = start + 1;

        while (end < rules_len && rules[end].call == CONFINE_AND)
            end++;
        allow_by_rule(p, &rules[start], end - start);
        start = end;
    }
}

static void write_program(struct program *p, const struct confine_profile *profile)
{
    const struct confine_rule signal_to_self = CONFINE_IF_EQUAL("tgkill", 0, getpid()); /* for abort() */
    /* A filter cannot see the flags of clone3(). Without that call, the C library uses clone(). */
    const struct confine_rule thread = CONFINE_IF_SET("clone", 0, CLONE_VM | CLONE_THREAD | CLONE_SIGHAND);
    const struct confine_rule ipv4 = CONFINE_IF_EQUAL("socket", 0, AF_INET);
    const struct confine_rule ipv6 = CONFINE_IF_EQUAL("socket", 0, AF_INET6);

    /* The calls of another ABI have other numbers. Those of x32 have a high bit set, and so match nothing. */
    emit_load(p, offsetof(struct seccomp_data, arch));
    emit(p, BPF_JMP | BPF_JEQ | BPF_K, seccomp_arch_native(), 1, 0);
    emit_return(p, SECCOMP_RET_KILL_PROCESS);
    emit_load(p, offsetof(struct seccomp_data, nr));

    allow_by_rules(p, profile->rules, profile->rules_len);
    allow_calls(p, CALLS_ALWAYS);
    if (!profile->has_fixed_mappings)
        allow_calls(p, CALLS_MAPPINGS);
    allow_calls(p, str_or(profile->calls, ""));
    allow_by_rule(p, &signal_to_self, 1);
    if (profile->has_threads) {
        allow_calls(p, CALLS_THREADS);
        allow_by_rule(p, &thread, 1);
    }
    if (profile->has_ip_sockets) {
        allow_by_rule(p, &ipv4, 1);
        allow_by_rule(p, &ipv6, 1);
    }
    emit_return(p, SECCOMP_RET_ERRNO | ENOSYS);
}

int confine_load_filter(const struct confine_profile *profile, struct err *err)
{
    struct program program = { .len = 0 };

    write_program(&program, profile);
    if (program.len > INSTRUCTIONS_MAX)
        return err_set(err, -E2BIG, "the seccomp filter has more than %d instructions", INSTRUCTIONS_MAX);

    const struct sock_fprog filter = { .len = (unsigned short)program.len, .filter = program.code };
    if (syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &filter) < 0)
        return err_errno(err, errno, "install the seccomp filter");
    return 0;
}
