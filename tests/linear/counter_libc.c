/* SPDX-License-Identifier: Apache-2.0 */
/*
 * counter_libc.c - counts the bytes that the C library scans or copies for the product.
 *
 * CMakeLists.txt renames these functions in the product's code. Without that, a strlen() in a loop would count as one
 * operation.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "counter.h"

#pragma GCC diagnostic ignored "-Wmissing-prototypes" /* The renamed declarations of the C library serve as those. */

#define COUNT(bytes) counter_add(__builtin_return_address(0), (bytes))

static size_t bytes_before(const char *s, const char *found)
{
    return found ? (size_t)(found - s) : strlen(s);
}

static size_t common_prefix(const char *a, const char *b, size_t max)
{
    size_t len = 0;

    while (len < max && a[len] && a[len] == b[len])
        len++;
    return len;
}

size_t counted_strlen(const char *s)
{
    const size_t len = strlen(s);

    COUNT(len);
    return len;
}

size_t counted_strspn(const char *s, const char *accept)
{
    const size_t len = strspn(s, accept);

    COUNT(len);
    return len;
}

size_t counted_strcspn(const char *s, const char *reject)
{
    const size_t len = strcspn(s, reject);

    COUNT(len);
    return len;
}

char *counted_strchr(const char *s, int c)
{
    char *found = strchr(s, c);

    COUNT(bytes_before(s, found));
    return found;
}

char *counted_strrchr(const char *s, int c)
{
    COUNT(strlen(s));
    return strrchr(s, c);
}

char *counted_strstr(const char *s, const char *needle)
{
    char *found = strstr(s, needle);

    COUNT(bytes_before(s, found));
    return found;
}

int counted_strcmp(const char *a, const char *b)
{
    COUNT(common_prefix(a, b, SIZE_MAX));
    return strcmp(a, b);
}

int counted_strncmp(const char *a, const char *b, size_t max)
{
    COUNT(common_prefix(a, b, max));
    return strncmp(a, b, max);
}

void *counted_memchr(const void *data, int c, size_t len)
{
    char *found = memchr(data, c, len);

    COUNT(found ? (size_t)(found - (const char *)data) : len);
    return found;
}

void *counted_memcpy(void *to, const void *from, size_t len)
{
    COUNT(len);
    return memcpy(to, from, len);
}

void *counted_memmove(void *to, const void *from, size_t len)
{
    COUNT(len);
    return memmove(to, from, len);
}

int counted_vsnprintf(char *to, size_t size, const char *format, va_list arguments)
{
    const int len = vsnprintf(to, size, format, arguments);

    COUNT(len > 0 ? (size_t)len : 0);
    return len;
}

int counted_vasprintf(char **ret, const char *format, va_list arguments)
{
    const int len = vasprintf(ret, format, arguments);

    COUNT(len > 0 ? (size_t)len : 0);
    return len;
}
