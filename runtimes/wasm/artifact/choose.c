/* SPDX-License-Identifier: Apache-2.0 */
/*
 * choose.c - the decision, in two halves: of an artifact a layer is the module, of an image a file in its root file
 * system, or in a volume that is mounted over it.
 *
 * Native containers are left to the other backends without a message, so native sidecars run in a pod of the Wasm
 * RuntimeClass. An image that declares itself WebAssembly and cannot be run is refused with the reason.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "artifact_private.h"
#include "base/cleanup.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "images/image.h"
#include "wasm/wasm.h"

#define PLUGIN "/plugin.wasm" /* of Envoy's and Istio's images: in the last layer */

struct choosing {
    const struct wasm_image *image;
    const struct wasm_ask *ask;
    struct arena *arena;
    struct entry entry;
    unsigned lookups; /* see merged_open_counted() */
};

static int refuse_compiled(const char *what, struct err *err)
{
    return err_set(err, -EOPNOTSUPP,
                   "%s is native code (ELF), not WebAssembly: precompiled code is never loaded; use the .wasm module",
                   what);
}

static int refuse_text(const char *what, struct err *err)
{
    return err_set(err, -EOPNOTSUPP, "%s is WebAssembly in its text format, which this node does not accept", what);
}

static int no_room(struct err *err)
{
    return err_set(err, -E2BIG, "the paths of the image and of its entry point are too long");
}

/* ---- by the media types ---- */

struct layers { /* by their media types */
    size_t modules;
    const struct wasm_layer *module; /* the first */
    enum media type;                 /* of the configuration, else the artifactType */
    const struct wasm_layer *spin;   /* the description of a Spin application */
};

static struct layers count_layers(const struct wasm_image *image)
{
    struct layers l = { .type = media_of(image->config_media_type) };
    if (l.type == MEDIA_OTHER)
        l.type = media_of(image->artifact_type);
    for (size_t i = 0; i < image->layers_len; i++) {
        enum media media = media_of(image->layers[i].media_type);
        if (media == MEDIA_SPIN)
            l.spin = &image->layers[i];
        if (media == MEDIA_MODULE && l.modules++ == 0)
            l.module = &image->layers[i];
    }
    return l;
}

static int check_layers(const struct wasm_image *image, const struct layers *l, struct err *err)
{
    if (l->type == MEDIA_SPIN)
        return err_set(err, -EOPNOTSUPP, "the image is a Spin application without a description");
    if (l->type == MEDIA_CNCF && image->layers_len != 1)
        return err_set(err, -EOPNOTSUPP, "a Wasm artifact must have one layer, but this one has %zu",
                       image->layers_len);
    if (l->modules > 1)
        return err_set(err, -EOPNOTSUPP,
                       "the image has %zu WebAssembly modules as layers, but does not specify which one to run",
                       l->modules);
    if (l->modules == 0 || !l->module->blob_path)
        return err_set(
            err, -EOPNOTSUPP,
            "the image is a WebAssembly artifact, but has no layer with a module: the first one is of type %s",
            image->layers_len ? str_or(image->layers[0].media_type, "(none)") : "(no layers)");
    return 0;
}

static int check_blob(const struct choosing *c, const struct wasm_layer *layer, struct err *err)
{
    AUTO(close) int fd = open(layer->blob_path, O_RDONLY | O_CLOEXEC);
    enum content content;
    if (fd < 0)
        return err_errno(err, errno, "open %s", layer->blob_path);
    int rc = content_read(fd, &content, err);
    if (rc < 0)
        return err_wrap(err, "%s", layer->blob_path);
    if (content == CONTENT_ELF)
        return refuse_compiled("the image's layer", err);
    if (content == CONTENT_TEXT && !c->ask->text_format)
        return refuse_text("the image's layer", err);
    return 0; /* the compiler, which reads all of it, reports any other fault */
}

/* Positive: the image is no artifact of WebAssembly. */
static int choose_layer(const struct choosing *c, struct wasm_choice *ret, struct err *err)
{
    const struct wasm_image *image = c->image;
    const struct layers l = count_layers(image);
    if (l.modules == 0 && l.type == MEDIA_OTHER && !l.spin)
        return 1;
    /* Spin 1 wrote the description as the image's configuration. */
    const char *spin = l.spin                                             ? l.spin->blob_path
                       : media_of(image->config_media_type) == MEDIA_SPIN ? image->config_path
                                                                          : NULL;
    if (spin) {
        *ret = (struct wasm_choice){ .wasm = true, .spin = spin };
        return 0;
    }
    int rc = check_layers(image, &l, err);
    if (rc == 0)
        rc = check_blob(c, l.module, err);
    if (rc < 0)
        return rc;
    const char *identity = l.module->digest ? l.module->digest : arena_printf(c->arena, "%s:layer", image->id);
    if (!identity)
        return no_room(err);
    *ret = (struct wasm_choice){
        .wasm = true,
        .rootfs = image->lower_dirs.len > 0,
        .path = l.module->blob_path,
        .identity = identity,
        /* Any other argument with a '#' in it is meant for the module. */
        .function = c->entry.name != ENTRY_PLAIN || !c->entry.path[0] ? c->entry.function : NULL,
    };
    return 0;
}

