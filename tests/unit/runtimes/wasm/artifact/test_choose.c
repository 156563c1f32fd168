/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "images/image.h"
#include "tree.h"
#include "wasm/artifact.h"

#define IMAGE        "application/vnd.oci.image.config.v1+json"
#define DOCKER       "application/vnd.docker.container.image.v1+json"
#define CNCF         "application/vnd.wasm.config.v0+json"
#define OLD          "application/vnd.wasm.config.v1+json"
#define SOLO         "application/vnd.module.wasm.config.v1+json"
#define EMPTY        "application/vnd.oci.empty.v1+json"
#define SPIN         "application/vnd.fermyon.spin.application.v1+config"
#define WASM         "application/wasm"
#define CONTENT      "application/vnd.wasm.content.layer.v1+wasm"
#define RUNWASI      "application/vnd.bytecodealliance.wasm.component.layer.v0+wasm"
#define MODULE_LAYER "application/vnd.module.wasm.content.layer.v1+wasm"
#define TAR          "application/vnd.oci.image.layer.v1.tar+gzip"
#define HANDLER      "run.oci.handler"
#define VARIANT      "module.wasm.image/variant"

/* l0 and l1 are an image with programs of all kinds; l2 brings a plugin; v and w are volumes. */
static void make_files(void)
{
    tree_file("module", MODULE);
    tree_file("component", COMPONENT);
    tree_file("elf", ELF);
    tree_file("text", "(module)");
    tree_file("junk", "neither");
    tree_file("l1/app.wasm", MODULE);
    tree_file("l1/app.wat", "(module)");
    tree_file("l1/commented.wat", "\n                                                                     (module)");
    tree_file("l1/text.wasm", "(component)");
    tree_file("l1/notes", "(module is not always wasm)");
    tree_file("l1/junk.wasm", "neither");
    tree_file("l1/junk", "neither");
    tree_file("l1/elf.wasm", ELF);
    tree_file("l1/bin/sh", ELF);
    tree_file("l1/bin/hello", COMPONENT);
    tree_file("l1/start.sh", "#!/bin/sh\n");
    tree_file("l1/start.wasm", "#!/bin/wasmtime\n");
    tree_file("l1/gone.wasm", MODULE);
    tree_file("l1/plugin.wasm", MODULE); /* in the last layer but one: no plugin */
    tree_file("l0/linked", "");
    tree_add("l0/gone.wasm !", "", 0);
    tree_add("l0/current -> app.wasm", "", 0);
    tree_file("l2/plugin.wasm", MODULE);
    tree_file("l3/plugin.wasm", ELF);
    tree_file("l3/spin.toml", "");
    tree_file("l3/main.wasm", MODULE);
    tree_file("l3/server", ELF);
    tree_file("l1/v/hidden.wasm", MODULE);
    tree_file("v/app.wasm", COMPONENT);
    tree_file("v/elf.wasm", ELF);
    tree_file("v/deep/app.wasm", ELF);
    tree_add("v/current -> /app.wasm", "", 0);
    tree_add("v/out.wasm -> ../module", "", 0);
    tree_file("w/app.wasm", MODULE);
}
ALL_FACTS(make_files, NULL);

struct one {
    const char *name, *config, *layers[3], *blob; /* blob: of all layers that are none of TAR */
    const char *arg;                              /* NULL: none */
    const char *wasm;                             /* what the path ends with; NULL: native, or refused with: */
    const char *why;
    const char *artifact_type, *platform, *annotation, *of_image; /* "wasi/wasm"; a key; its value in the manifest */
    const char *of_pod;                                           /* its value in the pod */
    const char *function, *cwd, *path;
    const char *volume; /* what the folder ends with that it is taken from; NULL: none */
    size_t dirs, first; /* how many of l0 …, and from which on */
    bool wanted, text, rootfs;
};

