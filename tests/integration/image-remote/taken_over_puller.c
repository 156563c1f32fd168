/* SPDX-License-Identifier: Apache-2.0 */
/* taken_over_puller.c - oarsman-pull with its real confinement, but hostile. The image's tag says what it does. */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/str.h"
#include "fetch.h"
#include "taken_over.h"

#define FETCH_PARAMETERS \
    struct registry *r, const struct puller_command *call, int pipe_fd, struct puller_report *result, struct err *err

int __real_fetch_document(FETCH_PARAMETERS);
int __wrap_fetch_document(FETCH_PARAMETERS);
int __real_fetch_blob(FETCH_PARAMETERS);
int __wrap_fetch_blob(FETCH_PARAMETERS);

static bool has_tag(const struct registry *r, const char *tag)
{
    return str_eq(strrchr(r->config->image, ':') + 1, tag);
}

static int hand_over(int pipe_fd, const char *content, size_t len)
{
    return write(pipe_fd, content, len) == (ssize_t)len ? 0 : -EIO;
}

int __wrap_fetch_document(FETCH_PARAMETERS)
{
    const bool is_config = str_has_prefix(call->path, "blobs/");

    if (has_tag(r, "escape")) /* The test passes the path of its secret as the user name. */
        return try_to_escape(r->config->credentials[0].username, err);
    if (has_tag(r, "wrong-config") && is_config)
        return hand_over(pipe_fd, "{}", 2);
    if (has_tag(r, "garbage"))
        (void)send(PULLER_CHANNEL_FD, "x", 1, 0);
    if (has_tag(r, "retry-forever")) {
        r->hosts[0].is_slow = true;
        r->hosts[0].is_patient = false;
        return err_set(err, -ENOSPC, "once more");
    }
    return __real_fetch_document(r, call, pipe_fd, result, err);
}

/* For a wrong layer, the user name has the digest of another blob of the same size. */
int __wrap_fetch_blob(FETCH_PARAMETERS)
{
    struct puller_command other = *call;

    if (has_tag(r, "no-layer"))
        return 0;
    if (has_tag(r, "wrong-layer"))
        (void)snprintf(other.path, sizeof(other.path), "blobs/sha256:%s", r->config->credentials[0].username);

    const int rc = __real_fetch_blob(r, &other, pipe_fd, result, err);
    if (rc == 0 && has_tag(r, "long-layer"))
        return hand_over(pipe_fd, "x", 1);
    return rc;
}
