/* SPDX-License-Identifier: Apache-2.0 */
/*
 * steps.h - steps for tests that inspect a container from the inside. They assert their preconditions.
 *
 * The test program runs in mount and network namespaces of its own, so it may mount and change propagation freely.
 * OARSMAN_TEST_RUNTIME selects the runtime. Returned strings and arrays live until steps_end().
 */
#pragma once

#include <sys/types.h>

#include "world.h"

enum { POD_FIRST_ID = 300 * 65536 };

extern struct world w;
extern const char *userns_pod; /* the id of a pod with a user namespace; w.pod_id is an ordinary one */

void steps_begin(void); /* for ALL_FACTS */
void steps_end(void);
bool uses_oarsman_run(void);

/* A path below the directory of the volumes, which is a shared mount. node_dir() and node_file() create the parents. */
const char *node_path(const char *name);
const char *node_dir(const char *name);
const char *node_file(const char *name, const char *content, mode_t mode);
void node_link(const char *name, const char *target);
/* The next container gets node_path(name) as its top layer, and run as its image configuration. Either may be NULL. */
void next_image(const char *name, const struct rt_image_run *run);

struct rt_container_config script_in(const char *pod_id, const char *script);
void add_mount(struct rt_container_config *c, struct rt_mount mount);
void run_as(struct rt_container_config *c, int64_t uid);
void add_capability(struct rt_container_config *c, const char *name);

/* Runs the container to its end. Returns its log, or "failed: " and the reason why it did not start. */
const char *result_of(const struct rt_container_config *c);
struct answer created(const struct rt_container_config *c);
struct answer started(const struct rt_container_config *c);
/* Runs a script in a container. Returns its output, or "failed: " and the reason why it did not run. */
const char *exec_result(const char *id, const char *script);
const char *exec_result_with_terminal(const char *id, const char *script);

#define assert_contains(text, part)                               \
    do {                                                          \
        const char *text_ = (text);                               \
        if (!strstr(text_, (part)))                               \
            fail_msg("expected \"%s\" in \"%s\"", (part), text_); \
    } while (0)
