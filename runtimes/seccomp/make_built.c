/* SPDX-License-Identifier: Apache-2.0 */
/* A program of the build: writes built.c. */
#include <linux/capability.h>
#include <stdio.h>

#include "base/mem.h"
#include "compile.h"

static const uint64_t wanted[] = { 0 /* "drop: [ALL]" */, RT_CAP_BIT(CAP_SYS_CHROOT) /* the default set */ };

static int print_built(size_t at)
{
    AUTO(buf_done) struct buf program = BUF_INIT(RT_SECCOMP_MAX_BYTES);
    struct err err = ERR_INIT;
    const struct sock_filter *code;

    if (seccomp_compile(wanted[at], &program, &err) < 0)
        return fprintf(stderr, "%s\n", err.msg);
    seccomp_shorten(&program);
    code = (const struct sock_filter *)(const void *)program.data;
    printf("static const struct sock_filter code_%zu[] = {\n", at);
    for (size_t i = 0; i < program.len / sizeof(*code); i++)
        printf("    { 0x%x, %u, %u, 0x%x },\n", code[i].code, code[i].jt, code[i].jf, code[i].k);
    printf("};\n\n");
    return 0;
}

int main(void)
{
    printf("/* Made by make_built.c. */\n#include \"compile.h\"\n\n");
    for (size_t i = 0; i < ARRAY_LEN(wanted); i++)
        if (print_built(i) != 0)
            return 1;
    printf("const struct seccomp_built seccomp_built[] = {\n");
    for (size_t i = 0; i < ARRAY_LEN(wanted); i++)
        printf("    { 0x%llx, code_%zu, sizeof(code_%zu) },\n", (unsigned long long)seccomp_key(wanted[i]), i, i);
    printf("};\nconst size_t seccomp_built_len = %zu;\n", ARRAY_LEN(wanted));
    return fflush(stdout) == 0 ? 0 : 1;
}