static const struct one artifacts[] = {
    /* row 1 */
    { "a CNCF artifact", CNCF, GROUP(WASM), "component", NULL, .wasm = "/component" },
    { "a CNCF artifact of a core module", CNCF, GROUP(WASM), "module", NULL, .wasm = "/module" },
    { "its arguments are its own", CNCF, GROUP(WASM), "component", "--verbose", .wasm = "/component" },
    { "its entry point names a function", CNCF, GROUP(WASM), "component", "#f", .wasm = "/component", .function = "f" },
    { "or names a module, too", CNCF, GROUP(WASM), "component", "x.wasm#f", .wasm = "/component", .function = "f" },
    { "any other '#' is its own", CNCF, GROUP(WASM), "component", "http://a/#f", .wasm = "/component" },
    { "two layers in a CNCF artifact", CNCF, GROUP(WASM, WASM), "component", .why = "one layer, but this one has 2" },
    { "a second layer of another type", CNCF, GROUP(WASM, "text/plain"), "component", .why = "this one has 2" },
    { "no layer", CNCF, GROUP(NULL), NULL, .why = "this one has 0" },
    { "a layer of another type", CNCF, GROUP("text/plain"), "component",
      .why = "has no layer with a module: the first one is "
             "of type text/plain" },
    { "code that was compiled elsewhere", CNCF, GROUP(WASM), "elf", .why = "the image's layer is native code (ELF)" },
    { "text that is not allowed", CNCF, GROUP(WASM), "text",
      .why = "in its text format, which this node does not accept" },
    { "text that is allowed", CNCF, GROUP(WASM), "text", .text = true, .wasm = "/text" },
    { "rubbish is the compiler's to refuse", CNCF, GROUP(WASM), "junk", .wasm = "/junk" },
    { "a type of configuration with an artifactType", EMPTY, GROUP(WASM), "module", .artifact_type = CNCF,
      .wasm = "/module" },
    { "an empty configuration", EMPTY, GROUP(WASM), "module", .wasm = "/module" },
    { "a configuration without a type", NULL, GROUP(WASM), "module", .wasm = "/module" },
    /* row 2 */
    { "Krustlet's artifact", OLD, GROUP(CONTENT), "module", .wasm = "/module" },
    { "with a layer of the newer type", OLD, GROUP(WASM), "module", .wasm = "/module" },
    { "with something beside it", OLD, GROUP(CONTENT, "text/plain"), "module", .wasm = "/module" },
    { "with several modules", OLD, GROUP(CONTENT, CONTENT), "module", .why = "has 2 WebAssembly modules as layers" },
    { "without a layer", OLD, GROUP(NULL), NULL, .why = "the first one is of type (no layers)" },
    /* row 3 */
    { "runwasi's image", IMAGE, GROUP(RUNWASI), "module", "#f", .platform = "wasi/wasm", .wasm = "/module",
      .function = "f" },
    { "beside other layers", IMAGE, GROUP(TAR, RUNWASI), "module", "/bin/sh", .dirs = 2, .rootfs = true,
      .wasm = "/module" },
    /* row 4 */
    { "an older Spin application", SPIN, GROUP(CONTENT), "module", .why = "without a description" },
    { "one by its artifactType", EMPTY, GROUP(CONTENT), "module", .artifact_type = SPIN,
      .why = "without a description" },
    /* row 7 */
    { "an artifact of wasmCloud", SOLO, GROUP(MODULE_LAYER), "component", .wasm = "/component" },
    { "a layer's type as artifactType", EMPTY, GROUP(MODULE_LAYER), "module", .artifact_type = MODULE_LAYER,
      .wasm = "/module" },
    { "with an image's configuration", IMAGE, GROUP(MODULE_LAYER), "module", .wasm = "/module" },
    /* others */
    { "another artifact is not ours", "application/vnd.cncf.helm.config.v1+json", GROUP("text/plain"), "junk",
      .wasm = NULL },
    { "unless the pod says so", EMPTY, GROUP("text/plain"), "module", .wanted = true,
      .why = "type text/plain is not a known" },
};

