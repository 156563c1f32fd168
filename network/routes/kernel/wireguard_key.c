/* SPDX-License-Identifier: Apache-2.0 */
#include "routes/kernel/wireguard_key.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/random.h>

#include <nettle/curve25519.h>

#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/str.h"

#define WHITE_SPACE " \t\r\n"

enum { KEY_TEXT_LEN = 44, KEY_FILE_MAX_BYTES = 256 };

int rt_wireguard_key_parse(const char *text, struct rt_wireguard_key *ret)
{
    AUTO(free) unsigned char *bytes = NULL;
    size_t len = 0;

    if (!text || strcspn(text, WHITE_SPACE) != KEY_TEXT_LEN)
        return -EINVAL;
    const char *rest = text + KEY_TEXT_LEN;

    if (rest[strspn(rest, WHITE_SPACE)] != '\0')
        return -EINVAL;
    if (str_base64_decode(text, KEY_TEXT_LEN, &bytes, &len) < 0)
        return -EINVAL;
    if (len != sizeof(ret->bytes))
        return -EINVAL;
    memcpy(ret->bytes, bytes, len);
    return 0;
}

char *rt_wireguard_key_format(const struct rt_wireguard_key *key)
{
    return str_base64_encode(key->bytes, sizeof(key->bytes));
}

struct rt_wireguard_key wireguard_key_public(const struct rt_wireguard_key *private_key)
{
    struct rt_wireguard_key public_key;

    curve25519_mul_g(public_key.bytes, private_key->bytes);
    return public_key;
}

/* The kernel takes a key of zeros to mean that there is none. */
static int parse_key_file(void *key, const char *text, size_t len, struct err *err)
{
    static const struct rt_wireguard_key none;

    if (strlen(text) != len || rt_wireguard_key_parse(text, key) < 0 || memcmp(key, &none, sizeof(none)) == 0)
        return err_set(err, -EINVAL, "expected a key of 32 bytes in base64");
    return 0;
}

/* RFC 7748, section 5. The kernel stores the key in this form, so the two can be compared. */
static void clamp_private_key(struct rt_wireguard_key *key)
{
    key->bytes[0] &= 248;
    key->bytes[31] &= 127;
    key->bytes[31] |= 64;
}

static int create_private_key(const char *path, struct rt_wireguard_key *ret, struct err *err)
{
    if (getrandom(ret->bytes, sizeof(ret->bytes), 0) < 0)
        return err_errno(err, errno, "generate a key");
    clamp_private_key(ret);
    AUTO(free) char *text = rt_wireguard_key_format(ret);

    return file_write_atomic(AT_FDCWD, path, text, strlen(text), 0600, FILE_SYNC, err);
}

/* Other nodes learn a new key from the Node, so a damaged one is simply replaced. */
int wireguard_key_load_private(const char *state_dir, struct rt_wireguard_key *ret, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" RT_WIREGUARD_KEY_FILE, state_dir);
    const struct state_file file = {
        .path = path, .max_bytes = KEY_FILE_MAX_BYTES, .flags = STATE_FILE_CACHE, .parse = parse_key_file, .user = ret
    };
    int r = state_file_load(&file, err);

    if (r == STATE_FILE_ABSENT || r == STATE_FILE_DAMAGED)
        r = create_private_key(path, ret, err);
    if (r < 0)
        return err_wrap(err, "WireGuard's private key");
    clamp_private_key(ret);
    return 0;
}

int wireguard_key_load_preshared(const char *path, struct rt_wireguard_key *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(KEY_FILE_MAX_BYTES);

    if (file_read(AT_FDCWD, path, &text, err) < 0)
        return err_wrap(err, "WireGuard's preshared key");
    if (parse_key_file(ret, buf_str(&text), text.len, err) < 0)
        return err_wrap(err, "WireGuard's preshared key %s", path);
    return 0;
}

int rt_wireguard_remove_key(const char *state_dir, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" RT_WIREGUARD_KEY_FILE, state_dir);

    return state_file_unlink(path, err);
}
