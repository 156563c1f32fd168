/* SPDX-License-Identifier: Apache-2.0 */
/*
 * object.h - sandboxes and containers: things with an identity, a record on disk, and operations that take turns.
 *
 * A kind of object brings its record's table, and how to make and unmake one. The rest is the same for all:
 *
 *   create ─▶ is there one of this identity? ─┬─ complete ──▶ its view
 *                                             ├─ half made ─▶ unmake ─▶ make
 *                                             └─ none ──────▶ make ─▶ its view; on failure unmake
 *   start of the agent ─▶ read every record ─▶ adopt
 *
 * Each object has a folder, DIR/ID, which holds record.json. The record is written before anything else is made, and
 * goes last. It lies on a tmpfs, so nothing is synced. It has a backup (base/state_file.h), because nothing else tells
 * a restarted agent what a running process belongs to.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/json.h"
#include "base/map.h"
#include "base/worker.h"
#include "operation/task.h"
#include "rt/backend.h"

/* What every record begins with. Its next field is "id". */
#define RT_RECORD_FIELDS(F)                            \
    F(value, int32_t, version, "version", JSON_ALWAYS) \
    F(value, const char *, boot_id, "bootID", 0)       \
    F(value, bool, made, "made", 0) /* it is complete */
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
typedef void (*rt_operation_fn)(struct rt_operation *o);

struct rt_kind {
    const char *name;                                    /* "sandbox", for messages */
    const char *folder_effect, *record_effect;           /* for effect(): "sandbox folder", "sandbox record" */
    const char *create_reason;                           /* of an error without one: "FailedCreatePodSandBox" */
    size_t object_bytes, record_offset, operation_bytes; /* of the kind's structs, which begin with ours */
    const struct json_type *record_type;
    int32_t record_version; /* older ones are read */
    unsigned folder_mode;

    char *(*identity)(const void *record);        /* caller owns; NULL: the record lacks a part of it. Pure */
    const char *(*pod_uid)(const void *record);   /* Pure */
    bool (*before)(const void *a, const void *b); /* objects, in list(). Pure */
    void (*init)(void *object);                   /* its record is there */
    void (*leave)(void *object);                  /* it is removed: ends what watches it */
    void (*done)(void *object);                   /* frees what the kind has allocated; NULL: nothing */
    int (*adopt)(void *object, struct err *err);  /* found after a start: what has happened to it meanwhile? */
    int (*clean)(struct rt_objects *all, const char *id, struct err *err); /* a folder without a record */

    const void *(*copy)(struct arena *a, const void *config); /* all of it; see arena_failed() */
    void (*describe)(struct rt_objects *all, const void *config, struct arena *a, void *record); /* likewise */
    void (*make)(struct rt_operation *o);   /* calls rt_object_begin() first; ends with view() or rt_create_fail() */
    void (*unmake)(struct rt_operation *o); /* from any state, the record last; ends with o->unmade() and o->err */
    void (*view)(struct rt_operation *o);   /* ends it with what a caller gets to see */
};

struct rt_objects { /* all of a kind */
    const struct rt_kind *kind;
    bool observed; /* they are another process's: nothing is written down or cleaned */
    struct loop *loop;
    char *dir;
    struct map by_id, by_identity;
    struct rt_by_pod by_pod;
};

struct rt_object {
    struct rt_objects *all;
    struct arena *arena;      /* of the record's strings */
    struct rt_record *record; /* in the kind's struct */
    char *identity, *dir;
    bool has_dir; /* dir has been created and not removed, so the object may own resources. */
    bool gone;    /* removed: operations that still wait find nothing */
    struct rt_lane lane;
};

struct rt_operation {
    struct rt_task task; /* first */
    void *object;        /* begins with a struct rt_object; NULL: there is none (any more) */
    struct rt_objects *all;
    rt_operation_fn run, next; /* next: after a step of several parts */
    rt_operation_fn unmade;    /* after the kind's unmake() */
    struct err err;            /* of the last step */
    struct worker_job job;     /* of the step under way, as the next two */
    rt_operation_fn work, then;
    struct arena *arena; /* of what the operation needs; NULL: nothing */
    const void *config;  /* create */
    struct err why;      /* create: what is being undone for */
};

/* Makes the folder. dir is taken. */
int rt_objects_init(struct rt_objects *all, const struct rt_kind *kind, struct loop *loop, char *dir, struct err *err);
/* Reads every record below dir. An I/O error or a newer format is an error that names its file. Blocking. */
int rt_objects_adopt(struct rt_objects *all, struct err *err);
int rt_objects_look(struct rt_objects *all, struct err *err); /* the same anew, for those that are observed */
void rt_objects_done(struct rt_objects *all);                 /* the things themselves stay */

int rt_object_save(const void *object, struct err *err); /* writes the record */

enum { RT_OPERATION_BOUND_MS = 2 * 60 * 1000 };
/* run() comes in the object's turn and ends with rt_task_end(). id NULL or unknown: o->object is NULL. */
struct rt_op *rt_operation_start(struct rt_objects *all, const char *id, const struct rt_call *call,
                                 rt_operation_fn run);
/* The same for an operation with more to say: returns the kind's struct, zeroed behind ours, to be filled at once. */
void *rt_operation_new(struct rt_objects *all, const char *id, const struct rt_call *call, int64_t bound_ms,
                       rt_operation_fn run);
/* Without a turn and without a bound: for what changes nothing. */
struct rt_op *rt_operation_start_beside(struct rt_objects *all, const char *id, const struct rt_call *call,
                                        rt_operation_fn run);
void rt_operation_end(struct rt_operation *o); /* with o->err, or success without a result */
/* work() runs on a worker, then() on the loop. */
void rt_operation_worker(struct rt_operation *o, enum worker_class class_, rt_operation_fn work, rt_operation_fn then);

struct rt_op *rt_object_remove(struct rt_objects *all, const char *id, const struct rt_call *call);
struct rt_op *rt_object_create(struct rt_objects *all, const void *config, const struct rt_call *call);
int rt_object_begin(struct rt_operation *o); /* the folder and the first record; 0, or o->err is set */
void rt_create_fail(struct rt_operation *o); /* unmakes what there is, and reports o->err */

/* Work for a worker: ends processes that a killed agent had started for the object and not yet recorded. Such a program
 * always gets the object's folder as an argument, and by that it is found. A failure sets o->err. */
void rt_object_kill_strays(struct rt_operation *o);

/* For records alone; ret has the size of the kind's. A read returns the results of state_file_load(). */
int rt_record_write(const struct rt_kind *kind, const char *dir, const void *record, struct err *err);
int rt_record_read(const struct rt_kind *kind, const char *dir, const char *id, bool read_only, struct arena *arena,
                   void *ret, struct err *err);
