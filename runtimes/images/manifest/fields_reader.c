/* SPDX-License-Identifier: Apache-2.0 */
#include "fields_reader.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>

#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/minmax.h"
#include "base/presence.h"
#include "base/proc.h"
#include "base/sealed_file.h"
#include "base/str.h"
#include "wire.h"

#define READER_DEADLINE_MS     120000
#define READER_DEADLINE_MIN_MS 15000
#define SHA256_DIGITS          64

/* ---- the cache ---- */

/* A file has the encoded fields, and then their checksum. */
static char *cache_path(const char *root, enum fields_kind kind, const char *digest)
{
    const char *name = fields_kind_name(kind == FIELDS_OF_STORED_CONFIG ? FIELDS_OF_CONFIG : kind);

    return xasprintf("%s/fields/%s.%s" FIELDS_FORMAT, root, digest_hex(digest), name);
}

static bool cache_load(const char *root, enum fields_kind kind, const char *digest, size_t document_bytes,
                       struct arena *arena, struct image_fields *ret)
{
    AUTO(free) char *path = cache_path(root, kind, digest);
    AUTO(buf_done) struct buf file = BUF_INIT(fields_max_bytes(document_bytes));
    struct err ignored = ERR_INIT;
    uint64_t checksum = 0;

    if (file_read(AT_FDCWD, path, &file, NULL) < 0 || file.len < sizeof(checksum))
        return false;

    const size_t len = file.len - sizeof(checksum);
    memcpy(&checksum, file.data + len, sizeof(checksum));
    if (checksum != str_hash(file.data, len))
        return false;
    return fields_decode(kind, file.data, len, arena, ret, &ignored) == 0;
}

void fields_save(const char *root, enum fields_kind kind, const char *digest, const struct buf *encoded)
{
    AUTO(free) char *path = cache_path(root, kind, digest);
    AUTO(buf_done) struct buf file = BUF_TEXT;
    const uint64_t checksum = str_hash(encoded->data, encoded->len);

    buf_add(&file, encoded->data, encoded->len);
    buf_add(&file, &checksum, sizeof(checksum));
    effect("image.fields");
    (void)file_write_atomic(AT_FDCWD, path, file.data, file.len, 0600, 0, NULL);
}

/* This also removes the temporary file of a killed writer, whose name has further dots. */
static int cache_collect_entry(int dirfd, const char *name, void *user)
{
    const char *root = user;
    const int digits = (int)strcspn(name, ".");
    const bool is_cache_file = digits > 0 && strchr(name, '.') == strrchr(name, '.');
    AUTO(free)
    char *blob = xasprintf("%s/blobs/%s/%.*s", root, digits == SHA256_DIGITS ? "sha256" : "sha512", digits, name);

    if (!is_cache_file || path_presence(blob, NULL) == PATH_ABSENT)
        (void)unlinkat(dirfd, name, 0);
    return 0;
}

void fields_collect(const char *root)
{
    AUTO(free) char *directory = xasprintf("%s/fields", root);
    AUTO(free) char *user = xstrdup(root);

    (void)path_each(directory, cache_collect_entry, user, NULL);
}

/* ---- the program ---- */

/* A crash is blamed on the document, so that one stored image cannot keep the store from opening. SIGKILL and an exit
 * code mean that the machine has failed. */
static int reader_check_exit(const struct proc_exit *ended, struct buf *error_output, struct err *err)
{
    if (ended->timed_out)
        return err_set(err, -ETIMEDOUT, "oarsman-manifest has not finished in time");
    if (ended->signal == SIGKILL || ended->signal == SIGTERM || ended->signal == SIGINT)
        return err_set(err, -EAGAIN, "oarsman-manifest was killed by signal %d", ended->signal);
    if (ended->signal) {
        (void)err_set(err, -EINVAL, "oarsman-manifest has crashed with signal %d", ended->signal);
        return FIELDS_INVALID;
    }
    if (ended->code == 0)
        return 0;

    const char *message = buf_str(error_output);
    (void)err_set(err, -EIO, "oarsman-manifest has failed with exit code %d: %.*s", ended->code,
                  (int)strcspn(message, "\n"), message);
    wire_clean_text(err->msg);
    return err->code;
}

static int64_t reader_deadline_ms(const struct fields_reader *reader)
{
    if (!reader->timeout_ms)
        return READER_DEADLINE_MS;
    return min_i64(max_i64(reader->timeout_ms, READER_DEADLINE_MIN_MS), READER_DEADLINE_MS);
}

static int reader_run(const struct fields_reader *reader, enum fields_kind kind, const struct buf *document,
                      struct buf *output, struct err *err)
{
    AUTO(close) int input_fd = file_seal_in_memory("document", buf_str(document), document->len, err);
    AUTO(buf_done) struct buf error_output = BUF_INIT(ERR_MSG_MAX);
    const char *const argv[] = { "oarsman-manifest", "--format=" FIELDS_FORMAT, fields_kind_name(kind), NULL };
    const struct proc_fd input = { input_fd, STDIN_FILENO };
    const struct proc_spec spec = {
        .path = reader->program, .argv = argv, .fds = &input, .fds_len = 1, .new_session = true, .death_signal = SIGKILL
    };
    struct proc_exit ended;

    if (input_fd < 0)
        return input_fd;
    const int r = proc_run(&spec, reader_deadline_ms(reader), output, &error_output, &ended, err);
    if (r < 0)
        return r;
    return reader_check_exit(&ended, &error_output, err);
}

int fields_read(const struct fields_reader *reader, enum fields_kind kind, const char *digest,
                const struct buf *document, struct arena *arena, struct image_fields *ret, struct buf *ret_encoded,
                struct err *err)
{
    AUTO(buf_done) struct buf output = BUF_INIT(fields_max_bytes(document->len));

    if (cache_load(reader->root, kind, digest, document->len, arena, ret))
        return 0;

    const int r = reader_run(reader, kind, document, &output, err);
    if (r != 0)
        return r;
    if (fields_decode(kind, buf_str(&output), output.len, arena, ret, err) < 0)
        return FIELDS_INVALID;

    buf_done(ret_encoded);
    *ret_encoded = TAKE(output, (struct buf)BUF_INIT(0));
    return 0;
}

int fields_read_stored(const struct fields_reader *reader, enum fields_kind kind, const char *digest,
                       const struct buf *document, struct arena *arena, struct image_fields *ret, struct err *err)
{
    AUTO(buf_done) struct buf encoded = BUF_INIT(0);
    const int r = fields_read(reader, kind, digest, document, arena, ret, &encoded, err);

    if (encoded.len > 0 && !reader->read_only)
        fields_save(reader->root, kind, digest, &encoded);
    return r;
}
