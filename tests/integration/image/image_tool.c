/* SPDX-License-Identifier: Apache-2.0 */
/*
 * image_tool UNPACK-PROGRAM ROOT COMMAND… - image/image.h on a command line, for the tests here.
 *
 *   pull REFERENCE [-u USER:PASSWORD]… [-t IDENTITY-TOKEN] [-n TIMES] [-c|-x AFTER-MS] [-v 1]
 * several -n at once; -c cancels the first, -x closes; -a another image at the same time; -f 1 the
 * entries for WebAssembly first, -b 1 both ways at once
 * before the command: -l modules that are files, too; -m a node that runs WebAssembly; -r only reading, beside another
 * process; -w HOST in plain HTTP; -d DIR with certificates
 * also before the command: --hosts-dir DIR (repeatable), --content-dir DIR, --verifier-dir DIR, --memory BYTES, and
 * --format auto|erofs|erofs-loop|directory, whose default is $OARSMAN_TEST_LAYER_FORMAT
 * the limits: --max-bytes, --max-entries, --max-layers, --max-config, --min-free, and --timeout MS
 * -o 1 only for its files, of which nothing need be run
 *   mount IMAGE DIRECTORY [FIRST-UID]
 *   load PATH [NAME] | ls | show IMAGE | status IMAGE | rm IMAGE | wait
 *   tag IMAGE NAME | untag IMAGE | discard-partial
 *   await IMAGE: until another process has brought it; await-none IMAGE: or taken it away
 *
 * "then" separates commands that run one after the other in the same process.
 * Prints one line for each thing; ends with 1 when something has failed.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "images/image.h"

static struct loop *loop;
static struct rt_images *images;
static unsigned pending;
static int status;
static bool quiet = true;

static void report(const struct err *err)
{
    (void)printf("failed reason=%s code=%d %s\n", str_or(err->reason, "-"), err->code, err->msg);
    status = 1;
}

static void print_image(const struct rt_image *i)
{
    (void)printf("image %s size=%" PRIu64 " type=%s", i->id, i->size_bytes, str_or(i->artifact_type, "image"));
    for (size_t k = 0; k < i->repo_tags.len; k++)
        (void)printf(" tag=%s", i->repo_tags.items[k]);
    for (size_t k = 0; k < i->repo_digests.len; k++)
        (void)printf(" digest=%s", i->repo_digests.items[k]);
    (void)printf("\n");
}

static void ended(void)
{
    if (--pending == 0)
        loop_stop(loop);
}

static void on_image(void *user, const struct err *err, const void *result)
{
    (void)user;
    if (err)
        report(err);
    else if (result)
        print_image(result);
    else
        (void)printf("nothing\n");
    ended();
}

static void on_list(void *user, const struct err *err, const void *result)
{
    const struct rt_image_list *list = result;
    (void)user;
    if (err)
        report(err);
    for (size_t i = 0; !err && i < list->len; i++)
        print_image(&list->items[i]);
    ended();
}

static void on_loaded(void *user, const struct err *err, const void *result)
{
    const struct rt_loaded_list *list = result;
    (void)user;
    if (err)
        report(err);
    for (size_t i = 0; !err && i < list->len; i++) {
        print_image(&list->items[i].image);
        for (size_t k = 0; k < list->items[i].names.len; k++)
            (void)printf("loaded %s\n", list->items[i].names.items[k]);
    }
    ended();
}

static void on_removed(void *user, const struct err *err, const void *result)
{
    (void)user;
    (void)result;
    if (err)
        report(err);
    else
        (void)printf("removed\n");
    ended();
}

static void on_mounted(void *user, const struct err *err, const void *result)
{
    (void)user;
    (void)result;
    if (err && err->code)
        report(err);
    ended();
}

static void on_progress(void *user, const struct rt_pull_progress *p)
{
    (void)user;
    if (!quiet)
        (void)printf("progress %" PRIu64 "/%" PRIu64 " layers %u/%u\n", p->bytes_done, p->bytes_total, p->layers_done,
                     p->layers_total);
}

static void print_strings(const char *name, const struct rt_strings *list)
{
    for (size_t i = 0; i < list->len; i++)
        (void)printf("%s %s\n", name, list->items[i]);
}

static void show(const char *image)
{
    const struct rt_image_detail *d = rt_images_get(images, image);
    if (!d) {
        (void)printf("nothing\n");
        status = 1;
        return;
    }
    print_image(&d->image);
    (void)printf("manifest %s\nconfigtype %s\nartifacttype %s\n", str_or(d->manifest_digest, "-"),
                 str_or(d->config_media_type, "-"), str_or(d->artifact_type, "-"));
    for (size_t i = 0; i < d->annotations.len; i++)
        (void)printf("annotation %s=%s\n", d->annotations.items[i].key, d->annotations.items[i].value);
    print_strings("lower", &d->lower_dirs);
    for (size_t i = 0; i < d->layers_len; i++)
        (void)printf("layer %s %s blob=%s\n", str_or(d->layers[i].media_type, "-"), str_or(d->layers[i].digest, "-"),
                     str_or(d->layers[i].blob_path, "-"));
    print_strings("entrypoint", &d->run.entrypoint);
    print_strings("cmd", &d->run.cmd);
    print_strings("env", &d->run.env);
    (void)printf("user %s\nworkdir %s\nsignal %s\n", str_or(d->run.user, "-"), str_or(d->run.working_dir, "-"),
                 str_or(d->run.stop_signal, "-"));
}

struct cancel {
    struct loop_timer timer;
    struct rt_op *op; /* NULL: stop, so that everything is closed */
};

