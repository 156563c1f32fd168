/* SPDX-License-Identifier: Apache-2.0 */
/* settings.c - the configuration, completed, and the names of entries, which depend on it. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/str.h"
#include "cache_private.h"

#define VERSION_DEADLINE_MS 10000
#define VERSION_BYTES       256
#define CPUINFO_BYTES       ((size_t)64 * KIB) /* the first processor's part is some 2 KiB */

static void key_finish(const struct digest_state *d, char ret[KEY_BYTES])
{
    char text[DIGEST_TEXT_MAX];
    digest_text(d, text);
    memcpy(ret, digest_hex(text), KEY_BYTES);
}

void key_of(const char *identity, enum wasm_role role, const char *engine, const char *cpu, char ret[KEY_BYTES])
{
    AUTO(digest_free) struct digest_state *d = digest_new(NULL);
    const char *const parts[] = { identity, engine, cpu };
    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        digest_add(d, parts[i], strlen(parts[i]) + 1); /* with its end, so that parts do not run together */
    if (role != WASM_ROLE_PLAIN) /* Plain entries keep the keys that they had before there were roles. */
        digest_add(d, wasm_role_name(role), strlen(wasm_role_name(role)));
    key_finish(d, ret);
}

bool key_is(const char *text, size_t len)
{
    return len == KEY_BYTES - 1 && strspn(text, "0123456789abcdef") >= len;
}

/* Intel and AMD; ARM; RISC-V */
static bool lists_features(const char *line)
{
    static const char *const names[] = { "flags", "Features", "isa" };
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        size_t len = strlen(names[i]);
        if (strncmp(line, names[i], len) == 0 && strchr("\t :", line[len]))
            return true;
    }
    return false;
}

void key_cpu(const char *cpuinfo, char ret[KEY_BYTES])
{
    AUTO(digest_free) struct digest_state *d = digest_new(NULL);
    for (const char *line = cpuinfo; *line && *line != '\n';) { /* an empty line ends the first processor's part */
        size_t len = strcspn(line, "\n");
        if (lists_features(line))
            digest_add(d, line, len + 1);
        line += len + (line[len] == '\n');
    }
    key_finish(d, ret);
}

int key_cpu_read(char ret[KEY_BYTES], struct err *err)
{
    AUTO(close) int fd = open("/proc/cpuinfo", O_RDONLY | O_CLOEXEC);
    AUTO(free) char *text = xcalloc(1, CPUINFO_BYTES + 1);
    size_t len = 0;
    ssize_t n = fd < 0 ? -1 : 1;
    while (n > 0 && len < CPUINFO_BYTES && (n = read(fd, text + len, CPUINFO_BYTES - len)) > 0)
        len += (size_t)n;
    if (n < 0)
        return err_errno(err, errno, "reading /proc/cpuinfo");
    key_cpu(text, ret);
    return 0;
}

int settings_init(struct cache_settings *s, const struct wasm_cache_config *config, struct err *err)
{
    AUTO(buf_done) struct buf version = BUF_INIT(VERSION_BYTES);
    const char *argv[] = { config->compile, "--version", NULL };
    struct proc_spec spec = { .path = config->compile, .argv = argv };
    struct proc_exit exit;
    char cpu[KEY_BYTES];
    int rc = key_cpu_read(cpu, err);
    if (rc == 0)
        rc = proc_run(&spec, VERSION_DEADLINE_MS, &version, NULL, &exit, err);
    if (rc < 0)
        return rc;
    size_t len = strcspn(buf_str(&version), "\n");
    if (exit.code != 0 || len == 0 || len + 1 != version.len)
        return err_set(err, -EIO, "%s --version: no valid output (exit code %d)", config->compile, exit.code);
    *s = (struct cache_settings){
        .dir = xstrdup(config->dir),
        .compile = xstrdup(config->compile),
        .cgroup = xstrdup(str_or(config->cgroup, "/oarsman-compile")),
        .cgroups = config->cgroups,
        .memory_max_bytes = config->memory_max_bytes ? config->memory_max_bytes : LIMIT_WASM_COMPILE_BYTES,
        .deadline_ms = config->deadline_ms ? config->deadline_ms : LIMIT_WASM_COMPILE_MS,
        .text_format = config->text_format,
        .engine = xstrndup(buf_str(&version), len),
    };
    memcpy(s->cpu, cpu, sizeof(cpu));
    return 0;
}

void settings_done(struct cache_settings *s)
{
    free(s->dir);
    free(s->compile);
    free(s->cgroup);
    free(s->engine);
    *s = (struct cache_settings){ .dir = NULL };
}
