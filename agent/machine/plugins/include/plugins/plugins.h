/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plugins.h - discovers and registers the plugins that create a socket in ROOT/plugins_registry.
 *
 * The protocol is the kubelet's (pluginregistration.Registration), so registrars work unchanged. Each plugin type has a
 * handler, which accepts or rejects a new plugin and is notified when its socket disappears. A rejected plugin receives
 * the reason, and its registration is retried later.
 */
#pragma once

#include <stddef.h>

#include "base/cleanup.h"
#include "base/err.h"

struct loop;
struct plugins;

struct plugin { /* A plugin exists for as long as its registration socket does. */
    const char *type, *name;
    const char *endpoint; /* the socket that serves it */
    const char *const *versions;
    size_t versions_len;
};

struct plugin_handler {
    const char *type; /* "CSIPlugin" */
    /* Validates a plugin. To reject it, returns -EINVAL with the reason in err. */
    int (*check)(void *user, const struct plugin *p, struct err *err);
    /* The handler calls plugins_finish_registration() once for each added plugin, unless the plugin is removed
     * first. p is valid until removed(). */
    void (*added)(void *user, const struct plugin *p);
    void (*removed)(void *user, const struct plugin *p); /* also called if the registration failed or is pending */
    void *user;
};

/* handlers is borrowed until plugins_free(). dir is created if it is missing, and is then watched. */
struct plugins *plugins_new(struct loop *loop, const char *dir, const struct plugin_handler *handlers, size_t len);
struct plugins *plugins_free(struct plugins *p); /* Returns NULL. No handler is notified. */
DEFINE_CLEANUP(struct plugins *, plugins_free)

/* Accepts the plugin if err is NULL, and otherwise rejects it. */
void plugins_finish_registration(const struct plugin *p, const struct err *err);
