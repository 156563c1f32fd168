/* SPDX-License-Identifier: Apache-2.0 */
/* The compiled program, run by a small interpreter of the classic BPF that seccomp allows. */
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <seccomp.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "base/file.h"
#include "bundle/capability.h"
#include "compile.h"
#include "fact.h"

#define ADMIN   RT_CAP_BIT(CAP_SYS_ADMIN)
#define ALLOWED (-1)

#if defined(__x86_64__)
#define THIS_ARCH AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define THIS_ARCH AUDIT_ARCH_AARCH64
#endif

static bool jumps(const struct sock_filter *f, uint32_t a)
{
    switch (BPF_OP(f->code)) {
    case BPF_JEQ:
        return a == f->k;
    case BPF_JGT:
        return a > f->k;
    case BPF_JGE:
        return a >= f->k;
    default:
        return a & f->k;
    }
}

static uint32_t run(const struct buf *program, const struct seccomp_data *data)
{
    const struct sock_filter *f = (const struct sock_filter *)(const void *)program->data;
    size_t len = program->len / sizeof(*f);
    uint32_t a = 0;
    for (size_t pc = 0; pc < len; pc++) {
        switch (BPF_CLASS(f[pc].code)) {
        case BPF_LD:
            memcpy(&a, (const char *)data + f[pc].k, sizeof(a));
            break;
        case BPF_ALU:
            assert_int_equal(BPF_OP(f[pc].code), BPF_AND);
            a &= f[pc].k;
            break;
        case BPF_JMP:
            if (BPF_OP(f[pc].code) == BPF_JA)
                pc += f[pc].k;
            else
                pc += jumps(&f[pc], a) ? f[pc].jt : f[pc].jf;
            break;
        case BPF_RET:
            return f[pc].k;
        default:
            fail_msg("instruction %x", f[pc].code);
        }
    }
    fail_msg("the program has no end");
    return 0;
}

/* ALLOWED, or the error that a call gets. */
static int verdict_on(uint32_t arch, const struct buf *program, long call, uint64_t arg0)
{
    const struct seccomp_data data = { .nr = (int)call, .arch = arch, .args = { arg0 } };
    uint32_t action = run(program, &data);
    if (action == SECCOMP_RET_ALLOW)
        return ALLOWED;
    assert_int_equal(action & SECCOMP_RET_ACTION_FULL, SECCOMP_RET_ERRNO);
    return (int)(action & SECCOMP_RET_DATA);
}

static int verdict_of(const struct buf *program, long call, uint64_t arg0)
{
    return verdict_on(THIS_ARCH, program, call, arg0);
}

static struct buf compiled(uint64_t caps)
{
    struct buf program = BUF_INIT(RT_SECCOMP_MAX_BYTES);
    struct err err = ERR_INIT;

    if (rt_seccomp_program(caps, &program, &err) < 0)
        fail_msg("%s", err.msg);
    return program;
}

static int verdict(uint64_t caps, long call, uint64_t arg0)
{
    AUTO(buf_done) struct buf program = compiled(caps);
    return verdict_of(&program, call, arg0);
}

