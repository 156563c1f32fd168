/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "shop.h"

static struct arena *arena;
static struct shop shop;

static void setup(void)
{
    arena = arena_new(MIB);
    memset(&shop, 0, sizeof(shop));
}

static void teardown(void)
{
    arena = arena_unref(arena);
}
EACH_FACT(setup, teardown);

static void decode(const char *text)
{
    struct err err = ERR_INIT;
    if (json_decode(&shop_type, text, strlen(text), NULL, arena, &shop, &err) < 0)
        fail_msg("%s: %s", text, err.msg);
}

FACT(every_kind_of_member_is_read)
{
    decode("{\"name\":\"n\",\"open\":true,\"small\":-2147483648,\"large\":9223372036854775807,"
           "\"huge\":18446744073709551615,\"maybeBool\":false,\"maybeSmall\":0,\"maybeLarge\":-7,"
           "\"labels\":{\"a\":\"1\"},\"groups\":{\"g\":[\"x\",\"y\"]},\"secret\":\"aGk=\","
           "\"secrets\":{\"k\":\"\"},"
           "\"raw\":{\"b\":[1.50,\"x\",null]},\"words\":[\"p\",\"q\"],\"numbers\":[1,-2],\"raws\":["
           "1,{}],"
           "\"door\":{\"containerPort\":80},\"window\":{\"protocol\":\"TCP\"},"
           "\"shelves\":[{\"label\":\"l\",\"shelves\":[{\"label\":\"m\"}]}],\"byName\":{\"x\":{"
           "\"containerPort\":3}},"
           "\"winter\":\"cold\",\"summer\":30,\"containerPort\":9,\"junk\":{\"a\":[1]}}");
    assert_string_equal(shop.name, "n");
    assert_null(shop.owner);
    assert_true(shop.open);
    assert_int_equal(shop.small, INT32_MIN);
    assert_true(shop.large == INT64_MAX);
    assert_true(shop.huge == UINT64_MAX);
    assert_true(shop.maybe_bool.has && !shop.maybe_bool.value);
    assert_true(shop.maybe_small.has && shop.maybe_small.value == 0);
    assert_true(shop.maybe_large.has && shop.maybe_large.value == -7);
    assert_string_equal(json_map_get(&shop.labels, "a"), "1");
    assert_null(json_map_get(&shop.labels, "b"));
    assert_int_equal(shop.groups.items[0].value.len, 2);
    assert_string_equal(shop.groups.items[0].value.items[1], "y");
    assert_int_equal(shop.secret.len, 2);
    assert_memory_equal(shop.secret.data, "hi", 3);
    assert_int_equal(json_bytes_map_get(&shop.secrets, "k")->len, 0);
    assert_non_null(json_bytes_map_get(&shop.secrets, "k")->data);
    assert_string_equal(shop.raw.text, "{\"b\":[1.50,\"x\",null]}");
    assert_string_equal(shop.words.items[1], "q");
    assert_true(shop.numbers.items[1] == -2);
    assert_string_equal(shop.raws.items[1].text, "{}");
    assert_int_equal(shop.door->container_port, 80);
    assert_string_equal(shop.window.protocol, "TCP");
    assert_string_equal(shop.shelves.items[0].shelves.items[0].label, "m");
    assert_int_equal(shop.by_name.items[0].value.container_port, 3);
    assert_string_equal(shop.season.winter, "cold");
    assert_true(shop.season.summer == 30);
    assert_int_equal(shop.legacy->container_port, 9);
}

