/* SPDX-License-Identifier: Apache-2.0 */
/* http_proxy.h - proxy URLs, read as Go reads them. They can contain a password, so no message quotes one. */
#pragma once

struct err;

/* Converts [SCHEME://][USER[:PASSWORD]@]HOST[:PORT] to a URL that means the same to libcurl, and that it accepts. An
 * empty text stays empty. The caller frees *ret. Returns 0 or -EINVAL. Pure. */
int http_proxy_parse(const char *text, char **ret, struct err *err);

/* Returns -EINVAL if HTTPS_PROXY or HTTP_PROXY is invalid. Requests that need that proxy fail with the same error. */
int http_proxy_check_environment(struct err *err);
