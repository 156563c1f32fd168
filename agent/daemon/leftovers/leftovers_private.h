/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "base/fiber.h"
#include "base/loop.h"
#include "base/map.h"
#include "leftovers/leftovers.h"

enum { CONTAINER_ID_CHARS = 64 };

struct leftovers {
    struct loop *loop;
    struct leftovers_opts opts;
    struct fiber_group searches, remover;
    struct map queue;                    /* path → the flag to set if its removal fails */
    struct map reported;                 /* the messages that were passed to opts.warn */
    bool layers_failed, pod_dirs_failed; /* The search is repeated when the timer fires. */
    struct loop_timer retry;
};

/* The other agents and plays of this machine, running or not. They share the directories of layers and logs. */
struct neighbours {
    char **run_dirs, **record_dirs;
    bool uses_cni;  /* One of them uses CNI, or may do so. */
    bool is_hidden; /* One of them runs, but its settings or its run directory cannot be read from here. */
};
int neighbours_find(const struct config *config, struct neighbours *ret, struct err *err);
/* Returns false only if SUBDIR/ID is known not to exist in any of their run directories. */
bool neighbours_may_have(const struct neighbours *n, const char *subdir, const char *id);
bool is_pod_of_neighbour(const struct neighbours *others, const char *uid);
void neighbours_done(struct neighbours *n);
DEFINE_CLEANUP_DONE(struct neighbours, neighbours_done)

bool is_container_id(const char *text, size_t len);
bool is_pod_uid(const char *text);
bool pod_dir_is_of_kubelet(const char *pods_dir, const char *uid);
/* Returns false only if DIR/NAME is known not to exist. */
bool leftovers_may_exist(const char *dir, const char *name);
/* Returns 0 if the file system does not record the time of creation. */
int64_t leftovers_birth_wall_ns(int dir_fd, const char *path);

/* Finds the neighbours. Returns false, after leftovers_fail(), if it is unknown what they use. */
bool leftovers_find_neighbours(struct leftovers *l, bool *failed, struct neighbours *ret);
/* Queues a file or a tree for removal. No mount is entered. failed: as for leftovers_fail(). */
void leftovers_remove(struct leftovers *l, const char *dir, const char *name, bool *failed);
/* Sets *failed, so that its search is repeated later. err is reported once; it may be NULL. */
void leftovers_fail(struct leftovers *l, bool *failed, const struct err *err);

/* ---- kubelet_process.c: returns 1, 0 or an error ---- */

#define KUBELET_ROOT_DIR "/var/lib/kubelet"

struct kubelet_use {
    enum { KUBELET_USES_ROOT, KUBELET_USES_LOGS } dir;
    int64_t pid; /* 0: it is in another PID namespace */
};
int kubelet_find_process(const struct config *config, enum leftovers_dirs dirs, struct kubelet_use *ret,
                         struct err *err);

int kubelet_listens_in(const char *root_dir, struct err *err); /* kubelet.c: 1, 0 or an error */
void layers_collect(struct leftovers *l);                      /* layers.c */
void pod_dirs_collect(struct leftovers *l);                    /* pod_dirs.c */