FACT(calls_get_their_verdict)
{
    static const struct {
        const char *name;
        uint64_t caps;
        long call;
        uint64_t arg0;
        int verdict;
    } cases[] = {
        { "read", 0, SYS_read, 0, ALLOWED },
        { "openat2", 0, SYS_openat2, 0, ALLOWED },
        { "futex", 0, SYS_futex, 0, ALLOWED },
        { "a call nobody knows", 0, 4000, 0, ENOSYS },
        { "io_uring", 0, SYS_io_uring_setup, 0, EPERM },
        { "mount", 0, SYS_mount, 0, EPERM },
        { "mount with CAP_SYS_ADMIN", ADMIN, SYS_mount, 0, ALLOWED },
        { "clone of a thread", 0, SYS_clone, CLONE_VM | CLONE_THREAD, ALLOWED },
        { "clone of a user namespace", 0, SYS_clone, CLONE_NEWUSER, EPERM },
        { "the same with CAP_SYS_ADMIN", ADMIN, SYS_clone, CLONE_NEWUSER, ALLOWED },
        { "clone3", 0, SYS_clone3, 0, ENOSYS },
        { "clone3 with CAP_SYS_ADMIN", ADMIN, SYS_clone3, 0, ALLOWED },
        { "socket", 0, SYS_socket, AF_INET, ALLOWED },
        { "vsock", 0, SYS_socket, AF_VSOCK, EPERM },
        { "vsock with a bit that the kernel does not read", 0, SYS_socket, AF_VSOCK | UINT64_C(1) << 32, EPERM },
        { "the kernel's cryptography", 0, SYS_socket, AF_ALG, EPERM },
        { "no family", 0, SYS_socket, AF_UNSPEC, EAFNOSUPPORT },
        { "amateur radio", 0, SYS_socket, AF_AX25, EAFNOSUPPORT },
        { "a family of the future", 0, SYS_socket, 60, EAFNOSUPPORT },
        { "personality, normal", 0, SYS_personality, 0, ALLOWED },
        { "personality, read implies exec", 0, SYS_personality, 0x0400000, EPERM },
        { "kexec", ADMIN, SYS_kexec_load, 0, EPERM },
        { "chroot", 0, SYS_chroot, 0, EPERM },
        { "chroot with CAP_SYS_CHROOT", RT_CAP_BIT(CAP_SYS_CHROOT), SYS_chroot, 0, ALLOWED },
        { "bpf with CAP_BPF", RT_CAP_BIT(CAP_BPF), SYS_bpf, 0, ALLOWED },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int got = verdict(cases[i].caps, cases[i].call, cases[i].arg0);

        if (got != cases[i].verdict)
            fail_msg("%s: %d, expected %d", cases[i].name, got, cases[i].verdict);
    }
}

/* What follows the newest call that the profile names is new, on each architecture by its own numbers. */
FACT(only_newer_calls_are_unknown)
{
    AUTO(buf_done) struct buf program = compiled(capability_default);
    static const struct {
        uint32_t arch, token;
        int from, to; /* numbers */
    } cases[] = {
#if defined(__x86_64__)
        { AUDIT_ARCH_X86_64, SCMP_ARCH_X86_64, 400, 1000 },
        { AUDIT_ARCH_I386, SCMP_ARCH_X86, 400, 1000 },
        { AUDIT_ARCH_X86_64, SCMP_ARCH_X32, 0x40000000 + 400, 0x40000000 + 1000 },
#elif defined(__aarch64__)
        { AUDIT_ARCH_AARCH64, SCMP_ARCH_AARCH64, 400, 1000 },
        { AUDIT_ARCH_ARM, SCMP_ARCH_ARM, 400, 1000 },
#endif
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int newest = seccomp_syscall_resolve_name_arch(cases[i].token, "futex_waitv");
        int keyctl = seccomp_syscall_resolve_name_arch(cases[i].token, "keyctl");
        assert_in_range(newest, cases[i].from, cases[i].to);
        assert_int_equal(verdict_on(cases[i].arch, &program, newest, 0), ALLOWED);
        assert_int_equal(verdict_on(cases[i].arch, &program, keyctl, 0), EPERM);
        assert_int_equal(verdict_on(cases[i].arch, &program, cases[i].to, 0), ENOSYS);
    }
}

/* ---- profiles of the node ---- */

static int profile_of(const char *text, struct buf *ret, struct err *err)
{
    unsigned flags;

    return rt_seccomp_profile(text, strlen(text), ret, &flags, err);
}

