/* SPDX-License-Identifier: Apache-2.0 */
#include "policy/kernel/steps.h"

#include <linux/netfilter.h>
#include <stdlib.h>
#include <string.h>

struct policy_step *policy_step_free(struct policy_step *step)
{
    if (!step)
        return NULL;
    list_remove(&step->node);
    buf_done(&step->text);
    nft_transaction_done(&step->inet);
    nft_transaction_done(&step->bridge);
    free(step);
    return NULL;
}

void policy_steps_init(struct policy_steps *s, const char *table)
{
    *s = (struct policy_steps){ .table = table };
    list_init(&s->list);
}

void policy_steps_clear(struct policy_steps *s)
{
    list_destroy(&s->list, struct policy_step, node, policy_step_free);
}

static struct policy_step *step_with_capacity(struct policy_steps *s, bool is_text, size_t weight)
{
    if (!list_empty(&s->list)) {
        struct policy_step *last = list_entry(s->list.prev, struct policy_step, node);

        if ((last->text.len > 0) == is_text && last->weight + weight <= s->max_weight) {
            last->weight += weight;
            return last;
        }
    }
    struct policy_step *step = NEW(struct policy_step);

    *step = (struct policy_step){ .text = BUF_TEXT,
                                  .inet = NFT_TRANSACTION_INIT(NFPROTO_INET, s->table),
                                  .bridge = NFT_TRANSACTION_INIT(NFPROTO_BRIDGE, s->table),
                                  .weight = weight };
    list_push_back(&s->list, &step->node);
    return step;
}

void policy_steps_add_text(struct policy_steps *s, struct buf *text, size_t weight)
{
    if (!text->len)
        return;
    struct policy_step *step = step_with_capacity(s, true, weight);

    if (s->log)
        buf_add(s->log, text->data, text->len);
    if (step->text.len)
        buf_add(&step->text, text->data, text->len);
    else
        step->text = TAKE(*text, (struct buf)BUF_TEXT);
    step->ends_with_definition = false;
    buf_done(text);
}

void policy_steps_add_definition(struct policy_steps *s, const char *text, size_t weight)
{
    static const char block_end[] = "}\n";
    struct policy_step *step = step_with_capacity(s, true, weight);

    if (s->log)
        buf_printf(s->log, "table inet %s {\n%s}\n", s->table, text);
    if (step->ends_with_definition)
        step->text.len -= strlen(block_end);
    else
        buf_printf(&step->text, "table inet %s {\n", s->table);
    buf_puts(&step->text, text);
    buf_puts(&step->text, block_end);
    step->ends_with_definition = true;
}

struct policy_step *policy_steps_reserve(struct policy_steps *s, size_t weight)
{
    return step_with_capacity(s, false, weight);
}
