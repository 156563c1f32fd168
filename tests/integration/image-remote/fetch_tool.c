/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fetch_tool [OPTION VALUE]... IMAGE [DIGEST SIZE FD]... - runs fetch.h without a store, for the tests.
 *
 * Without blobs, it fetches the image's manifest and prints the user name that was accepted. Otherwise it streams all
 * blobs at once, each into the pipe FD, and prints one line for each. It exits with 1 if anything has failed.
 *
 * The options are --hosts-dir DIR, --certs-dir DIR, --content-dir DIR, --memory BYTES, --first-source N and
 * --credentials DOCKERCONFIGJSON.
 */
#include <fcntl.h>
#include <stdio.h>

#include "base/http_system_cas.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/worker.h"
#include "images/keyring.h"
#include "registry/download_budget.h"
#include "registry/fetch.h"

static struct http_system_cas system_cas = { .fd = -1 };
static struct puller_opts options = { .program = PULLER_PATH, .system_cas = &system_cas };
static struct puller *puller;
static size_t pending;
static uint64_t first_source;
static int status;

static uint64_t number(const char *text)
{
    uint64_t n = 0;
    if (str_to_u64(text, INT64_MAX, &n) < 0)
        abort();
    return n;
}

static void print_warning(const char *message)
{
    (void)printf("warning %s\n", message);
}

static void finish_one(const struct err *err)
{
    if (err) {
        (void)printf("failed code=%d %s\n", err->code, err->msg);
        status = 1;
    }
    if (--pending == 0)
        loop_stop(options.loop);
}

static void fetch_manifest(void *user)
{
    const struct rt_image_ref *ref = user;
    AUTO(free) char *source = xasprintf("manifests/%s", str_or(ref->digest, ref->tag));
    const struct doc_opts opts = {
        .puller = puller,
        .source = source,
        .digest = str_or(ref->digest, NULL),
        .max_bytes = LIMIT_IMAGE_MANIFEST_BYTES,
    };
    AUTO(doc_done) struct doc doc = { .arena = NULL };
    struct err err = ERR_INIT;

    const int r = doc_fetch(&doc, &opts, &err);
    const struct rt_auth *accepted = puller_accepted_auth(puller);
    if (r == 0)
        (void)printf("manifest %s\naccepted %s\n", doc.digest, accepted ? accepted->username : "anonymous");
    finish_one(r < 0 ? &err : NULL);
}

static void fetch_blob(void *user)
{
    char **args = user;
    AUTO(free) char *source = xasprintf("blobs/%s", args[0]);
    const struct fetch_opts opts = {
        .puller = puller,
        .source = source,
        .sink_fd = (int)number(args[2]),
        .first_source = (size_t)first_source,
        .digest = args[0],
        .size_bytes = (int64_t)number(args[1]),
    };
    struct fetch_result result;
    struct err err = ERR_INIT;

    if (fcntl(opts.sink_fd, F_SETFL, O_NONBLOCK) < 0)
        abort();
    const int r = blob_fetch(&opts, &result, &err);
    if (r == 0)
        (void)printf("verified %s\n", opts.digest);
    if (result.next_source)
        (void)printf("next-source %zu\n", result.next_source);
    finish_one(r < 0 ? &err : NULL);
}

static void start(fiber_fn run, void *user)
{
    pending++;
    (void)fiber_start_detached(options.loop, "fetch", run, user);
}

int main(int argc, char **argv)
{
    AUTO(strv_free) char **hosts_dirs = strv_new();
    AUTO(rt_keyring_free) struct rt_keyring *keyring = rt_keyring_new();
    uint64_t memory_bytes = 64 * MIB;
    struct rt_image_ref ref;
    char **arg = argv + 1;
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    for (; arg[0] && arg[1] && str_has_prefix(arg[0], "--"); arg += 2) {
        if (str_eq(arg[0], "--hosts-dir"))
            strv_push(&hosts_dirs, arg[1]);
        else if (str_eq(arg[0], "--certs-dir"))
            options.certs_dir = arg[1];
        else if (str_eq(arg[0], "--content-dir"))
            options.content_dir = arg[1];
        else if (str_eq(arg[0], "--memory"))
            memory_bytes = number(arg[1]);
        else if (str_eq(arg[0], "--first-source"))
            first_source = number(arg[1]);
        else if (!str_eq(arg[0], "--credentials") ||
                 rt_keyring_add(keyring, RT_DOCKERCONFIGJSON, arg[1], strlen(arg[1]), NULL) < 0)
            return 2;
    }
    if (!arg[0] || rt_image_ref_parse(arg[0], &ref, NULL) < 0 || loop_new(&options.loop, NULL) < 0)
        return 2;
    const struct rt_auths auths = rt_keyring_find(keyring, arg[0]);
    options.budget = download_budget_new(memory_bytes);
    options.ref = &ref;
    options.auths = &auths;
    options.hosts_dirs = hosts_dirs;
    options.warn = print_warning;
    puller = puller_new(&options);
    if (!arg[1])
        start(fetch_manifest, &ref);
    for (arg++; argv + argc - arg >= 3; arg += 3)
        start(fetch_blob, arg);
    loop_run(options.loop);
    (void)puller_free(puller);
    worker_drain(options.loop);
    (void)download_budget_free(options.budget);
    http_system_cas_done(&system_cas);
    (void)loop_free(options.loop);
    return status;
}
