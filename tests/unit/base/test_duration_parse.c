/* SPDX-License-Identifier: Apache-2.0 */
#include "base/duration.h"
#include "fact.h"

#define S INT64_C(1000000000)

FACT(durations_are_parsed_as_by_go)
{
    static const struct {
        const char *text;
        int code;
        int64_t ns;
    } cases[] = {
        { "0", 0, 0 },
        { "0s", 0, 0 },
        { "1h30m", 0, 5400 * S },
        { "1.5s", 0, 3 * S / 2 },
        { ".5m", 0, 30 * S },
        { "1.h", 0, 3600 * S },
        { "-2m", 0, -120 * S },
        { "+1ms2us3ns", 0, 1002003 },
        { "1µs", 0, 1000 },
        { "12h0m0s", 0, 43200 * S },
        { "0.29h", 0, 1044 * S },
        { "0.3333333333333333333h", 0, 1200 * S },
        { "-2562047h47m16.854775808s", 0, INT64_MIN },
        { "2562047h47m16.854775808s", -ERANGE, 0 },
        { "", -EINVAL, 0 },
        { "-", -EINVAL, 0 },
        { "5", -EINVAL, 0 },
        { "s", -EINVAL, 0 },
        { ".s", -EINVAL, 0 },
        { "1 s", -EINVAL, 0 },
        { "1s ", -EINVAL, 0 },
        { "1d", -EINVAL, 0 },
        { "3000000h", -ERANGE, 0 },
        { "99999999999999999999s", -ERANGE, 0 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int64_t ns = 0;
        if (duration_parse(cases[i].text, &ns) != cases[i].code || ns != cases[i].ns)
            fail_msg("\"%s\": %lld", cases[i].text, (long long)ns);
    }
}
