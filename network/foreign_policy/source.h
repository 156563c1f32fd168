/* SPDX-License-Identifier: Apache-2.0 */
/* source.h - a watch that knows up to which time its objects were complete. */
#pragma once

#include "k8s/watch.h"

struct foreign_source;
/* object was added, changed or removed. It is NULL if only the state of the source has changed. */
typedef void (*foreign_source_fn)(struct foreign_source *s, struct k8s_object *object);

struct foreign_source {
    /* The owner sets these. All are borrowed. */
    struct k8s_client *client;
    struct k8s_kind kind;
    const char *namespace_, *label_selector; /* Both may be NULL. */
    bool may_be_absent;                      /* A 404 means that there are no objects. */
    foreign_source_fn on_change;
    void *user;

    struct k8s_watch watch;
    int64_t started_boot_ns;     /* 0 until it is started */
    int64_t known_until_boot_ns; /* 0 before the first response, and INT64_MAX while the watch works */
    bool is_absent;              /* The server does not have the kind. The objects of the watch are outdated. */
    char *failure;               /* a message for the waiting pods, or NULL */
};

void foreign_source_start(struct foreign_source *s);
void foreign_source_stop(struct foreign_source *s);
/* Returns whether the objects include all that existed at this time. If not, on_change follows. */
bool foreign_source_require(struct foreign_source *s, int64_t boot_ns);
