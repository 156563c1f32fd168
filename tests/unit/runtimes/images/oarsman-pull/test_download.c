/* SPDX-License-Identifier: Apache-2.0 */
/* These tests cover the pure part of a download. tests/integration/image-remote covers the rest. */
#include "download.h"
#include "fact.h"

FACT(a_content_range_must_match_the_request_and_the_blob)
{
    static const char *const valid[] = { "bytes 10-99/100", "bytes 10-10/100", "Bytes 10-99/*", "bytes 10-/*" };
    static const char *const invalid[] = {
        NULL,
        "",
        "bytes */100",
        "bytes 0-99/100",
        "bytes 11-99/100",
        "bytes 10-9/100",
        "bytes 10-100/*",
        "bytes 10-99/101",
        "bytes 10-99",
        "bytes 10",
        "bytes 10-99/100x",
        "items 10-99/100",
        "bytes 18446744073709551626-99/100",
    };
    for (size_t i = 0; i < ARRAY_LEN(valid); i++)
        if (!download_range_is_valid(valid[i], 10, 100))
            fail_msg("%s", valid[i]);
    for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
        if (download_range_is_valid(invalid[i], 10, 100))
            fail_msg("%s", str_or(invalid[i], "(none)"));
    assert_true(download_range_is_valid("bytes 10-199/200", 10, -1));
    assert_false(download_range_is_valid("bytes 10-200/200", 10, -1));
}
