/* SPDX-License-Identifier: Apache-2.0 */
#include "shell_text.h"

#include "base/buf.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/text.h"

#define BLANKS        " \t"
#define ESCAPED_SPACE "\\x20" /* in the unit that k0s writes */
#define NAME_CHARS    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

/* Returns the text with "\n" as its line end, and without comments and continuations. The caller frees it. */
static char *shell_normalize(const char *file)
{
    AUTO(buf_done) struct buf decoded = BUF_TEXT;
    struct buf out = BUF_TEXT;

    text_decode(file, strlen(file), &decoded);
    for (const char *text = buf_str(&decoded); *text;) {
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

        if (str_has_prefix(text, ESCAPED_SPACE)) {
            buf_putc(out, ' ');
            text += strlen(ESCAPED_SPACE) - 1;
        } else if (escapes) {
            buf_putc(out, *++text);
        } else if (*text == quote) {
            quote = '\0';
        } else if (!quote && (*text == '"' || *text == '\'')) {
            quote = *text;
        } else {
            buf_putc(out, *text);
        }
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

/* Replaces the specifiers that the units of node agents use. The caller frees the result. */
static char *shell_fill_specifiers(const char *text, const char *service)
{
    struct buf out = BUF_TEXT;

    for (; *text; text++) {
        if (*text != '%' || !text[1] || !strchr("%Nnp", text[1])) {
            buf_putc(&out, *text);
            continue;
        }
        text++;
        buf_printf(&out, "%s%s", *text == '%' ? "%" : service, *text == 'n' ? ".service" : "");
    }
    return buf_take(&out);
}

void shell_read_unit(const char *text, const char *service, struct arena *arena, struct map *variables, char ***files)
{
    AUTO(free) char *normal = shell_normalize(text), *filled = shell_fill_specifiers(normal, service);
    AUTO(strv_free) char **lines = strv_split(filled, '\n');

    for (char **line = lines; *line; line++) {
        AUTO(free) char *key = NULL;
        const char *value = shell_split_assignment(*line, &key);
        AUTO(strv_free) char **words = shell_split_words(str_or(value, ""));

        if (str_eq(key, "ExecStart"))
            (void)map_put(variables, key, arena_strdup(arena, value));
        if (str_eq(key, "EnvironmentFile") && *words)
            strv_push(files, *words + (**words == '-'));
        for (char **word = words; str_eq(key, "Environment") && *word; word++) {
            AUTO(free) char *name = NULL;
            const char *assigned = shell_split_assignment(*word, &name);

            if (assigned)
                (void)map_put(variables, name, arena_strdup(arena, assigned));
        }
    }
}

const char *shell_expand(const char *text, const struct map *variables, struct arena *arena, char ***used)
{
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_CONFIG_BYTES);

    while (*text && !buf_too_large(&out)) {
        const bool has_braces = str_has_prefix(text, "${");
        const char *start = text + 1 + has_braces;
        const size_t len = *text == '$' ? strspn(start, NAME_CHARS) : 0;

        if (len == 0 || (has_braces && start[len] != '}')) {
            buf_putc(&out, *text);
            text += str_has_prefix(text, "$$") ? 2 : 1;
            continue;
        }
        AUTO(free) char *name = xstrndup(start, len);
        buf_puts(&out, str_or(map_get(variables, name), ""));
        strv_push(used, name);
        text = start + len + has_braces;
    }
    return arena_strdup(arena, buf_str(&out));
}
