/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_network_policy.c - NetworkPolicies, pods and namespaces, up to the input for nft.
 *
 * Each line is an object for policy_driver.h, and an empty line commits. The properties:
 *
 *   - The rules consist of a fixed vocabulary, addresses and names, so no text of a user becomes syntax.
 *   - The differences use only sets and chains that exist, and end with those of the whole table.
 *   - No namespace has more rules, sets or bytes than the budget has counted for it.
 *   - A small namespace that the input does not name keeps its rules and its isolated pod.
 *
 * An input that begins with an empty line is that of a virtual node, where no address may have two verdicts.
 *
 * With OARSMAN_POLICY_RULES=1 in the environment, it prints all commands, which check-with-nft then gives to nft.
 */
#include <stdio.h>

#include "base/str.h"
#include "fuzz.h"
#include "plan_private.h"
#include "policy/kernel/namespace.h"
#include "policy_driver.h"

#define BYSTANDER "bystander"

static const char *const bystander_objects[] = {
    "{\"kind\":\"NetworkPolicy\",\"metadata\":{\"namespace\":\"" BYSTANDER "\",\"name\":\"p\"},"
    "\"spec\":{\"ingress\":[{\"from\":[{\"podSelector\":{}}]}]}}",
    "{\"kind\":\"Pod\",\"metadata\":{\"namespace\":\"" BYSTANDER "\",\"name\":\"p\"},\"spec\":{\"nodeName\":\"local\"},"
    "\"status\":{\"podIPs\":[{\"ip\":\"192.0.2.1\"}]}}",
};

/* ---- The commands ---- */

static const char vocabulary[] =
    " != . : = { } }; accept add bridge chain comment counter ct daddr delete denied-egress denied-egress-reply"
    " denied-ingress denied-ingress-reply direction dport"
    " dynamic,timeout; element elements flags flush goto inet inet_proto inet_service; interval; ip ip6 ipv4_addr"
    " ipv4_addr; ipv6_addr ipv6_addr; jump l4proto mark meta original reply saddr sctp set size sport t table tcp th"
    " timeout type udp 0x4f00004f 1s; 4096; ";

static bool consists_of(const char *word, const char *characters)
{
    return word[0] && !word[strspn(word, characters)];
}

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"

static bool is_object_name(const char *word)
{
    static const char *const starts[] = { "ingress",  "egress",     "pods-",    "ports-",     "hairpin",
                                          "isolated", "addresses-", "changed-", "host-ports-" };

    if (str_has_prefix(word, "medium-") || str_has_prefix(word, "large-"))
        word = strchr(word, '-') + 1;
    for (size_t i = 0; i < ARRAY_LEN(starts); i++)
        if (str_has_prefix(word, starts[i]))
            return consists_of(word, NAME_CHARACTERS "/");
    return false;
}

static void check_word(const char *word)
{
    char padded[64];
    const size_t len = strlen(word);

    if (word[0] == '"') {
        assert(len >= 2 && word[len - 1] == '"' && strspn(word + 1, NAME_CHARACTERS) == len - 2);
        return;
    }
    if (consists_of(word, "0123456789abcdef.:-,") && strpbrk(word, "0123456789:"))
        return;
    (void)snprintf(padded, sizeof(padded), " %s ", word);
    assert(strstr(vocabulary, padded) || is_object_name(word + (word[0] == '@')));
}

