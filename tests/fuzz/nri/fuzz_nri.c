/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_nri.c - reads arbitrary bytes as a plugin's side of a connection, and as one response to CreateContainer.
 *
 * The frames must not depend on how the bytes are split into reads. An accepted adjustment must give a config.json that
 * can be read again, and must leave the reserved annotations alone.
 */
#include "base/str.h"
#include "fuzz.h"
#include "mux.h"
#include "nri/adjustment.h"
#include "nri/merge.h"

static const char config[] =
    "{\"ociVersion\":\"1\",\"process\":{\"args\":[\"sh\"],\"env\":[\"A=1\"]},\"mounts\":[{\"destination\":\"/proc\"}],"
    "\"annotations\":{\"dev.oarsman.x\":\"kept\"}}";

static void read_spec(const char *text, struct arena *arena, struct oci_config *spec, struct nri_container *ret)
{
    int r = json_decode(&oci_config_type, text, strlen(text), NULL, arena, spec, NULL);

    if (r == 0)
        r = nri_spec_read(spec, arena, ret, NULL);
    assert(r == 0);
}

static void apply_merged(const struct nri_merge *m, struct oci_config *spec)
{
    const struct nri_owners owners = nri_merge_owners(m);
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct rt_resources limits = { .pids = 0 };
    struct err err = ERR_INIT;
    struct nri_container again;
    struct json_map files;

    (void)nri_encode(&nri_owners_message, &owners, m->arena);
    nri_resources_to_limits(&m->adjustment.linux_.resources, &limits);
    (void)nri_resources_to_files(&m->adjustment.linux_.resources, 2, limits.memory_bytes, m->arena, &files,
                                 &(struct err)ERR_INIT);
    if (nri_spec_write(spec, m->created, &m->adjustment, false, m->arena, &err) < 0)
        return;
    (void)json_encode(&oci_config_type, spec, &text);
    read_spec(buf_str(&text), m->arena, spec, &again);
    assert(str_eq(json_map_get(&again.annotations, "dev.oarsman.x"), "kept"));
    assert(again.mounts.len == m->created->mounts.len);
}

static void merge_payload(struct nri_merge *m, struct json_bytes payload, const char *plugin)
{
    struct nri_create_response r;
    struct err err = ERR_INIT;

    if (nri_decode(&nri_create_response_message, payload, m->arena, &r, &err) == 0 &&
        nri_merge_adjustment(m, plugin, &r.adjustment, &err) == 0)
        (void)nri_merge_changes(m, plugin, &(struct nri_changes){ .updates = { r.updates.items, r.updates.len } },
                                &err);
    assert(err.code == 0 || err.msg[0]);
}

/* Returns the number of frames, or an error. m may be NULL. */
static int read_connection(const uint8_t *data, size_t len, size_t step, struct nri_merge *m)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct err err = ERR_INIT;
    struct ttrpc_frame frame;
    struct nri_mux mux;
    int frames = 0;

    nri_mux_init(&mux);
    for (size_t at = 0; at < len && err.code == 0 && nri_mux_feed(&mux, data + at, step, &err) == 0; at += step)
        for (; nri_mux_next(&mux, arena, &frame, &err) == 0; frames++)
            if (m && frame.type == TTRPC_RESPONSE)
                merge_payload(m, frame.response.payload, frames % 2 ? "10-a" : "20-b");
    nri_mux_done(&mux);
    return err.code ? -1 : frames;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct nri_container container;
    struct nri_merge m = { arena, NRI_TARGET_OARSMAN_RUN, .created = &container };
    struct oci_config spec;

    read_spec(config, arena, &spec, &container);
    container.id = "created";
    const int whole = read_connection(data, len, len, &m), bytewise = read_connection(data, len, 1, NULL);
    assert(whole == bytewise);
    merge_payload(&m, (struct json_bytes){ data, len }, "30-c");
    apply_merged(&m, &spec);
    nri_merge_done(&m);
    return 0;
}