static const struct one images[] = {
    /* row 5 */
    { "a module by its name", IMAGE, GROUP(TAR), NULL, "/app.wasm", .wasm = "/l1/app.wasm" },
    { "a name without a slash", DOCKER, GROUP(TAR), NULL, "app.wasm", .wasm = "/l1/app.wasm" },
    { "a module by its first bytes", IMAGE, GROUP(TAR), NULL, "/bin/hello", .wasm = "/l1/bin/hello" },
    { "taken from the root", IMAGE, GROUP(TAR), NULL, "bin/hello", .wasm = "/l1/bin/hello" },
    { "through a link", IMAGE, GROUP(TAR), NULL, "/current", .wasm = "/l1/app.wasm" },
    { "with a function", IMAGE, GROUP(TAR), NULL, "/app.wasm#f", .wasm = "/l1/app.wasm", .function = "f" },
    { "a module under another name", IMAGE, GROUP(TAR), NULL, "/bin/hello#f", .wasm = "/l1/bin/hello",
      .function = "f" },
    { "of a Wasm platform", IMAGE, GROUP(TAR), NULL, "/app.wasm", .platform = "wasi/wasm", .wasm = "/l1/app.wasm" },
    { "of another Wasm platform", IMAGE, GROUP(TAR), NULL, "/app.wasm", .platform = "wasip1/wasm",
      .wasm = "/l1/app.wasm" },
    { "rubbish with the name", IMAGE, GROUP(TAR), NULL, "/junk.wasm", .wasm = "/l1/junk.wasm" },
    { "a text", IMAGE, GROUP(TAR), NULL, "/app.wat", .why = "/app.wat is WebAssembly in its text format" },
    { "a text that is allowed", IMAGE, GROUP(TAR), NULL, "/app.wat", .text = true, .wasm = "/l1/app.wat" },
    { "a text by its name alone", IMAGE, GROUP(TAR), NULL, "/commented.wat", .why = "in its text format" },
    { "a text with the name of a module", IMAGE, GROUP(TAR), NULL, "/text.wasm", .why = "in its text format" },
    { "no text without a name or a word", IMAGE, GROUP(TAR), NULL, "/notes", .wasm = NULL },
    /* native ones, also in a pod of the Wasm RuntimeClass */
    { "a native program", IMAGE, GROUP(TAR), NULL, "/bin/sh", .wasm = NULL },
    { "in a pod of ours", IMAGE, GROUP(TAR), NULL, "/bin/sh", .wanted = true },
    { "a script", IMAGE, GROUP(TAR), NULL, "/start.sh", .wanted = true },
    { "a script with the name of a module", IMAGE, GROUP(TAR), NULL, "/start.wasm", .wanted = true },
    { "a name that PATH finds", IMAGE, GROUP(TAR), NULL, "hello", .wanted = true },
    { "what is not there", IMAGE, GROUP(TAR), NULL, "/nope", .wanted = true },
    { "a module that is not there", IMAGE, GROUP(TAR), NULL, "/nope.wasm", .wanted = true },
    { "a module that an upper layer removed", IMAGE, GROUP(TAR), NULL, "/gone.wasm", .wanted = true },
    { "a file of neither kind", IMAGE, GROUP(TAR), NULL, "/junk", .wanted = true },
    { "nothing to run", IMAGE, GROUP(TAR), NULL, NULL, .wanted = true },
    { "a native program with the name of a module", IMAGE, GROUP(TAR), NULL, "/elf.wasm", .wasm = NULL },
    { "which a pod of ours does not take", IMAGE, GROUP(TAR), NULL, "/elf.wasm", .wanted = true,
      .why = "/elf.wasm is native code" },
    { "a function of a native program", IMAGE, GROUP(TAR), NULL, "/bin/sh#f", .wanted = true },
    { "an image without layers", IMAGE, GROUP(NULL), NULL, "/app.wasm", .wanted = true },
    /* what an image says of itself must be true */
    { "a Wasm platform with a native program", IMAGE, GROUP(TAR), NULL, "/bin/sh", .platform = "wasi/wasm",
      .why = "its entry point /bin/sh is a native program" },
    { "a Wasm platform without a program", IMAGE, GROUP(TAR), NULL, "/nope", .platform = "wasip2/wasm",
      .why = "its entry point /nope does not exist" },
    { "a Wasm platform with nothing to run", IMAGE, GROUP(TAR), NULL, NULL, .platform = "wasi/wasm32",
      .why = "its entry point does not exist" },
    { "a Wasm platform with another file", IMAGE, GROUP(TAR), NULL, "/junk", .platform = "wasi/wasm",
      .why = "its entry point /junk is not" },
    { "a Wasm platform and a bare name", IMAGE, GROUP(TAR), NULL, "current", .platform = "wasi/wasm",
      .wasm = "/l1/app.wasm" },
    { "a Wasm platform and a text", IMAGE, GROUP(TAR), NULL, "/notes", .platform = "wasi/wasm", .text = true,
      .wasm = "/l1/notes" },
    { "a Wasm platform and compiled code", IMAGE, GROUP(TAR), NULL, "/elf.wasm", .platform = "wasi/wasm",
      .why = "native code (ELF)" },
    /* row 6 */
    { "compat in the manifest", IMAGE, GROUP(TAR), NULL, "/app.wasm", .annotation = VARIANT, .of_image = "compat",
      .wasm = "/l1/app.wasm" },
    { "compat in the manifest, native program", IMAGE, GROUP(TAR), NULL, "/bin/sh", .annotation = VARIANT,
      .of_image = "compat", .why = "is a native program" },
    { "compat of the pod, native container", IMAGE, GROUP(TAR), NULL, "/bin/sh", .annotation = VARIANT,
      .of_pod = "compat" },
    { "compat-smart in the manifest", IMAGE, GROUP(TAR), NULL, "/bin/sh", .annotation = VARIANT,
      .of_image = "compat-smart" },
    { "compat-smart with a module", IMAGE, GROUP(TAR), NULL, "/bin/hello", .annotation = VARIANT,
      .of_pod = "compat-smart", .wasm = "/l1/bin/hello" },
    { "crun's word in the pod", IMAGE, GROUP(TAR), NULL, "/elf.wasm", .annotation = HANDLER, .of_pod = "wasm",
      .why = "native code" },
    { "crun's smart word in the pod", IMAGE, GROUP(TAR), NULL, "/bin/sh", .annotation = HANDLER,
      .of_pod = "wasm-smart" },
    { "crun's word in the manifest", IMAGE, GROUP(TAR), NULL, "/bin/sh", .annotation = HANDLER, .of_image = "wasm",
      .why = "is a native program" },
    { "other words are for others", IMAGE, GROUP(TAR), NULL, "/elf.wasm", .annotation = HANDLER, .of_pod = "krun" },
    { "a plugin", IMAGE, GROUP(TAR), NULL, NULL, .annotation = VARIANT, .of_image = "compat", .dirs = 1, .first = 2,
      .wasm = "/l2/plugin.wasm" },
    { "a plugin by the pod's word", IMAGE, GROUP(TAR), NULL, "/bin/nope", .annotation = VARIANT, .of_pod = "compat",
      .dirs = 1, .first = 2, .wasm = "/l2/plugin.wasm" },
    { "a plugin that nobody speaks of", IMAGE, GROUP(TAR), NULL, NULL, .wanted = true, .dirs = 1, .first = 2 },
    { "a plugin that is native", IMAGE, GROUP(TAR), NULL, NULL, .annotation = VARIANT, .of_image = "compat", .dirs = 1,
      .first = 3, .why = "/plugin.wasm is native code" },
    { "no plugin in the last layer", IMAGE, GROUP(TAR), NULL, NULL, .annotation = VARIANT, .of_image = "compat",
      .why = "its entry point does not exist" },
    /* in a volume, if the pod asks for WebAssembly */
    { "a module in a volume", IMAGE, GROUP(TAR), NULL, "/v/app.wasm", .wanted = true, .volume = "/v",
      .wasm = "/app.wasm" },
    { "in the deepest", IMAGE, GROUP(TAR), NULL, "/x/../v//deep/app.wasm#f", .wanted = true, .volume = "/w",
      .wasm = "/app.wasm", .function = "f" },
    { "by its first bytes, through a link", IMAGE, GROUP(TAR), NULL, "/v/current", .wanted = true, .volume = "/v",
      .wasm = "/current" },
    { "a file that is mounted itself", IMAGE, GROUP(TAR), NULL, "/one.wasm", .wanted = true, .volume = "/w/",
      .wasm = "/app.wasm" },
    { "no link leads out of it", IMAGE, GROUP(TAR), NULL, "/v/out.wasm", .wanted = true },
    { "it hides what the image has there", IMAGE, GROUP(TAR), NULL, "/v/hidden.wasm", .wanted = true },
    { "native code in a volume", IMAGE, GROUP(TAR), NULL, "/v/elf.wasm", .wanted = true,
      .why = "/v/elf.wasm is native code" },
    { "a volume of a pod that does not ask", IMAGE, GROUP(TAR), NULL, "/v/app.wasm", .wasm = NULL },
};

