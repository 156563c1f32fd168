/* SPDX-License-Identifier: Apache-2.0 */
/* httpd.c - the lifetime of a server. */
#include <stdlib.h>

#include "base/mem.h"
#include "httpd_private.h"

struct httpd *httpd_new(struct loop *loop, const struct httpd_opts *opts)
{
    struct httpd *h = NEW(struct httpd);

    h->loop = loop;
    h->opts = *opts;
    httpd_strangers_init(&h->strangers, loop);
    return h;
}

struct httpd *httpd_free(struct httpd *h)
{
    if (!h)
        return NULL;
    for (size_t i = 0; i < HTTPD_LISTENERS_MAX; i++)
        h->listeners[i] = httpd_listener_free(h->listeners[i]);
    httpd_strangers_stop(&h->strangers);
    free(h);
    return NULL;
}
