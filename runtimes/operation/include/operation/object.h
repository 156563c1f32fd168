/* SPDX-License-Identifier: Apache-2.0 */
/*
 * object.h - the common base of sandboxes and containers: an identity, a record on disk, and serialized operations.
 *
 * Each kind of object supplies its record's field table and its create and destroy functions. The rest is shared:
 *
 *   create ─▶ look up the identity ─┬─ complete ───▶ report
 *                                   ├─ incomplete ─▶ destroy ─▶ create
 *                                   └─ not found ──▶ create ─▶ report; on failure destroy
 *   agent startup ─▶ read every record ─▶ adopt
 *
 * Each object has a directory, DIR/ID, which holds record.json. The record is written before anything else is created,
 * and is removed last. It is on a tmpfs, so nothing is synced. It has a backup (base/state_file.h), because a restarted
 * agent has no other way to find the owner of a running process.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/file.h"
#include "base/json.h"
#include "base/map.h"
#include "operation/task.h"
#include "rt/backend.h"

/* Every record begins with these fields, followed by "id". */
#define RT_RECORD_FIELDS(F)                            \
    F(value, int32_t, version, "version", JSON_ALWAYS) \
    F(value, const char *, boot_id, "bootID", 0)       \
    F(value, bool, made, "made", 0) /* The object's creation has completed. */
struct rt_record {
    int32_t version;
    const char *boot_id;
    bool made;
    const char *id;
};
#define RT_RECORD_CHECK(type) \
    _Static_assert(offsetof(struct type, id) == offsetof(struct rt_record, id), "begins with a struct rt_record")

struct rt_object;
struct rt_objects;
struct rt_operation;

struct rt_kind {
    const char *name;                          /* "sandbox", for messages */
    const char *folder_effect, *record_effect; /* the names of two crash points, for effect() */
    const char *create_reason;                 /* the default reason: "FailedCreatePodSandBox" */
    size_t object_bytes, record_offset;        /* of the kind's struct, which begins with a struct rt_object */
    const struct json_type *record_type;
    int32_t record_version; /* Older versions can be read too. */
    unsigned dir_mode;

    char *(*identity)(const void *record);        /* The caller frees it; NULL: a field is missing. Pure */
    const char *(*pod_uid)(const void *record);   /* Pure */
    bool (*before)(const void *a, const void *b); /* Orders the objects in list(). Pure */
    void (*init)(void *object);                   /* The object's record is already set. */
    void (*unwatch)(void *object);                /* Stops all watches of a removed object. */
    void (*done)(void *object);                   /* Frees the kind's allocations; may be NULL. */
    int (*adopt)(void *object, struct err *err);  /* Recovers the object's state at agent startup. */
    int (*clean)(struct rt_objects *all, const char *id, struct err *err); /* for a directory with no record */

    const void *(*copy)(struct arena *a, const void *config); /* Copies deeply; check arena_failed(). */
    /* Fills in the record from the configuration; check arena_failed(). */
    void (*describe)(struct rt_objects *all, const void *config, struct arena *a, void *record);

    /* The rest runs in the operation's fiber. */
    /* Calls rt_object_begin() before it creates anything. After a failure, destroy() rolls it back. */
    int (*create)(void *object, const void *config, struct rt_operation *o, struct err *err);
    /* Works from any state, and removes the record last. It is never cancelled. */
    int (*destroy)(void *object, struct err *err);
    int (*report)(const void *object, struct rt_task *t); /* Passes the caller's view to rt_task_succeed(). */
};

struct rt_objects { /* all objects of one kind */
    const struct rt_kind *kind;
    bool observed; /* Another process owns the objects, so nothing is written or cleaned up. */
    struct loop *loop;
    char *dir;
    struct map by_id, by_identity;
    struct rt_by_pod by_pod;
};

struct rt_object {
    struct rt_objects *all;
    struct arena *arena;      /* holds the record's strings */
    struct rt_record *record; /* points into the kind's struct */
    char *identity, *dir;
    bool has_dir; /* dir has been created and not removed, so the object may own resources. */
    bool gone;    /* The object has been removed, so queued operations do not find it. */
    /* An observer keeps the object while its record has this stamp. adopt() zeroes it to get another call. */
    struct file_stamp stamp;
    struct rt_lane lane;
};

/* Runs in the task's fiber, as an rt_task_body_fn does. */
typedef int (*rt_operation_fn)(struct rt_operation *o, struct err *err);

struct rt_operation {
    struct rt_task task; /* first */
    struct rt_objects *all;
    void *object;        /* It stays allocated until the operation ends. NULL: it does not exist. */
    const void *request; /* the arguments of the call, if it has any */
    struct arena *arena; /* holds the request, and whatever else the operation needs until its end */
    rt_operation_fn run;
};

/* Creates the directory, and takes ownership of dir. */
int rt_objects_init(struct rt_objects *all, const struct rt_kind *kind, struct loop *loop, char *dir, struct err *err);
/* Reads every record below dir. An I/O error or a newer format is an error that names its file. Blocking. */
int rt_objects_adopt(struct rt_objects *all, struct err *err);
int rt_objects_reload(struct rt_objects *all, struct err *err); /* An observer rereads the changed records. */
bool rt_objects_are_busy(const struct rt_objects *all); /* An operation on one of them is in progress or queued. */
void rt_objects_done(struct rt_objects *all);           /* Frees memory, but destroys no object. */

int rt_object_save(const void *object, struct err *err); /* writes the record */
uint64_t rt_object_subject(const struct rt_object *x);   /* of its pod; see base/subject.h */

enum { RT_OPERATION_BOUND_MS = 2 * 60 * 1000 };
/* Calls run() after the object's earlier operations. id may be NULL. The caller sets the request immediately. */
struct rt_operation *rt_operation_start(struct rt_objects *all, const char *id, const struct rt_call *call,
                                        int64_t bound_ms, rt_operation_fn run);
/* Starts a read-only operation, which is not serialized and has no default deadline. */
struct rt_operation *rt_operation_start_concurrent(struct rt_objects *all, const char *id, const struct rt_call *call,
                                                   rt_operation_fn run);

struct rt_operation *rt_object_create(struct rt_objects *all, const void *config, const struct rt_call *call);
struct rt_operation *rt_object_remove(struct rt_objects *all, const char *id, const struct rt_call *call);
int rt_object_begin(void *object, struct err *err); /* Creates the directory and the first record. */

/* Worker: kills the processes that a killed agent had started for the object but not yet recorded. They are found by
 * the object's directory, which is always one of their arguments. */
int rt_object_kill_strays(void *object, struct err *err);

/* These two access a record without an object. ret must have the size of the kind's record. A read returns the
 * results of state_file_load(). */
int rt_record_write(const struct rt_kind *kind, const char *dir, const void *record, struct err *err);
int rt_record_read(const struct rt_kind *kind, const char *dir, const char *id, bool read_only, struct arena *arena,
                   void *ret, struct err *err);
