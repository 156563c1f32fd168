/* SPDX-License-Identifier: Apache-2.0 */
#include "base/cidr.h"
#include "base/ip.h"
#include "fact.h"

FACT(a_range_contains_the_addresses_with_its_prefix)
{
    static const struct {
        const char *range, *address;
        int result;
    } cases[] = {
        { "10.1.2.3/12", "10.15.0.1", 1 }, { "10.1.2.3/12", "10.16.0.1", 0 }, { "0.0.0.0/0", "1.2.3.4", 1 },
        { "0.0.0.0/0", "::1", 0 },         { "0.0.0.0/0", "name", 0 },        { "fd00::1/128", "fd00:0::1", 1 },
        { "fd00::1/128", "fd00::", 0 },    { "10.0.0.0", "", -EINVAL },       { "10.0.0.0/", "", -EINVAL },
        { "10.0.0.0/33", "", -EINVAL },    { "10.0.0.0/-0", "", -EINVAL },    { "10.0.0/8", "", -EINVAL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        unsigned char address[16];
        const size_t len = ip_parse(cases[i].address, address);
        struct cidr range;
        const int r = cidr_parse(cases[i].range, &range);

        if ((r < 0 ? r : cidr_contains(&range, address, len)) != cases[i].result)
            fail_msg("%s, %s", cases[i].range, cases[i].address);
    }
}
