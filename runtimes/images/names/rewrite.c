/* SPDX-License-Identifier: Apache-2.0 */
#include "images/rewrite.h"

#include <ctype.h>
#include <errno.h>
#include <regex.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"

#define WORD_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

/* libc copies the operand of each "+", so nested ones need exponential memory. */
enum { LIMIT_PATTERN_BYTES = 256, LIMIT_PATTERN_REPEATS = 8, LIMIT_REPOSITORY_BYTES = 1024, REWRITE_GROUPS = 10 };

/* Inside brackets, POSIX has no escapes. */
static int rewrite_translate_escape(char c, bool in_brackets, struct buf *out, struct err *err)
{
    if (c == 'd' || c == 'w') {
        buf_printf(out, in_brackets ? "%s" : "[%s]", c == 'd' ? "0-9" : "0-9A-Za-z_");
        return 0;
    }
    if (!c || !strchr("./-_:", c))
        return err_set(err, -EINVAL, "only the escapes \\d, \\w, \\., \\/, \\-, \\_ and \\: are supported");
    if (in_brackets && c == '-')
        return err_set(err, -EINVAL, "inside brackets, put \"-\" last instead of escaping it");
    buf_printf(out, "%s%c", c == '.' && !in_brackets ? "\\" : "", c);
    return 0;
}

static int rewrite_translate(const char *pattern, struct buf *out, struct err *err)
{
    bool in_brackets = false;
    size_t repeats = 0;

    if (strlen(pattern) > LIMIT_PATTERN_BYTES)
        return err_set(err, -EINVAL, "it is longer than %d bytes", LIMIT_PATTERN_BYTES);
    for (const char *c = pattern; *c; c++) {
        if (*c == '\\') {
            c++;
            if (rewrite_translate_escape(*c, in_brackets, out, err) < 0)
                return -EINVAL;
            continue;
        }
        const bool is_repeat = strchr("*+?", *c);
        const bool follows_operator = c > pattern && strchr("*+?(", c[-1]);
        if (*c == '{' || (is_repeat && follows_operator && !in_brackets))
            return err_set(err, -EINVAL, "counted and lazy repetitions, flags and named groups are not supported");
        repeats += is_repeat;
        if (repeats > LIMIT_PATTERN_REPEATS)
            return err_set(err, -EINVAL, "it has more than %d repetitions", LIMIT_PATTERN_REPEATS);
        in_brackets = *c == '[' || (in_brackets && *c != ']');
        buf_putc(out, *c);
    }
    return 0;
}

static int rewrite_compile(const char *pattern, regex_t *ret, struct err *err)
{
    AUTO(buf_done) struct buf translated = BUF_TEXT;

    if (rewrite_translate(pattern, &translated, err) < 0)
        return -EINVAL;
    if (regcomp(ret, buf_str(&translated), REG_EXTENDED) != 0)
        return err_set(err, -EINVAL, "it is not a regular expression");
    return 0;
}

int rt_image_rewrite_check(const char *pattern, struct err *err)
{
    regex_t regex;

    if (rewrite_compile(pattern, &regex, err) < 0)
        return -EINVAL;
    regfree(&regex);
    return 0;
}

/* As in Go, "$1x" names the group "1x", and an unknown group is empty. */
static void rewrite_expand(const char *replacement, const char *subject, const regmatch_t *groups, struct buf *out)
{
    for (const char *c = replacement; *c && !buf_too_large(out);) {
        const bool has_braces = str_has_prefix(c, "${");
        const char *name = c + 1 + has_braces;
        const size_t len = *c == '$' ? strspn(name, WORD_CHARS) : 0;

        if (len == 0 || (has_braces && name[len] != '}')) {
            buf_putc(out, *c++);
            continue;
        }
        const regmatch_t *group = len == 1 && isdigit((unsigned char)*name) ? &groups[*name - '0'] : NULL;
        if (group && group->rm_so >= 0)
            buf_add(out, subject + group->rm_so, (size_t)(group->rm_eo - group->rm_so));
        c = name + len + has_braces;
    }
}

char *rt_image_rewrite(const char *pattern, const char *replacement, const char *repository)
{
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_REPOSITORY_BYTES);
    regmatch_t groups[REWRITE_GROUPS];
    const char *rest = repository;
    bool follows_match = false;
    regex_t regex;

    if (rewrite_compile(pattern, &regex, NULL) < 0)
        return NULL;
    while (regexec(&regex, rest, REWRITE_GROUPS, groups, rest == repository ? 0 : REG_NOTBOL) == 0) {
        const bool is_empty = groups[0].rm_eo == groups[0].rm_so;

        buf_add(&out, rest, (size_t)groups[0].rm_so);
        if (groups[0].rm_eo > 0 || !follows_match) /* Go skips an empty match directly after another match. */
            rewrite_expand(replacement, rest, groups, &out);
        rest += groups[0].rm_eo;
        follows_match = !is_empty;
        if (is_empty && !*rest)
            break;
        if (is_empty)
            buf_putc(&out, *rest++);
    }
    regfree(&regex);
    buf_puts(&out, rest);
    const bool is_valid = out.len > 0 && !buf_too_large(&out) && strspn(out.data, WORD_CHARS "./-") == out.len;
    return is_valid && !str_eq(out.data, repository) ? buf_take(&out) : NULL;
}
