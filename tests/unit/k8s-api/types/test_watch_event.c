/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "golden.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "k8s/status.h"

struct got {
    enum k8s_watch_type types[8];
    struct k8s_object *objects[8];
    size_t n;
};

static int take(void *user, enum k8s_watch_type type, struct k8s_object *object, struct err *err)
{
    struct got *got = (struct got *)user;
    (void)err;
    got->types[got->n] = type;
    got->objects[got->n++] = object;
    return 0;
}

static void drop(struct got *got)
{
    for (; got->n; got->n--)
        got->objects[got->n - 1] = k8s_object_unref(got->objects[got->n - 1]);
}

static void stream(struct buf *out)
{
    size_t len;
    AUTO(free) char *pod = golden_read("pods/medium.json", &len);
    buf_printf(out, "{\"type\":\"ADDED\",\"object\":%.*s}\n", (int)len - 1, pod);
    buf_puts(out, "{\"type\":\"MODIFIED\",\"object\":{\"kind\":\"Pod\",\"spec\":{\"new\":1}}}\n\n");
    buf_puts(out, "{\"type\":\"DELETED\",\"object\":{\"metadata\":{\"name\":\"x\"}}}\n");
    buf_puts(out, "{\"type\":\"BOOKMARK\",\"object\":{\"metadata\":{\"resourceVersion\":\"99\"}}}\n");
    buf_puts(out, "{\"type\":\"ERROR\",\"object\":{\"kind\":\"Status\",\"status\":"
                  "\"Failure\",\"reason\":\"Expired\","
                  "\"code\":410}}\n");
}

FACT(events_come_from_pieces_of_any_size)
{
    static const size_t steps[] = { 1, 13, 4096, MIB };
    AUTO(buf_done) struct buf text = BUF_INIT(MIB);
    stream(&text);
    for (size_t s = 0; s < 4; s++) {
        struct got got = { .n = 0 };
        AUTO(k8s_watch_decoder_free)
        struct k8s_watch_decoder *d = k8s_watch_decoder_new(&k8s_pod_type, take, &got);
        struct err err = ERR_INIT;

        for (size_t at = 0; at < text.len; at += steps[s])
            assert_int_equal(
                k8s_watch_decoder_feed(d, text.data + at, text.len - at < steps[s] ? text.len - at : steps[s], &err),
                0);
        assert_int_equal(got.n, 5);
        for (unsigned i = 0; i < 5; i++)
            assert_int_equal(got.types[i], K8S_WATCH_ADDED + i);
        assert_string_equal(K8S_OBJECT_AS(got.objects[0], k8s_pod)->metadata.name, "shop");
        assert_string_equal(k8s_object_unknown(got.objects[1])->items[0], "spec.new");
        assert_string_equal(k8s_object_metadata(got.objects[3])->resource_version, "99");
        assert_int_equal(K8S_OBJECT_AS(got.objects[4], k8s_status)->code, 410);
        drop(&got);
    }
}

static const struct {
    const char *text, *message;
} bad[] = {
    { "{\"type\":\"ADDED\",\"object\":{\"spec\":{\"hostIPC\":\"x\"}}}\n",
      "object.spec.hostIPC: expected boolean, got string" },
    { "{\"object\":{},\"type\":\"ADDED\"}\n", "watch event: object comes before type" },
    { "{\"type\":\"MOVED\",\"object\":{}}\n", "watch event of unknown type \"MOVED\"" },
    { "{\"type\":\"ADDED\"}\n", "object is missing" },
    { "{\"type\":\"ADDED\",\"object\":null}\n", "watch event without an object" },
    { "{\"type\":\"ADDED\",\"object\":{}\n", "object: not JSON at byte 27: parse error: premature EOF" },
};

FACT(bad_streams_are_refused)
{
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct got got = { .n = 0 };
        AUTO(k8s_watch_decoder_free)
        struct k8s_watch_decoder *d = k8s_watch_decoder_new(&k8s_pod_type, take, &got);
        struct err err = ERR_INIT;
        assert_int_equal(k8s_watch_decoder_feed(d, bad[i].text, strlen(bad[i].text), &err), -EINVAL);
        assert_string_equal(err.msg, bad[i].message);
        assert_int_equal(got.n, 0);
    }
}

/* etcd holds 1.5 MiB of protobuf. An empty record takes two bytes there, and Go's JSON has six for a "<". */
FACT(the_pods_that_expand_the_most_do_not_end_a_watch)
{
    static const struct {
        const char *before, *repeated, *after;
        size_t count;
    } cases[] = {
        { "\"volumes\":[{\"projected\":{\"sources\":[", "{},", "{}]}}]", 3 * MIB / 4 },
        { "\"containers\":[{\"args\":[\"", "\\u003c", "\"]}]", 3 * MIB / 2 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_done) struct buf text = BUF_INIT(16 * MIB);
        struct got got = { .n = 0 };
        struct k8s_watch_decoder *d = k8s_watch_decoder_new(&k8s_pod_type, take, &got);
        struct err err = ERR_INIT;

        buf_printf(&text, "{\"type\":\"ADDED\",\"object\":{\"spec\":{%s", cases[i].before);
        for (size_t k = 0; k < cases[i].count; k++)
            buf_puts(&text, cases[i].repeated);
        buf_printf(&text, "%s}}}\n", cases[i].after);
        (void)k8s_watch_decoder_feed(d, text.data, text.len, &err);
        k8s_watch_decoder_free(d);
        assert_string_equal(err.msg, "");
        assert_int_equal(got.n, 1);
        drop(&got);
    }
}

/* If each piece made the parser read the string again, this would take hours. */
FACT(a_long_string_can_arrive_in_small_pieces)
{
    enum { STRING_BYTES = 8 * MIB, PIECE_BYTES = 16 };
    AUTO(buf_done) struct buf text = BUF_INIT(16 * MIB);
    struct got got = { .n = 0 };
    struct k8s_watch_decoder *d = k8s_watch_decoder_new(&k8s_pod_type, take, &got);

    buf_printf(&text, "{\"type\":\"ADDED\",\"object\":{\"spec\":{\"hostname\":\"%0*d\",\"nodeName\":\"n\"}}}\n",
               STRING_BYTES, 0);
    for (size_t at = 0; at < text.len; at += PIECE_BYTES) {
        const size_t len = text.len - at < PIECE_BYTES ? text.len - at : PIECE_BYTES;

        assert_int_equal(k8s_watch_decoder_feed(d, text.data + at, len, NULL), 0);
    }
    k8s_watch_decoder_free(d);
    assert_int_equal(got.n, 1);
    const struct k8s_pod *pod = K8S_OBJECT_AS(got.objects[0], k8s_pod);

    assert_int_equal(strlen(pod->spec.hostname), STRING_BYTES);
    assert_string_equal(pod->spec.node_name, "n");
    drop(&got);
}
