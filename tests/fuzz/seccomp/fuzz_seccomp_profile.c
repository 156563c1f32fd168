/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_seccomp_profile.c - a Localhost seccomp profile. An accepted profile must become a well-formed BPF program: it
 * loads only from struct seccomp_data, jumps only to its own instructions, and ends with a return.
 */
#include <linux/filter.h>
#include <linux/seccomp.h>

#include "fuzz.h"
#include "seccomp/seccomp.h"

static void check_program(const struct sock_filter *code, size_t len)
{
    assert(len > 0 && BPF_CLASS(code[len - 1].code) == BPF_RET);
    for (size_t i = 0; i < len; i++) {
        const size_t following = len - i - 1;

        if (BPF_CLASS(code[i].code) == BPF_LD)
            assert(code[i].k % 4 == 0 && code[i].k < sizeof(struct seccomp_data));
        else if (code[i].code == (BPF_JMP | BPF_JA))
            assert(code[i].k < following);
        else if (BPF_CLASS(code[i].code) == BPF_JMP)
            assert(code[i].jt < following && code[i].jf < following);
        else if (BPF_CLASS(code[i].code) == BPF_RET)
            assert((code[i].k & SECCOMP_RET_ACTION_FULL) != SECCOMP_RET_USER_NOTIF); /* Nothing would listen. */
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(buf_done) struct buf program = BUF_INIT(RT_SECCOMP_MAX_BYTES);
    struct err err = ERR_INIT;
    unsigned flags = 0;

    if (rt_seccomp_profile((const char *)data, len, &program, &flags, &err) < 0) {
        assert(err.code < 0 && err.msg[0]);
        return 0;
    }
    assert((flags & ~(SECCOMP_FILTER_FLAG_LOG | SECCOMP_FILTER_FLAG_SPEC_ALLOW)) == 0);
    assert(program.len % sizeof(struct sock_filter) == 0);
    check_program((const struct sock_filter *)(const void *)program.data, program.len / sizeof(struct sock_filter));
    return 0;
}