/* ---- asking ---- */

struct made { /* what a case is made of */
    struct wasm_image image;
    struct wasm_ask ask;
    struct wasm_layer layers[3];
    struct json_pair annotation;
    struct rt_mount mounts[3];
    char os[16], blob[128], sources[3][128];
};

static void make_mounts(struct made *m)
{
    static const char *const mounts[][2] = { { "/v/", "v" }, { "/v/deep", "w" }, { "one.wasm", "w/app.wasm" } };
    for (size_t i = 0; i < ARRAY_LEN(mounts); i++) {
        (void)snprintf(m->sources[i], sizeof(m->sources[i]), "%s/%s", fact_folder(), mounts[i][1]);
        m->mounts[i] = (struct rt_mount){ .container_path = mounts[i][0], .host_path = m->sources[i] };
    }
}

static void make_image(const struct one *c, bool tars, struct made *m)
{
    size_t n = 0, dirs = c->dirs ? c->dirs : 2;
    const char *slash = c->platform ? strchr(c->platform, '/') : NULL;
    const struct rt_strings all = tree_layers(4);
    *m = (struct made){ .annotation = { c->annotation, c->of_image } };
    (void)snprintf(m->blob, sizeof(m->blob), "%s/%s", fact_folder(), str_or(c->blob, ""));
    for (; n < ARRAY_LEN(c->layers) && c->layers[n]; n++) {
        m->layers[n] = (struct wasm_layer){ .media_type = c->layers[n], .digest = "sha256:layer" };
        if (str_eq(c->layers[n], TAR))
            m->layers[n].lower_dir = all.items[0];
        else
            m->layers[n].blob_path = m->blob;
    }
    if (slash)
        (void)snprintf(m->os, sizeof(m->os), "%.*s", (int)(slash - c->platform), c->platform);
    m->image = (struct wasm_image){
        .id = "sha256:image",
        .config_media_type = c->config,
        .artifact_type = c->artifact_type,
        .os = slash ? m->os : "linux",
        .architecture = slash ? slash + 1 : "amd64",
        .annotations = { &m->annotation, c->of_image ? 1 : 0 },
        .layers = m->layers,
        .layers_len = n,
        .lower_dirs = { all.items + c->first, (tars && n) || c->dirs ? dirs : 0 },
    };
    m->ask = (struct wasm_ask){
        .wanted = c->wanted,
        .variant = str_eq(c->annotation, VARIANT) ? c->of_pod : NULL,
        .handler = str_eq(c->annotation, HANDLER) ? c->of_pod : NULL,
        .args = { &c->arg, c->arg ? 1 : 0 },
        .cwd = c->cwd,
        .search_path = c->path,
        .text_format = c->text,
        .mounts = m->mounts,
        .mounts_len = ARRAY_LEN(m->mounts),
    };
    make_mounts(m);
}

