/* SPDX-License-Identifier: Apache-2.0 */
#include "join/shell_text.h"

#include "base/buf.h"
#include "base/mem.h"
#include "base/str.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define BLANKS          " \t"
#define NAME_CHARS      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

/* Returns the text with "\n" as its line end, and without comments and continuations. The caller frees it. */
static char *shell_normalize(const char *text)
{
    struct buf out = BUF_TEXT;

    if (str_has_prefix(text, BYTE_ORDER_MARK))
        text += strlen(BYTE_ORDER_MARK);
    while (*text) {
        const size_t len = strcspn(text, "\r\n");
        const char first = text[strspn(text, BLANKS)];
        const bool is_continued = len > 0 && text[len - 1] == '\\';

        if (first != '#' && first != ';') {
            buf_add(&out, text, len - is_continued);
            buf_putc(&out, is_continued ? ' ' : '\n');
        }
        text += len;
        text += str_has_prefix(text, "\r\n") ? 2 : *text != '\0';
    }
    return buf_take(&out);
}

/* Appends the text up to an unquoted character of ends, and returns where it has stopped. */
static const char *shell_unquote(const char *text, const char *ends, struct buf *out)
{
    char quote = '\0';

    for (; *text && (quote || !strchr(ends, *text)); text++) {
        const bool escapes = *text == '\\' && text[1] && quote != '\'' && (!quote || strchr("\"\\$`", text[1]));

        if (escapes)
            buf_putc(out, *++text);
        else if (*text == quote)
            quote = '\0';
        else if (!quote && (*text == '"' || *text == '\''))
            quote = *text;
        else
            buf_putc(out, *text);
    }
    return text;
}

char **shell_split_words(const char *text)
{
    char **words = strv_new();

    for (text += strspn(text, BLANKS "\n"); *text; text += strspn(text, BLANKS "\n")) {
        AUTO(buf_done) struct buf word = BUF_TEXT;

        text = shell_unquote(text, BLANKS "\n", &word);
        strv_push(&words, buf_str(&word));
    }
    return words;
}

/* Returns the value of a line that starts with "NAME=", or NULL. The caller frees *ret_name. */
static const char *shell_split_assignment(const char *line, char **ret_name)
{
    line += strspn(line, BLANKS);
    if (str_has_prefix(line, "export "))
        line += strlen("export") + strspn(line + strlen("export"), BLANKS);
    const size_t len = strspn(line, NAME_CHARS);
    const char *equals = line + len + strspn(line + len, BLANKS);

    if (len == 0 || *equals != '=')
        return NULL;
    *ret_name = xstrndup(line, len);
    return equals + 1 + strspn(equals + 1, BLANKS);
}

void shell_read_variables(const char *text, struct arena *arena, struct map *variables)
{
    AUTO(free) char *normal = shell_normalize(text);

    for (const char *line = normal; *line; line += *line == '\n') {
        AUTO(buf_done) struct buf value = BUF_TEXT;
        AUTO(free) char *name = NULL;
        const char *start = shell_split_assignment(line, &name);

        if (!start) {
            line += strcspn(line, "\n");
            continue;
        }
        if (*start == '"' || *start == '\'') {
            line = shell_unquote(start, BLANKS "\n", &value);
        } else { /* As for systemd, the value is the rest of the line, and a quote in it is an ordinary character. */
            buf_add(&value, start, strcspn(start, "\n"));
            line = start;
            while (value.len > 0 && strchr(BLANKS, value.data[value.len - 1]))
                value.len--;
        }
        (void)map_put(variables, name, arena_strndup(arena, buf_str(&value), value.len));
        line += strcspn(line, "\n");
    }
}

void shell_read_unit(const char *text, struct arena *arena, struct map *variables)
{
    AUTO(free) char *normal = shell_normalize(text);
    AUTO(strv_free) char **lines = strv_split(normal, '\n');

    for (char **line = lines; *line; line++) {
        AUTO(free) char *key = NULL;
        const char *value = shell_split_assignment(*line, &key);
        AUTO(strv_free) char **assignments = shell_split_words(str_eq(key, "Environment") ? value : "");

        if (str_eq(key, "ExecStart"))
            (void)map_put(variables, key, arena_strdup(arena, value));
        for (char **assignment = assignments; *assignment; assignment++) {
            AUTO(free) char *name = NULL;
            const char *assigned = shell_split_assignment(*assignment, &name);

            if (assigned)
                (void)map_put(variables, name, arena_strdup(arena, assigned));
        }
    }
}
