/* SPDX-License-Identifier: Apache-2.0 */
#include "cache_private.h"
#include "fact.h"

#define ENGINE "wasmtime 48.0.8"
#define CPU    "cpu"
#define DIGEST "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static int decode(const char *text, const char *identity, struct arena *arena, struct wasm_record *ret, struct err *err)
{
    char key[KEY_BYTES];
    key_of(identity, WASM_ROLE_PLAIN, ENGINE, CPU, key);
    return record_decode(text, strlen(text), key, ENGINE, CPU, arena, ret, err);
}

FACT(a_written_record_is_read_back)
{
    static const char *const imports[] = { "wasi:io/poll@0.2.6", "bad \xff utf-8" };
    static const char *const exports[] = { "wasi:cli/run@0.2.6" };
    struct wasm_record record = { .version = 1, .identity = "sha256:aa", .size_bytes = 35ull << 20, .digest = DIGEST };
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    AUTO(buf_done) struct buf text = BUF_INIT(1 * MIB);
    struct wasm_record read;
    struct wasm_module module;
    struct err err = ERR_INIT;
    record.module = (struct wasm_description){ .kind = "command", .engine = ENGINE, .memory_min_bytes = 5 };
    record.module.imports.items = imports;
    record.module.imports.len = 2;
    record.module.exports.items = exports;
    record.module.exports.len = 1;
    assert_int_equal(json_encode(&wasm_record_type, &record, &text), 0);
    if (decode(buf_str(&text), "sha256:aa", arena, &read, &err) < 0)
        fail_msg("%s", err.msg);
    record_module(&read, &module);
    assert_int_equal(read.size_bytes, 35 << 20);
    assert_int_equal(module.kind, WASM_COMMAND);
    assert_int_equal(module.imports.len, 2);
    assert_string_equal(module.imports.items[1], "bad \xef\xbf\xbd utf-8");
    assert_string_equal(module.exports.items[0], exports[0]);
    assert_int_equal(module.memory_min_bytes, 5);
}

FACT(records_of_other_nodes_and_engines_are_refused)
{
    static const struct {
        const char *name, *text;
        int rc;
    } cases[] = {
        { "good",
          "{\"version\":1,\"identity\":\"i\",\"sizeBytes\":1,\"digest\":\"" DIGEST
          "\",\"kind\":\"core\",\"engine\":\"" ENGINE "\"}",
          0 },
        { "nothing", "", -EINVAL },
        { "a part", "{\"version\":1,\"identity\":\"i\",\"sizeB", -EINVAL },
        { "without a digest",
          "{\"version\":1,\"identity\":\"i\",\"sizeBytes\":1,\"kind\":\"core\",\"engine\":\"" ENGINE "\"}", -EINVAL },
        { "another version",
          "{\"version\":2,\"identity\":\"i\",\"sizeBytes\":1,\"digest\":\"" DIGEST
          "\",\"kind\":\"core\",\"engine\":\"" ENGINE "\"}",
          -EBADMSG },
        { "another engine",
          "{\"version\":1,\"identity\":\"i\",\"sizeBytes\":1,\"digest\":\"" DIGEST
          "\",\"kind\":\"core\",\"engine\":\"wasmtime 48.0.7\"}",
          -EBADMSG },
        { "another module",
          "{\"version\":1,\"identity\":\"j\",\"sizeBytes\":1,\"digest\":\"" DIGEST
          "\",\"kind\":\"core\",\"engine\":\"" ENGINE "\"}",
          -EBADMSG },
        { "an unknown kind",
          "{\"version\":1,\"identity\":\"i\",\"sizeBytes\":1,\"digest\":\"" DIGEST
          "\",\"kind\":\"cor\",\"engine\":\"" ENGINE "\"}",
          -EBADMSG },
        { "a digest that is none",
          "{\"version\":1,\"identity\":\"i\",\"sizeBytes\":1,\"digest\":\"sha256:0123\",\"kind\":\"core\",\"engine\":"
          "\"" ENGINE "\"}",
          -EBADMSG },
        { "more than code may have",
          "{\"version\":1,\"identity\":\"i\",\"sizeBytes\":536870913,\"digest\":\"" DIGEST
          "\",\"kind\":\"core\",\"engine\":\"" ENGINE "\"}",
          -EBADMSG },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
        struct wasm_record record;
        struct err err = ERR_INIT;
        int rc = decode(cases[i].text, "i", arena, &record, &err);
        if (rc != cases[i].rc)
            fail_msg("%s: %d %s", cases[i].name, rc, err.msg);
    }
}

FACT(descriptions_with_too_many_names_are_refused)
{
    AUTO(free) const char **names = xcalloc(LIMIT_WASM_EXPORTS + 1, sizeof(*names));
    AUTO(free) char *longest = xcalloc(1, 3 * LIMIT_WASM_NAMES_BYTES + 2);
    struct wasm_description d = { .kind = "http", .engine = ENGINE };
    enum wasm_kind kind;
    for (size_t i = 0; i <= LIMIT_WASM_EXPORTS; i++)
        names[i] = "n";
    d.exports.items = names;
    d.exports.len = LIMIT_WASM_EXPORTS;
    assert_int_equal(description_check(&d, ENGINE, &kind, NULL), 0);
    assert_int_equal(kind, WASM_HTTP);
    d.exports.len++;
    assert_int_equal(description_check(&d, ENGINE, &kind, NULL), -EBADMSG);
    memset(longest, 'x', 3 * LIMIT_WASM_NAMES_BYTES + 1);
    names[0] = longest;
    d.exports.len = 1;
    assert_int_equal(description_check(&d, ENGINE, &kind, NULL), -EBADMSG);
}

FACT(a_touched_file_is_not_the_same)
{
    static const struct stat verified = {
        .st_dev = 1, .st_ino = 2, .st_nlink = 1, .st_size = 3, .st_mtim = { 4, 5 }, .st_ctim = { 6, 7 }
    };
    struct stat now = verified;
    assert_true(entry_same(&verified, &now));
    now.st_atim.tv_sec = 8; /* read */
    assert_true(entry_same(&verified, &now));
    now.st_nlink = 0; /* removed, or another put in its place */
    assert_false(entry_same(&verified, &now));
    now = verified;
    now.st_ino++;
    assert_false(entry_same(&verified, &now));
    now = verified;
    now.st_dev++;
    assert_false(entry_same(&verified, &now));
    now = verified;
    now.st_size++;
    assert_false(entry_same(&verified, &now));
    now = verified;
    now.st_mtim.tv_nsec++;
    assert_false(entry_same(&verified, &now));
    now = verified;
    now.st_ctim.tv_sec++;
    assert_false(entry_same(&verified, &now));
}