/* ---- by the entry point ---- */

/* By whom the container is declared to be WebAssembly, before its file is read. */
enum declared {
    DECLARED_NOT,
    DECLARED_BY_POD,   /* which may have native containers, too */
    DECLARED_BY_IMAGE, /* only a module will do */
    DECLARED_NR,
};

/* Values of the annotations that are understood. All others belong to other runtimes. */
static const struct {
    const char *key, *value;
    bool smart;  /* only if the entry point is a module */
    bool plugin; /* may be a plugin instead */
} variants[] = {
    { WASM_POD_VARIANT, "compat", false, true },
    { WASM_POD_VARIANT, "compat-smart", true, false },
    { WASM_POD_HANDLER, "wasm", false, false },
    { WASM_POD_HANDLER, "wasm-smart", true, false },
};

static enum declared declared_by(const struct choosing *c, bool *ret_plugin)
{
    bool image = rt_platform_is_wasm(c->image->os, c->image->architecture), pod = c->ask->wanted;
    *ret_plugin = false;
    for (size_t i = 0; i < ARRAY_LEN(variants); i++) {
        const char *key = variants[i].key, *of_pod = str_eq(key, WASM_POD_VARIANT) ? c->ask->variant : c->ask->handler;
        bool by_image = str_eq(json_map_get(&c->image->annotations, key), variants[i].value);
        bool by_pod = str_eq(of_pod, variants[i].value);
        image = image || (by_image && !variants[i].smart);
        pod = pod || by_pod || by_image;
        *ret_plugin = *ret_plugin || ((by_image || by_pod) && variants[i].plugin);
    }
    return image ? DECLARED_BY_IMAGE : pod ? DECLARED_BY_POD : DECLARED_NOT;
}

enum verdict { NATIVE, RUN, TEXT, COMPILED, PROGRAM, UNKNOWN, MISSING };

/* A name that ends in .wasm or .wat stands for a module, but a native program is one under any name. */
static const unsigned char verdicts[CONTENT_NR][ENTRY_NAME_NR][DECLARED_NR] = {
    [CONTENT_ABSENT] = { [ENTRY_PLAIN] = { NATIVE, NATIVE, MISSING },
                         [ENTRY_WASM] = { NATIVE, NATIVE, MISSING },
                         [ENTRY_WAT] = { NATIVE, NATIVE, MISSING } },
    [CONTENT_OTHER] = { [ENTRY_PLAIN] = { NATIVE, NATIVE, UNKNOWN },
                        [ENTRY_WASM] = { RUN, RUN, RUN }, /* the compiler reports what is wrong with it */
                        [ENTRY_WAT] = { TEXT, TEXT, TEXT } },
    [CONTENT_MODULE] = { [ENTRY_PLAIN] = { RUN, RUN, RUN },
                         [ENTRY_WASM] = { RUN, RUN, RUN },
                         [ENTRY_WAT] = { RUN, RUN, RUN } },
    [CONTENT_TEXT] = { [ENTRY_PLAIN] = { NATIVE, NATIVE, TEXT },
                       [ENTRY_WASM] = { TEXT, TEXT, TEXT },
                       [ENTRY_WAT] = { TEXT, TEXT, TEXT } },
    [CONTENT_ELF] = { [ENTRY_PLAIN] = { NATIVE, NATIVE, PROGRAM },
                      [ENTRY_WASM] = { NATIVE, COMPILED, COMPILED },
                      [ENTRY_WAT] = { NATIVE, COMPILED, COMPILED } },
    [CONTENT_SCRIPT] = { [ENTRY_PLAIN] = { NATIVE, NATIVE, PROGRAM },
                         [ENTRY_WASM] = { NATIVE, NATIVE, PROGRAM },
                         [ENTRY_WAT] = { NATIVE, NATIVE, PROGRAM } },
};