FACT(a_profile_of_the_node_does_what_it_says)
{
    static const char text[] =
        "{\"defaultAction\": \"SCMP_ACT_ERRNO\", \"defaultErrnoRet\": 38, \"architectures\": [\"SCMP_ARCH_X86_64\","
        "\"SCMP_ARCH_AARCH64\"], \"syscalls\": ["
        "{\"names\": [\"read\", \"futex_waitv\", \"no_such_call\"], \"action\": \"SCMP_ACT_ALLOW\"},"
        "{\"names\": [\"write\"], \"action\": \"SCMP_ACT_ERRNO\", \"errnoRet\": 7},"
        "{\"names\": [\"chroot\"], \"action\": \"SCMP_ACT_ERRNO\"},"
        "{\"names\": [\"socket\"], \"action\": \"SCMP_ACT_ALLOW\", \"args\": ["
        "{\"index\": 0, \"value\": 1, \"op\": \"SCMP_CMP_EQ\"}, {\"index\": 0, \"value\": 2, \"op\": \"SCMP_CMP_EQ\"}]},"
        "{\"names\": [\"personality\"], \"action\": \"SCMP_ACT_ALLOW\", \"args\": ["
        "{\"index\": 0, \"value\": 240, \"valueTwo\": 16, \"op\": \"SCMP_CMP_MASKED_EQ\"}]}]}";
    static const struct {
        long call;
        uint64_t arg0;
        int verdict;
    } cases[] = {
        { SYS_read, 0, ALLOWED },          { SYS_write, 0, 7 },
        { SYS_chroot, 0, EPERM },          { SYS_mount, 0, ENOSYS },
        { SYS_socket, 1, ALLOWED },        { SYS_socket, 2, ALLOWED },
        { SYS_socket, 3, ENOSYS },         { SYS_personality, 0x1f, ALLOWED },
        { SYS_personality, 0x2f, ENOSYS },
    };
    AUTO(buf_done) struct buf program = BUF_INIT(RT_SECCOMP_MAX_BYTES);
    struct err err = ERR_INIT;

    if (profile_of(text, &program, &err) < 0)
        fail_msg("%s", err.msg);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (verdict_of(&program, cases[i].call, cases[i].arg0) != cases[i].verdict)
            fail_msg("call %ld with %llu", cases[i].call, (unsigned long long)cases[i].arg0);
}

FACT(calls_newer_than_a_profile_of_the_node_are_unknown)
{
    AUTO(buf_done) struct buf program = BUF_INIT(RT_SECCOMP_MAX_BYTES);
    struct err err = ERR_INIT;

    assert_int_equal(profile_of("{\"defaultAction\": \"SCMP_ACT_ERRNO\", \"syscalls\": [{\"names\": [\"openat2\"],"
                                "\"action\": \"SCMP_ACT_ALLOW\"}]}",
                                &program, &err),
                     0);
    assert_int_equal(verdict_of(&program, SYS_openat2, 0), ALLOWED);
    assert_int_equal(verdict_of(&program, SYS_openat2 - 1, 0), EPERM);
    assert_int_equal(verdict_of(&program, SYS_openat2 + 1, 0), ENOSYS);
}

FACT(a_wrong_profile_of_the_node_is_refused_where_it_is_wrong)
{
    static const struct {
        const char *text, *message;
        int code;
    } cases[] = {
        { "{}", "defaultAction is missing", -EINVAL },
        { "{\"defaultAction\": \"ALLOW\"}", "defaultAction: unknown action \"ALLOW\"", -EINVAL },
        { "{\"defaultAction\": \"SCMP_ACT_ALLOW\", \"architectures\": [\"x86\"]}",
          "architecture \"x86\": Invalid argument", -EINVAL },
        { "{\"defaultAction\": \"SCMP_ACT_ALLOW\", \"syscalls\": [{\"names\": [\"read\"], \"action\": \"SCMP_ACT_LOG\","
          "\"args\": [{\"index\": 6, \"op\": \"SCMP_CMP_EQ\"}]}]}",
          "syscalls[0]: args[0]: a system call has no argument 6", -EINVAL },
        { "{\"defaultAction\": \"SCMP_ACT_ALLOW\", \"syscalls\": [{\"names\": [\"read\"], \"action\":"
          "\"SCMP_ACT_NOTIFY\"}]}",
          "syscalls[0]: SCMP_ACT_NOTIFY is not supported", -EOPNOTSUPP },
        { "{\"defaultAction\": \"SCMP_ACT_ALLOW\", \"flags\": [\"X\"]}", "flags[0]: \"X\" is not supported",
          -EOPNOTSUPP },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_done) struct buf program = BUF_INIT(RT_SECCOMP_MAX_BYTES);
        struct err err = ERR_INIT;

        assert_int_equal(profile_of(cases[i].text, &program, &err), cases[i].code);
        assert_string_equal(err.msg, cases[i].message);
    }
}

