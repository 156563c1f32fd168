/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backend.h - containers that are WebAssembly modules: bundles for oarsman-wasm.
 *
 * A bundler among others (container/manager.h), so a pod may hold containers of both kinds: it takes those whose
 * image or entry point is a module, has the module compiled, and writes the bundle for oarsman-wasm. From there on
 * the container is supervised as any other.
 */
#pragma once

#include "base/err.h"
#include "cgroup/cgroup.h"
#include "container/manager.h"
#include "images/image.h"
#include "wasm/cache.h"

struct loop;
struct wasm_backend;

struct wasm_backend_config {
    const char *program;         /* absolute path of oarsman-wasm, on a read-only mount */
    const char *compile;         /* of oarsman-wasm-compile */
    const char *unpack;          /* of oarsman-unpack */
    const char *state_dir;       /* on a disk: writable layers, state_dir/containers/ID */
    const char *const *handlers; /* RuntimeClass handlers that ask for Wasm, NULL-terminated */
    bool text_format;
    struct rt_cgroups *cgroups; /* borrowed until free, as the next */
    struct wasm_cache *cache;
    struct rt_images *images; /* those of rt_images_open() */
};

/* Makes the small mount namespace that guests begin from. Everything is copied. */
int wasm_backend_new(struct loop *loop, const struct wasm_backend_config *config, struct wasm_backend **ret,
                     struct err *err);
struct wasm_backend *wasm_backend_free(struct wasm_backend *b); /* no bundle being made. NULL */
struct rt_bundler wasm_backend_bundler(struct wasm_backend *b); /* good until free */
/* Compiles again, in the background, what an earlier version of the engine had compiled of the images that are here:
 * before a pod asks for it. */
void wasm_backend_renew(struct wasm_backend *b);
