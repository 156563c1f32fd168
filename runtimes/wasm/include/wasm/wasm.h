/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wasm.h - the kinds of module that this node runs, and the annotations of pods and bundles about them.
 */
#pragma once

enum wasm_kind {
    WASM_CORE,    /* a core module: WASI 0.1, _start or a function by name */
    WASM_COMMAND, /* a component that exports wasi:cli/run */
    WASM_HTTP,    /* a component that exports wasi:http/incoming-handler */
    WASM_KIND_NR,
};
const char *wasm_kind_name(enum wasm_kind kind);            /* "core", "command", "http". Pure */
int wasm_kind_parse(const char *name, enum wasm_kind *ret); /* 0, -EINVAL. Pure */

/* Returns the absolute paths that an entry point can mean, in the order in which to try them. As in runwasi, a name
 * without a slash is searched in search_path, which may be NULL, and then in cwd. The root is the last resort for every
 * relative name. The caller calls strv_free(). Pure */
char **wasm_entry_paths(const char *name, const char *cwd, const char *search_path);

#define WASM_STORES "/.spin" /* in the guest's files: those of its key-value and SQLite stores */

#define WASM_MAX_REQUESTS_MAX 2048

/* The time limit of a compilation grows with the module, up to this factor: padding must not buy hours. */
#define WASM_COMPILE_FACTOR_MAX 10

/* ---- annotations of a pod that this backend reads (from struct rt_container_config.annotations) ---- */
#define WASM_POD_VARIANT "module.wasm.image/variant" /* compat, compat-smart */
#define WASM_POD_HANDLER "run.oci.handler"           /* wasm, wasm-smart */
#define WASM_POD_ALLOWED_HOSTS \
    "wasm.oarsman.dev/allowed-hosts" /* JSON array or commas: "api.example.com", "*.x.org:8443" */
#define WASM_POD_MAX_OUTBOUND "wasm.oarsman.dev/max-outbound-requests"
#define WASM_POD_MAX_REQUESTS "wasm.oarsman.dev/max-concurrent-requests" /* 1 to WASM_MAX_REQUESTS_MAX */
#define WASM_POD_VOLUMES      "wasm.oarsman.dev/component-volumes" /* of a Spin application: "api=data, api=/etc/db" */
#define WASM_POD_SLEEP_AFTER  "wasm.oarsman.dev/sleep-after"       /* a duration: "60s"; of a RuntimeClass, too */
#define WASM_POD_SCALEDOWN    "zeropod.ctrox.dev/scaledown-duration" /* zeropod's, with the same meaning; ours wins */
/* wasi-libc sends the same request for "x" and "/x". This annotation selects the directory that both refer to. */
#define WASM_POD_PATHS  "wasm.oarsman.dev/paths-from"
#define WASM_PATHS_ROOT "root"
#define WASM_PATHS_CWD  "working-directory"
/* Krustlet's, with the same meaning; ours win. */
#define WASM_POD_KRUSTLET_ALLOWED_DOMAINS "alpha.wasi.krustlet.dev/allowed-domains"
#define WASM_POD_KRUSTLET_MAX_REQUESTS    "alpha.wasi.krustlet.dev/max-concurrent-requests"

/* ---- annotations of a bundle (config.json) that oarsman-wasm reads; never copied from a pod ---- */
#define WASM_BUNDLE_ARTIFACT        "dev.oarsman.wasm.artifact"    /* absolute path of the compiled code */
#define WASM_BUNDLE_APPLICATION     "dev.oarsman.wasm.application" /* of several components: wasm/application.h, as JSON */
#define WASM_BUNDLE_KIND            "dev.oarsman.wasm.kind"        /* core, command, http */
#define WASM_BUNDLE_FUNCTION        "dev.oarsman.wasm.function"    /* export to call */
#define WASM_BUNDLE_PORT            "dev.oarsman.wasm.port"        /* of an http handler */
#define WASM_BUNDLE_ALLOWED_HOSTS   "dev.oarsman.wasm.allowed-hosts" /* as above; absent: all */
#define WASM_BUNDLE_MAX_OUTBOUND    "dev.oarsman.wasm.max-outbound-requests"
#define WASM_BUNDLE_MAX_REQUESTS    "dev.oarsman.wasm.max-concurrent-requests"
#define WASM_BUNDLE_PATHS           "dev.oarsman.wasm.paths-from" /* as above */
#define WASM_BUNDLE_ADDRESS         "dev.oarsman.wasm.address"    /* the IP address to listen on; absent: all */
#define WASM_BUNDLE_DATABASES       "dev.oarsman.wasm.databases"  /* "1": a module imports Redis, PostgreSQL or MySQL */
#define WASM_BUNDLE_SLEEP_AFTER     "dev.oarsman.wasm.sleep-after" /* milliseconds, of an http handler; absent: never */
#define WASM_BUNDLE_TERMINATION_LOG "dev.oarsman.wasm.termination-log" /* path in the container */
#define WASM_BUNDLE_MOUNT_NS \
    "dev.oarsman.wasm.mount-namespace" /* path of a small one, to begin from; absent: the node's */
#define WASM_BUNDLE_CGROUP_PROCS \
    "dev.oarsman.wasm.cgroup-procs" /* files to join by a thread ("0"), separated by colons, of a group that is made and limited; absent: cgroupsPath is made here */
