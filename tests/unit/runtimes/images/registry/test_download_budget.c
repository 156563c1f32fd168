/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "registry/download_budget.h"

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
