/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "join/settings.h"
#include "join/token.h"

#define BYTES(text) text, sizeof(text) - 1
#define HASH        "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

/* Its kubeconfig has the server https://a:1, the CA "CA", and a user with the token "t" and an exec plugin. */
static const char k0s_token[] =
    "H4sIAAAAAAACA12NwQ6CMBBE73zFhjMEvW7i0Q/wbDxsyhoI0pp2SmoI/y6VSIy3yeybt+YRA9QHputsZVSmoSKzlU"
    "xzUD/lUHbAM3DTCB/LFVCP/t4bgdYS0Tnf41W3AmG6HM6nZbkVxllowp95K1fz/mNtY8ghflbRe7Wod3Ao8vXHEr/8"
    "DDeoZUJFmtRkpxtHsS1TWrLrDfGoMa/cAAAA";

FACT(a_token_survives_editors_and_shells)
{
    static const struct {
        const char *data;
        size_t len;
        const char *token;
    } cases[] = {
        { BYTES("\xef\xbb\xbf x y\t\r\n\n"), "x y" },
        { BYTES("\xff\xfex\0\r\0\n\0"), "x" },
        { BYTES("\xfe\xff\0x\0\n"), "x" },
        { BYTES("\xff\xfex\1"), "\xc5\xb8" }, /* as from a UTF-8 file, and not its low byte */
        { BYTES("x\0y"), NULL },
        { BYTES("\xef\xbb\xbf\n"), NULL },
        { BYTES(""), NULL },
    };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *token = NULL;

        assert_int_equal(join_token_normalize(cases[i].data, cases[i].len, arena, &token, NULL) < 0, !cases[i].token);
        assert_true(str_eq(token, cases[i].token));
    }
}

FACT(every_truncation_of_a_k0s_token_is_named)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const size_t len = strcspn(k0s_token, "=");
    char *token = arena_strndup(arena, k0s_token, len);
    struct join_target target;
    struct err err = ERR_INIT;

    assert_int_equal(k0s_token_parse(token, arena, &target, &err), 0);
    assert_string_equal(target.server, "https://a:1");
    assert_string_equal(target.authority, "CA");
    assert_string_equal(target.user, "{\"token\":\"t\"}");
    for (size_t i = 1; i < len; i++) {
        assert_true(k0s_token_parse(arena_strndup(arena, token, i), arena, &target, &err) < 0);
        assert_non_null(strstr(err.msg, "incomplete"));
    }
    token[len - 8] = token[len - 8] == 'A' ? 'B' : 'A';
    assert_true(k0s_token_parse(token, arena, &target, &err) < 0);
    assert_non_null(strstr(err.msg, "damaged"));
}

FACT(a_k3s_token_has_four_forms)
{
    static const struct {
        const char *text, *hash, *authorization;
    } cases[] = {
        { "K10" HASH "::server:a:b", HASH, "Basic bm9kZTphOmI=" },
        { "K10" HASH "::abcdef.0123456789abcdef", HASH, "Bearer abcdef.0123456789abcdef" },
        { "a:b", NULL, "Basic bm9kZTphOmI=" },
        { "K10:::a:b", NULL, "Basic bm9kZTphOmI=" },
        { "abcdef.0123456789abcdef", NULL, "Bearer abcdef.0123456789abcdef" },
        { .text = "K10" HASH ":" },
        { .text = "K10" HASH "::server:" },
        { .text = "K10" HASH "::abcdef.012" },
        { .text = "K10abc::server:a" },
        { .text = "a\nb" },
    };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct err err = ERR_INIT;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct k3s_token token = { .ca_hash = NULL };

        assert_int_equal(k3s_token_parse(cases[i].text, arena, &token, &err) < 0, !cases[i].authorization);
        assert_true(str_eq(token.ca_hash, cases[i].hash) && str_eq(token.authorization, cases[i].authorization));
    }
}

FACT(an_address_becomes_an_https_url)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);

    assert_string_equal(join_server_url("a:1", arena), "https://a:1");
    assert_string_equal(join_server_url("HTTPS://[::1]:1/\r", arena), "https://[::1]:1");
    assert_null(join_server_url("http://a:1", arena));
    assert_null(join_server_url("https://", arena));
    assert_null(join_server_url("https://user@a", arena));
    assert_string_equal(join_server_with_port("https://[::1]", 2, arena), "https://[::1]:2");
    assert_string_equal(join_server_with_port("https://[::1]:1", 2, arena), "https://[::1]:2");
}

#define TWO_CLUSTERS                                                                 \
    "clusters: [{name: a, cluster: {server: A}}, {name: b, cluster: {server: B}}]\n" \
    "contexts: [{name: x, context: {cluster: b}}]\n"

