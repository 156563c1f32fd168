/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decodes every pod record that a release has stored, encodes it again, and checks that no value is lost. The upgrade
 * test in a cluster misses a lost value if the agent can derive it from something else.
 */
#include <fcntl.h>
#include <glob.h>
#include <yajl/yajl_tree.h>

#include "base/file.h"
#include "fact.h"
#include "record/codec.h"

/* The first release wrote these values under other keys. A key without a successor is dropped on purpose. */
static const struct {
    const char *before, *now;
} renamed[] = {
    { "sandboxId", "sandboxID" },   { "imageId", "imageID" },         { "created", "createdWallNs" },
    { "started", "startedWallNs" }, { "finished", "finishedWallNs" }, { "current.imageRef", "imageRef" },
    { "previous.imageRef", NULL }, /* A pod's status has no image for a previous run. */
    { "image", "current.image" },
};

/* Adds a line "PATH=VALUE" for each value. The encoder leaves out zeros, so they are left out here too. */
static void flatten(yajl_val value, const char *path, char ***lines)
{
    if (YAJL_IS_OBJECT(value) || YAJL_IS_ARRAY(value)) {
        bool object = YAJL_IS_OBJECT(value);
        for (size_t i = 0; i < (object ? value->u.object.len : value->u.array.len); i++) {
            AUTO(buf_done) struct buf below = BUF_TEXT;
            if (object)
                buf_printf(&below, "%s.%s", path, value->u.object.keys[i]);
            else
                buf_printf(&below, "%s[%zu]", path, i);
            flatten(object ? value->u.object.values[i] : value->u.array.values[i], buf_str(&below), lines);
        }
    } else if (YAJL_IS_STRING(value)) {
        strv_pushf(lines, "%s=%s", path, value->u.string);
    } else if (YAJL_IS_NUMBER(value) && !str_eq(value->u.number.r, "0")) {
        strv_pushf(lines, "%s=%s", path, value->u.number.r);
    } else if (YAJL_IS_TRUE(value)) {
        strv_pushf(lines, "%s=true", path);
    }
}

static char **values_of(const char *text)
{
    char **lines = strv_new();
    yajl_val tree = yajl_tree_parse(text, NULL, 0);
    assert_non_null(tree);
    flatten(tree, "", &lines);
    yajl_tree_free(tree);
    return lines;
}

static bool is_preserved(const char *line, char *const *now)
{
    if (strv_has(now, line))
        return true;
    for (size_t i = 0; i < ARRAY_LEN(renamed); i++) {
        AUTO(buf_done) struct buf key = BUF_TEXT;
        AUTO(buf_done) struct buf moved = BUF_TEXT;
        buf_printf(&key, ".%s=", renamed[i].before);
        const char *at = strstr(line, buf_str(&key));
        if (!at)
            continue;
        if (!renamed[i].now)
            return true;
        buf_printf(&moved, "%.*s.%s=%s", (int)(at - line), line, renamed[i].now, at + key.len);
        return strv_has(now, buf_str(&moved));
    }
    return false;
}

static void check_record(const char *snapshot, const char *text)
{
    AUTO(pod_record_free) struct pod_record *record = NULL;
    AUTO(buf_done) struct buf encoded = BUF_TEXT;
    assert_int_equal(pod_record_decode(text, strlen(text), &record, NULL), 0);
    assert_int_equal(pod_record_encode(record, &encoded), 0);
    AUTO(strv_free) char **before = values_of(text);
    AUTO(strv_free) char **now = values_of(buf_str(&encoded));
    for (char **line = before; *line; line++)
        if (!is_preserved(*line, now))
            fail_msg("%s: the record of pod %s has lost %s", snapshot, record->name, *line);
}

/* In a snapshot, the content of a file follows a line with its path. */
static size_t check_snapshot(const char *snapshot)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    assert_int_equal(file_read(AT_FDCWD, snapshot, &text, NULL), 0);
    AUTO(strv_free) char **lines = strv_split(buf_str(&text), '\n');
    size_t records = 0;
    for (char **line = lines; line[0] && line[1]; line++)
        if (str_has_prefix(*line, "=== {\"path\": \"state/pods/") && strstr(*line, "/record.json\"")) {
            check_record(snapshot, line[1]);
            records++;
        }
    return records;
}

FACT(released_records_lose_no_value)
{
    glob_t snapshots;
    assert_int_equal(glob("data/releases/*.snapshot", 0, NULL, &snapshots), 0);
    for (size_t i = 0; i < snapshots.gl_pathc; i++)
        assert_true(check_snapshot(snapshots.gl_pathv[i]) > 0);
    globfree(&snapshots);
}
