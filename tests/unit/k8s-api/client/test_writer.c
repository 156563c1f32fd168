/* SPDX-License-Identifier: Apache-2.0 */
#include "k8s/writer.h"

#include "fact.h"

enum { START_MS = 1000, MINUTE_MS = 60000 };

/* Writes as often as allowed for a minute. step is added to the desired state after each write. */
static int writes_in_a_minute(struct k8s_writer *w, uint64_t step)
{
    uint64_t desired = 1;
    int writes = 0;

    for (int64_t now_ms = START_MS; now_ms < START_MS + MINUTE_MS; now_ms++) {
        if (k8s_writer_due_ms(w, desired, 7) > now_ms)
            continue;
        k8s_writer_sent(w, desired, 7, now_ms);
        desired += step;
        writes++;
    }
    return writes;
}

FACT(changes_have_a_burst_and_then_an_interval)
{
    assert_int_equal(writes_in_a_minute(&(struct k8s_writer){ 0 }, 1), 10 + 119);
}

FACT(repetitions_have_a_lower_rate_and_do_not_delay_a_change)
{
    struct k8s_writer w = { 0 };

    assert_int_equal(writes_in_a_minute(&w, 0), 1 + 3 + 5);
    assert_true(k8s_writer_due_ms(&w, 1, 7) > w.sent_ms);
    assert_true(k8s_writer_due_ms(&w, 2, 7) <= w.sent_ms);
}

FACT(a_persistent_difference_waits_for_the_resync)
{
    struct k8s_writer w = { 0 };

    k8s_writer_sent(&w, 1, 6, START_MS);
    k8s_writer_set_remaining(&w, 7); /* Another client may have caused it. */
    assert_true(k8s_writer_due_ms(&w, 1, 7) <= START_MS);
    k8s_writer_sent(&w, 1, 7, START_MS);
    k8s_writer_set_remaining(&w, 7);
    assert_int_equal(k8s_writer_due_ms(&w, 1, 7), START_MS + K8S_WRITER_RESYNC_MS);
    assert_true(k8s_writer_due_ms(&w, 1, 8) <= START_MS);
    assert_true(k8s_writer_due_ms(&w, 2, 7) <= START_MS);
    k8s_writer_forget(&w);
    assert_true(k8s_writer_due_ms(&w, 1, 7) <= START_MS);
}