static void expect(const struct one *c, const struct wasm_choice *got, bool rootfs)
{
    if (got->wasm != (c->wasm != NULL))
        fail_msg("%s: %s", c->name, got->wasm ? got->path : "native");
    if (!c->wasm)
        return;
    if (got->path[0] != '/' || !str_has_suffix(got->path, c->wasm))
        fail_msg("%s: %s", c->name, got->path);
    if (!got->volume != !c->volume || (c->volume && !str_has_suffix(got->volume, c->volume)))
        fail_msg("%s: in volume %s", c->name, str_or(got->volume, "(none)"));
    if (!str_eq(got->function, c->function))
        fail_msg("%s: function %s", c->name, str_or(got->function, "(none)"));
    if (got->rootfs != rootfs)
        fail_msg("%s: the root file system is its \"/\": %d", c->name, got->rootfs);
}

static void choose(const struct one *c, bool tars)
{
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    struct wasm_choice got = { .wasm = false };
    struct err err = ERR_INIT;
    struct made m;
    make_image(c, tars, &m);
    int rc = wasm_choose(&m.image, &m.ask, arena, &got, &err);
    if (rc != (c->why ? -EOPNOTSUPP : 0))
        fail_msg("%s: %d, %s", c->name, rc, rc < 0 ? err.msg : "");
    if (rc == 0)
        expect(c, &got, tars || c->rootfs);
    else if (!strstr(err.msg, c->why))
        fail_msg("%s: '%s' does not say '%s'", c->name, err.msg, c->why);
}

