/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vol_data.h - the paths and records of CSI volumes, in the kubelet's layout, where drivers and backup tools look.
 *
 * A record is written before a driver gets its path, and is removed only after that path could be removed.
 */
#pragma once

#include "base/json.h"

#define CSI_DATA_FIELDS(F)                                   \
    F(value, const char *, spec_name, "specVolID", 0)        \
    F(value, const char *, volume_handle, "volumeHandle", 0) \
    F(value, const char *, driver, "driverName", 0)          \
    F(value, const char *, node_name, "nodeName", 0)         \
    F(value, const char *, attachment, "attachmentID", 0)    \
    F(value, const char *, label, "seLinuxMountContext", 0)  \
    F(value, const char *, lifecycle, "volumeLifecycleMode", 0)
JSON_STRUCT(csi_data, CSI_DATA_FIELDS);

struct csi_record {
    const char *path;          /* the staging_target_path or target_path */
    const char *pod_uid;       /* It is NULL for a staging path. */
    const char *name;          /* The directory is named after the volume, or after the hash of its handle. */
    const char *dir;           /* It holds vol_data.json. The record of a block target is a link instead. */
    const char *link;          /* It leads from the pod's directory to a block target. */
    const char *copy;          /* A target has a second copy of its data, in case the first is damaged. */
    const char *empty_dirs[3]; /* These are removed with the record, if they are empty. */
    bool is_block;
    struct csi_data data;
    bool is_missing;    /* The data is unknown, because no file with it could be read. */
    bool is_orphan;     /* The pod has no directory, so its teardown will never be requested. */
    const char *source; /* It identifies what was mounted on the path at the start. It may be NULL. */
    struct csi_record *next;
};

/* These are pure, and their results are in the arena. csi_hash() returns the SHA-256 of the joined strings, in hex. */
const char *csi_hash(struct arena *arena, const char *a, const char *b, const char *c);
struct csi_record csi_staging_record(const char *root, const struct csi_data *data, bool block, struct arena *arena);
struct csi_record csi_target_record(const char *root, const char *uid, const char *name, bool block,
                                    struct arena *arena);

/* These block, but never access a mounted volume. */
int csi_record_write(const struct csi_record *r, const struct csi_data *data, struct err *err);
int csi_record_remove(const struct csi_record *r, struct err *err); /* -EBUSY, -ENOTEMPTY: the path is in use. */
/* Lists all records, staging paths first. A block target may be listed twice. flags are those of state_file.h. */
int csi_records_scan(const char *root, unsigned flags, struct arena *arena, struct csi_record **ret, struct err *err);
