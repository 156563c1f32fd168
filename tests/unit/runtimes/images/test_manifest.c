/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "manifest/manifest.h"

#define HEX8(c) c c c c c c c c
#define D(c)    "\"sha256:" HEX8(c) "\""
#define A       D("aaaaaaaa")
#define B       D("bbbbbbbb")
#define C       D("cccccccc")
#define CONFIG  "{'mediaType':'application/vnd.oci.image.config.v1+json','digest':" A ",'size':10}"
#define LAYER   "{'mediaType':'application/vnd.oci.image.layer.v1.tar+gzip','digest':" B ",'size':20}"
#define ENTRY(os, arch, variant, digest) \
    "{'digest':" digest ",'platform':{'os':'" os "','architecture':'" arch "','variant':'" variant "\"}}"

static int decode(const char *text, struct arena *arena, struct image_document *ret, struct err *err)
{
    return manifest_decode(fact_json(text), strlen(text), arena, ret, err);
}

FACT(manifests_and_indexes_are_told_apart)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct image_document d;
    assert_int_equal(decode("{'schemaVersion':2,'config':" CONFIG ",'layers':[" LAYER "]}", arena, &d, NULL), 0);
    assert_false(manifest_is_index(&d));
    assert_int_equal(manifest_config_kind(d.config), MANIFEST_IMAGE);
    assert_true(manifest_is_tar_layer(&d.layers.items[0]));
    assert_int_equal(decode("{'schemaVersion':2,'manifests':[" ENTRY("linux", "amd64", "", A) "]}", arena, &d, NULL),
                     0);
    assert_true(manifest_is_index(&d));
}

FACT(no_layer_of_an_image_is_left_out_for_its_type)
{
    static const struct {
        const char *type;
        bool tar;
    } cases[] = {
        { NULL, true },
        { "", true },
        { "application/octet-stream", true },
        { "application/vnd.docker.image.rootfs.foreign.diff.tar", true },
        { "application/vnd.oci.image.layer.v1.tar+xz", true },
        { "application/vnd.example.layer.v1.diff.tar.gz", true },
        { "application/wasm", false },
        { "application/vnd.wasm.content.layer.v1+wasm", false },
        { "application/vnd.wasm.content.layer.v1+data", false },
        { "application/vnd.fermyon.spin.application.v1+config", false },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct image_descriptor layer = { .media_type = cases[i].type };
        if (manifest_is_tar_layer(&layer) != cases[i].tar)
            fail_msg("%s", cases[i].type);
    }
}

FACT(what_an_old_configuration_type_leaves_open_is_no_artifact)
{
    static const struct {
        const char *type;
        enum manifest_kind says;
    } cases[] = {
        { NULL, MANIFEST_KIND_OPEN },
        { "application/octet-stream", MANIFEST_KIND_OPEN }, /* Docker 1.10 */
        { "text/html", MANIFEST_KIND_OPEN },
        { "application/vnd.docker.container.image.v1+json", MANIFEST_IMAGE },
        { "application/vnd.cncf.helm.config.v1+json", MANIFEST_ARTIFACT },
        { "application/vnd.docker.plugin.v1+json", MANIFEST_ARTIFACT },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct image_descriptor config = { .media_type = cases[i].type };
        if (manifest_config_kind(&config) != cases[i].says)
            fail_msg("%s", cases[i].type);
    }
}