FACT(the_module_of_an_artifact_is_a_layer)
{
    for (size_t i = 0; i < ARRAY_LEN(artifacts); i++)
        choose(&artifacts[i], false);
}

FACT(of_a_spin_application_the_description_is_found)
{
    static const struct one c = { "a Spin application", IMAGE, GROUP(CONTENT, SPIN, CONTENT), "description",
                                  .platform = "wasip1/wasm" };
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    struct wasm_choice got;
    struct made m;
    make_image(&c, false, &m);
    assert_int_equal(wasm_choose(&m.image, &m.ask, arena, &got, NULL), 0);
    assert_true(got.wasm && str_has_suffix(got.spin, "/description"));
    assert_null(got.path);
}

FACT(a_spin_manifest_counts_only_if_the_container_names_no_program)
{
    static const struct {
        const char *arg, *platform;
        bool wanted, manifest;
    } cases[] = {
        { "/", NULL, true, true },           { NULL, NULL, true, true },
        { "/spin.toml", NULL, false, true }, { "/missing", "wasi/wasm", false, true },
        { NULL, NULL, false, false },        { "/server", NULL, true, false },
        { "spin", NULL, true, false },       { "/main.wasm", "wasi/wasm", true, false },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct one c = { "an image",
                               IMAGE,
                               GROUP(TAR),
                               .arg = cases[i].arg,
                               .platform = cases[i].platform,
                               .wanted = cases[i].wanted,
                               .dirs = 1,
                               .first = 3 };
        AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
        struct wasm_choice got;
        struct made m;
        make_image(&c, true, &m);
        assert_int_equal(wasm_choose(&m.image, &m.ask, arena, &got, NULL), 0);
        if (got.spin_manifest != cases[i].manifest)
            fail_msg("case %zu", i);
    }
}

FACT(the_module_of_an_image_is_its_entry_point)
{
    for (size_t i = 0; i < ARRAY_LEN(images); i++)
        choose(&images[i], true);
}

FACT(identities_are_permanent)
{
    static const struct {
        const struct one *one;
        const char *identity;
    } cases[] = {
        { &artifacts[0], "sha256:layer" },
        { &images[0], "sha256:image:/app.wasm" },
        { &images[4], "sha256:image:/app.wasm" }, /* through a link: the same file, compiled once */
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
        struct wasm_choice got;
        struct made m;
        make_image(cases[i].one, i > 0, &m);
        assert_int_equal(wasm_choose(&m.image, &m.ask, arena, &got, NULL), 0);
        assert_string_equal(got.identity, cases[i].identity);
    }
}

