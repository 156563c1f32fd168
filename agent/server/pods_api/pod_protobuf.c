/* SPDX-License-Identifier: Apache-2.0 */
/* pod_protobuf.c - converts the Pod's JSON form, because some of its fields are stored only as JSON text. */
#include "pod_protobuf.h"

#include "base/now.h"
#include "base/protobuf_write.h"
#include "base/str.h"
#include "base/yaml.h"
#include "pod_schema.h"

static void transcode_message(unsigned type, const struct yaml_node *object, struct buf *out);

static void transcode_scalar(uint32_t number, const struct yaml_node *value, struct buf *out)
{
    int64_t integer;

    if (value->kind == YAML_STRING)
        protobuf_write_bytes(out, number, value->text, value->len);
    else if (value->kind == YAML_BOOL)
        protobuf_write_int(out, number, str_eq(value->text, "true"));
    else if (value->kind == YAML_INT && str_to_i64(value->text, INT64_MIN, INT64_MAX, &integer) == 0)
        protobuf_write_int(out, number, integer);
}

static void transcode_value(uint32_t number, unsigned type, const struct yaml_node *value, struct buf *out)
{
    AUTO(buf_done) struct buf message = BUF_TEXT;
    const bool is_string = value->kind == YAML_STRING;
    int64_t unix_ns;

    switch (type) {
    case SCHEMA_SCALAR:
        transcode_scalar(number, value, out);
        return;
    case SCHEMA_TIME: /* 1: seconds */
        if (is_string && k8s_time_parse(value->text, value->len, &unix_ns) == 0)
            protobuf_write_int(&message, 1, unix_ns / NS_PER_S);
        break;
    case SCHEMA_QUANTITY: /* 1: string */
        transcode_scalar(1, value, &message);
        break;
    case SCHEMA_INT_OR_STRING: /* 1: type, 2: intVal, 3: strVal */
        protobuf_write_int(&message, 1, is_string);
        transcode_scalar(is_string ? 3 : 2, value, &message);
        break;
    default:
        transcode_message(type, value, &message);
    }
    protobuf_write_bytes(out, number, buf_str(&message), message.len);
}

static void transcode_field(const struct schema_field *f, const struct yaml_node *value, struct buf *out)
{
    if (f->is_map && value->kind == YAML_MAP) {
        for (const struct yaml_node *item = value->first; item; item = item->next) {
            AUTO(buf_done) struct buf entry = BUF_TEXT;

            protobuf_write_bytes(&entry, 1, item->key, strlen(item->key));
            transcode_value(2, f->type, item, &entry);
            protobuf_write_bytes(out, f->number, entry.data, entry.len);
        }
    } else if (value->kind == YAML_LIST) {
        for (const struct yaml_node *item = value->first; item; item = item->next)
            transcode_value(f->number, f->type, item, out);
    } else if (value->kind != YAML_NULL) {
        transcode_value(f->number, f->type, value, out);
    }
}

static void transcode_message(unsigned type, const struct yaml_node *object, struct buf *out)
{
    for (const struct schema_field *f = pod_schema; f < pod_schema + pod_schema_len && f->message <= type; f++) {
        if (f->message != type)
            continue;
        const struct yaml_node *value = *f->key ? yaml_get(object, f->key) : object;

        if (value)
            transcode_field(f, value, out);
    }
}

int pod_protobuf_encode(const struct k8s_pod *pod, struct buf *out, struct err *err)
{
    AUTO(buf_done) struct buf json = BUF_TEXT;
    const struct yaml_node *root;

    (void)json_encode(&k8s_pod_type, pod, &json); /* The buffer has no maximum. */
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new("pod", json.data, json.len);
    const int r = yaml_next_tree(reader, &root, err);

    if (r == 0)
        transcode_message(SCHEMA_POD, root, out);
    return r < 0 ? r : 0;
}
