/* SPDX-License-Identifier: Apache-2.0 */
/* image.c - "oarsman image": the images of this machine, by hand. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "command.h"
#include "config/config.h"
#include "credentials/credentials.h"
#include "images/image.h"
#include "node_images.h"
#include "runtime/images.h"
#include "terminal.h"

struct image_arguments {
    const char *name; /* NULL: not given */
};

struct image_command {
    const struct image_action *action;
    struct loop *loop;
    struct rt_images *images;
    struct credentials *credentials;
    char **names;     /* NULL-terminated, from the command line; the first is under way */
    const char *name; /* --name; NULL: not given */
    struct err err;
    struct rt_pull_progress last; /* of the name under way */
    int64_t begun_ms;
};

/* A row of the table of actions. */
struct image_action {
    const char *name;
    bool takes_names, each; /* each: runs once for every name */
    void (*begin)(struct image_command *c);
    void (*print)(struct image_command *c, const void *result);
};

static void image_begin(struct image_command *c)
{
    c->begun_ms = clock_boot_ms();
    c->action->begin(c);
}

static void image_fail(struct image_command *c, const struct err *err)
{
    terminal_clear();
    err_copy(&c->err, err);
    loop_stop(c->loop);
}

static void image_on_progress(void *user, const struct rt_pull_progress *p)
{
    struct image_command *c = user;

    terminal_on_pull(NULL, *c->names, p);
    c->last = *p;
}

static void image_on_done(void *user, const struct err *err, const void *result)
{
    struct image_command *c = user;
    AUTO(buf_done) struct buf text = BUF_TEXT;

    if (err) {
        image_fail(c, err);
        return;
    }
    terminal_on_pull(NULL, *c->names, NULL);
    if (c->last.bytes_done && isatty(STDERR_FILENO)) {
        terminal_print_bytes(c->last.bytes_done, &text);
        (void)fprintf(stderr, "%s: %s in %.1f s\n", *c->names, buf_str(&text),
                      (double)(clock_boot_ms() - c->begun_ms) / 1e3);
    }
    c->last = (struct rt_pull_progress){ .bytes_done = 0 };
    if (c->action->print)
        c->action->print(c, result);
    if (c->action->each && *++c->names)
        image_begin(c);
    else
        loop_stop(c->loop);
}

/* ---- the actions ---- */

static void image_on_credentials(void *user, const struct err *err, const struct rt_auths *auths)
{
    struct image_command *c = user;
    const struct rt_pull_request request = {
        .image = *c->names, .auths = *auths, .for_files = true, .progress = image_on_progress
    };

    (void)err; /* without secrets, none can be unreadable */
    (void)c->images->ops->pull(c->images, &request, &(struct rt_call){ .done = image_on_done, .user = c });
}

static void image_pull(struct image_command *c)
{
    static const struct k8s_pod nobody;

    (void)credentials_find(c->credentials, &nobody, *c->names, NULL, image_on_credentials, c);
}

static void print_pulled(struct image_command *c, const void *result)
{
    (void)c;
    (void)puts(((const struct rt_image *)result)->id);
}

/* "-" reads a pipe; an archive cannot be typed. */
static void image_load(struct image_command *c)
{
    bool piped = str_eq(*c->names, "-");
    const struct rt_load_request request = { .path = piped ? "/dev/stdin" : *c->names,
                                             .name = c->name,
                                             .progress = image_on_progress };
    struct err err = ERR_INIT;

    if (piped && isatty(STDIN_FILENO)) {
        err_set(&err, -EINVAL,
                "-: standard input is a terminal: give an archive, as in \"docker save NAME | oarsman image load -\"");
        image_fail(c, &err);
    } else {
        (void)rt_images_load(c->images, &request, &(struct rt_call){ .done = image_on_done, .user = c });
    }
}

static void print_loaded(struct image_command *c, const void *result)
{
    const struct rt_loaded_list *list = result;

    (void)c;
    for (size_t i = 0; i < list->len; i++) {
        const struct rt_loaded *l = &list->items[i];
        if (l->names.len == 0) {
            (void)printf("%s\n", l->image.id);
            (void)fprintf(stderr, "the image has no name; to add one, run: oarsman image tag %.19s NAME\n",
                          l->image.id);
        }
        for (size_t k = 0; k < l->names.len; k++)
            (void)printf("%s %s\n", l->image.id, l->names.items[k]);
    }
}

static void image_remove(struct image_command *c)
{
    (void)rt_images_untag(c->images, *c->names, &(struct rt_call){ .done = image_on_done, .user = c });
}

/* result: the image, if it has other names. */
static void print_removed(struct image_command *c, const void *result)
{
    (void)printf("%s %s\n", result ? "untagged" : "removed", *c->names);
}

static void image_tag(struct image_command *c)
{
    struct err err = ERR_INIT;

    if (strv_len(c->names) == 2) {
        (void)rt_images_tag(c->images, c->names[0], c->names[1], &(struct rt_call){ .done = image_on_done, .user = c });
        return;
    }
    err_set(&err, -EINVAL, "expected IMAGE NAME");
    image_fail(c, &err);
}

