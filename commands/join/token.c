/* SPDX-License-Identifier: Apache-2.0 */
#include "join/token.h"

#include <ctype.h>
#include <errno.h>
#include <zlib.h>

#include "base/mem.h"
#include "base/str.h"
#include "base/text.h"
#include "pki/pki.h"

#define K0S_PREFIX "H4sI" /* This is gzip's header in base64. */
#define K3S_PREFIX "K10"

enum { BOOTSTRAP_TOKEN_LEN = 23, CA_HASH_LEN = 64, GZIP_WINDOW_BITS = 16 + MAX_WBITS };

int join_token_normalize(const char *data, size_t len, struct arena *arena, const char **ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    text_decode(data, len, &text);
    const char *start = buf_str(&text), *end = start + text.len;
    if (strlen(start) != text.len)
        return err_set(err, -EINVAL, "expected a token, got binary data");
    while (isspace((unsigned char)*start))
        start++;
    while (end > start && isspace((unsigned char)end[-1]))
        end--;
    if (start == end)
        return err_set(err, -EINVAL, "the token is empty");
    *ret = arena_strndup(arena, start, (size_t)(end - start));
    return 0;
}

int kubeadm_token_check(const char *token, struct err *err)
{
    if (discovery_is_token(token))
        return 0;
    return err_set(err, -EINVAL, "the token is %s: expected %d characters such as abcdef.0123456789abcdef, got %zu",
                   strlen(token) < BOOTSTRAP_TOKEN_LEN ? "incomplete" : "malformed", BOOTSTRAP_TOKEN_LEN,
                   strlen(token));
}

/* ---- k0s ---- */

bool k0s_token_has_prefix(const char *token)
{
    return str_has_prefix(token, K0S_PREFIX);
}

static int k0s_token_inflate(unsigned char *data, size_t len, struct buf *out, struct err *err)
{
    z_stream z = { .next_in = data,
                   .avail_in = (uInt)len,
                   .next_out = (Bytef *)buf_reserve(out, LIMIT_JOIN_TOKEN_BYTES),
                   .avail_out = LIMIT_JOIN_TOKEN_BYTES };

    if (!z.next_out)
        return err_errno(err, ENOMEM, "decompress the k0s token");
    if (inflateInit2(&z, GZIP_WINDOW_BITS) != Z_OK)
        return err_errno(err, ENOMEM, "decompress the k0s token");
    const int r = inflate(&z, Z_FINISH);
    buf_commit(out, z.total_out);
    (void)inflateEnd(&z);
    if (r == Z_STREAM_END)
        return z.avail_in ? err_set(err, -EINVAL, "the k0s token is followed by other text") : 0;
    if (z.avail_out == 0)
        return err_set(err, -E2BIG, "the k0s token is too large");
    return err_set(err, -EINVAL, "the k0s token is %s: copy all of it again",
                   r == Z_BUF_ERROR ? "incomplete" : "damaged");
}

/* Terminals wrap the long line, and a double click leaves out its padding. gzip's checksum detects any real loss. */
static int k0s_token_decode(const char *token, struct buf *out, struct err *err)
{
    AUTO(buf_done) struct buf base64 = BUF_TEXT;
    AUTO(free) unsigned char *data = NULL;
    size_t len = 0;

    for (; *token; token++)
        if (!isspace((unsigned char)*token) && *token != '=')
            buf_putc(&base64, *token);
    const size_t real_len = base64.len * 3 / 4;
    while (base64.len % 4)
        buf_putc(&base64, 'A');
    if (str_base64_decode(buf_str(&base64), base64.len, &data, &len) < 0)
        return err_set(err, -EINVAL, "the k0s token is damaged: it is not base64");
    return k0s_token_inflate(data, real_len, out, err);
}

int k0s_token_parse(const char *token, struct arena *arena, struct join_target *ret, struct err *err)
{
    AUTO(buf_done) struct buf kubeconfig = BUF_TEXT;
    struct join_target target;

    if (k0s_token_decode(token, &kubeconfig, err) < 0)
        return err->code;
    if (join_target_parse("the k0s token", buf_str(&kubeconfig), kubeconfig.len, arena, &target, err) < 0)
        return err->code;
    if (str_eq(target.user_name, "controller-bootstrap"))
        return err_set(err, -EINVAL, "the k0s token is for a controller: run k0s token create --role worker");
    if (!str_has_prefix(target.server, "https://") || !target.authority || !target.token)
        return err_set(err, -EINVAL, "the k0s token lacks an HTTPS server, a CA or a bootstrap token");
    target.user = join_token_user(target.token, arena); /* An opaque token must not name programs or files. */
    *ret = target;
    return 0;
}

/* ---- k3s ---- */

bool k3s_token_has_prefix(const char *token)
{
    return str_has_prefix(token, K3S_PREFIX);
}

/* Advances *token to the credentials. */
static int k3s_token_take_hash(const char **token, struct arena *arena, const char **ret, struct err *err)
{
    const char *hash = *token + strlen(K3S_PREFIX), *end = strstr(hash, "::");

    if (!end)
        return err_set(err, -EINVAL, "the token is incomplete: expected K10, a hash, \"::\" and the credentials");
    if (end != hash && (end - hash != CA_HASH_LEN || strspn(hash, "0123456789abcdefABCDEF") != CA_HASH_LEN))
        return err_set(err, -EINVAL, "the token is damaged: expected %d hexadecimal digits after K10", CA_HASH_LEN);
    *ret = end == hash ? NULL : arena_strndup(arena, hash, CA_HASH_LEN);
    *token = end + strlen("::");
    return 0;
}

int k3s_token_parse(const char *token, struct arena *arena, struct k3s_token *ret, struct err *err)
{
    const bool is_full = k3s_token_has_prefix(token);
    const char *hash = NULL;

    if (strpbrk(token, "\r\n"))
        return err_set(err, -EINVAL, "the token has more than one line");
    if (is_full) {
        if (k3s_token_take_hash(&token, arena, &hash, err) < 0)
            return err->code;
    }
    if (discovery_is_token(token)) {
        *ret = (struct k3s_token){ hash, arena_printf(arena, "Bearer %s", token), true };
        return 0;
    }
    const char *colon = strchr(token, ':');
    if (is_full && (!colon || !colon[1]))
        return err_set(err, -EINVAL,
                       "the token is incomplete: expected USER:PASSWORD or a bootstrap token after \"::\"");
    /* An agent is always the user "node", even with a server's token. */
    AUTO(free) char *credentials = xasprintf("node:%s", is_full ? colon + 1 : token);
    AUTO(free) char *encoded = str_base64_encode(credentials, strlen(credentials));
    *ret = (struct k3s_token){ hash, arena_printf(arena, "Basic %s", encoded), false };
    return 0;
}
