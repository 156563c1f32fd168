/* SPDX-License-Identifier: Apache-2.0 */
#include <linux/capability.h>

#include "bundle/capability.h"
#include "fact.h"

#define BIT(cap) (UINT64_C(1) << (cap))
#define LIST(...)                                                                                             \
    {                                                                                                         \
        ((const char *const[]){ __VA_ARGS__ }), sizeof((const char *const[]){ __VA_ARGS__ }) / sizeof(char *) \
    }
#define NONE    \
    {           \
        NULL, 0 \
    }
#define ALL     ((UINT64_C(1) << 41) - 1)
#define DEFAULT UINT64_C(0xa80425fb)

FACT(wishes_become_masks)
{
    const struct {
        const char *name;
        struct rt_strings add, drop;
        uint64_t mask;
    } cases[] = {
        { "nothing said", NONE, NONE, DEFAULT },
        { "one more", LIST("NET_ADMIN"), NONE, DEFAULT | BIT(CAP_NET_ADMIN) },
        { "one less", NONE, LIST("MKNOD"), DEFAULT & ~BIT(CAP_MKNOD) },
        { "none", NONE, LIST("ALL"), 0 },
        { "none but one", LIST("CHOWN"), LIST("all"), BIT(CAP_CHOWN) },
        { "all", LIST("ALL"), NONE, ALL },
        { "all but one", LIST("ALL"), LIST("SYS_ADMIN"), ALL & ~BIT(CAP_SYS_ADMIN) },
        { "lower case", LIST("net_admin"), LIST("ALL"), BIT(CAP_NET_ADMIN) },
        { "both sides", LIST("CHOWN"), LIST("CHOWN"), DEFAULT & ~BIT(CAP_CHOWN) },
        { "all on both sides", LIST("ALL"), LIST("ALL"), 0 },
        { "all on both sides, and one", LIST("ALL", "KILL"), LIST("ALL"), BIT(CAP_KILL) },
        { "dropped with the prefix", NONE, LIST("CAP_MKNOD"), DEFAULT & ~BIT(CAP_MKNOD) },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        unsigned cuts = 0;
        uint64_t mask = capability_mask(&cases[i].add, &cases[i].drop, &cuts);

        assert_int_equal(cuts, 0);
        if (mask != cases[i].mask)
            fail_msg("%s: %llx", cases[i].name, (unsigned long long)mask);
    }
}

FACT(an_unknown_name_is_left_out_and_told)
{
    const struct rt_strings all = LIST("ALL"), some = LIST("FLY", "CHOWN"), none = NONE;
    unsigned cuts = 0;

    assert_int_equal(capability_mask(&some, &all, &cuts), BIT(CAP_CHOWN));
    assert_int_equal(cuts, OWN_CUT_UNKNOWN_NAMES);
    assert_int_equal(capability_mask(&none, &some, &cuts), DEFAULT & ~BIT(CAP_CHOWN));
}

FACT(a_name_with_the_prefix_adds_nothing)
{
    const struct rt_strings add = LIST("CAP_SYS_ADMIN", "CAP_ALL"), none = NONE;
    unsigned cuts = 0;

    assert_int_equal(capability_mask(&add, &none, &cuts), DEFAULT);
    assert_int_equal(cuts, OWN_CUT_UNKNOWN_NAMES);
}

FACT(every_capability_has_a_name)
{
    for (int i = 0; i < CAPABILITY_NR; i++)
        assert_non_null(capability_name(i));
    assert_string_equal(capability_name(CAP_SYS_ADMIN), "CAP_SYS_ADMIN");
    assert_null(capability_name(CAPABILITY_NR));
    assert_null(capability_name(-1));
}
