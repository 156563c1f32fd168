/* SPDX-License-Identifier: Apache-2.0 */
/* pods_api.h - the kubelet's Pods API, with which add-ons read the node's pods without the API server. */
#pragma once

struct err;
struct loop;
struct pods;
struct pods_api;

/* Serves ROOT-DIR/pods-api/pods-api.sock. pods is borrowed. */
int pods_api_new(struct loop *loop, const char *root_dir, struct pods *pods, struct pods_api **ret, struct err *err);
/* Every source has delivered its pods. Until then all calls fail, because a partial list would look complete. */
void pods_api_sources_ready(struct pods_api *api);
struct pods_api *pods_api_free(struct pods_api *api); /* NULL */