static int refuse_image(const struct choosing *c, enum verdict verdict, struct err *err)
{
    const char *path = c->entry.path;
    switch (verdict) {
    case TEXT:
        return refuse_text(path, err);
    case COMPILED:
        return refuse_compiled(path, err);
    case PROGRAM:
        return err_set(err, -EOPNOTSUPP,
                       "the image is marked as WebAssembly, but its entry point %s is a native program", path);
    case UNKNOWN:
        return err_set(err, -EOPNOTSUPP, "the image is marked as WebAssembly, but its entry point %s is not a module",
                       path);
    default:
        if (path[0] && c->entry.given[0] != '/')
            return err_set(err, -EOPNOTSUPP,
                           "the image is marked as WebAssembly, but its entry point %s does not exist in %s%s",
                           c->entry.given, strchr(c->entry.given, '/') ? "" : "PATH or ", str_or(c->ask->cwd, "/"));
        return err_set(err, -EOPNOTSUPP, "the image is marked as WebAssembly, but its entry point%s%s does not exist",
                       path[0] ? " " : "", path);
    }
}

/* ---- where the file is ---- */

struct place {
    struct rt_strings dirs; /* laid over each other */
    const char *path;       /* in them */
    const char *volume;     /* the only one of dirs; NULL: they are the image's */
};

/* The deepest mount that path lies in; *ret_len: of its own path. */
static const struct rt_mount *mount_over(const struct wasm_ask *ask, const char *path, size_t *ret_len)
{
    const struct rt_mount *found = NULL;
    *ret_len = 0;
    for (size_t i = 0; i < ask->mounts_len; i++) {
        AUTO(free) char *folder = path_clean(ask->mounts[i].container_path);
        size_t len = strlen(folder);
        if (len > *ret_len && path_is_within(path, folder)) {
            found = &ask->mounts[i];
            *ret_len = len;
        }
    }
    return found;
}

/* False: no room. ret stays where it is: dirs may point into it. */
static bool place_of_entry(const struct choosing *c, const char *entry, struct place *ret)
{
    AUTO(free) char *path = path_clean(entry);
    size_t len;
    const struct rt_mount *mount = mount_over(c->ask, path, &len);
    *ret = (struct place){ .dirs = c->image->lower_dirs, .path = entry };
    if (!mount)
        return true;
    const char *source = mount->host_path, *name = strrchr(source, '/');
    bool itself = !path[len]; /* a single file is mounted: it is looked for in its folder */
    ret->volume = itself ? arena_printf(c->arena, "%.*s/", (int)(name - source), source) : source;
    ret->path = arena_strdup(c->arena, itself ? name : path + len);
    ret->dirs = (struct rt_strings){ &ret->volume, 1 };
    return ret->volume && ret->path;
}

static int read_file_of(struct choosing *c, const struct place *place, struct merged_file *ret,
                        enum content *ret_content, struct err *err)
{
    int rc = merged_open_counted(&place->dirs, place->path, &c->lookups, c->arena, ret, err);
    *ret_content = CONTENT_ABSENT;
    if (rc != 0)
        return rc < 0 ? rc : 0;
    rc = content_read(ret->fd, ret_content, err);
    (void)close(ret->fd);
    return rc < 0 ? err_wrap(err, "%s", ret->path) : 0;
}

/* A container that is not declared as WebAssembly costs no search of PATH for its program, and no access to a volume.
 * *ret_content is not changed if no file is found. */
static int find_entry_point(struct choosing *c, bool declared, struct place *ret_place, struct merged_file *ret_file,
                            enum content *ret_content, struct err *err)
{
    if (!c->entry.path[0] || (c->entry.bare && !declared))
        return 0;
    AUTO(strv_free) char **paths = wasm_entry_paths(c->entry.given, str_or(c->ask->cwd, "/"), c->ask->search_path);
    for (char **each = paths; *each; each++) {
        const char *path = arena_strdup(c->arena, *each);
        enum content content;
        if (!path || !place_of_entry(c, path, ret_place))
            return no_room(err);
        if (ret_place->volume && !declared)
            continue;
        int rc = read_file_of(c, ret_place, ret_file, &content, err);
        if (rc < 0)
            return rc;
        if (content != CONTENT_ABSENT) {
            c->entry.path = path;
            *ret_content = content;
            break;
        }
    }
    return 0;
}

static const char *file_identity(const struct wasm_image *image, const struct merged_file *file, struct arena *arena)
{
    return arena_printf(arena, "%s:%s", image->id, file->inside);
}

int wasm_image_find(const struct wasm_image *image, const char *path, struct arena *arena, struct wasm_file *ret,
                    struct err *err)
{
    struct merged_file file;
    int rc = merged_open(&image->lower_dirs, path, arena, &file, err);
    if (rc != 0)
        return rc < 0 ? rc : err_set(err, -EINVAL, "the image has no file \"%s\"", path);
    (void)close(file.fd);
    *ret = (struct wasm_file){ file.path, file.layer, file_identity(image, &file, arena) };
    return ret->identity ? 0 : no_room(err);
}

