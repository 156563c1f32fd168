/* SPDX-License-Identifier: Apache-2.0 */
/* glob.c - the patterns of files and exclude_files. fnmatch() lacks "**", and needs a locale to read UTF-8. */
#include <errno.h>

#include "base/limits.h"
#include "base/str.h"
#include "wasm/spin.h"

bool spin_is_glob(const char *text)
{
    return strpbrk(text, "*?[]") != NULL;
}

/* Returns the bracket that closes a character class, or NULL. The first member may itself be a bracket. */
static const char *class_end(const char *open)
{
    const char *first = open[1] == '!' ? open + 2 : open + 1;

    return *first ? strchr(first + 1, ']') : NULL;
}

int spin_glob_check(const char *glob, struct err *err)
{
    if (strlen(glob) >= LIMIT_PATH_BYTES)
        return err_set(err, -E2BIG, "the pattern is too long");
    for (const char *at = glob; *at; at++) {
        if (str_has_prefix(at, "**")) {
            const bool begins_segment = at == glob || at[-1] == '/';
            const bool ends_segment = !at[2] || at[2] == '/';
            if (!begins_segment || !ends_segment)
                return err_set(err, -EINVAL, "\"**\" must be a whole path segment");
        }
        if (*at == '[')
            at = class_end(at);
        if (!at)
            return err_set(err, -EINVAL, "the pattern has \"[\" without \"]\"");
    }
    return 0;
}

/* Returns the bytes of one UTF-8 character as a number. These numbers have the order of the code points. */
static uint32_t take_character(const char **text)
{
    uint32_t c = (unsigned char)*(*text)++;

    while (c >= 0xc0 && c <= 0xffffff && ((unsigned char)**text & 0xc0) == 0x80)
        c = c << 8 | (unsigned char)*(*text)++;
    return c;
}

static bool class_has(const char *at, const char *end, uint32_t c)
{
    while (at < end) {
        uint32_t low = take_character(&at), high = low;

        if (*at == '-' && at + 1 < end) {
            at++;
            high = take_character(&at);
        }
        if (low <= c && c <= high)
            return true;
    }
    return false;
}

/* Consumes one element of the glob, and returns whether it matches c. */
static bool take_element(const char **glob, uint32_t c)
{
    const char *start = *glob, *end = *start == '[' ? class_end(start) : NULL;
    bool negated = start[1] == '!';

    if (!end)
        return take_character(glob) == c || *start == '?';
    *glob = end + 1;
    return class_has(negated ? start + 2 : start + 1, end, c) != negated;
}

/* Only the latest wildcard is ever extended, so the time is at most the product of the two lengths. */
bool spin_glob_matches(const char *glob, const char *path)
{
    const char *retry_glob = NULL, *retry_path = "";
    bool whole_directories = false;

    while (*glob || *path) {
        if (*glob == '*') {
            whole_directories = str_has_prefix(glob, "**/");
            glob += whole_directories ? strlen("**/") : 1;
            retry_glob = glob;
            retry_path = path;
            continue;
        }
        bool matches = false;
        if (*glob && *path)
            matches = take_element(&glob, take_character(&path));
        if (!matches) {
            if (whole_directories)
                retry_path += strcspn(retry_path, "/");
            if (!retry_glob || !*retry_path)
                return false;
            (void)take_character(&retry_path);
            glob = retry_glob;
            path = retry_path;
        }
    }
    return true;
}
