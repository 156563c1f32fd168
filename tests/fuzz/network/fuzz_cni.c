/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_cni.c - a CNI configuration and a plugin's result. They are the two sections of the input, or both its only one.
 *
 * An accepted configuration is written for each of its plugins, with the result as the previous one, and must then be
 * valid JSON. So must a list to which the files of its plugin directory have been added.
 */
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>

#include "base/arena.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "fuzz.h"
#include "input.h"
#include "pods/cni/cni.h"

static void check_requests(const struct cni_config *config, struct input result, struct arena *arena)
{
    static const char *const dirs[] = { "/opt/cni/bin", NULL };
    static const struct network_port port = { RT_UDP, 53, 8053, "192.0.2.1" };
    const struct network_record pod = { .sandbox_id = "s", .ports = { &port, 1 } };
    struct cni_request q = { .command = CNI_ADD, .config = config, .pod = &pod, .netns_path = "", .bin_dirs = dirs };

    if (json_decode(&json_raw_type, result.data, result.len, NULL, arena, &q.prev_result, NULL) < 0)
        q.prev_result = (struct json_raw){ .text = NULL };
    for (size_t i = 0; i < config->plugins_len; i++) {
        AUTO(buf_done) struct buf text = BUF_INIT(4 * LIMIT_CNI_CONFIG_BYTES);
        struct json_raw again;
        if (cni_request_config(&q, i, arena, &text, NULL) < 0)
            continue; /* out of arena */
        if (json_decode(&json_raw_type, buf_str(&text), text.len, NULL, arena, &again, NULL) == -EINVAL)
            abort();
    }
}

static void check_plugin_directory(struct input text, struct arena *arena)
{
    AUTO(buf_done) struct buf list = BUF_TEXT;
    AUTO(buf_done) struct buf longer = BUF_TEXT;
    char plugin[] = "{\"type\":\"added\"}";
    char *const plugins[] = { plugin, NULL };
    struct err err = ERR_INIT;
    struct json_raw decoded;

    buf_add(&list, text.data, text.len);
    const char *directory = cni_config_plugin_dir(&list, arena);
    if (!directory)
        return;
    assert(!strchr(directory, '/') && !str_eq(directory, ".."));
    if (cni_config_add_plugins(&list, plugins, arena, &longer, &err) == 0)
        assert(json_decode(&json_raw_type, longer.data, longer.len, NULL, arena, &decoded, NULL) != -EINVAL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(arena_unref) struct arena *arena = arena_new(16 * LIMIT_CNI_CONFIG_BYTES);
    struct input rest = { (const char *)data, size };
    const struct input text = input_take(&rest, INPUT_SECTION_END);
    const struct input result = rest.len > 0 ? rest : text;
    AUTO(free) char *error_out = xstrndup(result.data, result.len);
    struct cni_config config, again;
    struct err err = ERR_INIT;
    struct rt_strings ips;

    if (cni_config_parse(text.data, text.len, arena, &config, &err) == 0) {
        check_requests(&config, result, arena);
        if (cni_config_parse(config.text.text, config.text.len, arena, &again, NULL) == 0)
            assert(str_eq(config.name, again.name));
    }
    check_plugin_directory(text, arena);
    (void)cni_result_addresses(result.data, result.len, arena, &ips, &err);
    cni_result_error(result.data, result.len, error_out, 1, &err);
    (void)cni_error_means_deleted(&err, "");
    return 0;
}
