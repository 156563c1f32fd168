/* SPDX-License-Identifier: Apache-2.0 */
#include "base/rlimits.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>
#include <sys/resource.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"

#define PREFIX "RLIMIT_"

static const char *const names[RLIMITS_COUNT] = {
    [RLIMIT_AS] = "RLIMIT_AS",
    [RLIMIT_CORE] = "RLIMIT_CORE",
    [RLIMIT_CPU] = "RLIMIT_CPU",
    [RLIMIT_DATA] = "RLIMIT_DATA",
    [RLIMIT_FSIZE] = "RLIMIT_FSIZE",
    [RLIMIT_LOCKS] = "RLIMIT_LOCKS",
    [RLIMIT_MEMLOCK] = "RLIMIT_MEMLOCK",
    [RLIMIT_MSGQUEUE] = "RLIMIT_MSGQUEUE",
    [RLIMIT_NICE] = "RLIMIT_NICE",
    [RLIMIT_NOFILE] = "RLIMIT_NOFILE",
    [RLIMIT_NPROC] = "RLIMIT_NPROC",
    [RLIMIT_RSS] = "RLIMIT_RSS",
    [RLIMIT_RTPRIO] = "RLIMIT_RTPRIO",
    [RLIMIT_RTTIME] = "RLIMIT_RTTIME",
    [RLIMIT_SIGPENDING] = "RLIMIT_SIGPENDING",
    [RLIMIT_STACK] = "RLIMIT_STACK",
};

const char *rlimits_name(int resource)
{
    return names[resource];
}

int rlimits_find(const char *name, struct err *err)
{
    for (int i = 0; i < RLIMITS_COUNT; i++)
        if (strcasecmp(name, names[i]) == 0 || strcasecmp(name, names[i] + strlen(PREFIX)) == 0)
            return i;
    return err_set(err, -EINVAL, "unknown limit \"%.64s\": expected a name of setrlimit(2), such as nofile", name);
}

int rlimits_parse_value(const char *text, uint64_t *ret, struct err *err)
{
    if (str_eq(text, "unlimited") || str_eq(text, "infinity") || str_eq(text, "-1"))
        *ret = RLIMITS_UNLIMITED;
    else if (str_to_u64(text, UINT64_MAX, ret) < 0)
        return err_set(err, -EINVAL, "expected a whole number or \"unlimited\", got \"%.64s\"", text);
    return 0;
}

const char *rlimits_format(uint64_t value, char ret[RLIMITS_TEXT_BYTES])
{
    if (value == RLIMITS_UNLIMITED)
        (void)snprintf(ret, RLIMITS_TEXT_BYTES, "unlimited");
    else
        (void)snprintf(ret, RLIMITS_TEXT_BYTES, "%" PRIu64, value);
    return ret;
}

int rlimits_add(struct rlimits *limits, int resource, uint64_t soft, uint64_t hard, struct err *err)
{
    char soft_text[RLIMITS_TEXT_BYTES], hard_text[RLIMITS_TEXT_BYTES];

    if (limits->of[resource].set)
        return err_set(err, -EINVAL, "%s is given twice", names[resource]);
    if (soft > hard)
        return err_set(err, -EINVAL, "%s: the soft limit %s is above the hard limit %s", names[resource],
                       rlimits_format(soft, soft_text), rlimits_format(hard, hard_text));
    limits->of[resource] = (struct rlimits_entry){ .set = true, .soft = soft, .hard = hard };
    return 0;
}

int rlimits_add_text(struct rlimits *limits, const char *name, const char *value, struct err *err)
{
    const char *colon = strchr(value, ':');
    AUTO(free) char *soft_text = xstrndup(value, strcspn(value, ":"));
    const int resource = rlimits_find(name, err);
    uint64_t soft = 0, hard = 0;

    if (resource < 0)
        return resource;
    if (rlimits_parse_value(soft_text, &soft, err) < 0)
        return err_wrap(err, "%s", names[resource]);
    if (rlimits_parse_value(colon ? colon + 1 : value, &hard, err) < 0)
        return err_wrap(err, "%s", names[resource]);
    return rlimits_add(limits, resource, soft, hard, err);
}
