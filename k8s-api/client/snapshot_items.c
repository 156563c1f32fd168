/* SPDX-License-Identifier: Apache-2.0 */
#include "snapshot_items.h"

#include "base/fair_share.h"
#include "base/mem.h"
#include "base/str.h"

/* No real policy can have this name, so the first list from the server removes it. */
#define ISOLATING_POLICY                                                 \
    "{\"metadata\":{\"name\":\"TooLargeToStore\",\"namespace\":\"%s\"}," \
    "\"spec\":{\"podSelector\":{},\"policyTypes\":[\"Ingress\",\"Egress\"]}}"

enum { ISOLATING_POLICY_BYTES = 256 }; /* with a namespace's name of 63 characters */

struct items_writer {
    const struct snapshot_items *items;
    struct buf text;
    bool has_item;
    const char *full_namespace; /* The last one that has lost an object. Its later ones are not smaller. */
    struct snapshot_omissions omissions;
};

static void begin_item(struct items_writer *w)
{
    buf_clear(&w->text);
    buf_puts(&w->text, w->has_item ? ",\n" : "\n");
}

/* Returns the size of the item, or 0 if it does not fit. */
static size_t end_item(struct items_writer *w, size_t available)
{
    if (w->text.len > available)
        return 0;
    w->has_item = true;
    w->items->write(w->items->user, w->text.data, w->text.len);
    return w->text.len;
}

static size_t write_object(struct items_writer *w, const struct k8s_object *object, size_t available)
{
    const size_t reserve = w->items->kind == K8S_KIND_NETWORK_POLICY ? ISOLATING_POLICY_BYTES : 0;

    if (available <= reserve)
        return 0;
    begin_item(w);
    (void)json_encode(k8s_object_type(object), k8s_object_get(object), &w->text); /* The buffer has no maximum. */
    return end_item(w, available - reserve);
}

static size_t write_item(void *user, const struct fair_share_item *item, size_t available)
{
    struct items_writer *w = user;
    const bool was_full = str_eq(item->tenant, w->full_namespace);
    const size_t written = was_full ? 0 : write_object(w, item->subject, available);

    if (written > 0)
        return written;
    w->full_namespace = item->tenant;
    w->omissions.objects++;
    w->omissions.largest = item->subject;
    if (was_full || w->items->kind != K8S_KIND_NETWORK_POLICY)
        return 0;
    begin_item(w);
    buf_printf(&w->text, ISOLATING_POLICY, item->tenant); /* A namespace's name needs no escaping. */
    return end_item(w, available);
}

struct snapshot_omissions snapshot_items_write(const struct snapshot_items *items)
{
    AUTO(free) struct fair_share_item *shares = xcalloc(items->len + 1, sizeof(*shares));
    struct items_writer w = { .items = items, .text = BUF_TEXT };
    const struct fair_share share = { .capacity = items->max_bytes,
                                      .tenant_max = items->max_bytes / SNAPSHOT_NAMESPACE_SHARE_DIVISOR,
                                      .consume = write_item,
                                      .user = &w };

    for (size_t i = 0; i < items->len; i++)
        shares[i] = (struct fair_share_item){ .tenant = str_or(k8s_object_id(items->objects[i]).namespace, ""),
                                              .size = k8s_object_bytes(items->objects[i]),
                                              .subject = items->objects[i] };
    fair_share_divide(&share, shares, items->len);
    buf_done(&w.text);
    return w.omissions;
}