/* Each expectation is what Go's encoding/json gives for the same types. */
FACT(like_go_folds_keys_and_merges_repeated_values)
{
    static const struct {
        const char *text, *same_as;
    } cases[] = {
        { "{'NAME':'n','maybebool':true,'WINTER':'w'}", "{'name':'n','maybeBool':true,'winter':'w'}" },
        { "{'name':'a','Name':'b'}", "{'name':'b'}" },
        { "{'Name':'b','name':'a'}", "{'name':'a'}" },
        { "{'\\u017fmall':1,'nam':'x','names':'x','n\\u00e4me':'x'}", "{'small':1}" },
        { "{'labels':{'A':'1','a':'2'}}", "{'labels':{'A':'1','a':'2'}}" },
        { "{'name':'a','Name':null,'small':1,'Small':null}", "{'name':'a','small':1}" },
        { "{'window':{'protocol':'p'},'Window':null}", "{'window':{'protocol':'p'}}" },
        { "{'door':{},'Door':null,'words':['a'],'Words':null,'maybeBool':true,'MaybeBool':null}", "{}" },
        { "{'window':{'protocol':'p'},'Window':{'containerPort':1}}", "{'window':{'protocol':'p','containerPort':1}}" },
        { "{'door':{'protocol':'p'},'Door':{'containerPort':1}}", "{'door':{'protocol':'p','containerPort':1}}" },
        { "{'labels':{'b':'1','c':'1'},'Labels':{'a':'2','c':'2'}}", "{'labels':{'a':'2','b':'1','c':'2'}}" },
        { "{'byName':{'x':{'protocol':'p'}},'ByName':{'x':{}}}", "{'byName':{'x':{}}}" },
        { "{'words':['a','b','c'],'Words':[null,'x']}", "{'words':['a','x']}" },
        { "{'shelves':[{'label':'l'}],'Shelves':[{'ports':[{}]}]}", "{'shelves':[{'label':'l','ports':[{}]}]}" },
        { "{'name':'caf\xE9 \xC3\xA9','unknown':'\xFF'}", "{'name':'caf\\ufffd \\u00e9'}" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = ERR_INIT;
        struct shop lenient;
        if (json_decode(&shop_type, fact_json(cases[i].text), strlen(cases[i].text), JSON_LIKE_GO, arena, &lenient,
                        &err) < 0)
            fail_msg("%s: %s", cases[i].text, err.msg);
        decode(fact_json(cases[i].same_as));
        if (!json_equal(&shop_type, &lenient, &shop))
            fail_msg("%s differs from %s", cases[i].text, cases[i].same_as);
    }
    decode("{\"Name\":\"n\"}");
    assert_null(shop.name);
}

FACT(null_is_absent)
{
    decode("{\"name\":null,\"open\":null,\"maybeBool\":null,\"labels\":null,\"door\":null,"
           "\"window\":null,"
           "\"words\":null,\"raw\":null,\"secret\":null,\"junk\":null,\"unknown\":null}");
    assert_null(shop.name);
    assert_false(shop.maybe_bool.has);
    assert_null(shop.door);
    assert_int_equal(shop.words.len, 0);
    assert_null(shop.raw.text);
}

FACT(null_in_a_list_or_map_is_the_zero_value)
{
    decode("{\"words\":[null,\"x\"],\"labels\":{\"a\":null},\"numbers\":[null],\"byName\":{\"p\":"
           "null}}");
    assert_string_equal(shop.words.items[0], "");
    assert_string_equal(shop.labels.items[0].value, "");
    assert_true(shop.numbers.items[0] == 0);
    assert_int_equal(shop.by_name.items[0].value.container_port, 0);
}

FACT(empty_string_is_not_absent)
{
    decode("{\"name\":\"\"}");
    assert_string_equal(shop.name, "");
}

FACT(last_of_repeated_keys_wins)
{
    decode("{\"name\":\"a\",\"name\":\"b\",\"words\":[\"x\",\"y\"],\"words\":[\"z\"],"
           "\"window\":{\"protocol\":\"TCP\"},\"window\":{\"containerPort\":1}}");
    assert_string_equal(shop.name, "b");
    assert_int_equal(shop.words.len, 1);
    assert_null(shop.window.protocol);
}

FACT(maps_come_out_sorted_with_the_last_of_equal_keys)
{
    decode("{\"labels\":{\"c\":\"1\",\"a\":\"2\",\"c\":\"3\",\"b\":\"4\",\"a\":\"5\"}}");
    assert_int_equal(shop.labels.len, 3);
    assert_string_equal(shop.labels.items[0].key, "a");
    assert_string_equal(shop.labels.items[0].value, "5");
    assert_string_equal(shop.labels.items[1].key, "b");
    assert_string_equal(shop.labels.items[2].value, "3");
}

FACT(keys_are_found_in_any_order)
{
    decode("{\"summer\":1,\"protocol\":\"UDP\",\"window\":{\"protocol\":\"x\",\"containerPort\":2},"
           "\"owner\":\"o\","
           "\"winter\":\"w\",\"name\":\"n\"}");
    assert_string_equal(shop.name, "n");
    assert_string_equal(shop.owner, "o");
    assert_int_equal(shop.window.container_port, 2);
    assert_string_equal(shop.legacy->protocol, "UDP");
    assert_string_equal(shop.season.winter, "w");
    assert_true(shop.season.summer == 1);
}

FACT(base64_may_be_broken_into_lines)
{
    decode("{\"secret\":\"aG\\nk=\\r\\n\"}");
    assert_memory_equal(shop.secret.data, "hi", 2);
}

static const struct {
    const char *text, *message;
    int code;
} bad[] = {
    { "", "not JSON at byte 0: parse error: premature EOF", -EINVAL },
    { "{\"name\":\"x\"", "name: not JSON at byte 11: parse error: premature EOF", -EINVAL },
    { "{} {}", "not JSON at byte 4: parse error: trailing garbage", -EINVAL },
    { "{\"a\":01}", NULL, -EINVAL },
    { "{'a':1}", NULL, -EINVAL },
    { "[]", "expected object, got list", -EINVAL },
    { "null", "expected object, got null", -EINVAL },
    { "3", "expected object, got number", -EINVAL },
    { "{\"name\":1}", "name: expected string, got number", -EINVAL },
    { "{\"name\":{}}", "name: expected string, got object", -EINVAL },
    { "{\"open\":\"true\"}", "open: expected boolean, got string", -EINVAL },
    { "{\"small\":2147483648}", "small: 2147483648 is out of range for a 32-bit integer", -EINVAL },
    { "{\"small\":-2147483649}", "small: -2147483649 is out of range for a 32-bit integer", -EINVAL },
    { "{\"large\":9223372036854775808}", "large: 9223372036854775808 is out of range for a 64-bit integer", -EINVAL },
    { "{\"large\":99999999999999999999999}", "large: 99999999999999999999999 is out of range for a 64-bit integer",
      -EINVAL },
    { "{\"huge\":-1}", "huge: -1 is out of range for an unsigned 64-bit integer", -EINVAL },
    { "{\"large\":1e3}", "large: expected integer, got 1e3", -EINVAL },
    { "{\"large\":1.0}", "large: expected integer, got 1.0", -EINVAL },
    { "{\"maybeSmall\":\"1\"}", "maybeSmall: expected integer, got string", -EINVAL },
    { "{\"shelves\":[{\"label\":\"a\"},{\"label\":\"b\",\"ports\":[{\"containerPort\":\"x\"}]}]}",
      "shelves[1].ports[0].containerPort: expected integer, got string", -EINVAL },
    { "{\"labels\":{\"a\":\"b\",\"c\":[]}}", "labels[c]: expected string, got list", -EINVAL },
    { "{\"labels\":[]}", "labels: expected object, got list", -EINVAL },
    { "{\"words\":\"x\"}", "words: expected list, got string", -EINVAL },
    { "{\"words\":{}}", "words: expected list, got object", -EINVAL },
    { "{\"words\":[\"x\",2]}", "words[1]: expected string, got number", -EINVAL },
    { "{\"groups\":{\"g\":[1]}}", "groups[g][0]: expected string, got number", -EINVAL },
    { "{\"byName\":{\"p\":{\"containerPort\":true}}}", "byName[p].containerPort: expected integer, got boolean",
      -EINVAL },
    { "{\"secret\":\"%%%\"}", "secret: not base64", -EINVAL },
    { "{\"secret\":4}", "secret: expected base64 string, got number", -EINVAL },
    { "{\"door\":[]}", "door: expected object, got list", -EINVAL },
    { "{\"window\":\"x\"}", "window: expected object, got string", -EINVAL },
    { "{\"shelves\":[{\"ports\":[]}]}", "shelves[0]: label is missing", -EINVAL },
    { "{\"summer\":\"hot\"}", "summer: expected integer, got string", -EINVAL },
};

FACT(bad_input_names_the_place)
{
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct err err = ERR_INIT;
        struct shop untouched = { .small = 77 };
        int r = json_decode(&shop_type, bad[i].text, strlen(bad[i].text), NULL, arena, &untouched, &err);
        if (r != bad[i].code || (bad[i].message && strcmp(err.msg, bad[i].message) != 0))
            fail_msg("%s: got %d \"%s\"", bad[i].text, r, err.msg);
        assert_int_equal(untouched.small, 77);
    }
}