static int take_file(const struct choosing *c, const struct place *place, const struct merged_file *file,
                     struct wasm_choice *ret, struct err *err)
{
    const char *identity = place->volume ? NULL : file_identity(c->image, file, c->arena);
    if (!place->volume && !identity)
        return no_room(err);
    *ret = (struct wasm_choice){
        .wasm = true,
        .rootfs = c->image->lower_dirs.len > 0,
        .path = place->volume ? place->path : file->path,
        .layer = place->volume ? NULL : file->layer,
        .volume = place->volume,
        .identity = identity,
        .function = c->entry.function,
    };
    return 0;
}

/* Positive: there is none. */
static int choose_plugin(struct choosing *c, struct wasm_choice *ret, struct err *err)
{
    const struct place last = { { c->image->lower_dirs.items, c->image->lower_dirs.len ? 1 : 0 }, PLUGIN, NULL };
    struct merged_file file;
    enum content content;
    int rc = read_file_of(c, &last, &file, &content, err);
    if (rc < 0)
        return rc;
    if (content == CONTENT_ABSENT)
        return 1;
    return content == CONTENT_ELF ? refuse_compiled(PLUGIN, err) : take_file(c, &last, &file, ret, err);
}

/* The manifest counts only if the container names no program. SpinKube's command is "/". */
static bool may_be_spin(const struct entry *entry, enum declared declared, enum verdict verdict)
{
    return str_eq(entry->path, "/") || str_eq(entry->path, WASM_SPIN_MANIFEST) || verdict == MISSING ||
           verdict == UNKNOWN || (!entry->path[0] && declared != DECLARED_NOT);
}

/* Returns a positive number if the image has no manifest. */
static int choose_spin_manifest(const struct choosing *c, struct wasm_choice *ret, struct err *err)
{
    struct merged_file file;
    int rc = merged_open(&c->image->lower_dirs, WASM_SPIN_MANIFEST, c->arena, &file, err);
    if (rc != 0)
        return rc;
    (void)close(file.fd);
    *ret = (struct wasm_choice){ .wasm = true, .rootfs = true, .spin_manifest = true };
    return 0;
}

static int choose_file(struct choosing *c, struct wasm_choice *ret, struct err *err)
{
    bool plugin;
    enum declared declared = declared_by(c, &plugin);
    enum content content = CONTENT_ABSENT;
    struct merged_file file = { .fd = -1 };
    struct place place = { .volume = NULL };
    if (declared != DECLARED_NOT && c->image->lower_dirs.len == 0 && c->image->layers_len > 0)
        return err_set(err, -EOPNOTSUPP,
                       "the image is an artifact without a root file system, and its layer of type %s is "
                       "not a known WebAssembly layer",
                       str_or(c->image->layers[0].media_type, "(none)"));
    int rc = find_entry_point(c, declared != DECLARED_NOT, &place, &file, &content, err);
    if (rc < 0 && declared != DECLARED_NOT)
        return rc; /* otherwise the native backend meets the same error, and reports it */
    err_clear(err);
    enum verdict verdict = verdicts[content][c->entry.name][declared];
    if (verdict == RUN || (verdict == TEXT && c->ask->text_format)) {
        rc = take_file(c, &place, &file, ret, err);
        if (rc == 0)
            ret->entry = true;
        return rc;
    }
    rc = plugin && verdict != TEXT ? choose_plugin(c, ret, err) : 1;
    if (rc > 0 && may_be_spin(&c->entry, declared, verdict))
        rc = choose_spin_manifest(c, ret, err);
    if (rc <= 0)
        return rc;
    if (verdict != NATIVE)
        return refuse_image(c, verdict, err);
    *ret = (struct wasm_choice){ .wasm = false };
    return 0;
}

int wasm_choose(const struct wasm_image *image, const struct wasm_ask *ask, struct arena *arena,
                struct wasm_choice *ret, struct err *err)
{
    struct choosing c = { image, ask, arena, { .path = "" }, 0 };
    if (!entry_of(&ask->args, arena, &c.entry))
        return no_room(err);
    int rc = choose_layer(&c, ret, err);
    return rc > 0 ? choose_file(&c, ret, err) : rc;
}