static void on_cancel(struct loop_timer *t)
{
    struct cancel *c = container_of(t, struct cancel, timer);
    if (c->op)
        rt_op_cancel(c->op);
    else
        loop_stop(loop);
}

static void pull(char **argv)
{
    static struct rt_auth auths[8];
    static struct cancel cancel;
    unsigned times = 1;
    int64_t cancel_ms = -1;
    bool close_all = false, both = false;
    const char *other = NULL;
    struct rt_pull_request req = { .image = argv[0], .progress = on_progress, .auths = { .items = auths } };
    for (char **arg = argv + 1; arg[0] && arg[1]; arg += 2) {
        uint64_t n = 0;
        (void)str_to_u64(arg[1], UINT32_MAX, &n);
        if (str_eq(arg[0], "-u") && strchr(arg[1], ':')) {
            char *colon = strchr(arg[1], ':');
            *colon = '\0';
            auths[req.auths.len++] = (struct rt_auth){ .username = arg[1], .password = colon + 1 };
        } else if (str_eq(arg[0], "-t")) {
            auths[req.auths.len++] = (struct rt_auth){ .identity_token = arg[1] };
        } else if (str_eq(arg[0], "-n")) {
            times = (unsigned)n;
        } else if (str_eq(arg[0], "-c") || str_eq(arg[0], "-x")) {
            cancel_ms = (int64_t)n;
            close_all = arg[0][1] == 'x';
        } else if (str_eq(arg[0], "-a")) {
            other = arg[1];
        } else if (str_eq(arg[0], "-f")) {
            req.wasm_first = true;
        } else if (str_eq(arg[0], "-o")) {
            req.for_files = true;
        } else if (str_eq(arg[0], "-b")) {
            both = true;
        } else if (str_eq(arg[0], "-v")) {
            quiet = false;
        }
    }
    struct rt_call call = { .done = on_image };
    for (pending = 0; pending < times; pending++) {
        struct rt_op *op = images->ops->pull(images, &req, &call);
        cancel.op = cancel.op ? cancel.op : op;
    }
    req.wasm_first = req.wasm_first != both;
    if (both)
        other = req.image;
    req.image = other;
    for (unsigned i = 0; other && i < times; i++, pending++)
        (void)images->ops->pull(images, &req, &call);
    if (close_all)
        cancel.op = NULL;
    if (cancel_ms >= 0) {
        loop_timer_init(&cancel.timer, loop, "cancel", on_cancel);
        loop_timer_start(&cancel.timer, cancel_ms);
    }
    loop_run(loop);
    if (cancel_ms >= 0)
        loop_timer_stop(&cancel.timer);
}