FACT(invalid_utf8_is_refused)
{
    struct err err = ERR_INIT;
    static const char text[] = "{\"name\":\"a\xff\"}";
    assert_int_equal(json_decode(&shop_type, text, strlen(text), NULL, arena, &shop, &err), -EINVAL);
    assert_non_null(strstr(err.msg, "UTF8"));
}

FACT(nesting_is_limited_wherever_it_is)
{
    static const char *const starts[] = { "{\"shelves\":", "{\"unknown\":", "{\"raw\":", "{\"junk\":" };
    char text[4 * LIMIT_JSON_DEPTH * 16];
    for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++) {
        struct err err = ERR_INIT;
        size_t n = (size_t)sprintf(text, "%s", starts[i]);

        for (int k = 0; k < LIMIT_JSON_DEPTH; k++)
            n += (size_t)sprintf(text + n, i == 0 && k % 2 ? "{\"label\":\"x\",\"shelves\":" : "[");
        assert_int_equal(json_decode(&shop_type, text, n, NULL, arena, &shop, &err), -E2BIG);
        assert_non_null(strstr(err.msg, "nested deeper than 64 levels"));
    }
}

FACT(lists_are_limited)
{
    AUTO(buf_done) struct buf text = BUF_INIT(8 * MIB);
    AUTO(arena_unref) struct arena *roomy = arena_new(64 * MIB);
    struct err err = ERR_INIT;
    buf_puts(&text, "{\"numbers\":[0");
    for (int i = 0; i < LIMIT_JSON_LIST; i++)
        buf_puts(&text, ",0");
    buf_puts(&text, "]}");
    assert_int_equal(json_decode(&shop_type, text.data, text.len, NULL, roomy, &shop, &err), -E2BIG);
    assert_string_equal(err.msg, "numbers[999999]: more than 1000000 elements");
}