/* objects has the names of the sets and chains that the commands have created, other than those of the base. */
static void check_line(char *line, struct map *objects)
{
    const bool is_deletion = str_has_prefix(line, "delete chain ") || str_has_prefix(line, "delete set ");
    const bool is_creation = str_has_prefix(line, "add chain ");
    const char *previous = "";
    char *rest = NULL;

    for (const char *word = strtok_r(line, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
        const char *name = word + (word[0] == '@');

        check_word(word);
        if (strchr(name, '/') || str_has_prefix(name, "pods-") || str_has_prefix(name, "ports-")) {
            if (is_creation || str_eq(previous, "chain") || str_eq(previous, "set"))
                (void)map_put(objects, name, objects);
            assert(map_get(objects, name));
            if (is_deletion)
                (void)map_remove(objects, name);
        }
        previous = word;
    }
}

static void check_commands(struct buf *log, struct map *objects)
{
    char *rest = NULL;

    if (!log->len)
        return;
    for (char *line = strtok_r(log->data, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        check_line(line, objects);
}

/* ---- The table ---- */

static size_t count_lines(const char *text)
{
    size_t lines = 0;

    for (; *text; text++)
        lines += *text == '\n';
    return lines;
}

/* Returns the number of its objects. */
static size_t check_ruleset(const struct policy_ruleset *ruleset, const struct policy_size *counted,
                            const struct map *objects)
{
    enum { FIXED_RULES = 32, FIXED_BYTES = 12000, CACHES = 4 };
    const struct policy_object *object;
    size_t rules = 0;
    size_t sets = 0;
    size_t bytes = 0;

    map_each(object, &ruleset->objects) {
        assert(map_get(objects, object->name));
        bytes += strlen(object->text);
        if (object->kind == NFT_KIND_SET)
            sets++;
        else
            rules += count_lines(object->text) - 2;
    }
    assert(rules <= FIXED_RULES + counted->of[POLICY_RULES] + counted->of[POLICY_RULES] / 64);
    assert(sets <= CACHES + counted->of[POLICY_CIDR_SETS]);
    assert(bytes <= FIXED_BYTES + counted->of[POLICY_BYTES]);
    return map_len(&ruleset->objects);
}

static void check_table(const struct policy_driver *d, const struct map *objects)
{
    const struct policy_namespace_rules *rules;
    struct policy_size total = { .of = { 0 } };
    size_t objects_len = 2 * map_len(&d->plan->groups);
    const char *name;

    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++) {
        map_each_entry(name, rules, &d->table->partitions[c].namespaces) {
            const struct policy_namespace *ns = map_get(&d->plan->namespaces, name);
            const struct policy_size none = { .of = { 0 } };
            const struct policy_size *size = ns->admission == POLICY_ADMITTED ? &ns->snapshot.size : &none;

            assert(ns->installed_class == c && (ns->subjects || c == RT_POLICY_SMALL));
            assert(policy_size_fits(&none, size, &policy_class_limits[c]));
            assert(policy_size_fits(&total, size, &policy_node_limit));
            policy_size_add(&total, size);
            objects_len += check_ruleset(rules->committed, size, objects);
        }
    }
    assert(map_len(objects) <= objects_len);
}

static void check_dispatch(const struct rt_policy_set *dispatch)
{
    AUTO(map_done) struct map addresses = MAP_INIT;
    struct policy_element *e;

    map_each(e, &dispatch->elements) {
        AUTO(free) char *address = xstrndup(e->text, strcspn(e->text, " "));
        const struct policy_element *earlier = map_put(&addresses, address, e);

        assert(!earlier);
    }
}

static void check_bystander(const struct policy_driver *d)
{
    const struct policy_namespace *ns = map_get(&d->plan->namespaces, BYSTANDER);
    const struct rt_policy_partition *small = &d->table->partitions[RT_POLICY_SMALL];

    assert(!ns->warning && ns->admission == POLICY_ADMITTED);
    assert(map_get(&small->dispatch[RT_INGRESS]->elements, "192.0.2.1 : goto ingress/" BYSTANDER));
}

/* ---- The input ---- */

static void commit(struct policy_driver *d, struct map *objects, bool is_first)
{
    AUTO(buf_done) struct buf log = BUF_TEXT;

    policy_driver_commit(d, &log);
    if (getenv("OARSMAN_POLICY_RULES"))
        (void)printf("%s# commit\n", buf_str(&log));
    assert(is_first || !strstr(buf_str(&log), "/" BYSTANDER));
    check_commands(&log, objects);
    check_table(d, objects);
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        for (enum rt_policy_direction direction = 0; direction < RT_DIRECTION_NR; direction++)
            check_dispatch(d->table->partitions[c].dispatch[direction]);
    check_bystander(d);
}

/* The API server validates the names of namespaces. Two invalid ones could be cleaned to the same name of a chain. */
static bool has_ambiguous_namespaces(const struct policy_driver *d)
{
    AUTO(map_done) struct map chains = MAP_INIT;
    const struct policy_namespace *ns;

    map_each(ns, &d->plan->namespaces) {
        AUTO(free) char *chain = policy_entry_chain(RT_POLICY_SMALL, ns->name, RT_INGRESS);

        if (map_put(&chains, chain, &chains))
            return true;
    }
    return false;
}

static void print_table(const struct policy_driver *d)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    if (!getenv("OARSMAN_POLICY_RULES"))
        return;
    policy_driver_write_table(d, &text);
    (void)printf("%s# commit\n", buf_str(&text));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    enum { COMMITS_MAX = 32 };
    AUTO(policy_driver_free) struct policy_driver *d = policy_driver_new();
    AUTO(map_done) struct map objects = MAP_INIT;
    AUTO(free) char *input = xstrndup((const char *)data, len);
    size_t commits = 0;

    if (strstr(input, BYSTANDER) || strstr(input, "\\u006") || strstr(input, "\\u007")) /* An escape can spell it. */
        return 0;
    if (input[0] == '\n')
        policy_plan_cover_cluster(d->plan);
    print_table(d);
    for (size_t i = 0; i < ARRAY_LEN(bystander_objects); i++)
        (void)policy_driver_apply(d, bystander_objects[i], strlen(bystander_objects[i]));
    commit(d, &objects, true);
    for (char *rest = input; rest && commits < COMMITS_MAX;) {
        const char *line = strsep(&rest, "\n");

        (void)policy_driver_apply(d, line, strlen(line));
        if (line[0] && rest)
            continue;
        if (has_ambiguous_namespaces(d))
            return 0;
        commit(d, &objects, false);
        commits++;
    }
    print_table(d);
    return 0;
}