#define ALLOW_BUT(rules)     "{\"defaultAction\":\"SCMP_ACT_ALLOW\",\"syscalls\":[" rules "]}"
#define CHROOT(action, more) "{\"names\":[\"chroot\"],\"action\":\"SCMP_ACT_" action "\"" more "}"
#define IF_ZERO              ",\"args\":[{\"index\":0,\"value\":0,\"op\":\"SCMP_CMP_EQ\"}]"

FACT(a_profile_that_would_lose_a_rule_is_refused_for_every_runtime)
{
    static const struct {
        const char *text, *message;
    } cases[] = {
        { "{\"defaultAction\":\"SCMP_ACT_ALLOW\",\"syscall\":[]}", "unknown key syscall: did you mean \"syscalls\"?" },
        { ALLOW_BUT(CHROOT("LOG", ",\"arg\":[]")), "arg: did you mean \"args\"?" },
        { ALLOW_BUT(CHROOT("LOG", IF_ZERO) "," CHROOT("ERRNO", IF_ZERO)),
          "syscalls[1]: the rule for chroot conflicts" },
        { ALLOW_BUT(CHROOT("LOG", "") "," CHROOT("ERRNO", "")), "syscalls[1]: the rule for chroot conflicts" },
        { ALLOW_BUT(CHROOT("ERRNO", IF_ZERO) "," CHROOT("LOG", "")), "syscalls[0]: the rule for chroot conflicts" },
        { ALLOW_BUT(CHROOT("ERRNO", ",\"name\":\"mount\"")), "syscalls[0]: both \"name\" and \"names\" are set" },
        { ALLOW_BUT("{\"forbid\":[\"mount\"],\"action\":\"SCMP_ACT_ERRNO\"}"), "syscalls[0]: \"names\" is missing" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_done) struct buf program = BUF_INIT(RT_SECCOMP_MAX_BYTES);
        AUTO(buf_done) struct buf text = BUF_TEXT;
        struct err compiled = ERR_INIT, normalized = ERR_INIT;

        buf_puts(&text, cases[i].text);
        assert_true(profile_of(cases[i].text, &program, &compiled) < 0);
        assert_true(rt_seccomp_normalize(&text, &normalized) < 0);
        if (!strstr(compiled.msg, cases[i].message))
            fail_msg("case %zu: %s", i, compiled.msg);
        assert_string_equal(normalized.msg, compiled.msg);
    }
}

FACT(keys_match_in_any_case_for_every_runtime)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct err err = ERR_INIT;

    buf_puts(&text, "{\"DefaultAction\":\"SCMP_ACT_ALLOW\",\"Syscalls\":[{\"Names\":[\"chroot\"],"
                    "\"ACTION\":\"SCMP_ACT_ERRNO\"}]}");
    assert_int_equal(rt_seccomp_normalize(&text, &err), 0);
    assert_string_equal(buf_str(&text), ALLOW_BUT(CHROOT("ERRNO", "")));
}

FACT(a_profile_may_have_a_name)
{
    static const char named[] =
        "{\"name\":\"web\",\"defaultAction\":\"SCMP_ACT_ALLOW\",\"syscalls\":[" CHROOT("ERRNO", "") "]}";
    AUTO(buf_done) struct buf program = BUF_INIT(RT_SECCOMP_MAX_BYTES);
    struct err err = ERR_INIT;

    assert_int_equal(profile_of(named, &program, &err), 0);
    assert_int_equal(verdict_of(&program, SYS_chroot, 0), EPERM);
}

FACT(an_entry_in_dockers_old_format_is_a_rule)
{
    static const char old[] = ALLOW_BUT(
        "{\"name\":\"chroot\",\"action\":\"SCMP_ACT_ERRNO\",\"comment\":\"x\",\"includes\":{},\"ticket\":1" IF_ZERO
        "}");
    AUTO(buf_done) struct buf program = BUF_INIT(RT_SECCOMP_MAX_BYTES);
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct err err = ERR_INIT;

    assert_int_equal(profile_of(old, &program, &err), 0);
    assert_int_equal(verdict_of(&program, SYS_chroot, 0), EPERM);
    buf_puts(&text, old);
    assert_int_equal(rt_seccomp_normalize(&text, &err), 0);
    assert_string_equal(buf_str(&text), ALLOW_BUT(CHROOT("ERRNO", IF_ZERO)));
}

