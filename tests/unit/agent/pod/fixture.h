/* SPDX-License-Identifier: Apache-2.0 */
/* fixture.h - pods out of JSON with single quotes, a node, and the moments at
 * which they are looked at. */
#pragma once

#include "decide/plan.h"
#include "decide/status.h"
#include "decide/update.h"
#include "decide/volume_readiness.h"
#include "fact.h"
#include "k8s/object.h"

/* "{'metadata':…}"; name, namespace and uid are set when they are missing.
 * Aborts on bad JSON. */
struct k8s_object *fixture_pod(const char *json);
#define POD(o) K8S_OBJECT_AS((o), k8s_pod)

extern const struct pod_policy fixture_policy; /* 10.0.0.1, runtime "oarsman", 300 s, 300 s */
struct now fixture_now(int64_t ms);            /* after a start that is the same in all tests */
extern int64_t fixture_clock_off_ms; /* what somebody has set the wall clock to; scene_setup() sets it right */

/* A record that is admitted and has seen the pod; caller frees. */
struct pod_record *fixture_record(const struct k8s_pod *pod);
/* Everything listed, in the source, with a server and a network. Containers are
 * copied. */
struct pod_observed fixture_seen(const struct observed_sandbox *sandboxes, size_t sandboxes_len,
                                 const struct rt_container *containers, size_t containers_len);
/* "image.check a, sandbox.create": the actions of a plan in order, and nothing
 * else. In a static buffer. */
const char *fixture_plan(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *seen,
                         int64_t now_ms, int64_t *ret_wake_ms);
const struct k8s_pod_condition *fixture_condition(const struct k8s_pod_status *s, const char *type);

/*
 * The scene of a fact: one pod, its record, and what the runtime shows.
 * EACH_FACT(scene_setup, scene_done) begins with the containers "a" and "b" of
 * the image "i".
 */
extern struct scene {
    const struct k8s_pod *pod;
    struct pod_record *record;
    struct pod_observed seen;
    struct arena *arena;
    struct k8s_object *object;
    struct observed_sandbox sandbox;
} scene;
void scene_setup(void);
void scene_done(void);
/* Another pod, of which nothing is there yet. */
void scene_use(const char *format, ...) __attribute__((format(printf, 1, 2)));
/*
 * What is there from now on, and looks at it:
 *   "s0", "s0!", "s1"                 a sandbox; a broken one; another
 *   "a=made", "a=run", "a.2=exit:7"   a container (its third run, exit code 7),
 *   "a=early:1"                       exited before the others,
 *   "a=unborn:137"                    killed before its start,
 * the newest run first; "a=half" made
 *   "+images", "-images"              of all containers are present, are absent
 *   "-volumes", "+saved"              are not ready; the record is on disk
 *   "-refs", "-objects", "-tokens"    what the pod refers to is not known: nothing of it, all but its RuntimeClass, its
 *                                     tokens
 *   "?" the runtime, "-sources" the sources have not told everything, "-source"
 * no source has the pod, "-network"
 */
void scene_see(const char *words, int64_t now_ms);
const char *scene_plan(int64_t now_ms);
/* All that is planned is under way. */
void scene_begin(int64_t now_ms);
void scene_end(struct pod_result result, int64_t now_ms);
/* The status as JSON with single quotes; and that it has each of the parts,
 * which " & " separates. */
const char *scene_status(int64_t now_ms);
void scene_must_tell(const char *fact, int64_t now_ms, const char *parts);
#define scene_tells(now_ms, parts) scene_must_tell(__func__, now_ms, parts)
