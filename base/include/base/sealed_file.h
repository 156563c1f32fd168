/* SPDX-License-Identifier: Apache-2.0 */
/* sealed_file.h - passes data to a process that must not change it. */
#pragma once

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"

/* Returns an unchangeable file in memory whose offset is 0, or a negative errno. The caller closes it. */
static inline int file_seal_in_memory(const char *name, const void *data, size_t len, struct err *err)
{
    AUTO(close) int fd = memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING);

    if (fd < 0)
        return err_errno(err, errno, "create the file \"%s\" in memory", name);
    const int r = file_write_all(fd, data, len, err);
    if (r < 0)
        return r;
    if (fcntl(fd, F_ADD_SEALS, F_SEAL_SEAL | F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE) < 0)
        return err_errno(err, errno, "seal the file \"%s\"", name);
    if (lseek(fd, 0, SEEK_SET) < 0)
        return err_errno(err, errno, "rewind the file \"%s\"", name);
    return TAKE_FD(fd);
}