/* Asks until there is an image, or none any more: what a process with the store open sees of others. */
static struct awaited {
    struct loop_timer timer;
    const char *image;
    bool gone;
} awaited;

static void on_awaited(void *user, const struct err *err, const void *result)
{
    (void)user;
    if (err || !result == awaited.gone)
        on_image(NULL, err, result);
    else
        loop_timer_start(&awaited.timer, 5);
}

static void on_await_timer(struct loop_timer *t)
{
    struct rt_call call = { .done = on_awaited };
    (void)t;
    (void)images->ops->status(images, awaited.image, &call);
}

static int run(char **argv)
{
    const char *command = argv[0], *argument = argv[0] ? argv[1] : NULL;
    struct rt_call call = { .done = on_list };
    pending = 1;
    if (str_eq(command, "ls")) {
        (void)images->ops->list(images, &call);
    } else if (str_eq(command, "status") && argument) {
        call.done = on_image;
        (void)images->ops->status(images, argument, &call);
    } else if (str_eq(command, "rm") && argument) {
        call.done = on_removed;
        (void)images->ops->remove(images, argument, &call);
    } else if (str_eq(command, "discard-partial")) {
        call.done = on_removed;
        (void)images->ops->discard_partial(images, &call);
    } else if (str_eq(command, "load") && argument) {
        call.done = on_loaded;
        struct rt_load_request req = { .path = argument, .name = argv[2], .progress = on_progress };
        (void)rt_images_load(images, &req, &call);
    } else if (str_eq(command, "mount") && argument && argv[2]) {
        uint64_t first = 0;
        const bool mapped = argv[3] && str_to_u64(argv[3], INT32_MAX, &first) == 0;
        call.done = on_mounted;
        (void)images->ops->mount(images, argument, argv[2], &(struct rt_ids){ (uint32_t)first, mapped ? 65536 : 0 },
                                 &call);
    } else if (str_eq(command, "tag") && argument && argv[2]) {
        call.done = on_image;
        (void)rt_images_tag(images, argument, argv[2], &call);
    } else if (str_eq(command, "untag") && argument) {
        call.done = on_image;
        (void)rt_images_untag(images, argument, &call);
    } else if (str_eq(command, "pull") && argument) {
        pull(argv + 1);
        return status;
    } else if (str_eq(command, "show") && argument) {
        show(argument);
        return status;
    } else if (str_has_prefix(str_or(command, ""), "await") && argument) {
        awaited.image = argument;
        awaited.gone = str_eq(command, "await-none");
        loop_timer_init(&awaited.timer, loop, "await", on_await_timer);
        loop_timer_start(&awaited.timer, 0);
        (void)printf("waiting\n");
    } else if (str_eq(command, "wait")) {
        (void)printf("waiting\n");
        struct cancel stop = { .op = NULL };
        loop_timer_init(&stop.timer, loop, "stop", on_cancel);
        loop_timer_start(&stop.timer, 60000);
        loop_run(loop);
        return 0;
    } else {
        return 2;
    }
    loop_run(loop);
    return status;
}

static int run_all(char **argv)
{
    for (char **end = argv;; end++) {
        if (*end && !str_eq(*end, "then"))
            continue;
        const bool more = TAKE_PTR(*end) != NULL;
        const int rc = run(argv);
        if (!more || rc == 2)
            return rc;
        argv = end + 1;
    }
}

