/* SPDX-License-Identifier: Apache-2.0 */
#include "instance/layout.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"

#define AGENT_BRIDGE "oarsman0" /* the default of a node's agent: never a guest's */

static void replace_setting(char **field, char *text)
{
    free(*field);
    *field = text;
}

void instance_configure_guest(struct config *c)
{
    AUTO(free) char *run_dir = path_clean(c->run_dir);
    uint64_t hash = str_hash(run_dir, strlen(run_dir));
    /* The name has 15 characters, the limit for an interface. */
    AUTO(free) char *name = xasprintf("oarsman-%07" PRIx64, hash & 0xfffffff);
    unsigned range = (unsigned)(hash >> 32) & 0xfff;

    c->guest = true;
    replace_setting(&c->root_dir, xasprintf("%s/guests/%s", c->state_dir, name));
    replace_setting(&c->cgroup_root, xasprintf("%s/%s", str_eq(c->cgroup_root, "/") ? "" : c->cgroup_root, name));
    if (str_eq(c->bridge_name, AGENT_BRIDGE))
        replace_setting(&c->bridge_name, xstrdup(name));
    if (str_empty(c->bridge_cidr)) /* 4096 in 10.64.0.0/12, which other container engines do not use */
        replace_setting(&c->bridge_cidr, xasprintf("10.%u.%u.0/24", 64 + (range >> 8), range & 0xff));
}

char *instance_records_dir(const struct config *c)
{
    return xasprintf("%s/pods", c->guest ? c->run_dir : c->state_dir);
}

char *instance_attachments_dir(const struct config *c)
{
    if (c->virtual_node)
        return xstrdup(c->virtual_node->attachments_dir);
    return c->guest ? xasprintf("%s.attachments", c->root_dir) : xasprintf("%s/attachments", c->state_dir);
}

static int stop_at_first_entry(int dirfd, const char *name, void *user)
{
    (void)dirfd;
    (void)name;
    (void)user;
    return 1;
}

int instance_has_sandboxes(const struct config *c, struct err *err)
{
    AUTO(free) char *sandboxes = xasprintf("%s/sandboxes", c->run_dir);
    AUTO(free) char *routes = xasprintf("%s/" INSTANCE_ROUTES_DIR, c->run_dir);
    const int r = path_each(sandboxes, stop_at_first_entry, NULL, err);

    return r != 0 ? r : path_each(routes, stop_at_first_entry, NULL, err);
}

bool instance_has_pods(const struct config *c)
{
    AUTO(free) char *records = instance_records_dir(c);

    return path_each(records, stop_at_first_entry, NULL, NULL) != 0 || instance_has_sandboxes(c, NULL) != 0;
}

bool instance_has_attachments(const struct config *c)
{
    AUTO(free) char *attachments = instance_attachments_dir(c);

    return path_each(attachments, stop_at_first_entry, NULL, NULL) != 0;
}

bool instance_is_empty(const struct config *c)
{
    AUTO(free) char *layers = xasprintf("%s/containers", c->state_dir);

    if (path_presence(c->run_dir, NULL) != PATH_ABSENT)
        return false;
    if (instance_has_pods(c) || instance_has_attachments(c))
        return false;
    if (c->guest)
        return true;
    return path_each(layers, stop_at_first_entry, NULL, NULL) == 0;
}
