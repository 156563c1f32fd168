/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/address_wait.h"

#include "base/minmax.h"
#include "base/now.h"

enum {
    ADDRESS_WAIT_MAX_MS = 1000, /* A longer wait would cost more than a lost packet. */
    ADDRESS_MARGIN_MIN_MS = 5,
    ADDRESS_MARGIN_MAX_MS = 100,
};

struct address_wait address_wait_begin(int64_t now_boot_ns)
{
    return (struct address_wait){
        .since_boot_ns = now_boot_ns,
        .until_boot_ns = now_boot_ns + ADDRESS_WAIT_MAX_MS * NS_PER_MS,
    };
}

void address_wait_record_published(struct address_wait *wait, int64_t now_boot_ns)
{
    if (wait->is_published)
        return;

    int64_t margin_ns = now_boot_ns - wait->since_boot_ns;
    margin_ns = max_i64(margin_ns, ADDRESS_MARGIN_MIN_MS * NS_PER_MS);
    margin_ns = min_i64(margin_ns, ADDRESS_MARGIN_MAX_MS * NS_PER_MS);

    wait->is_published = true;
    wait->until_boot_ns = min_i64(wait->until_boot_ns, now_boot_ns + margin_ns);
}
