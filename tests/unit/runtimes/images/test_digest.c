/* SPDX-License-Identifier: Apache-2.0 */
#include "digest.h"
#include "fact.h"

#define ABC256 "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
#define ABC512                                                                \
    "sha512:ddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee64b55d39a" \
    "2192992a274fc1a836ba3c23a3feebbd454d4423643ce80e2a9ac94fa54ca49f"

FACT(digests_are_those_of_the_standard)
{
    char text[DIGEST_TEXT_MAX];
    digest_of(NULL, "abc", 3, text);
    assert_string_equal(text, ABC256);
    digest_of("sha512:", "abc", 3, text);
    assert_string_equal(text, ABC512);
    assert_true(digest_matches(ABC256, "abc", 3));
    assert_false(digest_matches(ABC256, "abd", 3));
}

FACT(text_can_be_asked_for_in_the_middle)
{
    AUTO(digest_free) struct digest_state *d = digest_new(NULL);
    char half[DIGEST_TEXT_MAX], whole[DIGEST_TEXT_MAX];
    digest_add(d, "ab", 2);
    digest_text(d, half);
    digest_add(d, "c", 1);
    digest_text(d, whole);
    assert_string_not_equal(half, whole);
    assert_string_equal(whole, ABC256);
}

FACT(the_digest_of_nothing_needs_no_buffer)
{
    assert_true(digest_matches("sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855", NULL, 0));
}

/* The vector is FIPS 180-2's million letters. GnuTLS hashes whole blocks and the remainders with different code. */
FACT(the_digest_does_not_depend_on_how_the_content_is_split)
{
    AUTO(digest_free) struct digest_state *d = digest_new(NULL);
    char letters[1500], text[DIGEST_TEXT_MAX];

    memset(letters, 'a', sizeof(letters));
    for (size_t left = 1000000, len = 0; left > 0; left -= len) {
        len = len < left ? len + 1 : left;
        digest_add(d, letters, len);
    }
    digest_text(d, text);
    assert_string_equal(text, "sha256:cdc76e5c9914fb9281a1c7e284d73e67f1809a48a497200e046d39ccc7112cd0");
}

FACT(what_is_no_digest_is_refused)
{
    assert_int_equal(digest_check(ABC256, NULL), 0);
    assert_int_equal(digest_check(ABC512, NULL), 0);
    assert_int_equal(digest_check(NULL, NULL), -EINVAL);
    assert_int_equal(digest_check("", NULL), -EINVAL);
    assert_int_equal(digest_check("sha256", NULL), -EINVAL);
    assert_int_equal(digest_check("sha256:", NULL), -EINVAL);
    assert_int_equal(digest_check("sha256:../../../etc/passwd", NULL), -EINVAL);
    assert_int_equal(digest_check("sha256:BA7816BF8F01CFEA414140DE5DAE2223B00361A396177A9CB410FF61F20015AD", NULL),
                     -EINVAL);
    assert_int_equal(digest_check("md5:900150983cd24fb0d6963f7d28e17f72", NULL), -EOPNOTSUPP);
}
