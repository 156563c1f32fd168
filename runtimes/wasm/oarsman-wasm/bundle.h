/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bundle.h - a bundle's config.json, as far as a Wasm guest is concerned. Pure, but for the arena.
 *
 * Fields that a guest has no way to notice are ignored: file systems of the kernel (/proc, /sys, /dev), capabilities
 * (it gets none), masked paths, a seccomp profile (ours is narrower), a pid or cgroup namespace of its own. Fields that
 * it would miss are refused: hooks, user and time namespaces, cpu sets, limits in the words of one version of control
 * groups.
 * Spec: OCI runtime specification 1.0, config.md, config-linux.md.
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "init/oci_config.h"
#include "rt/runtime.h"
#include "wasm/application.h"
#include "wasm/wasm.h"

struct bundle {
    struct arena *arena; /* everything lies in it */
    const char *dir;     /* absolute */
    struct oci_config config;
    const char *artifact; /* compiled code; NULL: the module is yet to be found and compiled */
    enum wasm_kind kind;
    const char *function;    /* NULL: the usual export */
    const char *paths;       /* the value of WASM_BUNDLE_PATHS, or NULL */
    uint16_t port;           /* 0: the default one */
    uint32_t max_outbound;   /* 0: no bound */
    uint32_t max_requests;   /* 0: the default */
    uint32_t sleep_after_ms; /* of an http handler; 0: it never sleeps */
    struct rt_strings allowed_hosts;
    bool hosts_limited;
    const struct wasm_application *application; /* NULL: one module, artifact */
};

/* dir: what relative paths are relative to. -EINVAL names the field. */
int bundle_decode(const char *text, size_t len, const char *dir, struct arena *arena, struct bundle *ret,
                  struct err *err);

/* The value of a variable in an environment: of SPIN_VARIABLE_NAME, else of the name as it is, else in capitals with
 * "_" for all but letters and digits. Borrowed; NULL: none. */
const char *variable_find(const struct rt_strings *env, const char *name);

/*
 * outbound_parse() - reads a list of the hosts to which a guest may send HTTP requests.
 *
 * Patterns, as a JSON array or separated by commas: "api.example.com" (any port), "api.example.com:8443",
 * "*.example.com" (any name below it), "*", "10.0.0.0/8"; for ports also "8000..8100", without the last, and "*".
 * A scheme in front, such as "https://", allows only that scheme, and only its port unless one is given; "*://" allows
 * all. An IPv6 address stands alone or in brackets. Upper and lower case are the same. -EINVAL names the pattern.
 */
int outbound_parse(const char *text, struct arena *arena, struct rt_strings *ret, struct err *err);
bool outbound_is_well_formed(const char *pattern);
/* With a NULL host or OUTBOUND_SOME_PORT, the function checks whether there is any host or port that is allowed. */
enum { OUTBOUND_SOME_PORT = -1 };
bool outbound_allows(const struct rt_strings *patterns, const char *scheme, const char *host, int port);