static bool set_layer_format(struct rt_images_opts *opts, const char *name)
{
    static const char *const names[] = { [RT_LAYERS_AUTO] = "auto",
                                         [RT_LAYERS_EROFS] = "erofs",
                                         [RT_LAYERS_EROFS_LOOP] = "erofs-loop",
                                         [RT_LAYERS_DIRECTORY] = "directory" };
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (str_eq(names[i], name)) {
            opts->layer_format = (enum rt_layer_format)i;
            return true;
        }
    return false;
}

/* Returns the number of arguments that the option at argv[0] takes up, or 0 if it is not valid. */
static int parse_option(char **argv, struct rt_images_opts *opts)
{
    static struct rt_platform platforms[1 + RT_PLATFORMS_WASM_NR];
    static const char *hosts_dirs[8];
    static struct rt_strings plain, hosts = { hosts_dirs, 0 };
    const char *name = argv[0], *value = argv[1];
    if (str_eq(name, "-l")) {
        opts->local_modules = true;
        return 1;
    }
    if (str_eq(name, "-r")) {
        opts->read_only = true;
        return 1;
    }
    if (str_eq(name, "-m")) {
        platforms[0] = rt_platform_native();
        memcpy(platforms + 1, rt_platforms_wasm, sizeof(rt_platforms_wasm));
        opts->platforms = platforms;
        opts->platforms_len = ARRAY_LEN(platforms);
        return 1;
    }
    if (!value)
        return 0;
    const struct {
        const char *name;
        uint64_t *value;
    } numbers[] = {
        { "--memory", &opts->pull_memory_bytes },           { "--max-bytes", &opts->limits.layer_bytes },
        { "--max-entries", &opts->limits.layer_entries },   { "--max-layers", &opts->limits.layers },
        { "--max-config", &opts->limits.config_bytes },     { "--min-free", &opts->limits.min_free_bytes },
        { "--timeout", &opts->limits.progress_timeout_ms },
    };
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
        if (str_eq(name, numbers[i].name))
            return str_to_u64(value, UINT64_MAX, numbers[i].value) == 0 ? 2 : 0;
    if (str_eq(name, "-w")) {
        plain = (struct rt_strings){ (const char *const *)&argv[1], 1 };
        opts->plain_http = &plain;
    } else if (str_eq(name, "-d")) {
        opts->certs_dir = value;
    } else if (str_eq(name, "--hosts-dir") && hosts.len < ARRAY_LEN(hosts_dirs)) {
        hosts_dirs[hosts.len++] = value;
        opts->hosts_dirs = &hosts;
    } else if (str_eq(name, "--content-dir")) {
        opts->containerd_content_dir = value;
    } else if (str_eq(name, "--verifier-dir")) {
        opts->verifier_dir = value;
    } else {
        return str_eq(name, "--format") && set_layer_format(opts, value) ? 2 : 0;
    }
    return 2;
}

int main(int argc, char **argv)
{
    struct err err = ERR_INIT;
    struct rt_images_opts opts = { .root = argc > 2 ? argv[2] : NULL, .unpack_path = argv[1] };
    bool valid = argc >= 4 && set_layer_format(&opts, str_or(getenv("OARSMAN_TEST_LAYER_FORMAT"), "directory"));
    while (valid && argv[3] && argv[3][0] == '-') {
        const int used = parse_option(argv + 3, &opts);
        valid = used > 0;
        argv += used;
    }
    if (!valid) {
        (void)fprintf(stderr, "usage: image_tool UNPACK-PROGRAM ROOT [OPTION...] COMMAND...\n");
        return 2;
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    if (loop_new(&loop, &err) < 0 || rt_images_open(loop, &opts, &images, &err) < 0) {
        report(&err);
        return 1;
    }
    int rc = run_all(argv + 3);
    images = rt_images_close(images);
    loop = loop_free(loop);
    return rc ? rc : status;
}
