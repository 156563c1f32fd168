/* SPDX-License-Identifier: Apache-2.0 */
/* test_spin_placement.c - which volumes a Spin component receives, and the warning about the others. */
#include "backend_private.h"
#include "fact.h"

#define TOKEN "/var/run/secrets/kubernetes.io/serviceaccount"

static const char *const paths[] = { "/data", "/data/db", "/conf", "/key.txt", TOKEN, "/runtime-config.toml", "/end" };
static const struct rt_mount mounts[] = {
    { .volume_name = "data" },  { .volume_name = "db" },     { .volume_name = "conf" }, { .volume_name = "db" },
    { .volume_name = "token" }, { .volume_name = "config" }, { .volume_name = NULL },
};
static const enum volume_shape shapes[] = { VOLUME_TREE, VOLUME_FLAT, VOLUME_FLAT, VOLUME_FILE,
                                            VOLUME_FLAT, VOLUME_FILE, VOLUME_FILE };

FACT(a_component_receives_what_its_files_select_and_what_the_pod_grants)
{
    static const struct {
        struct spin_mount files; /* of the component "site" */
        const char *exclude, *grants;
        const char *placed;  /* "COMPONENT:PATH" for files and "COMPONENT=PATH" for grants; NULL: an error */
        const char *message; /* a part of the warning or error; NULL: there is none */
    } cases[] = {
        { .placed = "", .message = "volumes: data at /data, db at /data/db, conf at /conf, db at /key.txt. To give" },
        { { ".", "/" }, .placed = "site:/data site:/data/db site:/conf site:/key.txt site:/end " },
        { { "*", NULL }, .placed = "site:/key.txt site:/end ", .message = WASM_POD_VOLUMES },
        { { "conf/*", NULL }, .placed = "site:/conf ", .message = "data at /data" },
        { { "data/**/*", NULL }, .placed = "site:/data site:/data/db ", .message = "conf at /conf" },
        { { "data/*", NULL }, .placed = "", .message = "only a part of the volume at /data" },
        { { "conf/a", NULL }, .placed = "", .message = "missing from component site: files \"conf/a\": it is only" },
        { { "conf/a", "/a" }, .message = "mount that part at /conf/a with subPath" },
        { { "conf", "/" }, .exclude = "conf/a", .message = "cannot be applied to the volume at /conf" },
        { { "conf", NULL }, .exclude = "conf/a", .placed = "", .message = "cannot be applied to the volume at /conf" },
        { { "conf/a", NULL }, .grants = "api=conf", .placed = "api=/conf ", .message = "only a part" },
        { { "conf/a", NULL }, .grants = "site=conf", .placed = "site=/conf ", .message = "data at /data" },
        { { "conf", "/data" }, .grants = "site=data", .message = "two volumes would be at /data" },
        { .grants = "api=data,api=db, site=/conf/\n", .placed = "api=/data api=/data/db api=/key.txt site=/conf " },
        { .grants = "api=" TOKEN, .placed = "api=" TOKEN " ", .message = "data at /data" },
        { .grants = "ap=data", .placed = "", .message = "\"ap=data\" (no such component runs)" },
        { .grants = "api=/dat", .placed = "", .message = "\"api=/dat\" (no such volume is mounted)" },
        { .grants = "api", .placed = "", .message = "\"api\" (expected COMPONENT=VOLUME)" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct wasm_part parts[] = { { .id = "api" }, { .id = "site" } };
        const struct spin_assets assets[] = { { .mounts_len = 0 },
                                              { .mounts = &cases[i].files,
                                                .mounts_len = cases[i].files.source != NULL,
                                                .excludes = { &cases[i].exclude, cases[i].exclude != NULL } } };
        const struct spin_application app = { .app.parts = { parts, 2 }, .parts = parts, .assets = assets };
        const struct placement_input in = { &app, cases[i].grants, { paths, ARRAY_LEN(paths) }, mounts, shapes };
        AUTO(placements_done) struct placements all = { .len = 0 };
        AUTO(buf_done) struct buf placed = BUF_TEXT;
        struct err err = ERR_INIT;
        const int r = placements_plan(&in, &all, &err);
        AUTO(free) char *message = r < 0 ? xstrdup(err.msg) : placements_warning(&in, &all);

        for (const struct placement *p = all.items; p < all.items + all.len; p++)
            buf_printf(&placed, "%s%c%s ", parts[p->part].id, p->granted ? '=' : ':', p->path);
        assert_string_equal(r < 0 ? "error" : buf_str(&placed), cases[i].placed ? cases[i].placed : "error");
        if (cases[i].message ? !strstr(str_or(message, ""), cases[i].message) : message != NULL)
            fail_msg("case %zu: %s", i, str_or(message, "no message"));
    }
}
