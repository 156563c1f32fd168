/* SPDX-License-Identifier: Apache-2.0 */
/* plugins.h - sandboxes as NRI plugins see them. */
#pragma once

#include "nri/nri.h"

void rt_sandboxes_set_nri(struct rt_sandboxes *s, struct nri *nri);
/* These two are as in struct nri_host. */
void rt_sandboxes_list_announced(struct rt_sandboxes *s, char ***ids);
struct nri_pod *rt_sandboxes_nri_pod(struct rt_sandboxes *s, const char *id, struct arena *arena);
bool rt_sandboxes_need_adjustments(struct rt_sandboxes *s, const char *id); /* nri_wants_creation() for this pod */

/* Fiber: sends the event and waits for the plugins, even if the fiber is cancelled. A refusal is an error. ret may be
 * NULL, and *ret lives as long as the event's arena. */
int rt_plugins_call(struct nri *nri, const struct nri_event *event, const struct nri_merge **ret, struct err *err);
