/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_join_token.c - gives the input to each parser of "oarsman join". */
#include "base/mem.h"
#include "base/str.h"
#include "fuzz.h"
#include "join/settings.h"
#include "join/token.h"
#include "pki/k3s.h"

static void fuzz_as_response(const char *text, struct arena *arena, struct err *err)
{
    AUTO(join_settings_done) struct join_settings settings = JOIN_SETTINGS_INIT;
    AUTO(free) char *pinned = NULL;
    const struct json_pair profile[] = { { "konnectivity", text }, { "nodeLocalLoadBalancing", text } };
    struct k3s_config config;

    if (k3s_config_parse(text, strlen(text), arena, &config, err) == 0)
        k3s_config_translate(&config, "https://server/v1-k3s", &settings);
    strv_free(k3s_api_servers_parse(text));
    (void)join_authorities_overlap(text, text);
    (void)k0s_profile_translate(&(struct json_map){ profile, ARRAY_LEN(profile) }, &settings, err);
    assert(k3s_pinned_authorities(text, "00", &pinned, err) < 0);
    assert(k3s_check_status(500, text, err) < 0 && !strchr(err->msg, '\n'));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(buf_done) struct buf kubeconfig = BUF_TEXT;
    struct err err = ERR_INIT;
    struct join_target target;
    struct k3s_token k3s;
    const char *text = NULL;

    if (join_target_parse("FILE", (const char *)data, len, arena, &target, &err) == 0)
        join_target_write_kubeconfig(&target, &kubeconfig);
    if (join_token_normalize((const char *)data, len, arena, &text, &err) < 0)
        return 0;
    (void)kubeadm_token_check(text, &err);
    if (k0s_token_parse(text, arena, &target, &err) == 0)
        assert(target.authority && str_has_prefix(target.user, "{\"token\":"));
    if (k3s_token_parse(text, arena, &k3s, &err) == 0)
        assert(!strpbrk(k3s.authorization, "\r\n") && (!k3s.ca_hash || strlen(k3s.ca_hash) == 64));
    const char *url = join_server_url(text, arena);
    assert(!url || !strpbrk(join_server_with_port(url, 1, arena), "\"\\\n@"));
    fuzz_as_response(text, arena, &err);
    return 0;
}
