/* SPDX-License-Identifier: Apache-2.0 */
/* version.c - parses the versions of Kubernetes. */
#include "k8s/version.h"

#include "base/str.h"

enum { MINOR_DIGITS_MAX = 4 };

JSON_TYPE(k8s_version, K8S_VERSION_FIELDS);

/* Distributions append text to the number, as in "33+". */
static int leading_minor(const char *text)
{
    int minor = 0, digits = 0;

    if (!text)
        return -1;
    for (; text[digits] >= '0' && text[digits] <= '9'; digits++) {
        if (digits == MINOR_DIGITS_MAX)
            return -1;
        minor = minor * 10 + (text[digits] - '0');
    }
    return digits ? minor : -1;
}

int k8s_version_minor(const struct k8s_version *version)
{
    const int minor = leading_minor(version->minor), emulated = leading_minor(version->emulation_minor);

    if (!str_eq(version->major, "1"))
        return -1;
    return emulated >= 0 && emulated < minor ? emulated : minor;
}

int k8s_version_parse_minor(const char *text)
{
    if (!text)
        return -1;
    if (*text == 'v')
        text++;
    return str_has_prefix(text, "1.") ? leading_minor(text + 2) : -1;
}
