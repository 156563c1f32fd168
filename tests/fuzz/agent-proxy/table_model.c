/* SPDX-License-Identifier: Apache-2.0 */
#include "table_model.h"

#include <assert.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>

#include "base/mem.h"
#include "base/str.h"
#include "kernel/nfnetlink.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789_"

static void references_free(struct buf *references)
{
    buf_done(references);
    free(references);
}

void table_model_done(struct table_model *m)
{
    map_destroy(&m->objects, references_free);
    map_destroy(&m->elements, free);
}

/* ---- commands for nft ---- */

/* Returns NULL unless the word names a set or chain. "@nh" is the network header. */
static const char *referenced_name(const char *previous, const char *word)
{
    if (str_eq(previous, "goto") || str_eq(previous, "jump"))
        return word;
    return word[0] == '@' && !str_has_prefix(word, "@nh,") ? word + 1 : NULL;
}

static void add_rule(struct table_model *m, struct buf *references, char *rule)
{
    for (const char *previous = ""; rule;) {
        const char *word = strsep(&rule, " ");
        const char *name = referenced_name(previous, word);

        if (name) {
            assert(map_get(&m->objects, name));
            buf_printf(references, " %s ", name);
        }
        previous = word;
    }
}

/* A command is "VERB KIND inet t NAME REST". */
static void apply_command(struct table_model *m, char *line)
{
    const char *verb = strsep(&line, " ");
    const char *kind = strsep(&line, " ");

    if (str_eq(kind, "table"))
        return;
    assert(str_has_prefix(line, "inet t "));
    line += strlen("inet t ");
    const char *name = strsep(&line, " ");
    struct buf *references = map_get(&m->objects, name);

    assert(name[strspn(name, NAME_CHARACTERS)] == '\0' && strlen(name) < SERVICE_NAME_BYTES);
    assert(str_eq(verb, "add") || str_eq(verb, "flush"));
    if (str_eq(verb, "flush")) {
        assert(references);
        buf_clear(references);
    } else if (str_eq(kind, "rule")) {
        assert(references && !strpbrk(line, ";#$\\"));
        add_rule(m, references, line);
    } else if (!references) {
        references = NEW(struct buf);
        buf_init(references, SIZE_MAX);
        (void)map_put(&m->objects, name, references);
    }
}

/* ---- netlink messages ---- */

static char *format_data(const struct nlattr *data)
{
    const struct nlattr *value = nfnetlink_nested(data, NFTA_DATA_VALUE);
    const size_t len = value ? mnl_attr_get_payload_len(value) : 0;
    char *text = xcalloc(2 * len + 1, 1);

    if (value)
        str_hex(mnl_attr_get_payload(value), len, text);
    return text;
}

static void change_element(struct table_model *m, const struct nlmsghdr *h, bool add)
{
    const char *set = mnl_attr_get_str(nfnetlink_attr(h, NFTA_SET_ELEM_LIST_SET));
    const struct nlattr *element = nfnetlink_nested(nfnetlink_attr(h, NFTA_SET_ELEM_LIST_ELEMENTS), NFTA_LIST_ELEM);
    const struct nlattr *data = nfnetlink_nested(element, NFTA_SET_ELEM_DATA);
    const struct nlattr *chain = nfnetlink_nested(nfnetlink_nested(data, NFTA_DATA_VERDICT), NFTA_VERDICT_CHAIN);

    assert(map_get(&m->objects, set));
    if (!element) { /* Only a set of clients is flushed, and the packets fill those. */
        assert(str_has_prefix(set, "clients_") || strstr(set, "_endpoints"));
        return;
    }
    AUTO(free) char *bytes = format_data(nfnetlink_nested(element, NFTA_SET_ELEM_KEY));
    AUTO(free) char *key = xasprintf("%s %s", set, bytes);
    AUTO(free) char *previous = map_remove(&m->elements, key);

    assert(add == !previous);
    assert(!chain || map_get(&m->objects, mnl_attr_get_str(chain)));
    if (add)
        (void)map_put(&m->elements, key, chain ? xstrdup(mnl_attr_get_str(chain)) : format_data(data));
}

static void delete_object(struct table_model *m, const char *name)
{
    struct buf *references = map_remove(&m->objects, name);

    assert(references);
    references_free(references);
}

/* The kernel refuses to delete what is in use. */
static void check_references(const struct table_model *m)
{
    const struct buf *references;
    const char *value;

    map_each(references, &m->objects) {
        AUTO(free) char *names = xstrdup(buf_str(references));

        for (char *rest = names; rest;) {
            const char *name = strsep(&rest, " ");

            assert(!*name || map_get(&m->objects, name));
        }
    }
    map_each(value, &m->elements)
        assert(!str_has_prefix(value, "policy_") || map_get(&m->objects, value));
}

/* Returns true if it deletes a set or chain. */
static bool apply_message(struct table_model *m, const struct nlmsghdr *h)
{
    const int type = NFNL_MSG_TYPE(h->nlmsg_type);

    if (type == NFT_MSG_NEWSETELEM || type == NFT_MSG_DELSETELEM) {
        change_element(m, h, type == NFT_MSG_NEWSETELEM);
        return false;
    }
    if (type == NFT_MSG_DELRULE) {
        struct buf *references = map_get(&m->objects, mnl_attr_get_str(nfnetlink_attr(h, NFTA_RULE_CHAIN)));

        assert(references);
        buf_clear(references);
        return false;
    }
    assert(type == NFT_MSG_DELSET || type == NFT_MSG_DELCHAIN);
    delete_object(m, mnl_attr_get_str(type == NFT_MSG_DELSET ? nfnetlink_attr(h, NFTA_SET_NAME)
                                                             : nfnetlink_attr(h, NFTA_CHAIN_NAME)));
    return true;
}

void table_model_apply(struct table_model *m, const struct service_change *change)
{
    AUTO(free) char *commands = xstrdup(buf_str(&change->commands));
    const struct buf *messages = &change->transaction.messages;
    int len = (int)messages->len;
    bool has_deleted = false;

    for (char *rest = commands; *rest;)
        apply_command(m, strsep(&rest, "\n"));
    for (const struct nlmsghdr *h = (const void *)messages->data; mnl_nlmsg_ok(h, len); h = mnl_nlmsg_next(h, &len))
        has_deleted |= apply_message(m, h);
    if (has_deleted)
        check_references(m);
}

bool table_model_has_same_elements(const struct table_model *a, const struct table_model *b)
{
    const char *key, *value;

    map_each_entry(key, value, &a->elements)
        if (!str_eq(value, map_get(&b->elements, key)))
            return false;
    return map_len(&a->elements) == map_len(&b->elements);
}
