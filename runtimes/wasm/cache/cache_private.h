/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cache_private.h - the parts of the cache: waiting requests, and one task for each key that is being worked on.
 *
 * A request that the cache cannot answer from memory joins the task of its key. The task is a fiber that loads the
 * entry, or else waits for a slot and compiles the module. A key has one task at most, so no two steps of one entry
 * ever run at once.
 */
#pragma once

#include <sys/stat.h>

#include "base/fiber_child.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "description.h"
#include "digest.h"
#include "wasm/cache.h"

/* ---- settings.c: the configuration, and the names of entries ---- */

#define KEY_BYTES 65 /* 64 hexadecimal digits and the end */

/* Names an entry by everything that its compiled code depends on. Pure. */
void key_of(const char *identity, enum wasm_role role, const char *engine, const char *cpu, char ret[KEY_BYTES]);
bool key_is(const char *text, size_t len); /* is it of that form? */

/* What the first processor can do, as a digest: the lines of /proc/cpuinfo that list features. Pure. */
void key_cpu(const char *cpuinfo, char ret[KEY_BYTES]);
int key_cpu_read(char ret[KEY_BYTES], struct err *err); /* of this machine */

/* The configuration, complete: defaults filled in, the compiler asked for its version, the processor for its features.
 * Immutable afterwards, so that any thread may read it. */
struct cache_settings {
    char *dir, *compile, *cgroup;
    struct rt_cgroups *cgroups; /* borrowed; NULL: none */
    uint64_t memory_max_bytes;
    int64_t deadline_ms;
    bool text_format;
    char *engine;
    char cpu[KEY_BYTES];
};
/* Runs the compiler once. Blocking. */
int settings_init(struct cache_settings *s, const struct wasm_cache_config *config, struct err *err);
void settings_done(struct cache_settings *s);
DEFINE_CLEANUP_DONE(struct cache_settings, settings_done)

/*
 * ---- entry.c: compiled modules on disk. All of it blocks: workers only ----
 *
 * The record is written last and removed first, so a kill leaves the state before or the state after. A file that is
 * being written has a name of its own (KEY.PID.KIND.tmp) and a lock that dies with its writer. Another process that
 * sweeps the folder, the agent at its start or the command line, removes only files that nobody writes any more.
 */
enum { WASM_RECORD_VERSION = 1 };
#define WASM_RECORD_FIELDS(F)                                                                           \
    F(value, int32_t, version, "version", JSON_REQUIRED)                                                \
    F(value, const char *, identity, "identity", JSON_REQUIRED)                                         \
    F(value, const char *, role, "role", 0)                    /* It is absent for WASM_ROLE_PLAIN. */  \
    F(value, uint64_t, size_bytes, "sizeBytes", JSON_REQUIRED) /* of the code's file, and its digest */ \
    F(value, const char *, digest, "digest", JSON_REQUIRED)                                             \
    F(inline, wasm_description, module, "", 0)
JSON_STRUCT(wasm_record, WASM_RECORD_FIELDS);

/*
 * record_decode() - reads a record, and refuses what this node cannot have written for this key. Pure.
 *
 * key:    the name that it was found under; engine, cpu: what entries are made for now
 * arena:  holds the strings
 *
 * Returns 0; -EINVAL not JSON or not of this form; -EBADMSG of another version, engine or key; -E2BIG.
 */
int record_decode(const char *text, size_t len, const char *key, const char *engine, const char *cpu,
                  struct arena *arena, struct wasm_record *ret, struct err *err);
/* The module that a record describes, but for path and entry, which stand elsewhere. Strings stay the record's. */
void record_module(const struct wasm_record *record, struct wasm_module *ret);

struct entry { /* verified */
    struct arena *arena;
    const char *identity;
    struct wasm_module module;
    int fd;            /* of the code: shows without disk access whether it is still what was verified */
    struct stat stamp; /* of the moment when it was */
};
void entry_done(struct entry *e);
#define ENTRY_NONE \
    {              \
        .fd = -1   \
    }

enum entry_outcome { ENTRY_FOUND, ENTRY_ABSENT, ENTRY_BROKEN };
/* 0, ENTRY_ABSENT, ENTRY_BROKEN (err says why: it is of no use, and may be written anew), -errno. */
int entry_load(const struct cache_settings *s, const char *key, struct entry *ret, struct err *err);
/* Is it the same file, neither replaced, removed nor written to since it was verified? Pure. */
bool entry_same(const struct stat *verified, const struct stat *now);
/* The digest of a whole file. */
int entry_hash(int fd, char ret[DIGEST_TEXT_MAX], struct err *err);