FACT(many_empty_strings_are_fine)
{
    AUTO(buf_done) struct buf text = BUF_INIT(8 * MIB);
    AUTO(arena_unref) struct arena *roomy = arena_new(32 * MIB);
    struct err err = ERR_INIT;
    buf_puts(&text, "{\"words\":[\"\"");
    for (int i = 1; i < 500000; i++)
        buf_puts(&text, ",\"\"");
    buf_puts(&text, "]}");
    assert_int_equal(json_decode(&shop_type, text.data, text.len, NULL, roomy, &shop, &err), 0);
    assert_int_equal(shop.words.len, 500000);
}

FACT(unfinished_lists_are_limited)
{
    AUTO(buf_done) struct buf text = BUF_INIT(16 * MIB);
    AUTO(arena_unref) struct arena *roomy = arena_new(SIZE_MAX);
    struct err err = ERR_INIT;
    buf_puts(&text, "{\"shelves\":[");
    for (int i = 0; i < 700000; i++)
        buf_puts(&text, "{\"label\":\"a\"},");
    buf_puts(&text, "{\"label\":\"a\",\"ports\":[{}");
    for (int i = 1; i < 900000; i++)
        buf_puts(&text, ",{}");
    buf_puts(&text, "]}]}");
    assert_int_equal(json_decode(&shop_type, text.data, text.len, NULL, roomy, &shop, &err), -E2BIG);
    assert_non_null(strstr(err.msg, "object needs too much memory"));
}

FACT(null_brings_no_rare_record_into_being)
{
    decode("{\"protocol\":null}");
    assert_null(shop.legacy);
    decode("{\"protocol\":\"x\",\"containerPort\":null}");
    assert_string_equal(shop.legacy->protocol, "x");
    decode("{\"protocol\":\"x\",\"protocol\":null}");
    assert_null(shop.legacy->protocol);
}

FACT(memory_is_limited)
{
    struct arena *tight = arena_new(600);
    static const char text[] = "{\"name\":\"0123456789012345678901234567890123456789\",\"words\":[\"a\",\"b\"],"
                               "\"byName\":{\"a\":{},\"b\":{},\"c\":{},\"d\":{},\"e\":{},\"f\":{},\"g\":{},\"h\":{},"
                               "\"i\":{},\"j\":{},\"k\":{},\"l\":{},\"m\":{},\"n\":{},\"o\":{},\"p\":{},\"q\":{},"
                               "\"r\":{},\"s\":{},\"t\":{},\"u\":{},\"v\":{},\"w\":{},\"x\":{},\"y\":{},\"z\":{}}}";
    struct err err = ERR_INIT;
    assert_int_equal(json_decode(&shop_type, text, strlen(text), NULL, tight, &shop, &err), -E2BIG);
    assert_string_equal(err.msg, "byName[z]: object needs too much memory");
    (void)arena_unref(tight);
}