FACT(a_relative_entry_point_is_found_as_in_runwasi)
{
    static const struct one cases[] = {
        { "in the working directory", .arg = "./hello", .cwd = "/bin", .wasm = "/bin/hello" },
        { "above it", .arg = "../bin/hello", .cwd = "/bin/", .wasm = "/bin/hello" },
        { "a bare name there", .arg = "hello", .cwd = "/bin", .wanted = true, .wasm = "/bin/hello" },
        { "in PATH", .arg = "hello#f", .path = "/junk::/bin", .wanted = true, .wasm = "/bin/hello", .function = "f" },
        { "PATH comes first", .arg = "app.wasm", .path = "deep", .cwd = "/v", .wanted = true, .wasm = "/app.wasm",
          .volume = "/w" },
        { "a volume as the directory", .arg = "./app.wasm", .cwd = "/v", .wanted = true, .wasm = "/app.wasm",
          .volume = "/v" },
        { "the root comes last", .arg = "app.wasm", .cwd = "/bin", .wasm = "/l1/app.wasm" },
        { "a native sidecar", .arg = "sh", .path = "/bin", .wanted = true },
        { "no search for a native container", .arg = "hello", .path = "/bin" },
        { "no search with a slash", .arg = "./hello", .path = "/bin", .cwd = "/a", .platform = "wasi/wasm",
          .why = "./hello does not exist in /a" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct one one = cases[i];
        one.layers[0] = TAR;
        choose(&one, true);
    }
}

FACT(an_unreadable_image_is_an_error_only_for_wasm)
{
    static const char *const nowhere = "/nowhere";
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    struct one one = { "lost", IMAGE, GROUP(TAR), NULL, "/bin/sh", .wanted = true };
    struct wasm_choice got = { .wasm = true };
    struct err err = ERR_INIT;
    struct made m;
    make_image(&one, true, &m);
    m.image.lower_dirs = (struct rt_strings){ &nowhere, 1 };
    assert_int_equal(wasm_choose(&m.image, &m.ask, arena, &got, &err), -ENOENT);
    m.ask.wanted = false;
    assert_int_equal(wasm_choose(&m.image, &m.ask, arena, &got, &err), 0);
    assert_false(got.wasm);
    make_image(&artifacts[0], false, &m);
    m.layers[0].blob_path = nowhere;
    assert_int_equal(wasm_choose(&m.image, &m.ask, arena, &got, &err), -ENOENT);
}

FACT(fields_of_the_image_store_are_copied)
{
    static const struct rt_image_layer layers[] = {
        { .media_type = TAR, .digest = "sha256:1", .lower_dir = "/l" },
        { .media_type = WASM, .digest = "sha256:2", .blob_path = "/b" },
    };
    const struct json_pair annotation = { "k", "v" };
    const char *dir = "/l";
    const struct rt_image_detail detail = {
        .image = { .id = "sha256:i", .artifact_type = "said by either" },
        .os = "wasi",
        .architecture = "wasm",
        .lower_dirs = { &dir, 1 },
        .layers = layers,
        .layers_len = 2,
        .config_media_type = IMAGE,
        .artifact_type = "said by the manifest",
        .annotations = { &annotation, 1 },
    };
    AUTO(arena_unref) struct arena *arena = arena_new(4096);
    struct wasm_image image;
    assert_int_equal(wasm_image_of(&detail, arena, &image, NULL), 0);
    assert_string_equal(image.id, "sha256:i");
    assert_string_equal(image.config_media_type, IMAGE);
    assert_string_equal(image.artifact_type, "said by the manifest");
    assert_string_equal(image.os, "wasi");
    assert_string_equal(image.architecture, "wasm");
    assert_string_equal(json_map_get(&image.annotations, "k"), "v");
    assert_int_equal(image.layers_len, 2);
    assert_string_equal(image.layers[0].lower_dir, "/l");
    assert_null(image.layers[0].blob_path);
    assert_string_equal(image.layers[1].media_type, WASM);
    assert_string_equal(image.layers[1].digest, "sha256:2");
    assert_string_equal(image.layers[1].blob_path, "/b");
    assert_string_equal(image.lower_dirs.items[0], "/l");
}
