/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "registry/toml.h"

static void describe(const struct toml_value *v, struct buf *out)
{
    if (v->key)
        buf_printf(out, "%s=", v->key);
    if (v->type == TOML_STRING) {
        buf_printf(out, "<%s>", v->string);
    } else if (v->type == TOML_BOOLEAN || v->type == TOML_NUMBER_OR_DATE) {
        buf_puts(out, v->type == TOML_NUMBER_OR_DATE ? "#" : v->boolean ? "true" : "false");
    } else {
        buf_putc(out, v->type == TOML_TABLE ? '{' : '[');
        for (const struct toml_value *child = v->first; child; child = child->next) {
            describe(child, out);
            buf_puts(out, child->next ? " " : "");
        }
        buf_putc(out, v->type == TOML_TABLE ? '}' : ']');
    }
}

static void check(const char *text, size_t len, const char *expected)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(buf_done) struct buf out = BUF_TEXT;
    const struct toml_value *root = NULL;
    struct err err = ERR_INIT;
    if (toml_parse("f", text, len, arena, &root, &err) == 0)
        describe(root, &out);
    if (!str_has_prefix(err.code ? err.msg : buf_str(&out), expected))
        fail_msg("%.200s: expected %s, got %s%s", text, expected, buf_str(&out), err.msg);
}

FACT(valid_documents_keep_their_order)
{
    static const char *const cases[][2] = {
        { "", "{}" },
        { "\xEF\xBB\xBF# caf\xE9\r\nb = 'x' # c\r\n\r\n\ta=\"y\"\rc=true", "{b=<x> a=<y> c=true}" },
        { "a = \"#\\t\\\"\\\\\\u00e9\\U0001F600\\x41\"\nb = 'C:\\x\"'", "{a=<#\t\"\\\xC3\xA9\xF0\x9F\x98\x80"
                                                                        "A> b=<C:\\x\">}" },
        { "a = \"\"\"\r\nx\r\ny\\  \n\n  z\"\"\"\"\nb = '''\n\\'' '''\nc = \"\"", "{a=<x\nyz\"> b=<\\'' > c=<>}" },
        { "a = [ # c\n 'x', # d\n\n ['y' , false],\n]\nb=[]", "{a=[<x> [<y> false]] b=[]}" },
        { "a = { b = 'x', c.d = {}, c.e = 1 }\nf = {\n g = true,\n}", "{a={b=<x> c={d={} e=#}} f={g=true}}" },
        { "a . \"b.c\" . 'd' = true\na.e = false\n\"\" = 'x'", "{a={b.c={d=true} e=false} =<x>}" },
        { "[ a . 'z' . h ]\nk=1\n[a.y]\n[a.'z']\nv=2\n[a]\nw=3", "{a={z={h={k=#} v=#} y={} w=#}}" },
        { "a.b.c = 1\n[a.b.d]", "{a={b={c=# d={}}}}" },
        { "[[a]]\nx=1\n[a.b]\n[[a]]\nx=2", "{a=[{x=# b={}} {x=#}]}" },
        { "a = [-1.5e3, 0xff, +inf, nan, 1979-05-27 07:32:00Z, 1979-05-27 ] # c", "{a=[# # # # # #]}" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        check(cases[i][0], strlen(cases[i][0]), cases[i][1]);
}

FACT(errors_name_the_line_and_the_reason)
{
    static const char *const cases[][2] = {
        { "\r\n\r\na = 'x\r\nb = 1", "f:3: the string has no closing quote" },
        { "\na = '''x\n\n", "f:2: the string has no closing quote" },
        { "a = '''\n\n'''\nb", "f:4: expected \"=\" after the key, but the file ends" },
        { "a: 'x'", "f:1: expected \"=\" after the key" },
        { "a =\n'x'", "f:1: expected a value (a string in quotes, true, false, an array or a table), but the line" },
        { "a = https://x", "f:1: expected a value" },
        { "a = True", "f:1: expected a value" },
        { "a = \xE2\x80\x9Cx\xE2\x80\x9D", "f:1: expected a value (a string in quotes, true, false, an array or a "
                                           "table), but found a non-ASCII character" },
        { "a = 'x' b = 'y'", "f:1: expected the end of the line" },
        { "a = ['x'\n 'y']", "f:2: expected \",\" or \"]\" in the value from line 1" },
        { "a = [,]", "f:1: expected a value" },
        { "a = \"C:\\certs\"", "f:1: unknown escape sequence" },
        { "a = \"\\u0000\"", "f:1: the escape sequence is not a valid character" },
        { "a = \"\\ud800\"", "f:1: the escape sequence is not a valid character" },
        { "a = \"\\u12", "f:1: expected a hexadecimal digit" },
        { "a = '\x01'", "f:1: the string contains a control character" },
        { "[host.https://x]", "f:1: expected quotes around the URL" },
        { "[a\nb=1", "f:1: expected \"]\"" },
        { "[]", "f:1: expected a key" },
        { "a=1\n\n'a'=2", "f:3: \"a\" is already defined in line 1" },
        { "[h.'x']\n[h.\"x\"]", "f:2: \"x\" is already defined in line 1" },
        { "a={}\n[a.b]", "f:2: \"a\" is already defined" },
        { "a.b=1\n[a]", "f:2: \"a\" is already defined" },
        { "[a.b]\n[a]\nb.c=1", "f:3: \"b\" is already defined" },
        { "a=[]\n[[a]]", "f:2: \"a\" is already defined" },
        { "[[a]]\n[a]", "f:2: \"a\" is already defined" },
        { "a=[[[[[[[[[[[[[[[[[", "f:1: the values are nested too deeply" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        check(cases[i][0], strlen(cases[i][0]), cases[i][1]);
    check("#\0", 2, "f:1: the file is binary");
    check("\xFF\xFE\n\0=\0", 6, "f:2: ");
}

FACT(the_number_of_values_is_limited)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    for (int i = 0; i < LIMIT_TOML_VALUES; i++)
        buf_puts(&text, "a.");
    buf_puts(&text, "a = 1");
    check(text.data, text.len, "f:1: the file has too many values");
}
