/* SPDX-License-Identifier: Apache-2.0 */
#include "bundle/capability.h"
#include "fact.h"

FACT(what_is_there_is_given)
{
    const struct own_power own = { .capabilities = 0xff, .oom_score_adj = -1000 };
    unsigned cuts = 0;
    assert_int_equal(own_clamp_capabilities(&own, 0x0f, &cuts), 0x0f);
    assert_int_equal(own_clamp_oom_score_adj(&own, -997, &cuts), -997);
    assert_int_equal(own_clamp_nofile(&(struct own_power){ .nofile_hard = 1048576 }, 524288, &cuts), 524288);
    assert_int_equal(cuts, 0);
}

FACT(what_is_not_there_is_cut_and_told)
{
    const struct own_power own = { .capabilities = 0x0f, .oom_score_adj = 0 };
    unsigned cuts = 0;
    assert_int_equal(own_clamp_capabilities(&own, 0xf8, &cuts), 0x08);
    assert_int_equal(cuts, OWN_CUT_CAPABILITIES);
    assert_int_equal(own_clamp_oom_score_adj(&own, -997, &cuts), 0);
    assert_int_equal(own_clamp_oom_score_adj(&own, 1000, &cuts), 1000);
    assert_int_equal(cuts, OWN_CUT_CAPABILITIES | OWN_CUT_OOM_SCORE_ADJ);
    cuts = 0;
    assert_int_equal(own_clamp_nofile(&(struct own_power){ .nofile_hard = 20000 }, 524288, &cuts), 20000);
    assert_int_equal(cuts, OWN_CUT_NOFILE);
    for (unsigned bit = 1; bit < OWN_CUT_ALL; bit <<= 1)
        assert_string_not_equal(own_cut_text((enum own_cut)bit), "");
    assert_string_not_equal(own_cut_text(OWN_CUT_CAPABILITIES), own_cut_text(OWN_CUT_OOM_SCORE_ADJ));
}

FACT(it_is_read_from_this_process)
{
    struct own_power own;
    assert_int_equal(own_power_read(&own, NULL), 0);
    assert_true(own.nofile_hard > 0);
    assert_in_range(own.oom_score_adj + 1000, 0, 2000);
}
