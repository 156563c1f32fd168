/* SPDX-License-Identifier: Apache-2.0 */
/*
 * store.h - the directory in which images live, and what this process knows about it. Others use it at the same time:
 * README.md, "One store, several processes", has the rules.
 *
 * Invariants
 * - Nothing in blobs/ or layers/ is ever changed; it appears complete, by a rename, and goes as a
 * whole.
 * - index.json refers only to what is there. So things are made first and written down last, and
 * struck out first and removed last. Collection removes whatever is neither in the index, held nor
 * mounted.
 * - A power cut may lose the content of files that were renamed into place shortly before. Instead
 * of waiting for the disk in every pull, an image is written down together with the boot that made
 * it; after a sync of the file system (a second or so later) the note goes. An
 * image with another boot's note is not trusted.
 * - A layer or blob that no trusted image refers to may be torn too. The first collection of a process removes it.
 * Until one has succeeded, no pull uses it.
 */
#pragma once

#include <stdbool.h>

#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "base/worker.h"
#include "record.h"
#include "store_format.h"
#include "unpack_memory.h"

struct store_change;
struct index_reading;
typedef void (*store_done_fn)(void *user, const struct err *err); /* NULL: it is on disk */

struct collect_result {
    bool needs_another; /* The run was a quick one and has found something, or it has met a transient error. */
    bool swept;         /* Every unreferenced layer and blob is now gone, held or mounted. */
};

struct store {
    struct loop *loop;
    char *root;
    char *reader_path; /* of oarsman-manifest */
    int root_fd;       /* -1: the disk has not allowed creating the directory yet */
    bool read_only;
    char *scratch;               /* ingest/NAME: what this process is making or taking away; NULL: there is none yet */
    const char *collect_scratch; /* the value of scratch for the collection that is running */
    int scratch_fd;              /* holds it */
    unsigned scratch_serial;
    struct err scratch_err;  /* why there is no scratch directory */
    struct image_set images; /* as index_fd has them */
    int index_fd;            /* the index read or written last, open, so that no other gets its inode; -1: none */
    struct map held;         /* path → struct store_held */
    struct map making;       /* chain → any: a layer that a pull of this process is at */
    struct store_format format;
    struct unpack_memory unpack_memory; /* The store's owner initializes it. */
    bool hides_images; /* The index or its backup lists an image that has a missing or unusable part. */
    enum { PURGE_NONE, PURGE_WRITING, PURGE_COLLECTING } purge; /* A purge removes those images. */
    struct err purge_err;
    bool swept; /* A collection has removed all that an earlier boot may have left incomplete. */
    char **lingering,
        **lingered;      /* held for pulls that will probably be tried again; lingered: since the time before */
    struct list changes; /* struct store_change, the first is being written */
    struct worker_job write_job, sync_job, collect_job;
    char **syncing_ids;    /* images whose notes go when the disk has answered; NULL: it is not asked */
    char **syncing_layers; /* The paths of their layers. */
    bool writing, sync_failed, collecting, collect_again;
    uint64_t checks_started, checks_done; /* see store_is_current() */
    struct collect_result collected;
    unsigned collect_failures;     /* in a row */
    struct index_reading *reading; /* of an index that another process has changed; NULL: none under way */
    struct loop_timer sync_timer, tidy_timer, collect_retry;
    void (*on_change)(void *user); /* images or layers have changed */
    void *user;
};

/* Opens, reads, collects. Blocking: at the start of a process. */
int store_open(struct store *s, struct loop *loop, const char *root, const char *reader_path, bool read_only,
               void (*on_change)(void *user), void *user, struct err *err);
void store_close(struct store *s); /* waits for what is being written, and for the disk */

/* Returns an unused path in the scratch directory, which the caller owns. It returns NULL if the disk was full or
 * read-only at the start, and at each store_is_current() since. */
char *store_temp_path(struct store *s, struct err *err);
/* Takes a tree or a file away, off the loop; what a kill leaves is swept at the next start. NULL is fine. */
void discard_tree(struct loop *loop, const char *path);
/* Closing the last reference to a deleted file or to a file system can wait for the disk. -1 is ignored. */
void close_on_worker(struct loop *loop, int fd);

/* Returns true if images is at least as new as the index was at the first call with this ticket, which starts as 0.
 * Otherwise a worker checks that, and on_change follows. The worker also creates a missing scratch directory. */
bool store_is_current(struct store *s, uint64_t *ticket);

