/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pods_unit.h - the properties of the systemd unit that holds all pods.
 *
 * systemd rewrites the files of a unit's cgroup at each reload, so the limits in them must also be properties.
 */
#pragma once

struct loop;
struct pods_unit;
struct rt_resources;

/* root is node_cgroups_root(). Returns NULL if the pods are in no unit. */
struct pods_unit *pods_unit_new(struct loop *loop, const char *root);
/* Passes the limits of all pods to systemd in the background, and retries after a failure. u may be NULL. */
void pods_unit_set_limits(struct pods_unit *u, const struct rt_resources *limits);
