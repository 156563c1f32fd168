/* SPDX-License-Identifier: Apache-2.0 */
/* http_system_cas.h - the system's CA certificates as one file, for a confined process that cannot read them. */
#pragma once

#include <stdint.h>

struct err;

struct http_system_cas { /* It starts with an fd of -1. */
    int fd;
    int64_t file_changed_ns, directory_changed_ns;
};

/* Returns a sealed file in PEM format, or a negative errno. The descriptor is borrowed until the next call. It reads
 * the certificates only at the first call, and after they have changed. */
int http_system_cas_open(struct http_system_cas *cas, struct err *err);
void http_system_cas_done(struct http_system_cas *cas);