struct entry_temp { /* a file being written: locked while fd is open */
    int fd;         /* -1: none */
    char *path;     /* NULL: it has got its name, or there is none */
};
int entry_temp_make(const struct cache_settings *s, const char *key, const char *kind, struct entry_temp *ret,
                    struct err *err);
void entry_temp_done(struct entry_temp *t); /* removes what has no name yet */

/*
 * entry_copy_module() - copies path, resolved with volume as "/", into the cache under key.
 *
 * The digest of a module names compiled code for everybody. So the bytes that are hashed must be the bytes that are
 * compiled: else a writer of the volume could change the file in between, and have other code compiled under that name.
 * -E2BIG: LIMIT_WASM_MODULE_BYTES. The copy is entry_temp_done()'s to remove, also after a failure.
 */
int entry_copy_module(const struct cache_settings *s, const char *key, const char *volume, const char *path,
                      struct entry_temp *ret, char ret_digest[DIGEST_TEXT_MAX], struct err *err);

/* Publishes code under its key, with a description that was checked. */
int entry_store(const struct cache_settings *s, const char *key, const char *identity, enum wasm_role role,
                const struct wasm_description *description, struct entry_temp *code, struct entry *ret,
                struct err *err);
void entry_remove(const struct cache_settings *s, const char *key); /* what cannot be removed now, a sweep removes */

/* Removes leftovers and useless entries; calls fn for every entry that stays (not verified yet), and with key NULL for
 * one that was made for another engine or processor. */
typedef void (*entry_each_fn)(void *user, const char *key, const char *identity, enum wasm_role role);
int entry_sweep(const struct cache_settings *s, entry_each_fn fn, void *user, struct err *err);

/*
 * ---- queue.c: which module is compiled next. Pure ----
 *
 * Strangers' modules may take the compiler minutes, so no tenant can monopolise it:
 *
 *   large modules   never have all slots, so a small one does not wait until they are done
 *   one tenant      never has all slots either, whatever the size of its modules
 *   in the queue    tenants take turns: a tenant's second module stands behind the first of everybody else
 */
struct queue_item {
    struct list node; /* of the waiting ones */
    char *tenant;     /* the first to ask for it, or the one with the better claim */
    bool large;
    uint64_t round; /* the lowest is first; among equals the oldest */
    int slot;       /* -1: none */
};
struct compile_queue {
    struct list waiting; /* in their order */
    struct queue_item *slots[LIMIT_WASM_COMPILATIONS];
    uint64_t round; /* that the queue has come to */
};
void queue_init(struct compile_queue *q);
void queue_item_init(struct queue_item *item);
/* Adds it, or moves it up if this tenant's turn comes sooner than that of the first to ask. NULL: a tenant as well. */
void queue_add(struct compile_queue *q, struct queue_item *item, const char *tenant);
/* Gives the next one its slot. NULL: none may begin. */
struct queue_item *queue_next(struct compile_queue *q);
void queue_remove(struct compile_queue *q, struct queue_item *item); /* waiting or in a slot */

/*
 * ---- compilation.c: one run of the compiler: prepare, start (or run), the end of the process, finish ----
 *
 * The compiler gets descriptors and no names: the module to read, a file of the cache to write to, and memory for the
 * module's description.
 */
struct compilation {
    const struct cache_settings *settings;                   /* borrowed */
    const char *key, *identity, *module_path, *module_layer; /* borrowed */
    char *group;                                             /* control group; NULL: the caller's */
    uint64_t oom_kills;                                      /* in that group, before */
    enum wasm_role role;
    int64_t deadline_ms; /* for this module's size */
    int module_fd, out_fd, description_fd;
    struct entry_temp code;
    struct fiber_child compiler; /* of compilation_start() */
};
/* group: its name below the configured one; NULL: none. */
struct compilation compilation_create(const struct cache_settings *s, const char *group);
void compilation_done(struct compilation *c); /* Kills the compiler, and removes unfinished files. */
DEFINE_CLEANUP_DONE(struct compilation, compilation_done)

/* Opens the module, makes the group and the files. Blocking. */
int compilation_prepare(struct compilation *c, struct err *err);
/* Starts c->compiler, in a fiber. */
int compilation_start(struct compilation *c, struct err *err);
/* The result, and the entry when it is good. Blocking. */
int compilation_finish(struct compilation *c, const struct proc_exit *exit, const char *error_output, struct entry *ret,
                       struct err *err);
/* Start and finish together. Blocking. */
int compilation_run(struct compilation *c, struct entry *ret, struct err *err);