FACT(what_nobody_here_can_use_is_refused_in_words)
{
    static const struct {
        const char *config, *layer;
        bool is_image, for_files;
        const char *why; /* NULL: it can be used */
    } cases[] = {
        { "application/vnd.oci.image.config.v1+json", "application/vnd.oci.image.layer.v1.tar+gzip+encrypted", true,
          false, "is encrypted" },
        { "application/vnd.oci.image.config.v1+json", "application/octet-stream", true, false, NULL },
        { "application/vnd.cncf.helm.config.v1+json", "application/vnd.cncf.helm.chart.content.v1.tar+gzip", false,
          false, "an artifact of type application/vnd.cncf.helm.config.v1+json" },
        { "application/vnd.cncf.helm.config.v1+json", "application/vnd.cncf.helm.chart.content.v1.tar+gzip", false,
          true, NULL },
        { "application/vnd.wasm.config.v0+json", "application/wasm", false, false, NULL },
        { "application/vnd.oci.empty.v1+json", "application/wasm", false, false, NULL },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct image_descriptor config = { .media_type = cases[i].config };
        const struct image_descriptor layer = { .media_type = cases[i].layer, .digest = "sha256:1" };
        const struct image_document d = { .config = &config, .layers = { &layer, 1 } };
        struct err err = ERR_INIT;
        int rc = manifest_check_usable(&d, cases[i].is_image, cases[i].for_files, &err);
        if (cases[i].why ? rc != -EOPNOTSUPP || !strstr(err.msg, cases[i].why) : rc != 0)
            fail_msg("%s: %d %s", cases[i].layer, rc, err.msg);
    }
}

FACT(documents_that_are_none_are_refused_with_the_place)
{
    static const struct {
        const char *text, *why;
    } cases[] = {
        { "", "manifest" },
        { "null", "manifest" },
        { "[]", "manifest" },
        { "{}", "neither a manifest (no config) nor an index" },
        { "{'schemaVersion':1,'name':'x','fsLayers':[]}", "schema 1, which is not supported" },
        { "{'config':7}", "config" },
        { "{'config':" CONFIG ",'layers':[],'manifests':[" ENTRY("linux", "amd64", "", A) "]}",
          "both an index and a manifest" },
        { "{'config':{'digest':'sha256:12'}}", "config[0]: 'sha256:12' is not a digest" },
        { "{'config':{'digest':'../../etc/passwd'}}", "config[0]" },
        { "{'config':{'size':3}}", "digest" },
        { "{'config':" CONFIG ",'layers':[" LAYER ",{'digest':" B ",'size':-1}]}", "layers[1]: a size of -1 bytes" },
        { "{'config':" CONFIG ",'layers':[{'digest':" B ",'size':1.5}]}", "layers[0].size" },
        { "{'manifests':[{'digest':'md5:00'}]}", "manifests[0]" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(arena_unref) struct arena *arena = arena_new(MIB);
        struct image_document d;
        struct err err = ERR_INIT;
        if (decode(cases[i].text, arena, &d, &err) >= 0)
            fail_msg("accepted: %s", cases[i].text);
        if (!strstr(err.msg, cases[i].why))
            fail_msg("%s: '%s' does not say '%s'", cases[i].text, err.msg, cases[i].why);
    }
}

FACT(each_limit_names_its_setting)
{
    static const struct {
        struct rt_image_limits limits;
        const char *setting;
    } cases[] = {
        { { .layers = 2, .config_bytes = 9 * MIB, .layer_bytes = 70 * GIB }, NULL },
        { { .layers = 1, .config_bytes = 9 * MIB, .layer_bytes = 70 * GIB }, "images.maxLayers" },
        { { .layers = 2, .config_bytes = 8 * MIB, .layer_bytes = 70 * GIB }, "images.maxConfigSize" },
        { { .layers = 2, .config_bytes = 9 * MIB, .layer_bytes = 64 * GIB }, "images.maxLayerSize" },
    };
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct image_document d;
    assert_int_equal(decode("{'config':{'digest':" A ",'size':9437184},'layers':[" LAYER ",{'digest':" B
                            ",'size':75161927680}]}",
                            arena, &d, NULL),
                     0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = ERR_INIT;
        assert_int_equal(manifest_check_limits(&d, &cases[i].limits, &err), cases[i].setting ? -E2BIG : 0);
        assert_non_null(strstr(err.msg, str_or(cases[i].setting, "")));
    }
}

FACT(annotations_are_read)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * MIB);
    AUTO(free) char *large = xasprintf("{'config':" CONFIG ",'annotations':{'a':'%0300000d'}}", 0);
    struct image_document d;
    assert_int_equal(decode("{'config':" CONFIG ",'annotations':{'b':'2','a':null}}", arena, &d, NULL), 0);
    assert_int_equal(d.annotations.len, 2);
    assert_string_equal(json_map_get(&d.annotations, "b"), "2");
    assert_int_equal(decode(large, arena, &d, NULL), 0);
}