/* Holds on what is at a path below the root are counted. */
void store_hold_given(struct store *s, const char *path, int fd); /* held already, by this descriptor, which is taken */
void store_release(struct store *s, const char *path);
void store_release_later(struct store *s, const char *path); /* after ten minutes and more */
/* Ends the wait of store_release_later() for the parts of stored images. The index protects those, and a lock would
 * keep the removal of such an image from freeing its space. */
void store_release_indexed(struct store *s);

/* Returns whether a layer may be looked up (store_lookup.h) and stored now. chain is NULL for a blob. After
 * STORE_LAYER_BUSY, on_change follows. STORE_LAYER_REFUSED sets err. */
enum store_layer { STORE_LAYER_READY, STORE_LAYER_BUSY, STORE_LAYER_REFUSED };
enum store_layer store_check_layer(struct store *s, const char *chain, struct err *err);
/* Returns whether a file at this path must not be used, because an earlier boot may have left it incomplete. */
bool store_may_be_torn(const struct store *s, const char *path);
void store_remove_leftovers(struct store *s); /* Removes such files, so that the next attempt to pull can succeed. */
void store_layer_making(struct store *s, const char *chain); /* READY before; the others wait for its end */
void store_layer_ended(struct store *s, const char *chain);  /* made, or not */
void store_notify(struct store *s);                          /* Calls on_change, so that waiting pulls advance. */

/* Adds an image (takes the reference), or takes one away, or one of its names, with which the image goes when it was
 * the last: -EBUSY when it is mounted then. on_done comes on the loop, when the index is on disk or failed. */
void store_add(struct store *s, struct stored_image *image, store_done_fn on_done, void *user);
void store_remove(struct store *s, const char *id, store_done_fn on_done, void *user);
void store_untag(struct store *s, const char *name, store_done_fn on_done, void *user);

void store_collect(struct store *s); /* what neither an image nor anybody at work refers to */

/* ---- on the disk, for store.c: store_disk.c, which knows no loop ---- */

struct store_directories {
    int root_fd;
    char *scratch;
    int scratch_fd;
};
/* Creates the store's directories and a scratch directory. It opens root_fd if that is -1, which may succeed although a
 * later step fails. Blocking. */
int store_create_directories(const char *root, struct store_directories *d, struct err *err);

/* The turn: until the descriptor is closed, no other process changes the index or removes anything. Blocking; -EBUSY
 * after a while. */
int store_take_turn(int root_fd, int *ret_fd, struct err *err);

/* Restores a damaged index from its backup, or sets it aside. It takes the turn. Blocking. */
void store_repair_index(const char *root, int root_fd);
/* Replaces the index. With sync_follows it does not wait for the disk, and the caller writes the index again after its
 * next sync. A power cut before that restores the backup, which only the waiting writes change. Blocking. */
int store_write_index(const char *root, int root_fd, const struct buf *text, bool sync_follows, struct err *err);
bool store_is_index(int root_fd, int index_fd); /* is this (-1: nothing) what has its name? */
/* Returns the record as the index has it. A synced image with an EROFS layer gets a boot ID that no boot has. Releases
 * that cannot mount it then take it for lost, and pull it again. Pure. */
struct image_record store_record_for_index(const struct image_record *r);
/* Was this written down by another boot, and perhaps lost with it? Pure but for the boot's id. */
bool store_record_lost(const struct image_record *r);
/* What is in the index and whole on the disk. The caller owns ret_set and ret_fd. *hides is set, and never
 * cleared, if an image is left out because a part of it is missing or unusable. Blocking. */
int store_read_images(const char *root, int root_fd, const char *reader_path, bool read_only, struct image_set *ret_set,
                      int *ret_fd, bool *hides, struct err *err);

/* Removes whatever is neither in the index, held nor mounted. scratch: the caller's own directory in ingest/, or
 * NULL. A quick run only makes all that unusable, and the next run deletes it. Blocking. */
struct collect_result store_collect_run(const char *root, int root_fd, const char *reader_path, const char *scratch,
                                        bool quick);

/*
 * Is a layer under a mounted root file system? The kernel knows, also about containers of other processes, and
 * of those that have ended.
 */
struct mount_table;

/* layer: its lower directory, absolute, or NULL. Equal layers have equal names in every store: the whole path counts,
 * unless it holds what the list writes in another way; then the name alone does, which may say yes too often. Pure. */
bool mounted_layer_in(const struct mount_table *mounts, const char *layer); /* at any depth: it must stay */
/* The same for the topmost layer only: a container is made of the image that ends with it. */
bool mounted_top_in(const struct mount_table *mounts, const char *layer);
