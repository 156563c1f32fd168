/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cache.h - compiled modules, made once and kept on disk.
 *
 * Modules come from strangers: oarsman-wasm-compile reads and compiles them, a short-lived process without privileges,
 * bounded in memory and time, in a group of its own. The cache records the digest of the compiled code, and verifies it
 * before use. The key of an entry: identity of the module's bytes, its role, the engine's version and settings, the
 * features of this machine's CPU. Entries are disposable. Only code that was compiled here is ever loaded.
 *
 *   DIR/KEY.cwasm  compiled code, never changed once it is there
 *   DIR/KEY.json   what it is: kind, imports, exports, size, digest of the file; written last, by rename
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "cgroup/cgroup.h"
#include "rt/runtime.h"
#include "wasm/scan.h"
#include "wasm/wasm.h"

struct loop;
struct wasm_cache;

struct wasm_cache_config {
    const char *dir;            /* absolute; made when absent, 0700 */
    const char *compile;        /* absolute path of oarsman-wasm-compile */
    struct rt_cgroups *cgroups; /* borrowed until free; NULL: the helper stays in the caller's group */
    const char *cgroup;         /* above the groups of the helpers, one each; NULL: "/oarsman-compile" */
    uint64_t memory_max_bytes;  /* of one compilation; 0: LIMIT_WASM_COMPILE_BYTES */
    int64_t deadline_ms;        /* of one, for each 8 MiB of its module; 0: LIMIT_WASM_COMPILE_MS */
    bool text_format;
};
/* Sweeps unfinished files of earlier processes, and entries of other engine versions. Blocking: at start. config is
 * copied. -ENOENT: there is no compiler, so this node does not offer Wasm. */
int wasm_cache_open(struct loop *loop, const struct wasm_cache_config *config, struct wasm_cache **ret,
                    struct err *err);
struct wasm_cache *wasm_cache_free(struct wasm_cache *c); /* compilations under way are ended without a call. NULL */
DEFINE_CLEANUP(struct wasm_cache *, wasm_cache_free)

struct wasm_module {  /* a module that is ready to run; borrowed during done() */
    const char *path; /* of the compiled code, absolute */
    enum wasm_kind kind;
    const char *entry;                  /* the export to call: "_start", "wasi:cli/run@0.2.6", … */
    struct rt_strings imports, exports; /* exports: of a core module its functions */
    uint64_t memory_min_bytes;          /* what a core module's memories have at their start; 0: none, or a component */
};
struct wasm_cache_request {
    const char *path;     /* of the module, absolute */
    const char *layer;    /* The image layer that path is in (bundle/layers.h), or NULL. */
    const char *volume;   /* NULL, or the folder that path is taken from, where others may write at any time: no link
                             leads out of it, and a copy is compiled, whose digest is the identity */
    const char *identity; /* of its bytes: a digest or another permanent name; ignored with a volume */
    const char *function; /* export to call; NULL: the usual one */
    const char *tenant;   /* the namespace that asks: they take turns at the compiler; NULL: none */
    enum wasm_role role;
};
typedef void (*wasm_cache_fn)(void *user, const struct err *err, const struct wasm_module *module);
struct wasm_cache_wait;
/*
 * wasm_cache_get() - the compiled module, compiled now if it is not there.
 *
 * done comes once, on the loop, never from within the call; requests for the same module wait for one compilation. err
 * names the cause where the user can do something about it ("module needs imports that this node does not offer:
 * wasi:nn/graph@0.2.0", "compiling took longer than 120 s", "not a WebAssembly module: it starts with …"). A failed
 * compilation is remembered for ten times as long as it took, at least 10 s, at most an hour: so a pod that is started
 * again and again does not compile without end. req is copied.
 */
struct wasm_cache_wait *wasm_cache_get(struct wasm_cache *c, const struct wasm_cache_request *req, wasm_cache_fn done,
                                       void *user);
void wasm_cache_wait_cancel(struct wasm_cache_wait *w); /* done() does not come; the compilation goes on for others */
struct wasm_cache_progress {
    bool queued;         /* The module waits until others have been compiled. */
    int64_t deadline_ms; /* the time limit of its compilation, if that is running; otherwise 0 */
};
struct wasm_cache_progress wasm_cache_wait_progress(const struct wasm_cache_wait *w);

/* Removes entries for whose identity used() is false: with unlink, so that running guests go on. */
void wasm_cache_collect(struct wasm_cache *c, bool (*used)(void *user, const char *identity), void *user);
/* Is there compiled code of these bytes, or (identity: an image's id) of a file in that image? */
bool wasm_cache_has(const struct wasm_cache *c, const char *identity);
/* Was there, when the cache was opened, compiled code for another version of the engine, or another processor? The
 * identity is as in wasm_cache_has(). */
bool wasm_cache_outdated(const struct wasm_cache *c, const char *identity);
/* Recompiles the module in the background, in each role in which its code was outdated. It ignores req->role. */
void wasm_cache_renew(struct wasm_cache *c, const struct wasm_cache_request *req);
struct wasm_cache_counters {
    uint64_t hits;                   /* asked for, and there */
    uint64_t compilations, failures; /* failures of compilations */
    int64_t last_compile_ms;
    uint64_t version; /* changes when answers of wasm_cache_has() may have changed */
};
struct wasm_cache_counters wasm_cache_counters(const struct wasm_cache *c);

/* The same without a loop, for the command line: opens DIR for one request. identity NULL: the module's digest.
 * Strings in the arena. */
struct arena;
int wasm_cache_get_once(const struct wasm_cache_config *config, const struct wasm_cache_request *req,
                        struct arena *arena, struct wasm_module *ret, struct err *err);