/* which: the first character of the digest of the entry that is taken; 0: none */
static void assert_chosen(const char *manifests, const struct rt_platform *wanted, size_t wanted_len, char which)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    AUTO(free) char *text = xasprintf("{'manifests':[%s]}", manifests);
    struct image_document d;
    const struct image_descriptor *chosen = NULL;
    assert_int_equal(decode(text, arena, &d, NULL), 0);
    int rc = manifest_choose(&d, wanted, wanted_len, &chosen, NULL);
    char got = rc == 0 ? chosen->digest[7] : 0;
    if (got != which)
        fail_msg("'%c' instead of '%c' of %s", got ? got : '-', which ? which : '-', manifests);
}

FACT(the_entry_of_the_platform_is_chosen)
{
#define AMD  ENTRY("linux", "amd64", "", A)
#define ARM7 ENTRY("linux", "arm", "v7", B)
#define ARM6 ENTRY("linux", "arm", "v6", C)
#define V8   ENTRY("linux", "arm64", "v8", B)
#define V3   ENTRY("linux", "amd64", "v3", C)
#define ATT  ENTRY("unknown", "unknown", "", C)
#define WIN  ENTRY("windows", "amd64", "", C)
#define I386 ENTRY("linux", "386", "", B)
#define BARE "{'digest':" C "}"
    static const struct {
        const char *manifests;
        struct rt_platform wanted[2];
        char chosen; /* 0: none */
    } cases[] = {
        { AMD "," ARM7, { { "linux", "amd64", NULL } }, 'a' },
        { WIN "," AMD, { { "linux", "amd64", NULL } }, 'a' },
        { ATT "," AMD, { { "linux", "amd64", NULL } }, 'a' },
        { V3 "," AMD, { { "linux", "amd64", NULL } }, 'a' },
        { V3 "," AMD, { { "linux", "amd64", "v3" } }, 'c' },
        { V3 "," AMD, { { "linux", "amd64", "v2" } }, 'a' },
        { V3, { { "linux", "amd64", NULL } }, 0 },
        { ARM6 "," ARM7, { { "linux", "arm", "v7" } }, 'b' },
        { ARM6 "," ARM7, { { "linux", "arm", "v6" } }, 'c' },
        { ARM6, { { "linux", "arm", "v7" } }, 'c' },
        { ARM7, { { "linux", "arm", "v6" } }, 0 },
        { ARM6 "," ARM7, { { "linux", "arm", NULL } }, 'b' },
        { AMD "," V8, { { "linux", "arm64", NULL } }, 'b' },
        { AMD, { { "linux", "s390x", NULL } }, 0 },
        { I386 "," AMD, { { "linux", "amd64", NULL } }, 'a' },
        { BARE "," V3 "," I386, { { "linux", "amd64", NULL } }, 'b' },
        { I386 "," ENTRY("wasip1", "wasm", "", A), { { "linux", "amd64", NULL }, { "wasip1", "wasm", NULL } }, 'a' },
        { I386, { { "linux", "arm64", NULL } }, 0 },
        { ARM6 "," ARM7, { { "linux", "arm64", NULL } }, 'b' },
        { ARM6 "," ENTRY("linux", "arm", "", A), { { "linux", "arm64", NULL } }, 'a' },
        { ARM7 "," ENTRY("linux", "arm", "v8", A), { { "linux", "arm64", NULL } }, 'a' },
        { ARM6 "," V8, { { "linux", "arm64", NULL } }, 'b' },
        { BARE, { { "linux", "amd64", NULL } }, 'c' },
        { BARE "," AMD, { { "linux", "amd64", NULL } }, 'a' },
        { AMD "," ENTRY("wasip1", "wasm", "", B), { { "wasip1", "wasm", NULL }, { "linux", "amd64", NULL } }, 'b' },
        { AMD, { { "wasip1", "wasm", NULL }, { "linux", "amd64", NULL } }, 'a' },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_chosen(cases[i].manifests, cases[i].wanted, cases[i].wanted[1].os ? 2 : 1, cases[i].chosen);
}

FACT(wasm_entries_are_taken_in_their_order)
{
#define WASI32 ENTRY("wasi", "wasm32", "", A)
#define WASI   ENTRY("wasi", "wasm", "", B)
#define P2     ENTRY("wasip2", "wasm", "", C)
#define P1     ENTRY("wasip1", "wasm", "", A)
    static const struct {
        const char *manifests;
        char chosen; /* 0: none */
    } cases[] = {
        { WASI32 "," WASI, 'b' }, { P1 "," P2, 'c' }, { P2 "," WASI32, 'a' }, { P1, 'a' }, { AMD "," P2, 'c' },
        { WIN "," BARE, 'c' },    { AMD, 0 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_chosen(cases[i].manifests, rt_platforms_wasm, RT_PLATFORMS_WASM_NR, cases[i].chosen);
}

FACT(what_there_is_instead_is_said)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct image_document d;
    const struct image_descriptor *chosen;
    struct rt_platform wanted = { "linux", "s390x", NULL };
    struct err err = ERR_INIT;
    assert_int_equal(decode("{'manifests':[" AMD "," ARM7 "]}", arena, &d, NULL), 0);
    assert_int_equal(manifest_choose(&d, &wanted, 1, &chosen, &err), -ENOENT);
    assert_string_equal(err.msg, "no match for platform in manifest: wanted linux/s390x, "
                                 "found linux/amd64, linux/arm/v7");
    assert_int_equal(manifest_choose(&d, rt_platforms_wasm, 3, &chosen, &err), -ENOENT);
    assert_non_null(strstr(err.msg, ": wanted wasi/wasm, wasi/wasm32 or wasip2/wasm, found"));
}

FACT(a_configuration_is_read)
{
    static const char text[] = "{'architecture':'amd64','os':'linux','created':'2023-11-14T22:13:20Z',"
                               "'config':{'User':'1000:2000',"
                               "'ExposedPorts':{'80/tcp':{}},'Env':['A=b'],'Entrypoint':['/"
                               "x'],'Cmd':null,'Volumes':{'/data':{}},'WorkingDir':'/"
                               "w','Labels':{'k':'v'},'StopSignal':'SIGINT','Healthcheck':{'Test':[]}},"
                               "'rootfs':{'type':'layers','diff_ids':[" A "," B "]},'history':[{'created_by':'x'}]}";
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct image_spec spec;
    assert_int_equal(manifest_decode_spec(fact_json(text), strlen(text), arena, &spec, NULL), 0);
    assert_string_equal(spec.config.user, "1000:2000");
    assert_string_equal(spec.config.volumes.items[0], "/data");
    assert_string_equal(spec.config.entrypoint.items[0], "/x");
    assert_int_equal(spec.config.cmd.len, 0);
    assert_int_equal(spec.rootfs.diff_ids.len, 2);
}

FACT(keys_match_in_any_case)
{
    static const char config[] = "{'config':{'user':'1000','User':null},'Config':{'cmd':['x'],'volumes':{'/v':{}}},"
                                 "'rootFS':{'Diff_IDs':[" A "]}}";
    static const char manifest[] = "{'SchemaVersion':2,'Config':{'Digest':" A "},'Layers':[{'DIGEST':" B "}]}";
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct image_document document;
    struct image_spec spec;
    assert_int_equal(manifest_decode_spec(fact_json(config), strlen(config), arena, &spec, NULL), 0);
    assert_string_equal(spec.config.user, "1000");
    assert_string_equal(spec.config.cmd.items[0], "x");
    assert_string_equal(spec.config.volumes.items[0], "/v");
    assert_int_equal(spec.rootfs.diff_ids.len, 1);
    assert_int_equal(manifest_decode(fact_json(manifest), strlen(manifest), arena, &document, NULL), 0);
    assert_int_equal(document.layers.len, 1);
}

FACT(diff_ids_must_go_with_the_layers)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct image_document d;
    const char *const diff_ids[] = { "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
                                     "no digest" };
    struct image_spec spec = { .rootfs = { .diff_ids = { diff_ids, 1 } } };
    assert_int_equal(decode("{'config':" CONFIG ",'layers':[" LAYER "]}", arena, &d, NULL), 0);
    assert_int_equal(manifest_check_layers(&d, &spec, NULL), 0);
    spec.rootfs.diff_ids.items = diff_ids + 1;
    assert_int_equal(manifest_check_layers(&d, &spec, NULL), -EINVAL);
    spec.rootfs.diff_ids.len = 0;
    assert_int_equal(manifest_check_layers(&d, &spec, NULL), -EINVAL);
}

FACT(diff_ids_may_count_only_what_is_an_archive)
{
#define MODULE "{'mediaType':'application/wasm','digest':" C ",'size':1}"
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct image_document d;
    static const char *const diff_ids[] = {
        "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
        "sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb",
        "sha256:cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc",
    };
    struct image_spec spec = { .rootfs = { .diff_ids = { diff_ids, 3 } } };
    assert_int_equal(decode("{'config':" CONFIG ",'layers':[" MODULE "," LAYER "," LAYER "]}", arena, &d, NULL), 0);
    assert_false(manifest_only_tar_layers(&d));
    assert_int_equal(manifest_check_layers(&d, &spec, NULL), 0);
    assert_string_equal(manifest_diff_id(&d, &spec, 1), diff_ids[1]);
    assert_string_equal(manifest_diff_id(&d, &spec, 2), diff_ids[2]);
    spec.rootfs.diff_ids.len = 2;
    assert_int_equal(manifest_check_layers(&d, &spec, NULL), 0);
    assert_string_equal(manifest_diff_id(&d, &spec, 1), diff_ids[0]);
    assert_string_equal(manifest_diff_id(&d, &spec, 2), diff_ids[1]);
    spec.rootfs.diff_ids.len = 1;
    assert_int_equal(manifest_check_layers(&d, &spec, NULL), -EINVAL);
    spec.rootfs.diff_ids.len = 0;
    assert_int_equal(manifest_check_layers(&d, &spec, NULL), -EINVAL);
    assert_int_equal(decode("{'config':" CONFIG ",'layers':[" MODULE "]}", arena, &d, NULL), 0);
    assert_int_equal(manifest_check_layers(&d, &spec, NULL), 0);
    assert_int_equal(decode("{'config':" CONFIG ",'layers':[" LAYER "]}", arena, &d, NULL), 0);
    assert_true(manifest_only_tar_layers(&d));
}

FACT(a_module_has_a_manifest_that_can_be_read_again)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    AUTO(buf_done) struct buf text = BUF_INIT(0), again = BUF_INIT(0);
    struct image_document d;
    struct err err = ERR_INIT;
    const char *digest = "sha256:" HEX8("bbbbbbbb");
    manifest_of_module(digest, 42, &text);
    if (decode(buf_str(&text), arena, &d, &err) < 0)
        fail_msg("%s", err.msg);
    assert_false(manifest_is_index(&d));
    assert_int_equal(manifest_config_kind(d.config), MANIFEST_ARTIFACT);
    assert_true(digest_matches(d.config->digest, MANIFEST_EMPTY_CONFIG, 2));
    assert_int_equal(d.config->size, 2);
    assert_string_equal(d.artifact_type, "application/vnd.wasm.config.v0+json");
    assert_int_equal(d.layers.len, 1);
    assert_string_equal(d.layers.items[0].media_type, "application/wasm");
    assert_string_equal(d.layers.items[0].digest, digest);
    assert_int_equal(d.layers.items[0].size, 42);
    manifest_of_module(digest, 42, &again);
    assert_string_equal(buf_str(&text), buf_str(&again));
}

FACT(chains_are_those_of_the_specification)
{
    char one[DIGEST_TEXT_MAX], two[DIGEST_TEXT_MAX], want[DIGEST_TEXT_MAX];
    manifest_chain(NULL, "sha256:aa", one);
    assert_string_equal(one, "sha256:aa");
    manifest_chain(one, "sha256:bb", two);
    digest_of(NULL, "sha256:aa sha256:bb", 19, want);
    assert_string_equal(two, want);
}
