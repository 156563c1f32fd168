/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_prioritize.c - any bytes as a request of the scheduler, and of the API server: an error with a message, or an
 * answer; and the assumed node of the pod leaves no counts. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "world.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct hook_node *a_node(struct arena *arena)
{
    static const char text[] = "{\"metadata\":{\"labels\":{\"node.oarsman.dev/engine\":\"crun\"},\"annotations\":{"
                               "\"hooks.oarsman.dev/pressure\":\"10\",\"hooks.oarsman.dev/data\":\"corpus=1G\"}},"
                               "\"status\":{\"images\":[{\"names\":[\"a:1\"],\"sizeBytes\":1000000}]}}";
    struct hook_node *node = arena_alloc(arena, sizeof *node);
    if (json_decode(&hook_node_type, text, strlen(text), NULL, arena, node, NULL) < 0)
        abort();
    return node;
}

static void ask_gate(const uint8_t *data, size_t size)
{
    AUTO(buf_done) struct buf answer = BUF_INIT(MIB);
    struct err err = ERR_INIT;
    int r = gate_review((const char *)data, size, false, &answer, &err);
    if (r < 0 ? err.code != r || !err.msg[0] : answer.len < 2)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(buf_done) struct buf answer = BUF_INIT(MIB);
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    AUTO(hook_config_done) struct hook_config config = { 0 };
    AUTO(world_done) struct world world = { 0 };
    struct prioritize_stats stats = { 0 };
    struct err err = ERR_INIT;
    if (hook_config_load(NULL, &config, &err) < 0)
        abort();
    world_init(&world, &config);
    world_node(&world, "n", a_node(arena));
    size_t counted = world.hooks.tally.used;
    int r = prioritize(&world, (const char *)data, size, 0, &answer, &stats, &err);
    if (r < 0 ? err.code != r || !err.msg[0] : answer.len < 2)
        abort();
    const char *key;
    for (size_t i = 0; map_next(&world.assumed, &i, &key, NULL);)
        world_assume_end(&world, key);
    if (world.hooks.tally.used != counted)
        abort();
    ask_gate(data, size);
    return 0;
}
