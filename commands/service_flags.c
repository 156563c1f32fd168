/* SPDX-License-Identifier: Apache-2.0 */
#include "service_flags.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/str.h"

#define HEADING    "# Written by \"oarsman join\"\n"
#define ASSIGNMENT "OARSMAN_FLAGS="
#define ESCAPED    "\"\\$`" /* Inside double quotes, systemd and the shell remove a backslash before these. */

/* Returns the length of the line with its newline. Our assignment continues inside quotes and after a backslash. */
static size_t environment_entry_length(const char *line)
{
    size_t len = 0;

    if (str_has_prefix(line, ASSIGNMENT)) {
        char quote = 0;

        for (; line[len] && (quote || line[len] != '\n'); len++) {
            if (line[len] == '\\' && quote != '\'' && line[len + 1])
                len++;
            else if (line[len] == quote)
                quote = 0;
            else if (!quote && strchr("\"'", line[len]))
                quote = line[len];
        }
        if (quote) /* An unclosed quote must not take the rest of the file with it. */
            len = 0;
    }
    len += strcspn(line + len, "\n");
    if (line[len] == '\n')
        len++;
    return len;
}

char *service_flags_replace(const char *text, const char *flags)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;

    for (size_t len; *text; text += len) {
        len = environment_entry_length(text);
        if (str_has_prefix(text, ASSIGNMENT) || str_has_prefix(text, HEADING))
            continue;
        buf_add(&out, text, len);
        if (text[len - 1] != '\n')
            buf_putc(&out, '\n');
    }
    if (flags) {
        buf_printf(&out, HEADING ASSIGNMENT "\"");
        for (; *flags; flags++)
            buf_printf(&out, "%s%c", strchr(ESCAPED, *flags) ? "\\" : "", *flags);
        buf_printf(&out, "\"\n");
    }
    return buf_take(&out);
}

char *service_flags_value(const char *text)
{
    const char *value = NULL;

    for (; *text; text += environment_entry_length(text))
        if (str_has_prefix(text, ASSIGNMENT))
            value = text + strlen(ASSIGNMENT);
    if (!value)
        return NULL;

    AUTO(buf_done) struct buf out = BUF_TEXT;
    char quote = 0;

    for (; *value && (quote || *value != '\n'); value++) {
        const bool is_escape = value[0] == '\\' && value[1] && quote != '\'';

        if (is_escape && value[1] == '\n') {
            value++;
        } else if (is_escape && (!quote || strchr(ESCAPED, value[1]))) {
            value++;
            buf_putc(&out, *value);
        } else if (*value == quote) {
            quote = 0;
        } else if (!quote && strchr("\"'", *value)) {
            quote = *value;
        } else {
            buf_putc(&out, *value);
        }
    }
    return buf_take(&out);
}

char **service_flags_split(const char *value)
{
    static const char whitespace[] = " \t\r\n";
    char **words = strv_new();

    for (value += strspn(value, whitespace); *value; value += strspn(value, whitespace)) {
        const size_t len = strcspn(value, whitespace);

        strv_pushf(&words, "%.*s", (int)len, value);
        value += len;
    }
    return words;
}

/* As with a kubelet, an underscore stands for a hyphen. */
static bool have_same_name(const char *a, const char *b)
{
    for (; *a && *a != '='; a++, b++) {
        const bool are_separators = *b && strchr("-_", *a) && strchr("-_", *b);

        if (*a != *b && !are_separators)
            return false;
    }
    return *a == *b;
}

bool service_flags_have(char *const *flags, const char *flag)
{
    for (; flags && *flags; flags++)
        if (have_same_name(*flags, flag))
            return true;
    return false;
}

void service_flags_merge(char *const *earlier, char *const *given, char ***ret)
{
    for (; earlier && *earlier; earlier++) {
        const bool is_path = have_same_name(*earlier, "--config=") || have_same_name(*earlier, "--kubeconfig=");
        const bool adds_up = have_same_name(*earlier, "--node-labels=");
        const bool is_replaced = adds_up ? strv_has(given, *earlier) : service_flags_have(given, *earlier);

        if (!is_path && !is_replaced)
            strv_push(ret, *earlier);
    }
    for (; given && *given; given++)
        strv_push(ret, *given);
}

char *service_flags_for_shell(char *const *words)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789%+,-./:=@_";
    AUTO(buf_done) struct buf out = BUF_TEXT;

    for (; *words; words++) {
        const char *quote = **words && !(*words)[strspn(*words, plain)] ? "" : "'";

        buf_printf(&out, "%s%s", out.len ? " " : "", quote);
        for (const char *c = *words; *c; c++)
            buf_printf(&out, "%s%c", *c == '\'' ? "'\\'" : "", *c);
        buf_puts(&out, quote);
    }
    return buf_take(&out);
}
