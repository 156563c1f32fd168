/* SPDX-License-Identifier: Apache-2.0 */
#include "backend_private.h"
#include "fact.h"

/* values is "ADDRESS:PORT" or "error". warned is a part of the warning or the error, or NULL for none. */
static void expect_settings(struct wasm_settings_input in, const char *env, const char *values, const char *warned)
{
    static const struct rt_container_config plain;
    AUTO(strv_free) char **entries = strv_split(env, ' ');
    AUTO(buf_done) struct buf warning = BUF_TEXT;
    struct err err = ERR_INIT;
    struct spin_listen s;

    in.config = in.config ? in.config : &plain;
    in.cwd = str_or(in.cwd, "/");
    in.env = (struct rt_strings){ (const char *const *)entries, strv_len(entries) };
    const int r = wasm_settings_read(&in, &s, &warning, &err);
    AUTO(free) char *got = xasprintf("%s:%u", s.address, s.port);
    const char *text = r < 0 ? err.msg : buf_str(&warning);

    if (!str_eq(r < 0 ? "error" : got, values) || (warned ? !strstr(text, warned) : *text) || strstr(text, "secret") ||
        strlen(text) > KIB)
        fail_msg("%s: %s, \"%s\"", env, got, text);
}

FACT(a_handler_listens_at_the_address_of_either_shim)
{
    const struct wasm_settings_input in = { .kind = WASM_HTTP };

    expect_settings(in, "WASMTIME_HTTP_PROXY_SOCKET_ADDR=[::1]:3000", "::1:3000", NULL);
    expect_settings(in, "WASMTIME_HTTP_PROXY_SOCKET_ADDR=3000", ":0", "not an IP address");
    expect_settings(in, "WASMTIME_HTTP_PROXY_SOCKET_ADDR=0.0.0.0:1 SPIN_HTTP_LISTEN_ADDR=0.0.0.0:2", ":2",
                    "SOCKET_ADDR has");
    expect_settings(in, "SPIN_HTTP_LISTEN_ADDR=80", "error", "SPIN_HTTP_LISTEN_ADDR");
}

FACT(variables_without_effect_are_named_without_their_values)
{
    const struct wasm_settings_input module = { .kind = WASM_CORE }, spin = { .kind = WASM_HTTP, .spin = true };
    AUTO(buf_done) struct buf many = BUF_TEXT;

    expect_settings(spin, "HTTPS_PROXY=http://a:secret@b", ":0", "HTTPS_PROXY has no effect");
    expect_settings(spin, "HTTPS_PROXY=a HTTPS_PROXY= RUST_LOG_STYLE=a", ":0", NULL);
    expect_settings(module, "HTTPS_PROXY=a RUST_LOG=info", ":0", NULL);
    expect_settings(module, "WASMEDGE_WASINN_PRELOAD=a", ":0", "WASMEDGE_WASINN_PRELOAD has no effect");
    expect_settings(spin, "KEY=secret SPIN_VARIABLE_KEY=b", ":0", " KEY has no effect");
    expect_settings(spin, "KEY=b SPIN_VARIABLE_KEY=b", ":0", NULL);
    for (int i = 0; i < 100; i++)
        buf_printf(&many, "SPIN_WASMTIME_%d=1 ", i);
    expect_settings(spin, buf_str(&many), ":0", ". ...");
}

FACT(security_settings_without_effect_are_named)
{
    static const char *const capabilities[] = { "NET_BIND_SERVICE", "CHOWN" };
    static const struct {
        struct rt_security security;
        const char *warned;
    } cases[] = {
        { { .privileged = true }, "privileged" },
        { { .add_capabilities = { capabilities, 1 }, .seccomp = RT_SECCOMP_RUNTIME_DEFAULT }, NULL },
        { { .add_capabilities = { capabilities, 2 } }, "capabilities.add" },
        { { .seccomp = RT_SECCOMP_LOCALHOST }, "seccompProfile" },
        { { .app_armor = RT_APP_ARMOR_LOCALHOST }, "appArmorProfile" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct rt_container_config config = { .security = cases[i].security };

        expect_settings((struct wasm_settings_input){ .config = &config, .kind = WASM_HTTP }, "", ":0",
                        cases[i].warned);
    }
}

FACT(a_working_directory_is_reported_until_the_pod_chooses_where_paths_start)
{
    struct json_pair pair = { WASM_POD_PATHS, "root" };
    const struct rt_container_config config = { .annotations = { &pair, 1 } };

    expect_settings((struct wasm_settings_input){ .cwd = "/app" }, "", ":0", WASM_POD_PATHS);
    expect_settings((struct wasm_settings_input){ .cwd = "/app", .spin = true }, "", ":0", NULL);
    expect_settings((struct wasm_settings_input){ .cwd = "/app", .config = &config }, "", ":0", NULL);
    assert_int_equal(wasm_settings_check(&config, NULL), 0);
    pair.value = "cwd";
    assert_int_equal(wasm_settings_check(&config, NULL), -EINVAL);
}