/* ---- the list of others ---- */

static const struct {
    const char *name;
    int number;
} capabilities[] = {
    { "", -1 }, /* none at all */
    { "BPF", CAP_BPF },
    { "DAC_READ_SEARCH", CAP_DAC_READ_SEARCH },
    { "PERFMON", CAP_PERFMON },
    { "SYSLOG", CAP_SYSLOG },
    { "SYS_ADMIN", CAP_SYS_ADMIN },
    { "SYS_BOOT", CAP_SYS_BOOT },
    { "SYS_CHROOT", CAP_SYS_CHROOT },
    { "SYS_MODULE", CAP_SYS_MODULE },
    { "SYS_NICE", CAP_SYS_NICE },
    { "SYS_PACCT", CAP_SYS_PACCT },
    { "SYS_PTRACE", CAP_SYS_PTRACE },
    { "SYS_RAWIO", CAP_SYS_RAWIO },
    { "SYS_TIME", CAP_SYS_TIME },
    { "SYS_TTY_CONFIG", CAP_SYS_TTY_CONFIG },
};
enum { CALLS_MAX = 600 };

/* The n-th paragraph of allowed.txt, each word between blanks. */
static char *allowed(int n)
{
    AUTO(buf_done) struct buf list = BUF_INIT(1 << 16);
    assert_int_equal(file_read(AT_FDCWD, ALLOWED_CALLS, &list, NULL), 0);
    const char *from = buf_str(&list);
    for (; n; n--)
        from = strstr(from, "\n\n") + 1;
    const char *end = strstr(from + 1, "\n\n");
    char *words = end ? xstrndup(from, (size_t)(end + 1 - from)) : xstrdup(from);
    for (char *c = words; *c; c++)
        *c = *c == '\n' ? ' ' : *c;
    return words;
}

static bool list_allows(const char *list, const char *call, const char *capability)
{
    AUTO(free) char *alone = xasprintf(" %s ", call), *with = xasprintf(" %s:", call);
    const char *at = strstr(list, with);
    AUTO(free) char *caps = at ? xasprintf("%.*s:", (int)strcspn(at + 1, " "), at + 1) : xstrdup("");
    AUTO(free) char *wanted = xasprintf(":%s:", capability);
    return strstr(list, alone) || (*capability && strstr(caps, wanted));
}

FACT(the_calls_are_those_that_others_allow)
{
    AUTO(free) char *list = allowed(2);
    for (size_t i = 0; i < ARRAY_LEN(capabilities); i++) {
        AUTO(buf_done)
        struct buf program = compiled(capabilities[i].number < 0 ? 0 : RT_CAP_BIT(capabilities[i].number));
        for (int call = 0; call < CALLS_MAX; call++) {
            AUTO(free) char *name = seccomp_syscall_resolve_num_arch(SCMP_ARCH_NATIVE, call);
            if (!name || str_eq(name, "personality") || str_eq(name, "socket") || str_eq(name, "clone"))
                continue; /* these look at their arguments */
            if ((verdict_of(&program, call, 0) == ALLOWED) != list_allows(list, name, capabilities[i].name))
                fail_msg("%s with capability \"%s\"", name, capabilities[i].name);
        }
    }
}

FACT(the_families_of_sockets_are_those_that_others_allow)
{
    AUTO(free) char *list = allowed(1);
    AUTO(buf_done) struct buf program = compiled(0);
    for (uint64_t family = 1; family < 64; family++) {
        AUTO(free) char *word = xasprintf(" %d ", (int)family);
        bool may = strstr(list, word);
        if ((verdict_of(&program, SYS_socket, family) == ALLOWED) != may)
            fail_msg("family %d", (int)family);
        assert_int_equal(verdict_of(&program, SYS_socket, family | UINT64_C(1) << 40) == ALLOWED, may);
    }
}

