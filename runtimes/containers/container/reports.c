/* SPDX-License-Identifier: Apache-2.0 */
#include "reports.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/presence.h"
#include "base/str.h"

static int report_read(const char *path, char ret_text[ERR_MSG_MAX], struct stat *ret_stat)
{
    AUTO(close) int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return errno == ENOENT || errno == ENOTDIR ? PATH_ABSENT : -errno;
    const ssize_t n = read(fd, ret_text, ERR_MSG_MAX - 1);
    if (n < 0)
        return -errno;
    ret_text[n] = '\0';
    return fstat(fd, ret_stat) < 0 ? -errno : PATH_PRESENT;
}

int report_read_exit_code(const char *path, int *ret_code, int64_t *ret_wall_ns)
{
    char text[ERR_MSG_MAX] = "";
    struct stat st = { .st_size = 0 };
    int64_t code;
    const int r = report_read(path, text, &st);

    if (r != PATH_PRESENT)
        return r;
    if (str_to_i64(text, 0, UINT8_MAX, &code) < 0)
        return PATH_ABSENT;
    *ret_code = (int)code;
    *ret_wall_ns = ns_from_seconds(st.st_mtim.tv_sec, st.st_mtim.tv_nsec);
    return PATH_PRESENT;
}

int report_read_message(const char *path, char ret[ERR_MSG_MAX])
{
    struct stat st;

    return report_read(path, ret, &st);
}
