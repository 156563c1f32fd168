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

#include "base/fiber.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "discard/discard.h"
#include "record.h"
#include "store_format.h"
#include "unpack_memory.h"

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
    struct fiber_queue changed; /* see store_wait() */
    struct fiber_group fibers;  /* They are never cancelled. store_close() waits for them. */

    char *scratch;  /* ingest/NAME: what this process is making or taking away; NULL: there is none yet */
    int scratch_fd; /* holds it */
    unsigned scratch_serial;
    struct err scratch_err; /* why there is no scratch directory */

    struct image_set images; /* as index_fd has them */
    int index_fd;            /* the index read or written last, open, so that no other gets its inode; -1: none */
    struct list changes;     /* struct store_change; it is the first one's turn */
    bool is_reading, is_writing, is_syncing;
    uint64_t checks_started, checks_done; /* see store_refresh() */
    struct loop_timer sync_timer;

    struct map held;   /* path → struct store_held */
    struct map making; /* chain → any: a layer that a pull of this process is at */
    char **lingering;  /* held for pulls that will probably be tried again */
    char **lingered;   /* the same, since the previous tidy_timer */
    struct store_format format;
    struct unpack_memory unpack_memory; /* The store's owner initializes it. */

    bool hides_images; /* The index or its backup lists an image that has a missing or unusable part. */
    bool is_purging;   /* A purge removes those images. */
    struct err purge_err;
    bool swept; /* A collection has removed all that an earlier boot may have left incomplete. */
    bool is_collecting, wants_collection;
    unsigned collect_failures; /* in a row */
    struct loop_timer tidy_timer, collect_retry;
};

/* Opens, reads, collects. Blocking: at the start of a process. */
int store_open(struct store *s, struct loop *loop, const char *root, const char *reader_path, bool read_only,
               struct err *err);
/* Runs the loop until all is written and on the disk. No other fiber may be using the store. */
void store_close(struct store *s);

/* Waits in a fiber until images, layers or slots may have changed. */
int store_wait(struct store *s, struct err *err);
void store_notify(struct store *s); /* Ends those waits. */
/* Waits in a fiber until images is at least as new as the index is now, which another process may have changed. It
 * also tries to create a missing scratch directory. */
int store_refresh(struct store *s, struct err *err);

/* Returns an unused path in the scratch directory, which the caller owns. It returns NULL if the disk was full or
 * read-only at the start, and at each store_refresh() since. */
char *store_temp_path(struct store *s, struct err *err);

/* Holds on what is at a path below the root are counted. */
void store_hold_given(struct store *s, const char *path, int fd); /* held already, by this descriptor, which is taken */
void store_release(struct store *s, const char *path);
void store_release_later(struct store *s, const char *path); /* after ten minutes and more */
/* Ends the wait of store_release_later() for the parts of stored images. The index protects those, and a lock would
 * keep the removal of such an image from freeing its space. */
void store_release_indexed(struct store *s);

/* Returns whether a layer may be looked up (store_lookup.h) and stored now. chain is NULL for a blob. After
 * STORE_LAYER_BUSY, store_notify() follows. STORE_LAYER_REFUSED sets err. */
enum store_layer { STORE_LAYER_READY, STORE_LAYER_BUSY, STORE_LAYER_REFUSED };
enum store_layer store_check_layer(struct store *s, const char *chain, struct err *err);
/* Returns whether a file at this path must not be used, because an earlier boot may have left it incomplete. */
bool store_may_be_torn(const struct store *s, const char *path);
/* Starts to remove such files, so that the next attempt to pull can succeed. It needs a fiber. */
void store_remove_leftovers(struct store *s);
void store_layer_making(struct store *s, const char *chain); /* READY before; the others wait for its end */
void store_layer_ended(struct store *s, const char *chain);  /* made, or not */

/* These add an image, or remove one, or remove one of its names, and the image with the last: -EBUSY if it is mounted
 * then. They wait in a fiber until the index is written, and cannot be cancelled. */
int store_add(struct store *s, struct stored_image *image, struct err *err);
int store_remove(struct store *s, const char *id, struct err *err);
int store_untag(struct store *s, const char *name, struct err *err);

void store_collect(struct store *s); /* Starts to remove what neither an image nor anybody at work refers to. */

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
