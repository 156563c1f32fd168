/* SPDX-License-Identifier: Apache-2.0 */
/*
 * calico_selector.c - evaluates while it parses, in one pass and with three truth values.
 *
 *   any_of     = all_of { "||" all_of }
 *   all_of     = term { "&&" term }
 *   term       = { "!" } ( "(" any_of ")" | "all()" | "global()" | "has(" KEY ")" | KEY comparison )
 *   comparison = ( "==" | "!=" | "contains" | "starts with" | "ends with" ) STRING | [ "not" ] "in" "{" STRINGS "}"
 *
 * A selector that does not follow this grammar may match.
 */
#include "calico_selector.h"

#include "base/str.h"

#define KEY_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./-"

enum { DEPTH_MAX = 32, KEY_BYTES_MAX = 512 };

struct selector_parser {
    const char *rest;
    const struct foreign_pod *pod;
    foreign_label_fn label_of;
    unsigned depth;
    bool has_failed;
};

struct literal {
    const char *text; /* not terminated */
    size_t len;
};

/* ---- Tokens ---- */

/* The rest becomes empty, which ends all loops. */
static void give_up(struct selector_parser *p)
{
    p->has_failed = true;
    p->rest = "";
}

static void skip_blanks(struct selector_parser *p)
{
    p->rest += strspn(p->rest, " \t");
}

static bool take_token(struct selector_parser *p, const char *token)
{
    skip_blanks(p);
    if (!str_has_prefix(p->rest, token))
        return false;
    p->rest += strlen(token);
    return true;
}

static void expect_token(struct selector_parser *p, const char *token)
{
    if (!take_token(p, token))
        give_up(p);
}

static struct foreign_label take_label(struct selector_parser *p)
{
    char key[KEY_BYTES_MAX + 1];

    skip_blanks(p);
    const size_t len = strspn(p->rest, KEY_CHARACTERS);
    if (len == 0 || len > KEY_BYTES_MAX) {
        give_up(p);
        return (struct foreign_label){ .is_unknown = true };
    }
    memcpy(key, p->rest, len);
    key[len] = '\0';
    p->rest += len;
    return p->label_of(p->pod, key);
}

/* Strings have no escapes. */
static struct literal take_literal(struct selector_parser *p)
{
    skip_blanks(p);
    const char quote = *p->rest;
    const char *end = quote == '"' || quote == '\'' ? strchr(p->rest + 1, quote) : NULL;

    if (!end) {
        give_up(p);
        return (struct literal){ "", 0 };
    }
    const struct literal literal = { p->rest + 1, (size_t)(end - p->rest - 1) };
    p->rest = end + 1;
    return literal;
}

/* ---- Comparisons ---- */

enum anchor { ANCHOR_NONE = 0, ANCHOR_START = 1, ANCHOR_END = 2, ANCHOR_BOTH = 3 };

static bool value_has(const char *value, struct literal literal, enum anchor anchor)
{
    const size_t len = value ? strlen(value) : 0;

    if (!value || len < literal.len)
        return false;
    if (anchor == ANCHOR_NONE)
        return memmem(value, len, literal.text, literal.len);
    if (anchor == ANCHOR_BOTH && len != literal.len)
        return false;
    const size_t offset = anchor == ANCHOR_END ? len - literal.len : 0;
    return memcmp(value + offset, literal.text, literal.len) == 0;
}

static enum truth compare_literal(struct selector_parser *p, struct foreign_label label, enum anchor anchor)
{
    return truth_about(label, value_has(label.value, take_literal(p), anchor));
}

static enum truth compare_set(struct selector_parser *p, struct foreign_label label)
{
    bool is_member = false;

    expect_token(p, "in");
    expect_token(p, "{");
    while (!take_token(p, "}") && !p->has_failed) {
        if (value_has(label.value, take_literal(p), ANCHOR_BOTH))
            is_member = true;
        (void)take_token(p, ",");
    }
    return truth_about(label, is_member);
}

static enum truth evaluate_comparison(struct selector_parser *p)
{
    const struct foreign_label label = take_label(p);

    if (take_token(p, "=="))
        return compare_literal(p, label, ANCHOR_BOTH);
    if (take_token(p, "!="))
        return truth_not(compare_literal(p, label, ANCHOR_BOTH));
    if (take_token(p, "contains"))
        return compare_literal(p, label, ANCHOR_NONE);
    if (take_token(p, "starts")) {
        expect_token(p, "with");
        return compare_literal(p, label, ANCHOR_START);
    }
    if (take_token(p, "ends")) {
        expect_token(p, "with");
        return compare_literal(p, label, ANCHOR_END);
    }
    if (take_token(p, "not"))
        return truth_not(compare_set(p, label));
    return compare_set(p, label);
}

/* ---- Expressions ---- */

static enum truth evaluate_any_of(struct selector_parser *p);

static enum truth evaluate_group(struct selector_parser *p)
{
    if (p->depth == DEPTH_MAX) {
        give_up(p);
        return TRUTH_MAYBE;
    }
    p->depth++;
    const enum truth result = evaluate_any_of(p);
    p->depth--;
    expect_token(p, ")");
    return result;
}

static enum truth evaluate_operand(struct selector_parser *p)
{
    if (take_token(p, "("))
        return evaluate_group(p);
    if (take_token(p, "all(")) {
        expect_token(p, ")");
        return TRUTH_YES;
    }
    if (take_token(p, "global(")) { /* It selects only what has no namespace, such as hosts. */
        expect_token(p, ")");
        return TRUTH_NO;
    }
    if (take_token(p, "has(")) {
        const struct foreign_label label = take_label(p);

        expect_token(p, ")");
        return truth_about(label, label.value);
    }
    return evaluate_comparison(p);
}

static enum truth evaluate_term(struct selector_parser *p)
{
    bool is_negated = false;

    while (take_token(p, "!"))
        is_negated = !is_negated;
    const enum truth operand = evaluate_operand(p);
    return is_negated ? truth_not(operand) : operand;
}

static enum truth evaluate_all_of(struct selector_parser *p)
{
    enum truth result = evaluate_term(p);

    while (take_token(p, "&&"))
        result = truth_and(result, evaluate_term(p));
    return result;
}

static enum truth evaluate_any_of(struct selector_parser *p)
{
    enum truth result = evaluate_all_of(p);

    while (take_token(p, "||"))
        result = truth_or(result, evaluate_all_of(p));
    return result;
}

enum truth calico_selector_matches(const char *selector, const struct foreign_pod *pod, foreign_label_fn label_of)
{
    struct selector_parser p = { .rest = selector, .pod = pod, .label_of = label_of };

    if (str_empty(selector))
        return TRUTH_YES;
    const enum truth result = evaluate_any_of(&p);
    skip_blanks(&p);
    return p.has_failed || *p.rest ? TRUTH_MAYBE : result;
}
