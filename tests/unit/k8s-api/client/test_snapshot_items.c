/* SPDX-License-Identifier: Apache-2.0 */
/* What a snapshot keeps of objects that do not all fit. */
#include "snapshot_items.h"

#include "fact_object.h"
#include "k8s/network_policy.h"

enum { MAX_BYTES = 16 * 1024, LARGE_OBJECTS = 20 };

static void append(void *user, const char *text, size_t len)
{
    buf_add(user, text, len);
}

static int describe(void *user, struct k8s_object *object, struct err *err)
{
    const struct k8s_object_id id = k8s_object_id(object);

    (void)err;
    buf_printf(user, "%s/%s ", id.namespace, id.name);
    k8s_object_unref(object);
    return 0;
}

static struct k8s_object *policy(const char *namespace_, const char *name, int padding)
{
    AUTO(free)
    char *json =
        xasprintf("{'metadata':{'namespace':'%s','name':'%s','labels':{'a':'%*s'}}}", namespace_, name, padding, "");

    return fact_object(&k8s_network_policy_type, json);
}

static void assert_stored(enum k8s_kind_id kind, const char *expected)
{
    struct k8s_object *objects[LARGE_OBJECTS + 2];
    AUTO(buf_done) struct buf text = BUF_TEXT, names = BUF_TEXT;
    struct k8s_list list;

    for (size_t i = 0; i < LARGE_OBJECTS; i++)
        objects[i] = policy("large", "big", 1500);
    objects[LARGE_OBJECTS] = policy("large", "tiny", 0);
    objects[LARGE_OBJECTS + 1] = policy("small", "big", 1500);
    buf_puts(&text, "{\"items\":[");
    const struct snapshot_omissions omissions =
        snapshot_items_write(&(struct snapshot_items){ kind, objects, ARRAY_LEN(objects), MAX_BYTES, append, &text });
    buf_puts(&text, "]}");

    AUTO(k8s_list_decoder_free)
    struct k8s_list_decoder *d = k8s_list_decoder_new(&k8s_network_policy_type, describe, &names);
    assert_int_equal(k8s_list_decoder_feed(d, text.data, text.len, NULL), 0);
    assert_int_equal(k8s_list_decoder_finish(d, &list, NULL), 0);
    assert_string_equal(buf_str(&names), expected);
    assert_int_equal(omissions.objects, LARGE_OBJECTS - 2);
    assert_string_equal(k8s_object_id(omissions.largest).namespace, "large");
    for (size_t i = 0; i < ARRAY_LEN(objects); i++)
        k8s_object_unref(objects[i]);
}

FACT(a_namespace_loses_only_its_own_largest_objects)
{
    assert_stored(K8S_KIND_SERVICE, "small/big large/tiny large/big large/big ");
}

FACT(a_namespace_that_loses_a_policy_is_isolated)
{
    assert_stored(K8S_KIND_NETWORK_POLICY, "small/big large/tiny large/big large/big large/TooLargeToStore ");
}