struct compiler_end {
    struct proc_exit exit;
    const char *error_output;
    bool out_of_memory; /* the kernel says that it ended a process of the group for its memory */
    uint64_t memory_max_bytes;
    int64_t deadline_ms;
};
/* The meaning of the compiler's end, in words for the user who supplied the module. Pure. 0: compiled; -ETIMEDOUT,
 * -ENOMEM; -EINVAL: the module's fault; -ENOSPC; -EIO: the compiler's. */
int compilation_result(const struct compiler_end *end, struct err *err);
/* Returns the time limit for a module of that size. Pure. */
int64_t compilation_deadline_ms(int64_t base_ms, uint64_t module_bytes);
/* How long a failed compilation is remembered: ten times as long as it took, within bounds. Pure. */
int64_t compilation_retry_ms(int64_t took_ms);

/* ---- known.c: verified entries, which cost one system call when asked for again, and recent failures ---- */

struct known { /* counted: each wait that it answers holds one */
    unsigned refs;
    struct entry entry;
    char key[KEY_BYTES];
    struct list node; /* of known_set.used */
};
struct known *known_new(const char *key, struct entry *taken);
struct known *known_ref(struct known *k);
struct known *known_unref(struct known *k); /* NULL */

struct known_set {
    struct map by_key;
    struct list used; /* the one used longest ago first */
};
void known_init(struct known_set *set);
void known_done(struct known_set *set);
/* NULL: not known, or changed since it was verified (and forgotten). Borrowed. */
struct known *known_get(struct known_set *set, const char *key);
/* Takes a reference of its own; the oldest goes beyond the limit. */
void known_put(struct known_set *set, struct known *k);
void known_forget(struct known_set *set, const char *key);

struct failures {      /* modules that could not be compiled a short while ago: they are not tried again yet */
    struct map by_key; /* the oldest first */
};
void failures_done(struct failures *f);
void failures_put(struct failures *f, const char *key, const struct err *err, int64_t until_ms);
/* NULL: none, or it is past. Borrowed until the next call. */
const struct err *failures_get(struct failures *f, const char *key, int64_t now_ms);

/* ---- cache.c, task.c ---- */

struct wasm_cache {
    struct loop *loop;
    struct cache_settings settings;
    struct known_set known;
    struct failures failures;
    struct map index;              /* key → identity (owned), of all entries on disk */
    char **outdated[WASM_ROLE_NR]; /* identities; see wasm_cache_outdated() */
    struct map tasks;              /* key → struct task */
    struct compile_queue queue;    /* of tasks that wait for a slot, or have one */
    struct list waits;
    struct wasm_cache_counters counters;
    uint64_t copies; /* begun so far: each has a name of its own */
};

struct wasm_cache_wait {
    struct wasm_cache *cache;
    char *function, *tenant;
    enum wasm_role role;
    wasm_cache_fn done;
    void *user;
    struct list node;      /* of the cache's waits */
    struct task *task;     /* until it is over; NULL: none */
    struct list task_node; /* among those that wait for it */
    struct loop_defer answer;
    struct known *known; /* the answer; NULL: err is */
    struct err err;
};
/* Answers later, on the loop: with k, or with err. */
void wait_answer(struct wasm_cache_wait *w, struct known *k, const struct err *err);
/* Records a module that has been compiled; see entry_sweep(). */
void cache_remember(void *cache, const char *key, const char *identity, enum wasm_role role);
/* By req->identity: answers, or lets a task do so. */
void wait_ask(struct wasm_cache_wait *w, const struct wasm_cache_request *req);

struct task {
    struct wasm_cache *cache;
    struct fiber *fiber;
    char key[KEY_BYTES];
    char *identity, *path;  /* NULL while it removes and no request waits */
    char *layer;            /* The image layer that path is in, or NULL. */
    char *volume;           /* It is set in a task that copies a module. */
    struct entry_temp copy; /* that path names; none: it is not ours to remove */
    enum wasm_role role;
    struct list waits;
    struct queue_item queued;
    struct compilation compilation;
    bool is_compiler_running;
    struct loop_timer overtime; /* fires after each base time limit of a compilation */
    struct entry found;
};
/* The task of this key, begun if there is none; the wait is among those it will answer. */
void task_join(struct wasm_cache *c, const char *key, const struct wasm_cache_request *req, struct wasm_cache_wait *w);
/* Copies a module out of a volume, and asks for the copy. */
void task_copy(struct wasm_cache *c, const struct wasm_cache_request *req, struct wasm_cache_wait *w);
void task_remove_entry(struct wasm_cache *c, const char *key); /* unless there is a task */
void task_left(struct task *t);       /* a request was cancelled: a task in the queue without requests ends */
void tasks_end(struct wasm_cache *c); /* Cancels all, and runs the loop until they have ended. */