FACT(size_is_limited)
{
    struct json_decode_opts opts = { .max_bytes = 10 };
    struct err err = ERR_INIT;
    assert_int_equal(json_decode(&shop_type, "{\"name\":\"n\"}", 12, &opts, arena, &shop, &err), -E2BIG);
    assert_string_equal(err.msg, "larger than 10 bytes");
}

FACT(unknown_fields_are_collected_below_a_path)
{
    static const char text[] = "{\"new\":1,\"window\":{\"a\":{\"b\":1},\"protocol\":\"x\",\"c\":[{}]},"
                               "\"windowed\":1,\"shelves\":[{\"label\":\"l\",\"z\":0}]}";
    struct json_paths unknown;
    struct json_decode_opts opts = { .unknown_below = "window", .ret_unknown = &unknown };
    struct err err = ERR_INIT;
    assert_int_equal(json_decode(&shop_type, text, strlen(text), &opts, arena, &shop, &err), 0);
    assert_int_equal(unknown.len, 2);
    assert_string_equal(unknown.items[0], "window.a");
    assert_string_equal(unknown.items[1], "window.c");
    opts.unknown_below = "";
    assert_int_equal(json_decode(&shop_type, text, strlen(text), &opts, arena, &shop, &err), 0);
    assert_int_equal(unknown.len, 5);
    assert_string_equal(unknown.items[4], "shelves[0].z");
}

FACT(unknown_paths_are_limited)
{
    AUTO(buf_done) struct buf text = BUF_INIT(MIB);
    struct json_paths unknown;
    struct json_decode_opts opts = { .unknown_below = "", .ret_unknown = &unknown };
    struct err err = ERR_INIT;
    buf_puts(&text, "{\"x0\":0");
    for (int i = 1; i < LIMIT_JSON_UNKNOWN_PATHS + 5; i++)
        buf_printf(&text, ",\"x%d\":0", i);
    buf_puts(&text, "}");
    assert_int_equal(json_decode(&shop_type, text.data, text.len, &opts, arena, &shop, &err), 0);
    assert_int_equal(unknown.len, LIMIT_JSON_UNKNOWN_PATHS);
    assert_int_equal(unknown.more, 5);
}

FACT(nul_in_a_string_is_replaced_and_noted)
{
    static const char text[] = "{\"words\":[\"a\\u0000b\"],\"labels\":{\"k\\u0000\":\"v\"}}";
    struct json_paths unknown;
    struct json_decode_opts opts = { .unknown_below = "", .ret_unknown = &unknown };
    struct err err = ERR_INIT;
    assert_int_equal(json_decode(&shop_type, text, strlen(text), &opts, arena, &shop, &err), 0);
    assert_string_equal(shop.words.items[0], "a\xEF\xBF\xBD"
                                             "b");
    assert_string_equal(shop.labels.items[0].key, "k\xEF\xBF\xBD");
    assert_int_equal(unknown.len, 2);
    assert_string_equal(unknown.items[0], "words[0]");
}

FACT(pieces_of_any_size_give_the_same)
{
    static const char text[] = "{\"name\":\"\\u00e9\xC3\xA9 \\\"x\",\"large\":-1234567,\"words\":[\"abc\",\"\"],"
                               "\"raw\":[true,1.25e-3],\"by\":{\"x\":[1,2]},\"open\":true}";
    for (size_t step = 1; step < sizeof(text); step++) {
        AUTO(json_decoder_free) struct json_decoder *d = json_decoder_new(&shop_type, NULL, arena);
        struct err err = ERR_INIT;

        for (size_t at = 0; at < strlen(text); at += step)
            assert_int_equal(json_decoder_feed(d, text + at, strlen(text) - at < step ? strlen(text) - at : step, &err),
                             0);
        assert_int_equal(json_decoder_finish(d, &shop, &err), 0);
        assert_string_equal(shop.name, "\xC3\xA9\xC3\xA9 \"x");
        assert_true(shop.large == -1234567);
        assert_int_equal(shop.words.len, 2);
        assert_string_equal(shop.raw.text, "[true,1.25e-3]");
        assert_true(shop.open);
    }
}

