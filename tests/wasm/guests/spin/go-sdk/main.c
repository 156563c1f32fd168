/* SPDX-License-Identifier: Apache-2.0 */
/*
 * This handler uses the ABI of wit-bindgen 0.2, through the bindings of Spin's Go SDK. It keeps all their imports.
 * Like a library of old Rust compilers it is no reactor, so the linker makes each export run libc's constructors.
 *
 * SDK: github.com/fermyon/spin/sdk/go/v2
 * Bindings: http/spin-http http/wasi-outbound-http variables/spin-config kv/key-value sqlite/sqlite
 * Bindings: redis/spin-redis redis/outbound-redis pg/outbound-pg mysql/outbound-mysql llm/llm
 * Flags: -Wl,--no-gc-sections
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <key-value.h>
#include <spin-config.h>
#include <spin-http.h>
#include <spin-redis.h>
#include <sqlite.h>
#include <wasi-outbound-http.h>

#define TEXT(literal)                \
    {                                \
        literal, sizeof(literal) - 1 \
    }

static spin_http_body_t body_of(char *text, size_t len)
{
    return (spin_http_body_t){ (uint8_t *)text, len };
}

static spin_http_body_t variable(void)
{
    spin_config_expected_string_error_t result;
    spin_config_get_config(&(spin_config_string_t)TEXT("colour"), &result);
    if (result.is_err)
        abort();
    return body_of(result.val.ok.ptr, result.val.ok.len);
}

/* Stores a value, and returns the previous one. */
static spin_http_body_t swap(spin_http_body_t value)
{
    key_value_string_t key = TEXT("key");
    key_value_expected_store_error_t store;
    key_value_expected_list_u8_error_t old;
    key_value_expected_unit_error_t set;
    key_value_open(&(key_value_string_t)TEXT("default"), &store);
    key_value_get(store.val.ok, &key, &old);
    key_value_set(store.val.ok, &key, &(key_value_list_u8_t){ value.ptr, value.len }, &set);
    key_value_close(store.val.ok);
    if (set.is_err || (old.is_err && old.val.err.tag != KEY_VALUE_ERROR_NO_SUCH_KEY))
        abort();
    return old.is_err ? body_of("", 0) : (spin_http_body_t){ old.val.ok.ptr, old.val.ok.len };
}

static spin_http_body_t query(spin_http_body_t statement)
{
    sqlite_value_t parameter = { SQLITE_VALUE_INTEGER, { .integer = 1LL << 40 } };
    sqlite_expected_connection_error_t connection;
    sqlite_expected_query_result_error_t result;
    sqlite_open(&(sqlite_string_t)TEXT("default"), &connection);
    sqlite_execute(connection.val.ok, &(sqlite_string_t){ (char *)statement.ptr, statement.len },
                   &(sqlite_list_value_t){ &parameter, 1 }, &result);
    if (result.is_err)
        abort();
    sqlite_string_t text = result.val.ok.rows.ptr[0].values.ptr[0].val.text;
    return body_of(text.ptr, text.len);
}

static spin_http_body_t fetch(spin_http_body_t url)
{
    wasi_outbound_http_request_t request = { .uri = { (char *)url.ptr, url.len } };
    wasi_outbound_http_response_t response = { 0 };
    if (wasi_outbound_http_request(&request, &response) == WASI_OUTBOUND_HTTP_HTTP_ERROR_DESTINATION_NOT_ALLOWED)
        return body_of("denied", strlen("denied"));
    return (spin_http_body_t){ response.body.val.ptr, response.body.val.len };
}

static spin_http_body_t read_file(void)
{
    static char content[64];
    FILE *file = fopen(getenv("FILE"), "r");
    return body_of(content, file ? fread(content, 1, sizeof(content), file) : 0);
}

static bool has_path(const spin_http_request_t *request, const char *path)
{
    return request->uri.len == strlen(path) && memcmp(request->uri.ptr, path, request->uri.len) == 0;
}

void spin_http_handle_http_request(spin_http_request_t *request, spin_http_response_t *response)
{
    static spin_http_tuple2_string_string_t header = { TEXT("x-guest"), TEXT("go-sdk") };
    spin_http_body_t body = request->body.is_some ? request->body.val : body_of("", 0);
    printf("handling "); /* A destructor in the allocator would flush this text during a host call. */
    if (has_path(request, "/variable"))
        body = variable();
    else if (has_path(request, "/swap"))
        body = swap(body);
    else if (has_path(request, "/query"))
        body = query(body);
    else if (has_path(request, "/fetch"))
        body = fetch(body);
    else if (has_path(request, "/file"))
        body = read_file();
    printf("%.*s\n", (int)request->uri.len, request->uri.ptr);
    *response = (spin_http_response_t){ 200, { true, { &header, 1 } }, { true, body } };
}

int main(void)
{
    spin_http_body_t value = variable();
    printf("main has %.*s\n", (int)value.len, (char *)value.ptr);
    return 0;
}

spin_redis_error_t spin_redis_handle_redis_message(spin_redis_payload_t *message)
{
    fprintf(stderr, "received %.*s\n", (int)message->len, message->ptr);
    return message->len > 0 ? SPIN_REDIS_ERROR_SUCCESS : SPIN_REDIS_ERROR_ERROR;
}
