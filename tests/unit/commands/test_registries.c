/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the conversion of registries.yaml, and the rewrites that it can contain. */
#include "convert/registries.h"

#include "fact.h"
#include "images/rewrite.h"
#include "registry/hosts.h"

/* The result is the error, or the files followed by the unused keys. Each file must also be a valid hosts.toml. */
static void check(const char *text, bool only_mirrors, const char *expected)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(buf_done) struct buf out = BUF_TEXT;
    struct registry_files files;
    struct err err = ERR_INIT;

    if (registries_convert("FILE", text, strlen(text), only_mirrors, arena, &files, &err) < 0) {
        assert_string_equal(err.msg, expected);
        return;
    }
    for (const struct registry_file *file = files.first; file; file = file->next) {
        struct hosts hosts;

        assert_int_equal(hosts_parse("/d", file->text, strlen(file->text), "r.example", arena, &hosts, &err), 0);
        assert_int_equal(hosts.warnings_len, 0);
        buf_printf(&out, "<%s>\n%s", file->directory, file->text);
    }
    buf_puts(&out, str_or(files.unused, ""));
    assert_string_equal(buf_str(&out), expected);
}

FACT(a_mirror_gets_its_rewrites_credentials_and_certificates)
{
    check("mirrors:\n"
          "  r.example:\n"
          "    endpoint: [https://m.example:5000/v2/hub, 'localhost:5000', 'localhost:5000']\n"
          "    rewrite: {'^a\\.b/(.*)': c/$1}\n"
          "configs:\n"
          "  m.example:5000:\n"
          "    auth: {username: u, password: 0123}\n"
          "    tls: {ca_file: /ca, cert_file: c, key_file: /k}\n",
          false,
          "<r.example>\n"
          "[host.\"https://m.example:5000/v2/hub\"]\noverride_path = true\nca = \"/ca\"\nclient = [[\"/c\", \"/k\"]]\n"
          "header.Authorization = \"Basic dTowMTIz\"\nrewrite.\"^a\\\\.b/(.*)\" = \"c/$1\"\n"
          "[host.\"http://localhost:5000\"]\nrewrite.\"^a\\\\.b/(.*)\" = \"c/$1\"\n"
          "<m.example:5000>\nca = \"/ca\"\nclient = [[\"/c\", \"/k\"]]\nheader.Authorization = \"Basic dTowMTIz\"\n");
}

FACT(the_last_endpoint_can_replace_the_registry)
{
    check("mirrors: {'*': {endpoint: [a.example, b.example]}}", true,
          "<_default>\nserver = \"https://b.example\"\n[host.\"https://a.example\"]\n");
    check("mirrors: {r.example: {endpoint: ['https://r.example/'], rewrite: {a: b}}}", false,
          "<r.example>\nserver = \"https://r.example\"\nrewrite.\"a\" = \"b\"\n");
}

FACT(a_password_never_goes_to_all_registries)
{
    check("configs: {'*': {auth: {username: u, password: p}, tls: {insecure_skip_verify: yes}}}", false,
          "<_default>\nskip_verify = true\nauth (line 1)");
}

FACT(the_file_may_be_typed_by_hand)
{
    check("", false, "");
    check("mirrors:\nconfigs:\n", false, "");
    check("\xef\xbb\xbfmirrors:\r\n  r.example:\r\n    endpoint: http://m.example\r\n", false,
          "<r.example>\n[host.\"http://m.example\"]\n");
    check("mirrors:\n  a.example:\n  b.example:\n    endpoints: [m.example]\n  ../c: {endpoint: m.example}\n", false,
          "a.example (line 2), endpoints (line 4), b.example (line 3), ../c (line 5)");
}

FACT(a_mistake_names_its_line)
{
    check("mirrors:\n- r.example\n", false, "FILE:1: expected indented lines of the form \"KEY: VALUE\"");
    check("mirrors:\n  r.example:\n    endpoint: https://u:p@m.example\n", false,
          "FILE:3: endpoint: expected a URL such as https://HOST:PORT, without credentials");
    check("mirrors:\n  r.example:\n    rewrite: {'(a': b}\n", false, "FILE:3: rewrite: it is not a regular expression");
}

FACT(a_rewrite_works_as_in_go)
{
    static const char *const cases[][4] = {
        { "^rancher/(.*)", "mirror/$1", "rancher/pause", "mirror/pause" },
        { "^rancher/(.*)", "mirror/$1", "library/pause", "" },
        { "(.*)", "hub/$1", "library/pause", "hub/library/pause" },
        { "^", "hub/", "a/b", "hub/a/b" },
        { "/", "-", "a/b/c", "a-b-c" },
        { "^(\\w+)\\/v(\\d)$", "${1}_$2", "app/v2", "app_2" },
        { "^(a)", "$1x/y", "ab", "/yb" },
        { "a", "a?b", "a", "" },
    };
    static const char *const refused[] = { "a{2}", "(?i)a", "a+?", "\\1", "\\", "((((((((((a)+)+)+)+)+)+)+)+)+)+" };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *result = rt_image_rewrite(cases[i][0], cases[i][1], cases[i][2]);

        assert_string_equal(str_or(result, ""), cases[i][3]);
    }
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        assert_true(rt_image_rewrite_check(refused[i], NULL) < 0);
}
