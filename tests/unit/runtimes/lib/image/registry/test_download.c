/* SPDX-License-Identifier: Apache-2.0 */
/* These tests cover the pure parts of a download. tests/integration/image-remote covers the rest. */
#include "fact.h"
#include "registry/download.h"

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

FACT(every_download_gets_its_minimum_and_only_read_ahead_is_refused)
{
    struct download_budget *budget = download_budget_new(6 * DOWNLOAD_CHUNK_BYTES);
    struct download_account first, second;
    download_account_open(&first, budget);
    download_account_open(&second, budget);
    assert_int_equal(second.chunks, DOWNLOAD_MIN_CHUNKS);
    assert_false(download_account_grow(&first, 5));
    download_account_close(&second);
    assert_true(download_account_grow(&first, 6));
    assert_false(download_account_grow(&first, 7));
    (void)download_budget_free(budget);
    download_account_close(&first);
}

FACT(a_download_that_came_first_yields_to_an_equal_share)
{
    struct download_budget *budget = download_budget_new(100 * DOWNLOAD_CHUNK_BYTES);
    struct download_account first, second;
    download_account_open(&first, budget);
    assert_true(download_account_grow(&first, 90));
    download_account_open(&second, budget);
    assert_false(download_account_grow(&second, 32));
    download_account_shrink(&first, 50);
    assert_false(download_account_grow(&first, 51));
    assert_true(download_account_grow(&second, 50));
    download_account_close(&second);
    assert_true(download_account_grow(&first, 100));
    download_account_close(&first);
    (void)download_budget_free(budget);
}

FACT(one_download_cannot_outgrow_its_window)
{
    struct download_budget *budget = download_budget_new(GIB);
    struct download_account account;
    download_account_open(&account, budget);
    assert_false(download_account_grow(&account, DOWNLOAD_MAX_CHUNKS + 1));
    assert_true(download_account_grow(&account, DOWNLOAD_MAX_CHUNKS));
    download_account_shrink(&account, 0);
    assert_int_equal(account.chunks, DOWNLOAD_MIN_CHUNKS);
    download_account_close(&account);
    (void)download_budget_free(budget);
}
