/* SPDX-License-Identifier: Apache-2.0 */

#include "base/utf8.h"
#include "fact.h"

FACT(comparisons_accept_null)
{
    assert_true(str_eq(NULL, NULL));
    assert_false(str_eq(NULL, ""));
    assert_true(str_eq("a", "a"));
    assert_true(str_empty(NULL));
    assert_true(str_empty(""));
    assert_true(str_has_prefix("docker://x", "docker://"));
    assert_false(str_has_prefix("do", "docker"));
    assert_false(str_has_prefix(NULL, "x"));
    assert_true(str_has_suffix("a.yaml", ".yaml"));
    assert_false(str_has_suffix("l", ".yaml"));
    assert_string_equal(str_or("", "b"), "b");
    assert_string_equal(str_or("a", "b"), "a");
}

FACT(signed_numbers_are_read_whole_or_not_at_all)
{
    static const struct {
        const char *text;
        int64_t min, max;
        int want;
        int64_t value;
    } cases[] = {
        { "0", INT64_MIN, INT64_MAX, 0, 0 },
        { "-1", INT64_MIN, INT64_MAX, 0, -1 },
        { "007", 0, 10, 0, 7 },
        { "9223372036854775807", INT64_MIN, INT64_MAX, 0, INT64_MAX },
        { "-9223372036854775808", INT64_MIN, INT64_MAX, 0, INT64_MIN },
        { "9223372036854775808", INT64_MIN, INT64_MAX, -ERANGE, 0 },
        { "-9223372036854775809", INT64_MIN, INT64_MAX, -ERANGE, 0 },
        { "99999999999999999999999", INT64_MIN, INT64_MAX, -ERANGE, 0 },
        { "11", 0, 10, -ERANGE, 0 },
        { "-1", 0, 10, -ERANGE, 0 },
        { "", 0, 10, -EINVAL, 0 },
        { NULL, 0, 10, -EINVAL, 0 },
        { "-", -5, 10, -EINVAL, 0 },
        { "--1", -5, 10, -EINVAL, 0 },
        { "+1", 0, 10, -EINVAL, 0 },
        { " 1", 0, 10, -EINVAL, 0 },
        { "1 ", 0, 10, -EINVAL, 0 },
        { "1x", 0, 10, -EINVAL, 0 },
        { "99999999999999999999999x", 0, 10, -EINVAL, 0 },
        { "0x1", 0, 10, -EINVAL, 0 },
        { "1e3", 0, 10, -EINVAL, 0 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int64_t value = 42;
        if (str_to_i64(cases[i].text, cases[i].min, cases[i].max, &value) != cases[i].want)
            fail_msg("\"%s\"", cases[i].text ? cases[i].text : "(null)");
        assert_int_equal(value, cases[i].want == 0 ? cases[i].value : 42);
    }
}

FACT(unsigned_numbers_have_no_sign)
{
    uint64_t value = 0;
    assert_int_equal(str_to_u64("18446744073709551615", UINT64_MAX, &value), 0);
    assert_true(value == UINT64_MAX);
    assert_int_equal(str_to_u64("18446744073709551616", UINT64_MAX, &value), -ERANGE);
    assert_int_equal(str_to_u64("-1", UINT64_MAX, &value), -EINVAL);
    assert_int_equal(str_to_u64("8", 7, &value), -ERANGE);
}

FACT(hexadecimal_is_lower_case)
{
    char out[9];
    str_hex("\x00\xab\xcd\x0f", 4, out);
    assert_string_equal(out, "00abcd0f");
}

FACT(base64_follows_rfc_4648)
{
    static const struct {
        const char *plain, *coded;
    } cases[] = {
        /* RFC 4648, section 10 */
        { "", "" },
        { "f", "Zg==" },
        { "fo", "Zm8=" },
        { "foo", "Zm9v" },
        { "foob", "Zm9vYg==" },
        { "fooba", "Zm9vYmE=" },
        { "foobar", "Zm9vYmFy" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *coded = str_base64_encode(cases[i].plain, strlen(cases[i].plain));
        AUTO(free) unsigned char *plain = NULL;
        size_t len = 99;
        assert_string_equal(coded, cases[i].coded);
        assert_int_equal(str_base64_decode(coded, strlen(coded), &plain, &len), 0);
        assert_int_equal(len, strlen(cases[i].plain));
        assert_memory_equal(plain, cases[i].plain, len + 1);
    }
}

FACT(invalid_base64_is_refused)
{
    static const char *const cases[] = { "Z",    "Zg",       "Zg=",  "Zg== ", "Zg\n=",    "====",
                                         "Z===", "Zg==Zg==", "Z-==", "=Zg=",  "Zm9v\nZg", "Zm9*" };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        unsigned char *plain = NULL;
        size_t len = 99;
        if (str_base64_decode(cases[i], strlen(cases[i]), &plain, &len) != -EINVAL)
            fail_msg("\"%s\"", cases[i]);
        assert_null(plain);
        assert_int_equal(len, 99);
    }
}

FACT(every_byte_survives_base64)
{
    unsigned char bytes[256];
    for (size_t i = 0; i < sizeof(bytes); i++)
        bytes[i] = (unsigned char)(i * 7);
    for (size_t len = 0; len < sizeof(bytes); len++) {
        AUTO(free) char *coded = str_base64_encode(bytes, len);
        AUTO(free) unsigned char *plain = NULL;
        size_t plain_len = 0;
        assert_int_equal(str_base64_decode(coded, strlen(coded), &plain, &plain_len), 0);
        assert_int_equal(plain_len, len);
        assert_memory_equal(plain, bytes, len);
    }
}

FACT(splitting_keeps_empty_parts)
{
    static const struct {
        const char *text;
        const char *parts[4];
    } cases[] = {
        { "", { NULL } },    { NULL, { NULL } },           { "a", { "a" } },
        { ":", { "", "" } }, { "a::b", { "a", "", "b" } }, { "a:", { "a", "" } },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(strv_free) char **v = strv_split(cases[i].text, ':');
        assert_int_equal(strv_len(v), strv_len((char *const *)cases[i].parts));
        for (size_t k = 0; v[k]; k++)
            assert_string_equal(v[k], cases[i].parts[k]);
    }
}

FACT(vectors_own_copies)
{
    AUTO(strv_free) char **v = NULL;
    AUTO(strv_free) char **copy = NULL;
    assert_int_equal(strv_len(v), 0);
    strv_push(&v, "a");
    strv_pushf(&v, "b=%d", 1);
    copy = strv_copy((const char *const *)v);
    assert_int_equal(strv_len(copy), 2);
    assert_string_equal(copy[1], "b=1");
    assert_ptr_not_equal(copy[0], v[0]);
}

FACT(the_hash_is_the_published_one)
{
    /* the FNV authors' test vectors for FNV-1a, 64 bits */
    assert_true(str_hash("", 0) == UINT64_C(0xcbf29ce484222325));
    assert_true(str_hash("a", 1) == UINT64_C(0xaf63dc4c8601ec8c));
    assert_true(str_hash("foobar", 6) == UINT64_C(0x85944171f73967e8));
}

FACT(a_list_of_strings_is_sorted_by_bytes)
{
    AUTO(strv_free) char **v = strv_split("b,B,,ab,a", ',');
    static const char *const sorted[] = { "", "B", "a", "ab", "b" };
    strv_sort(NULL);
    strv_sort(v);
    for (size_t i = 0; i < ARRAY_LEN(sorted); i++)
        assert_string_equal(v[i], sorted[i]);
}

FACT(a_string_is_found_only_within_the_length_of_an_array)
{
    static const char *const items[] = { "a", "b" };

    assert_true(strings_have(items, 2, "b"));
    assert_false(strings_have(items, 1, "b"));
    assert_false(strings_have(NULL, 0, "b"));
}

FACT(utf8_is_validated_and_cut_between_characters)
{
    static const char text[] = "a\xC3\xA9z";

    assert_true(utf8_is_valid((const unsigned char *)text, sizeof(text)));
    assert_false(utf8_is_valid((const unsigned char *)text, 2));
    assert_int_equal(utf8_prefix_length(text, 2), 1);
    assert_int_equal(utf8_prefix_length(text, 3), 3);
    assert_int_equal(utf8_prefix_length(text, 9), 4);
}

FACT(a_vector_can_be_appended_to_after_it_has_shrunk)
{
    AUTO(strv_free) char **v = strv_split("a,b,c,d", ',');

    strv_remove(v, 1);
    strv_truncate(v, 9);
    assert_int_equal(strv_len(v), 3);
    strv_truncate(v, 2);
    strv_push(&v, "e");
    assert_string_equal(v[0], "a");
    assert_string_equal(v[1], "c");
    assert_string_equal(v[2], "e");
    assert_null(v[3]);
}
