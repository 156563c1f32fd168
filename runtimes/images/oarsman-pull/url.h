/* SPDX-License-Identifier: Apache-2.0 */
/* url.h - the parts of URLs that decide who gets a credential. Pure. */
#pragma once

#include <stdbool.h>

#include "base/buf.h"

bool url_is_https(const char *url);
bool url_is_http(const char *url); /* without TLS */
/* Returns the host and the port, without a default port. The caller frees it. */
char *url_authority(const char *url);
/* Appends the text in percent-encoding. */
void url_encode(struct buf *out, const char *text);
/* Returns the digest in "manifests/sha256:…" or "blobs/sha256:…", or NULL if the path names a tag. */
const char *url_path_digest(const char *path);