/* What nearly all containers have is compiled with oarsman, and it is what libseccomp makes now. */
FACT(ordinary_containers_wait_for_no_compiler)
{
    const uint64_t ordinary[] = { 0, capability_default, capability_default | RT_CAP_BIT(CAP_NET_ADMIN) };

    for (size_t i = 0; i < ARRAY_LEN(ordinary); i++) {
        AUTO(buf_done) struct buf fresh = BUF_INIT(RT_SECCOMP_MAX_BYTES);
        const struct seccomp_built *built = seccomp_find_built(ordinary[i]);

        assert_non_null(built);
        assert_int_equal(seccomp_compile(ordinary[i], &fresh, NULL), 0);
        seccomp_shorten(&fresh);
        assert_int_equal(built->size, fresh.len);
        assert_memory_equal(built->code, fresh.data, fresh.len);
    }
    assert_null(seccomp_find_built(ADMIN));
}

/* For the numbers of one architecture from first on, with each argument that the long program compares with. */
static void compare_calls(const struct buf *longer, const struct buf *shorter, uint32_t arch, uint32_t first)
{
    const struct sock_filter *f = (const struct sock_filter *)(const void *)longer->data;
    uint64_t args[BPF_MAXINSNS] = { 0, UINT64_MAX };
    size_t args_len = 2;

    for (uint64_t small = 1; small < 64; small++) /* families of sockets, and single flags */
        args[args_len++] = small, args[args_len++] = UINT64_C(1) << small;
    for (size_t i = 0; i < longer->len / sizeof(*f); i++)
        if (BPF_CLASS(f[i].code) != BPF_RET && f[i].k >= 1024 && (f[i].k & 0xfffff000) != 0x40000000)
            args[args_len++] = f[i].k;
    for (uint32_t nr = first; nr != first + 1024; nr++)
        for (size_t i = 0; i < args_len; i++) {
            const struct seccomp_data data = { .nr = (int)nr, .arch = arch, .args = { args[i], args[i], args[i] } };

            if (run(longer, &data) != run(shorter, &data))
                fail_msg("architecture %x, call %x, argument %llx", arch, nr, (unsigned long long)args[i]);
        }
}

FACT(the_short_program_has_the_verdicts_of_the_long_one)
{
    static const uint64_t caps[] = { 0, RT_CAP_BIT(CAP_SYS_CHROOT), UINT64_MAX };
    static const uint32_t arches[] = { AUDIT_ARCH_X86_64, AUDIT_ARCH_I386, AUDIT_ARCH_AARCH64, AUDIT_ARCH_ARM,
                                       THIS_ARCH + 1 };
    static const uint32_t firsts[] = { 0, 0x0f0000 - 512, 0x40000000 - 256, 0x80000000 - 512, UINT32_MAX - 1023 };

    for (size_t i = 0; i < ARRAY_LEN(caps); i++) {
        AUTO(buf_done) struct buf longer = BUF_INIT(RT_SECCOMP_MAX_BYTES);
        AUTO(buf_done) struct buf shorter = compiled(caps[i]);

        assert_int_equal(seccomp_compile(caps[i], &longer, NULL), 0);
        assert_true(shorter.len < longer.len / 2);
        for (size_t k = 0; k < ARRAY_LEN(arches) * ARRAY_LEN(firsts); k++)
            compare_calls(&longer, &shorter, arches[k / ARRAY_LEN(firsts)], firsts[k % ARRAY_LEN(firsts)]);
    }
}

FACT(the_program_fits_into_the_kernel)
{
    struct buf program = BUF_INIT(RT_SECCOMP_MAX_BYTES);

    assert_int_equal(rt_seccomp_program(~UINT64_C(0), &program, NULL), 0);
    assert_int_equal(program.len % sizeof(struct sock_filter), 0);
    assert_in_range(program.len / sizeof(struct sock_filter), 100, 4096);
    buf_done(&program);
}

FACT(the_object_says_the_same)
{
    struct buf text = BUF_INIT(1 << 20);
    struct json_writer w = JSON_WRITER(&text);
    rt_seccomp_write(0, &w);
    assert_false(buf_too_large(&text));
    assert_non_null(strstr(text.data, "\"defaultAction\":\"SCMP_ACT_ERRNO\",\"defaultErrnoRet\":1,"));
    assert_non_null(strstr(text.data, "{\"names\":[\"clone3\"],\"action\":\"SCMP_ACT_ERRNO\",\"errnoRet\":38}"));
    assert_null(strstr(text.data, "\"chroot\""));
    buf_done(&text);
}