FACT(a_failed_decoder_stays_failed)
{
    AUTO(json_decoder_free) struct json_decoder *d = json_decoder_new(&shop_type, NULL, arena);
    struct err err = ERR_INIT, again = ERR_INIT;
    assert_int_equal(json_decoder_feed(d, "{\"name\":1", 9, &err), 0); /* the number may go on */
    assert_int_equal(json_decoder_feed(d, ",", 1, &err), -EINVAL);
    assert_int_equal(json_decoder_feed(d, "}", 1, &again), -EINVAL);
    assert_string_equal(err.msg, again.msg);
    assert_int_equal(json_decoder_finish(d, &shop, &again), -EINVAL);
}

static const struct json_type *choose(void *user, const void *record, struct err *err)
{
    const struct shop_letter *letter = (const struct shop_letter *)record;
    (void)user;
    if (letter->kind && strcmp(letter->kind, "port") == 0)
        return &shop_port_type;
    (void)err_set(err, -EINVAL, "no such kind");
    return NULL;
}

FACT(the_type_of_any_is_chosen)
{
    static const char text[] = "{\"kind\":\"port\",\"body\":{\"containerPort\":5,\"x\":1}}";
    static const char other[] = "{\"kind\":\"ship\",\"body\":{}}";
    struct json_paths unknown;
    struct json_decode_opts opts = { .choose = choose, .unknown_below = "", .ret_unknown = &unknown };
    struct shop_letter letter;
    struct err err = ERR_INIT;
    assert_int_equal(json_decode(&shop_letter_type, text, strlen(text), &opts, arena, &letter, &err), 0);
    assert_int_equal(((const struct shop_port *)letter.body)->container_port, 5);
    assert_string_equal(unknown.items[0], "x"); /* as seen from the body */
    assert_int_equal(json_decode(&shop_letter_type, other, strlen(other), &opts, arena, &letter, &err), -EINVAL);
    assert_string_equal(err.msg, "no such kind");
    opts.choose = NULL;
    assert_int_equal(json_decode(&shop_letter_type, text, strlen(text), &opts, arena, &letter, &err), -EINVAL);
    assert_string_equal(err.msg, "body: no type is known for this value");
}

struct seen {
    int sum, n, stop_at;
    char unknown[64];
};

static int each(void *user, struct arena *item_arena, void *element, const struct json_paths *unknown, struct err *err)
{
    struct seen *seen = (struct seen *)user;
    const struct shop_port *port = (const struct shop_port *)element;
    seen->sum += port->container_port;
    if (unknown->len)
        (void)snprintf(seen->unknown, sizeof(seen->unknown), "%s", unknown->items[0]);
    (void)arena_unref(item_arena);
    return ++seen->n == seen->stop_at ? err_set(err, -ECANCELED, "enough") : 0;
}

FACT(elements_go_to_a_callback)
{
    static const char text[] = "{\"version\":\"7\",\"items\":[{\"containerPort\":1},{\"containerPort\":2,\"z\":1},"
                               "{\"containerPort\":4}],\"unknown\":1}";
    static const char bad_item[] = "{\"items\":[{},{\"containerPort\":\"x\"}]}";
    struct seen seen = { .stop_at = -1 };
    struct json_decode_opts opts = { .each_type = &shop_port_type, .each = each, .user = &seen, .unknown_below = "" };
    struct shop_list list;
    struct err err = ERR_INIT;
    assert_int_equal(json_decode(&shop_list_type, text, strlen(text), &opts, arena, &list, &err), 0);
    assert_int_equal(seen.sum, 7);
    assert_string_equal(seen.unknown, "z");
    assert_string_equal(list.version, "7");

    assert_int_equal(json_decode(&shop_list_type, bad_item, strlen(bad_item), &opts, arena, &list, &err), -EINVAL);
    assert_string_equal(err.msg, "items[1].containerPort: expected integer, got string");

    seen = (struct seen){ .stop_at = 2 };
    assert_int_equal(json_decode(&shop_list_type, text, strlen(text), &opts, arena, &list, &err), -ECANCELED);
    assert_string_equal(err.msg, "enough");
    assert_int_equal(seen.n, 2);
}