FACT(a_discovery_file_must_select_its_cluster)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct join_target target;
    struct err err = ERR_INIT;

    assert_true(join_target_parse("f", BYTES(""), arena, &target, &err) < 0);
    assert_true(join_target_parse("f", BYTES(TWO_CLUSTERS), arena, &target, &err) < 0);
    assert_int_equal(join_target_parse("f", BYTES(TWO_CLUSTERS "current-context: x"), arena, &target, &err), 0);
    assert_string_equal(target.server, "B");
}

FACT(the_settings_of_k3s_are_translated)
{
    const char *text = fact_json("{'HTTPSPort':6443,'ClusterDNSs':['10.43.0.10','fd00::a'],'ClusterDomain':'home',"
                                 "'ClusterIPRanges':[{'IP':'10.42.0.0','Mask':'//8AAA=='},{'IP':'fd01::'}]}");
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(join_settings_done) struct join_settings s = JOIN_SETTINGS_INIT;
    struct k3s_config config;
    struct err err = ERR_INIT;

    assert_true(k3s_config_parse(BYTES("{}"), arena, &config, &err) < 0);
    assert_int_equal(k3s_config_parse(text, strlen(text), arena, &config, &err), 0);
    k3s_config_translate(&config, "https://a/v1-k3s", &s);
    assert_non_null(
        strstr(buf_str(&s.kubelet), fact_json("['10.43.0.10','fd00::a']\nclusterDomain: 'home'\nallowedUnsafe")));
    assert_true(s.is_dual_stack && s.has_tunnel);
    assert_int_equal(s.builtin.len, 0);
}

FACT(the_wireguard_backend_of_k3s_turns_encryption_on)
{
    const char *text =
        fact_json("{'HTTPSPort':6443,'FlannelBackend':'wireguard-native','ClusterIPRanges':["
                  "{'IP':'10.40.0.0','Mask':'//wAAA=='},{'IP':'fd01::','Mask':'/////////wAAAAAAAAAAAA=='}]}");
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(join_settings_done) struct join_settings s = JOIN_SETTINGS_INIT;
    struct k3s_config config;
    struct err err = ERR_INIT;

    assert_int_equal(k3s_config_parse(text, strlen(text), arena, &config, &err), 0);
    k3s_config_translate(&config, "https://a/v1-k3s", &s);
    assert_string_equal(buf_str(&s.builtin),
                        ", encryption: wireguard, wireguard: {clusterCIDRs: [\"10.40.0.0/14\", \"fd01::/56\"]}");
    text = fact_json("{'HTTPSPort':6443,'FlannelBackend':'wireguard-native','ClusterIPRanges':[{'IP':'fd01::'}]}");
    assert_int_equal(k3s_config_parse(text, strlen(text), arena, &config, &err), -EINVAL);
}

FACT(the_load_balancer_of_k0s_becomes_loopback_ports)
{
    const struct json_pair profile[] = {
        { "konnectivity", "{\"enabled\":true,\"agentPort\":9}" },
        { "nodeLocalLoadBalancing", fact_json("{'enabled':true,'type':'Traefik','traefik':{'apiServerBindPort':8}}") },
    };
    AUTO(join_settings_done) struct join_settings s = JOIN_SETTINGS_INIT;

    assert_int_equal(k0s_profile_translate(&(struct json_map){ profile, 1 }, &s, NULL), 0);
    assert_int_equal(s.own.len, 0);
    assert_int_equal(k0s_profile_translate(&(struct json_map){ profile, 2 }, &s, NULL), 0);
    assert_non_null(strstr(buf_str(&s.own), "[\"8\", \"7132:9\"]"));
}

FACT(the_list_of_api_servers_has_only_addresses)
{
    AUTO(strv_free) char **listed = k3s_api_servers_parse("[\"10.0.0.1:6443\", 7, \"[fd00::1]:6443\"]");
    AUTO(strv_free) char **none = k3s_api_servers_parse("null");

    assert_int_equal(strv_len(listed), 2);
    assert_string_equal(listed[1], "[fd00::1]:6443");
    assert_null(none[0]);
}

FACT(one_shared_certificate_makes_the_same_cluster)
{
#define PEM(body) "-----BEGIN CERTIFICATE-----\n" body "\n-----END CERTIFICATE-----\n"
    assert_true(join_authorities_overlap(PEM("AAAA") PEM("BB\r\nBB"), PEM("BBBB")));
    assert_false(join_authorities_overlap(PEM("AAAA"), PEM("BBBB")));
    assert_false(join_authorities_overlap(PEM(""), PEM("BBBB")));
}