int wasm_image_of(const struct rt_image_detail *detail, struct arena *arena, struct wasm_image *ret, struct err *err)
{
    struct wasm_layer *layers = arena_alloc(arena, (detail->layers_len + 1) * sizeof(*layers));
    if (!layers)
        return no_room(err);
    for (size_t i = 0; i < detail->layers_len; i++) {
        const struct rt_image_layer *l = &detail->layers[i];
        layers[i] = (struct wasm_layer){ l->media_type, l->digest, l->lower_dir, l->blob_path };
    }
    *ret = (struct wasm_image){
        .id = detail->image.id,
        .config_media_type = detail->config_media_type,
        .config_path = detail->config_path,
        .artifact_type = detail->artifact_type,
        .os = detail->os,
        .architecture = detail->architecture,
        .annotations = detail->annotations,
        .layers = layers,
        .layers_len = detail->layers_len,
        .lower_dirs = detail->lower_dirs,
    };
    return 0;
}

/* ---- evidence ---- */

/* Recognises WebAssembly by media types, by a file's first bytes and by the name of an entry point. */

/* The rows are those of README.md. */
static const struct {
    const char *type;
    enum media media;
} media_types[] = {
    /* row 1 */
    { "application/vnd.wasm.config.v0+json", MEDIA_CNCF },
    { "application/wasm", MEDIA_MODULE },
    /* row 2 */
    { "application/vnd.wasm.config.v1+json", MEDIA_CONFIG },
    { "application/vnd.wasm.content.layer.v1+wasm", MEDIA_MODULE },
    /* row 3 */
    { "application/vnd.bytecodealliance.wasm.component.layer.v0+wasm", MEDIA_MODULE },
    /* row 4 */
    { "application/vnd.fermyon.spin.application.v1+config", MEDIA_SPIN },
    /* row 7 */
    { "application/vnd.module.wasm.config.v1+json", MEDIA_CONFIG },
    { "application/vnd.module.wasm.content.layer.v1+wasm", MEDIA_MODULE },
};

enum media media_of(const char *type)
{
    for (size_t i = 0; i < ARRAY_LEN(media_types); i++)
        if (str_eq(type, media_types[i].type))
            return media_types[i].media;
    return MEDIA_OTHER;
}

#define MAGIC(bytes) bytes, sizeof(bytes) - 1

static const struct {
    const char *bytes;
    size_t len;
    enum content content;
} magics[] = {
    { MAGIC("\0asm"), CONTENT_MODULE },
    { MAGIC("\177ELF"), CONTENT_ELF },
    { MAGIC("#!"), CONTENT_SCRIPT },
};

/* What text begins with, after white space: an expression, or a comment of either form. */
static const struct {
    const char *bytes;
    size_t len;
} texts[] = { { MAGIC("(module") }, { MAGIC("(component") }, { MAGIC("(;") }, { MAGIC(";;") } };

enum content content_of(const void *bytes, size_t len)
{
    const unsigned char *at = bytes, *end = at + len;
    for (size_t i = 0; i < ARRAY_LEN(magics); i++)
        if (len >= magics[i].len && memcmp(at, magics[i].bytes, magics[i].len) == 0)
            return magics[i].content;
    while (at < end && isspace(*at))
        at++;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        if ((size_t)(end - at) >= texts[i].len && memcmp(at, texts[i].bytes, texts[i].len) == 0)
            return CONTENT_TEXT;
    return CONTENT_OTHER;
}

int content_read(int fd, enum content *ret, struct err *err)
{
    char bytes[CONTENT_BYTES];
    size_t len = 0;
    while (len < sizeof(bytes)) {
        ssize_t n = read(fd, bytes + len, sizeof(bytes) - len);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return err_errno(err, errno, "read");
        if (n == 0)
            break;
        len += (size_t)n;
    }
    *ret = content_of(bytes, len);
    return 0;
}

bool entry_of(const struct rt_strings *args, struct arena *arena, struct entry *ret)
{
    const char *arg = args->len ? str_or(args->items[0], "") : "";
    size_t len = strcspn(arg, "#");
    const char *slash = arg[0] == '/' || len == 0 ? "" : "/";
    const char *function = arg[len] && arg[len + 1] ? arena_strdup(arena, arg + len + 1) : NULL;
    const char *path = arena_printf(arena, "%s%.*s", slash, (int)len, arg);
    if (!path || (arg[len] && arg[len + 1] && !function))
        return false;
    enum entry_name name = str_has_suffix(path, ".wasm")  ? ENTRY_WASM
                           : str_has_suffix(path, ".wat") ? ENTRY_WAT
                                                          : ENTRY_PLAIN;
    *ret = (struct entry){
        .given = path + strlen(slash),
        .path = path,
        .function = function,
        .name = name,
        .bare = name == ENTRY_PLAIN && !memchr(arg, '/', len),
    };
    return true;
}
