/* SPDX-License-Identifier: Apache-2.0 */
/* digest_name.c - the syntax of digests. It is apart from digest.c, so that oarsman-manifest need not load GnuTLS. */
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/str.h"
#include "digest.h"

int digest_check(const char *text, struct err *err)
{
    size_t hex_len = 0;

    if (!text || !strchr(text, ':'))
        return err_set(err, -EINVAL, "'%.80s' is not a digest", text ? text : "");
    if (str_has_prefix(text, "sha256:"))
        hex_len = 64;
    else if (str_has_prefix(text, "sha512:"))
        hex_len = 128;
    else
        return err_set(err, -EOPNOTSUPP, "digest algorithm of '%.80s' is not supported", text);

    const char *hex = digest_hex(text);
    if (strlen(hex) != hex_len || strspn(hex, "0123456789abcdef") != hex_len)
        return err_set(err, -EINVAL, "'%.150s' is not a digest: %zu lower-case hexadecimal digits are expected", text,
                       hex_len);
    return 0;
}

const char *digest_hex(const char *digest)
{
    const char *colon = strchr(digest, ':');

    return colon ? colon + 1 : digest;
}
