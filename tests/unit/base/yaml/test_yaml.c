/* SPDX-License-Identifier: Apache-2.0 */
#include "base/str.h"
#include "base/yaml.h"
#include "fact.h"

FACT(documents_become_json)
{
    static const struct {
        const char *yaml, *json;
    } cases[] = {
        { "a: 1\nb: [x, 'y', \"1\"]\n", "{\"a\":1,\"b\":[\"x\",\"y\",\"1\"]}" },
        { "a:\n  - b: true\n    c:\n  - {}\n  - []\n", "{\"a\":[{\"b\":true,\"c\":null},{},[]]}" },
        { "text: |\n  one\n  \"two\"\n", "{\"text\":\"one\\n\\\"two\\\"\\n\"}" },
        { "folded: >-\n  one\n  two\n", "{\"folded\":\"one two\"}" },
        { "1: a\ntrue: b\n1.5: c\n", "{\"1\":\"a\",\"true\":\"b\",\"1.5\":\"c\"}" },
        { "mode: 0644", "{\"mode\":420}" },
        { "a: !!str 1\nb: !!int \"2\"\nc: ! 3\n", "{\"a\":\"1\",\"b\":2,\"c\":\"3\"}" },
        { "{\"json\": {\"is\": [1, 2.50, null, \"yaml\"]}}", "{\"json\":{\"is\":[1,2.50,null,\"yaml\"]}}" },
        { "plain", "\"plain\"" },
        { "\"<<\": quoted", "{\"<<\":\"quoted\"}" },
        { "s: \"\\u00e4\\x41\\t\"", "{\"s\":\"\xc3\xa4"
                                    "A\\t\"}" },
        { "---\n# comment only\n---\na: b\n...\n", "{\"a\":\"b\"}" },
        { "%YAML 1.1\n---\na: b\n", "{\"a\":\"b\"}" },
        { "a: |\n  --- x\n", "{\"a\":\"--- x\\n\"}" },
        /* anchors, aliases and merge keys: a map's own keys win, then the first merged map */
        { "a: &x [1, 2]\nb: *x\n", "{\"a\":[1,2],\"b\":[1,2]}" },
        { "a: &x 1\nb: &x 2\nc: *x\n", "{\"a\":1,\"b\":2,\"c\":2}" },
        { "a: &x {k: 1, l: 2}\nb: {<<: *x, l: 3}\n", "{\"a\":{\"k\":1,\"l\":2},\"b\":{\"l\":3,\"k\":1}}" },
        { "a: &x {k: 1}\nb: &z {k: 2, m: 3}\nc: {<<: [*x, *z]}\n",
          "{\"a\":{\"k\":1},\"b\":{\"k\":2,\"m\":3},\"c\":{\"k\":1,\"m\":3}}" },
        { "a: &x k\nb: {*x : v}\n", "{\"a\":\"k\",\"b\":{\"k\":\"v\"}}" },
        /* JSON, with all that its strings may hold; and text that only looks like JSON */
        { "{\"a\": \"caf\\u00e9 \\ud83d\\ude80\"}", "{\"a\":\"caf\xc3\xa9 \xf0\x9f\x9a\x80\"}" },
        { "# note\n{\"a\": \"\x7f\"}", "{\"a\":\"\x7f\"}" },
        { "{a: b}", "{\"a\":\"b\"}" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct buf out = BUF_INIT(4096);
        struct err err = ERR_INIT;
        if (yaml_to_json("f", cases[i].yaml, strlen(cases[i].yaml), &out, &err) != 0)
            fail_msg("%s: %s", cases[i].yaml, err.msg);
        assert_string_equal(buf_str(&out), cases[i].json);
        buf_done(&out);
    }
}

FACT(errors_name_file_line_and_cause)
{
    static const struct {
        const char *yaml, *error;
    } cases[] = {
        { "a: b\nc: *x\n", "f:2: there is no anchor x in this document" },
        { "a: &x\n  b: *x\n", "f:2: the value of anchor x contains itself" },
        { "a: b\n<<: 5\n", "f:2: a merge key (<<) requires a map or a list of maps" },
        { "a: 1\nb: 2\na: 3\n", "f:3: duplicate key \"a\"" },
        { "a: b\n  c: d\n",
          "f:2: mapping values are not allowed in this context: check the indentation against the line above, and quote strings that contain \": \"" },
        { "a: .inf\n", "f:1: .inf is not a number that JSON can hold" },
        { "\n\na: !!binary aGk=\n", "f:3: tag tag:yaml.org,2002:binary is not supported" },
        { "a: !!int x\n", "f:1: \"x\" is not a valid int" },
        { "? [a, b]\n: c\n", "f:1: a key must be a scalar" },
        { "a: b\n---\nc: d\n", "f:3: a second document; only one is expected" },
        { "a: \"open\n", "f:2: found unexpected end of stream" },
        { "\ta: b\n",
          "f:1: found character that cannot start any token: there is a tab; YAML is indented with spaces" },
        { "a: 1\nb:\n\t- c\n",
          "f:3: found character that cannot start any token: there is a tab; YAML is indented with spaces" },
        { "a: @b\n",
          "f:1: found character that cannot start any token: a string that begins with @, ` or % must be quoted" },
        { "a: 1\n{{- if .Values.a }}\n",
          "f:3: could not find expected ':': this is a template, which has to be rendered first (helm template)" },
        { "a: {{ .Values.a }}\n",
          "f:1: a key must be a scalar: this is a template, which has to be rendered first (helm template)" },
        { "```yaml\na: b\n```\n", "f:1: found character that cannot start any token: this line is Markdown, not YAML" },
        { "a:\n  b: c\n d: e\n", "f:3: did not find expected key: check the indentation against the lines above" },
        { "a:\u00a0b\nc: d\n",
          "f:2: mapping values are not allowed in this context: there is a no-break space, perhaps copied from "
          "a web page; use an ordinary space" },
        { "a: 1\nb: \xff\xfe\n", "f:2: invalid leading UTF-8 octet: this is not valid UTF-8; save the file as UTF-8" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct buf out = BUF_INIT(4096);
        struct err err = ERR_INIT;
        assert_int_equal(yaml_to_json("f", cases[i].yaml, strlen(cases[i].yaml), &out, &err), -EINVAL);
        assert_string_equal(err.msg, cases[i].error);
        buf_done(&out);
    }
}

static int merge_repeatedly(size_t keys, size_t merges, struct err *err)
{
    AUTO(buf_done) struct buf yaml = BUF_TEXT;
    AUTO(buf_done) struct buf json = BUF_TEXT;

    buf_puts(&yaml, "- &a {");
    for (size_t i = 0; i < keys; i++)
        buf_printf(&yaml, "key%zu: 1,", i);
    buf_puts(&yaml, "}\n- {<<: [");
    for (size_t i = 0; i < merges; i++)
        buf_puts(&yaml, "*a,");
    buf_puts(&yaml, "]}\n");
    return yaml_to_json("f", yaml.data, yaml.len, &json, err);
}

FACT(merge_keys_expand_a_document_at_most_a_hundredfold)
{
    struct err err = ERR_INIT;

    assert_int_equal(merge_repeatedly(500, 20, &err), 0);
    assert_int_equal(merge_repeatedly(500, 200, &err), -EINVAL);
    assert_true(str_has_suffix(err.msg, "or expand the document more than a hundredfold"));
}

static int use_alias_as_key(size_t times, struct err *err)
{
    AUTO(buf_done) struct buf yaml = BUF_TEXT;
    AUTO(buf_done) struct buf json = BUF_TEXT;

    buf_printf(&yaml, "- &a k%010000d\n", 0);
    for (size_t i = 0; i < times; i++)
        buf_puts(&yaml, "- {*a : 1}\n");
    return yaml_to_json("f", yaml.data, yaml.len, &json, err);
}

FACT(aliases_as_keys_expand_a_document_at_most_a_hundredfold)
{
    struct err err = ERR_INIT;

    assert_int_equal(use_alias_as_key(50, &err), 0);
    assert_int_equal(use_alias_as_key(200, &err), -EINVAL);
    assert_true(str_has_suffix(err.msg, "aliases as keys expand the document more than a hundredfold"));
}

FACT(the_last_value_of_a_key_counts_where_that_is_wanted)
{
    static const struct {
        const char *yaml, *json;
        size_t replaced; /* by the value of a */
    } cases[] = {
        { "a: 1\nb: 2\na: 3\n", "{\"a\":3,\"b\":2}", 1 },
        { "b: 0\na: [1, 2]\na: {c: 1}\na: {d: [e]}\n", "{\"b\":0,\"a\":{\"d\":[\"e\"]}}", 3 },
        { "a: &x {c: 1}\na: {d: *x}\ne: *x\n", "{\"a\":{\"d\":{\"c\":1}},\"e\":{\"c\":1}}", 1 },
        { "{\"a\": 1,\n\"a\": {\"b\": 2}}", "{\"a\":{\"b\":2}}", 1 },
        { "a: 1\nb: {a: 2}\n", "{\"a\":1,\"b\":{\"a\":2}}", 0 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(yaml_reader_free)
        struct yaml_reader *r = yaml_reader_new("f", cases[i].yaml, strlen(cases[i].yaml));
        AUTO(buf_done) struct buf out = BUF_INIT(4096);
        const struct yaml_node *root;
        struct err err = ERR_INIT;
        yaml_reader_last_counts(r);
        if (yaml_next_tree(r, &root, &err) != 0)
            fail_msg("%s: %s", cases[i].yaml, err.msg);
        assert_int_equal(yaml_write_json(root, &out), 0);
        assert_string_equal(buf_str(&out), cases[i].json);
        assert_int_equal(yaml_get(root, "a")->replaced, cases[i].replaced);
    }
}

FACT(every_document_of_a_stream_is_read)
{
    static const char text[] = "# nothing\n---\na: 1\n---\n---\n- b\n--- c\n";
    static const struct {
        const char *json;
        size_t line;
    } want[] = { { "{\"a\":1}", 3 }, { "[\"b\"]", 6 }, { "\"c\"", 7 } };
    struct yaml_reader *r = yaml_reader_new("f", text, strlen(text));
    for (size_t i = 0; i < ARRAY_LEN(want); i++) {
        struct buf out = BUF_INIT(100);
        size_t line = 0;
        assert_int_equal(yaml_next(r, &out, &line, NULL), 0);
        assert_string_equal(buf_str(&out), want[i].json);
        assert_int_equal(line, want[i].line);
        buf_done(&out);
    }
    struct buf out = BUF_INIT(100);
    assert_int_equal(yaml_next(r, &out, NULL, NULL), YAML_END);
    assert_int_equal(out.len, 0);
    yaml_reader_free(r);
}

FACT(a_mistake_in_one_document_does_not_hide_the_next)
{
    static const char text[] = "a: b: c\n---\nd: e\n--- [\n---\n{\"f\": 1}\n{\"g\": 2}\n";
    static const char *const want[] = { NULL, "{\"d\":\"e\"}", NULL, "{\"f\":1}", "{\"g\":2}" };
    struct yaml_reader *r = yaml_reader_new("f", text, strlen(text));
    for (size_t i = 0; i < ARRAY_LEN(want); i++) {
        struct buf out = BUF_INIT(100);
        assert_int_equal(yaml_next(r, &out, NULL, NULL), want[i] ? 0 : -EINVAL);
        if (want[i])
            assert_string_equal(buf_str(&out), want[i]);
        buf_done(&out);
    }
    struct buf out = BUF_INIT(100);
    assert_int_equal(yaml_next(r, &out, NULL, NULL), YAML_END);
    yaml_reader_free(r);
}

FACT(text_may_be_as_windows_writes_it)
{
    static const struct {
        const char *text;
        size_t len;
    } cases[] = {
        { "\xef\xbb\xbf"
          "a: \xf0\x9f\x9a\x80\r\n",
          12 },
        { "\xff\xfe"
          "a\0:\0 \0\x3d\xd8\x80\xde\r\0\n\0",
          16 },
        { "\xfe\xff"
          "\0a\0:\0 \xd8\x3d\xde\x80\0\r\0\n",
          16 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct buf out = BUF_INIT(100);
        struct err err = ERR_INIT;
        if (yaml_to_json("f", cases[i].text, cases[i].len, &out, &err) != 0)
            fail_msg("%zu: %s", i, err.msg);
        assert_string_equal(buf_str(&out), "{\"a\":\"\xf0\x9f\x9a\x80\"}");
        buf_done(&out);
    }
}

FACT(lines_may_end_as_on_a_macintosh)
{
    struct buf out = BUF_INIT(100);
    assert_int_equal(yaml_to_json("f", "# one\ra: \u00fc\rb: c\r", 17, &out, NULL), 0);
    assert_string_equal(buf_str(&out), "{\"a\":\"\u00fc\",\"b\":\"c\"}");
    buf_done(&out);
}

FACT(a_place_is_found_by_its_path)
{
    static const char text[] = "spec:\n  a:\n  - name: x\n  - name: y\n    b: n\nlabels:\n  a.b/c: 0644\n";
    static const struct {
        const char *path;
        size_t line;
        const char *written;
    } want[] = {
        { "spec.a[1].b", 5, "n" }, { "spec.a[1].none.further", 4, NULL },
        { "spec.a[7]", 2, NULL },  { "labels[a.b/c]", 7, "0644" },
        { "nothing", 1, NULL },    { "", 1, NULL },
    };
    struct yaml_reader *r = yaml_reader_new("f", text, strlen(text));
    const struct yaml_node *root;
    assert_int_equal(yaml_next_tree(r, &root, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(want); i++) {
        const struct yaml_node *node = yaml_nearest(root, want[i].path);
        if (node->line != want[i].line)
            fail_msg("%s: line %zu, not %zu", want[i].path, node->line, want[i].line);
        if (want[i].written)
            assert_string_equal(node->written, want[i].written);
    }
    yaml_reader_free(r);
}

/* A few hundred bytes that would unfold into gigabytes, or into years. */
FACT(the_expansion_of_aliases_is_limited)
{
    static const char *const each[] = { "[*a%d, *a%d, *a%d, *a%d, *a%d, *a%d, *a%d, *a%d]",
                                        "{<<: [*a%d, *a%d, *a%d, *a%d, *a%d, *a%d, *a%d, *a%d]}" };
    for (size_t k = 0; k < ARRAY_LEN(each); k++) {
        struct buf text = BUF_INIT(1 << 20), out = BUF_INIT(1 << 24);
        struct err err = ERR_INIT;
        buf_puts(&text, k ? "x0: &a0 {" : "x0: &a0 [");
        for (int i = 0; i < 10000; i++)
            buf_printf(&text, k ? "k%d: 1, " : "%d, ", i);
        buf_puts(&text, k ? "}\n" : "]\n");
        for (int i = 0; i < 20; i++) {
            buf_printf(&text, "x%d: &a%d ", i + 1, i + 1);
            buf_printf(&text, each[k], i, i, i, i, i, i, i, i);
            buf_putc(&text, '\n');
        }
        assert_int_equal(yaml_to_json("f", text.data, text.len, &out, &err), -EINVAL);
        assert_non_null(strstr(err.msg, "more than 1000000 values"));
        buf_done(&text);
        buf_done(&out);
    }
}

FACT(an_empty_file_is_the_end)
{
    struct buf out = BUF_INIT(100);
    assert_int_equal(yaml_to_json("f", "", 0, &out, NULL), YAML_END);
    assert_int_equal(yaml_to_json("f", "# x\n", 4, &out, NULL), YAML_END);
}

FACT(depth_and_size_are_bounded)
{
    char deep[200];
    memset(deep, '[', sizeof deep);
    struct buf out = BUF_INIT(4096);
    struct err err = ERR_INIT;
    assert_int_equal(yaml_to_json("f", deep, sizeof deep, &out, &err), -EINVAL);
    assert_string_equal(err.msg, "f:1: nested deeper than 64");
    buf_done(&out);
    struct buf small = BUF_INIT(10);
    assert_int_equal(yaml_to_json("f", "a: 1234567890", 13, &small, &err), -E2BIG);
    buf_done(&small);
}