static void image_list(struct image_command *c)
{
    (void)c->images->ops->list(c->images, &(struct rt_call){ .done = image_on_done, .user = c });
}

/* A line for each name of an image. */
static void print_listed(struct image_command *c, const void *result)
{
    static const char *const nameless[] = { "<none>" };
    const struct rt_image_list *list = result;

    (void)c;
    for (size_t i = 0; i < list->len; i++) {
        const struct rt_image *image = &list->items[i];
        const struct rt_strings *named = image->repo_tags.len ? &image->repo_tags : &image->repo_digests;
        const struct rt_strings names = named->len ? *named : (struct rt_strings){ nameless, 1 };
        AUTO(buf_done) struct buf size = BUF_TEXT;
        terminal_print_bytes(image->disk_bytes ? image->disk_bytes : image->size_bytes, &size);
        for (size_t k = 0; k < names.len; k++)
            (void)printf("%-60s %.19s  %s\n", names.items[k], image->id, buf_str(&size));
    }
}

static const struct image_action actions[] = {
    { "pull", true, true, image_pull, print_pulled },  { "load", true, true, image_load, print_loaded },
    { "rm", true, true, image_remove, print_removed }, { "tag", true, false, image_tag, NULL },
    { "ls", false, false, image_list, print_listed },
};

/* ---- the command ---- */

static int run_action(const struct image_action *action, const struct config *config, char **names, const char *name,
                      struct err *err)
{
    struct image_command c = { .action = action, .names = names, .name = name };
    bool reads = !action->takes_names;
    int r = loop_new(&c.loop, err);

    if (r == 0)
        r = runtime_open_images(c.loop, config, reads, &c.images, err);
    if (r == 0)
        r = credentials_new(&(struct credentials_opts){ .loop = c.loop,
                                                        .root_dir = config->root_dir,
                                                        .providers = config->image_credential_providers,
                                                        .providers_dir = config->image_credential_providers_dir },
                            &c.credentials, err);
    if (r == -ENOENT && reads) {
        err_clear(err);
        r = 0;
    } else if (r == 0) {
        image_begin(&c);
        loop_run(c.loop);
        r = c.err.code;
        err_copy(err, &c.err);
    }
    credentials_free(c.credentials);
    rt_images_close(c.images);
    loop_free(c.loop);
    return r;
}

/* names: the action and its arguments. */
static int image_act(char **names, const struct image_arguments *a, const struct config *config, struct err *err)
{
    size_t i = 0;

    while (i < ARRAY_LEN(actions) && !str_eq(*names, actions[i].name))
        i++;
    if (i == ARRAY_LEN(actions))
        return err_set(err, -EINVAL, "expected pull, load, ls, rm or tag, got \"%s\"", str_or(*names, ""));
    int r = 0;
    if (actions[i].takes_names != (names[1] != NULL))
        r = err_set(err, -EINVAL, actions[i].takes_names ? "expected NAME…" : "unexpected argument \"%s\"", names[1]);
    else if (a->name && !str_eq(*names, "load"))
        r = err_set(err, -EINVAL, "--name applies only to load");
    else if (geteuid() != 0)
        r = err_set(err, -EPERM, "must be run as root, to preserve the owners of files in layers");
    else
        r = run_action(&actions[i], config, names + 1, a->name, err);
    return r < 0 ? err_wrap(err, "%s", *names) : 0;
}

static int run_image(int argc, char **argv)
{
    AUTO(command_line_done) struct command_line line = { 0 };
    AUTO(config_done) struct config config = { 0 };
    struct image_arguments a = { .name = NULL };
    struct err err = ERR_INIT;

    config_init(&config);
    if (!command_parse(&command_image, argc, argv, &a, &line))
        return line.code;
    if (node_images_parse(&config, NODE_IMAGES_STORE, line.settings, NULL, &err) < 0)
        return command_fail("image", "%s", err.msg);
    if (image_act(line.names, &a, &config, &err) < 0)
        return command_fail("image", "%s", err.msg);
    return 0;
}

static const struct command_option image_options[] = {
    { '\0', "name", "NAME", "load: an additional name for the image in the archive",
      offsetof(struct image_arguments, name) },
    { .word = NULL },
};
static const char *const image_examples[] = { "oarsman image pull busybox:1",
                                              "docker save app:1 | oarsman image load -", NULL };

const struct command command_image = {
    .name = "image",
    .arguments = "pull|load|ls|rm|tag NAME…",
    .summary = "manage the images of this machine",
    .about = "  pull NAME…      pull images from a registry\n"
             "  load FILE…      load a docker save archive or an OCI layout (archive or directory); - is stdin\n"
             "  ls              list names, IDs and sizes on disk\n"
             "  rm NAME…        remove names; an image is removed with its last name\n"
             "  tag IMAGE NAME  add a name to an image",
    .examples = image_examples,
    .options = image_options,
    .takes_settings = true,
    .run = run_image,
};
