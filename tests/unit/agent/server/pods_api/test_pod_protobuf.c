/* SPDX-License-Identifier: Apache-2.0 */
#include "pod_protobuf.h"

#include <fcntl.h>

#include "base/file.h"
#include "base/str.h"
#include "base/yaml.h"
#include "fact.h"
#include "k8s/object.h"
#include "pod_schema.h"

FACT(each_kind_of_value_has_its_wire_format)
{
    static const struct {
        const char *json, *hex;
    } cases[] = {
        { "{'metadata':{'name':'a','labels':{'k':''}}}", "0a0a0a01615a050a016b1200" },
        { "{'metadata':{'creationTimestamp':'1970-01-01T00:00:05Z'}}", "0a0442020805" },
        { "{'spec':{'terminationGracePeriodSeconds':0,'hostUsers':false}}", "12052000a80200" },
        { "{'spec':{'priority':-1}}", "120cc801ffffffffffffffffff01" },
        { "{'spec':{'overhead':{'c':'1m'}}}", "120c8202090a016312040a02316d" },
        { "{'spec':{'volumes':[{'name':'v','emptyDir':{}}]}}", "12090a070a017612021200" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(k8s_object_unref) struct k8s_object *pod = NULL;
        AUTO(buf_done) struct buf out = BUF_TEXT;
        const char *json = fact_json(cases[i].json);
        struct err err = ERR_INIT;

        assert_int_equal(k8s_decode(&k8s_pod_type, json, strlen(json), &pod, &err), 0);
        assert_int_equal(pod_protobuf_encode(k8s_object_get(pod), &out, &err), 0);
        AUTO(free) char *hex = xcalloc(out.len + 1, 2);

        str_hex(out.data, out.len, hex);
        assert_string_equal(hex, cases[i].hex);
    }
}

static const struct schema_field *find_field(unsigned message, const char *key)
{
    for (const struct schema_field *f = pod_schema; f < pod_schema + pod_schema_len; f++) {
        if (f->message != message)
            continue;
        const struct schema_field *found = *f->key ? f : find_field(f->type, key);

        if (found && str_eq(found->key, key))
            return found;
    }
    return NULL;
}

static void expect_known(unsigned type, bool is_map, const struct yaml_node *node)
{
    for (const struct yaml_node *child = node->first; child; child = child->next) {
        const struct schema_field *f = find_field(type, child->key);

        if (is_map || !child->key)
            expect_known(type, false, child);
        else if (f)
            expect_known(f->type, f->is_map, child);
        else if (!str_eq(child->key, "managedFields") && !(type == SCHEMA_POD && child->text)) /* kind, apiVersion */
            fail_msg("the schema lacks the field %s: run generate-schema", child->key);
    }
}

FACT(the_schema_has_every_field_of_a_pod)
{
    AUTO(buf_done) struct buf json = BUF_TEXT;
    const struct yaml_node *root;
    struct err err = ERR_INIT;

    assert_int_equal(file_read(AT_FDCWD, "data/objects/pod.json", &json, &err), 0);
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new("pod", json.data, json.len);

    assert_int_equal(yaml_next_tree(reader, &root, &err), 0);
    expect_known(SCHEMA_POD, false, root);
}
