/* SPDX-License-Identifier: Apache-2.0 */
/* url.h - URLs as Go's net/url reads and resolves them, because that decides what the kubelet requests. Pure. */
#pragma once

#include "base/arena.h"
#include "base/err.h"

/* An absent part is "". The strings are in the arena, which must be unbounded. */
struct url {
    const char *scheme;      /* in lower case */
    const char *credentials; /* "user:password" in base64 */
    const char *authority;   /* "[::1]:80" */
    const char *host, *port; /* "::1", "80"; an international name is in Punycode */
    const char *path;        /* escaped */
    const char *query;       /* with its "?", never escaped */
    const char *fragment;    /* escaped, with its "#" */
};

/* Returns 0 or -EINVAL. */
int url_parse(struct arena *arena, const char *text, struct url *ret, struct err *err);
/* Builds the URL of an httpGet action. path is read as a URL if it is one, and is escaped as a whole otherwise. */
int url_of_action(struct arena *arena, const char *scheme, const char *authority, const char *path, struct url *ret,
                  struct err *err);
struct url url_resolve(struct arena *arena, const struct url *base, const struct url *reference);
const char *url_text(struct arena *arena, const struct url *url); /* without the credentials */
