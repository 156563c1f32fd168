/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ruleset.c - reads the listings of nft and iptables into chains of words, and walks them from each hook.
 *
 * It is no interpreter. A chain blocks some traffic if it drops everything in the end, and no rule before that names
 * the traffic. A rule that names it too narrowly is therefore missed, but a working firewall is rarely blamed.
 */
#include "ruleset.h"

#include <inttypes.h>
#include <string.h>

#include "base/buf.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"

#define NEXT_COMMAND "\n    → "
#define WORDS(...)   ((const char *const[]){ __VA_ARGS__, NULL })

enum { JUMP_DEPTH_MAX = 16 };
enum hook { HOOK_NONE, HOOK_INPUT, HOOK_FORWARD };
enum syntax { SYNTAX_NFT, SYNTAX_IPTABLES, SYNTAX_UFW };
enum traffic {
    FROM_PODS = 1 << 0,
    TO_PODS = 1 << 1,
    TRANSIT = 1 << 2,      /* from outside through a Service to another node */
    FIRST_TUNNEL = 1 << 3, /* Each further tunnel has the next bit. */
};

struct rule_chain {
    char **rules;
    enum hook hook;
    bool has_drop_policy;
    unsigned walk;    /* the last one that has entered it */
    bool was_certain; /* Every remaining packet of that walk has got here. */
    bool may_accept_all;
};

struct rule_table {
    const char *name; /* "inet filter", or the iptables program */
    enum syntax syntax;
    bool has_family[FIREWALL_FAMILIES];
    struct map chains;
    unsigned walks;
};

/* ---- words ---- */

/* word may be NULL. */
static bool is_one_of(const char *word, const char *const *choices)
{
    for (; *choices; choices++)
        if (str_eq(word, *choices))
            return true;
    return false;
}

/* Splits at spaces and commas, and removes quotes. Comments and log prefixes are left out. */
static char **split_rule(const char *rule)
{
    char **words = strv_new();
    bool skips_word = false;

    for (const char *at = rule + strspn(rule, " \t,"); *at; at += strspn(at, " \t,")) {
        const bool is_quoted = *at == '"';
        const char *start = at + is_quoted;
        AUTO(free) char *word = xstrndup(start, strcspn(start, is_quoted ? "\"" : " \t,"));

        at = start + strlen(word);
        if (is_quoted && *at)
            at++;
        if (skips_word && !str_eq(word, "--comment")) {
            skips_word = false;
            continue;
        }
        skips_word = is_one_of(word, WORDS("comment", "--comment", "prefix"));
        if (!skips_word && !str_eq(word, "-m"))
            strv_push(&words, word);
    }
    return words;
}

static bool has_any_word(char *const *words, const char *const *choices)
{
    for (; *words; words++)
        if (is_one_of(*words, choices))
            return true;
    return false;
}

/* Returns the words after the first of the keys, or NULL if the rule has none or negates it. */
static char *const *values_of_match(char *const *words, const char *const *keys)
{
    for (size_t i = 0; words[i]; i++) {
        if (!is_one_of(words[i], keys))
            continue;
        if (str_eq(words[i + 1], "!=") || (i > 0 && str_eq(words[i - 1], "!")))
            return NULL;
        return words + i + 1;
    }
    return NULL;
}

typedef bool (*value_test)(const char *value, const void *wanted);

/* A match has one value, a list in braces, a list of iptables, or a named set, whose elements are not known. */
static bool match_has_value(char *const *words, const char *const *keys, value_test test, const void *wanted)
{
    char *const *value = values_of_match(words, keys);

    if (!value || !*value)
        return false;
    const bool is_list = is_one_of(*value, WORDS("{", "vmap")) || str_eq(value[-1], "--dports");

    for (; *value && !str_eq(*value, "}") && **value != '-'; value++) {
        if (**value == '@' || test(*value, wanted))
            return true;
        if (!is_list)
            break;
    }
    return false;
}

static bool names_interface(const char *value, const void *name)
{
    if (str_has_suffix(value, "*") || str_has_suffix(value, "+"))
        return strncmp(value, name, strlen(value) - 1) == 0;
    return str_eq(value, name);
}

static bool names_other_interface(const char *value, const void *bridge)
{
    return !str_eq(value, "lo") && !names_interface(value, bridge);
}

static bool covers_range(const char *value, const void *wanted)
{
    const struct cidr *pods = wanted;
    struct cidr range;

    if (pods->address_len == 0 || cidr_parse(value, &range) < 0)
        return false;
    return range.prefix_len <= pods->prefix_len && cidr_contains(&range, pods->address, pods->address_len);
}

/* k3s's manual recommends rules for the ranges of pods and of Services. Those have no node. */
static bool may_cover_nodes(const char *value, const void *wanted)
{
    const struct firewall_needs *needs = wanted;

    for (size_t i = 0; i < needs->addresses_len; i++)
        if (covers_range(value, &needs->addresses[i]))
            return true;
    for (int f = 0; f < FIREWALL_FAMILIES; f++)
        if (covers_range(value, &needs->pods[f]) || covers_range(value, &needs->services[f]))
            return false;
    return true;
}

static bool covers_port(const char *value, const void *wanted)
{
    const int64_t port = *(const int64_t *)wanted;
    AUTO(free) char *first = xstrndup(value, strcspn(value, "-:"));
    const char *last = value[strlen(first)] ? value + strlen(first) + 1 : first;
    int64_t bound;

    return str_to_i64(first, 0, port, &bound) == 0 && str_to_i64(last, port, UINT16_MAX, &bound) == 0;
}

/* ---- one rule ---- */

#define INPUT_INTERFACE  WORDS("iifname", "iif", "-i")
#define OUTPUT_INTERFACE WORDS("oifname", "oif", "-o")
#define SOURCE           WORDS("saddr", "-s")
#define DESTINATION      WORDS("daddr", "-d")
#define PORT             WORDS("dport", "--dport", "--dports")
#define JUMP             WORDS("jump", "goto", "-j", "-g")
#define DROP             WORDS("drop", "reject", "DROP", "REJECT")
#define ACCEPT           WORDS("accept", "ACCEPT")

/* Returns the verdict, or the chain to go to, if the rule matches every packet. Otherwise it returns NULL. */
static const char *unconditional_verdict(char *const *words)
{
    for (; *words; words++) {
        if (is_one_of(*words, JUMP))
            return words[1];
        if (is_one_of(*words, DROP) || is_one_of(*words, ACCEPT))
            return *words;
        const bool is_number = (*words)[strspn(*words, "0123456789")] == '\0';

        if (!is_number && !is_one_of(*words, WORDS("counter", "packets", "bytes", "log")))
            break;
    }
    return NULL;
}

/* A verdict map such as "iifname vmap { lo : accept, eth0 : jump wan }" has a verdict for each interface. */
static bool map_accepts_other_interface(char *const *words, const char *bridge)
{
    if (!values_of_match(words, INPUT_INTERFACE))
        return false;
    for (; words[0] && words[1] && words[2]; words++)
        if (str_eq(words[1], ":") && str_eq(words[2], "accept") && names_other_interface(words[0], bridge))
            return true;
    return false;
}

/* is_dispatch: the rule only leads to chains with conditions of their own. */
static bool rule_admits_tunnel(char *const *words, const struct firewall_needs *needs, int64_t port, bool is_dispatch)
{
    if (has_any_word(words, WORDS("icmp", "icmpv6", "ipv6-icmp")))
        return false;
    if (has_any_word(words, WORDS("tcp")) && !has_any_word(words, WORDS("udp")))
        return false;
    if (has_any_word(words, PORT))
        return match_has_value(words, PORT, covers_port, &port);
    if (is_dispatch && !has_any_word(words, ACCEPT))
        return false;
    if (values_of_match(words, SOURCE))
        return match_has_value(words, SOURCE, may_cover_nodes, needs);
    if (has_any_word(words, WORDS("udp", "--match-set")))
        return true;
    if (is_dispatch)
        return map_accepts_other_interface(words, needs->bridge);
    return match_has_value(words, INPUT_INTERFACE, names_other_interface, needs->bridge);
}

/* Returns the traffic that a rule names. */
static unsigned traffic_of_rule(char *const *words, const struct firewall_needs *needs, int family, bool is_dispatch)
{
    unsigned traffic = 0;

    if (match_has_value(words, INPUT_INTERFACE, names_interface, needs->bridge))
        traffic |= FROM_PODS;
    if (match_has_value(words, OUTPUT_INTERFACE, names_interface, needs->bridge))
        traffic |= TO_PODS;
    if (match_has_value(words, SOURCE, covers_range, &needs->pods[family]))
        traffic |= FROM_PODS;
    if (match_has_value(words, DESTINATION, covers_range, &needs->pods[family]))
        traffic |= TO_PODS;
    if (has_any_word(words, WORDS("dnat", "DNAT", "connmark", "0x00002000")))
        traffic |= TRANSIT;
    for (size_t i = 0; i < needs->tunnels_len; i++)
        if (rule_admits_tunnel(words, needs, needs->tunnels[i].port, is_dispatch))
            traffic |= (unsigned)FIRST_TUNNEL << i;
    return traffic;
}

/* ---- one hook ---- */

struct walk {
    struct rule_table *table;
    const struct firewall_needs *needs;
    int family;
    unsigned admitted; /* enum traffic */
    bool has_ended;    /* A rule has dropped or accepted all remaining packets. */
};

static void walk_chain(struct walk *w, struct rule_chain *chain, bool is_certain, int depth);

/* Returns whether the rule leads to chains, none of which may accept all packets. */
static bool walk_targets(struct walk *w, char *const *words, bool is_certain, int depth)
{
    bool has_target = false;
    bool may_accept_all = false;

    for (; *words; words++) {
        struct rule_chain *target = is_one_of(*words, JUMP) && words[1] ? map_get(&w->table->chains, words[1]) : NULL;

        if (!target)
            continue;
        walk_chain(w, target, is_certain, depth + 1);
        has_target = true;
        may_accept_all |= target->may_accept_all;
    }
    return has_target && !may_accept_all;
}

/* is_certain: every remaining packet gets here. A walk enters a chain at most once with each value. */
static void walk_chain(struct walk *w, struct rule_chain *chain, bool is_certain, int depth)
{
    const bool is_known = chain->walk == w->table->walks && (chain->was_certain || !is_certain);

    if (is_known || depth == JUMP_DEPTH_MAX)
        return;
    chain->walk = w->table->walks;
    chain->was_certain = is_certain;
    for (char **rule = chain->rules; *rule && !w->has_ended; rule++) {
        AUTO(strv_free) char **words = split_rule(*rule);
        const char *verdict = unconditional_verdict(words);
        const struct rule_chain *next = verdict ? map_get(&w->table->chains, verdict) : NULL;

        if (has_any_word(words, WORDS("return", "RETURN"))) {
            is_certain = false;
            continue;
        }
        if (is_certain && is_one_of(verdict, ACCEPT))
            w->admitted = ~0U;
        w->has_ended = is_certain && (is_one_of(verdict, ACCEPT) || is_one_of(verdict, DROP));
        const bool is_dispatch = walk_targets(w, words, is_certain && verdict, depth);

        chain->may_accept_all |= is_one_of(verdict, ACCEPT) || (next && next->may_accept_all);
        if (has_any_word(words, ACCEPT) || !has_any_word(words, DROP))
            w->admitted |= traffic_of_rule(words, w->needs, w->family, is_dispatch);
    }
}

static unsigned needed_traffic(const struct rule_table *t, const struct firewall_needs *needs, enum hook hook,
                               int family)
{
    unsigned needed = 0;

    if (hook == HOOK_FORWARD) {
        if (!needs->has_family[family] || (needs->expects_forward_rules && t->syntax != SYNTAX_NFT))
            return 0;
        return FROM_PODS | TO_PODS | (needs->serves ? TRANSIT : 0U);
    }
    if (needs->has_family[family])
        needed |= FROM_PODS;
    for (size_t i = 0; i < needs->tunnels_len; i++)
        if (needs->tunnels[i].family == family)
            needed |= (unsigned)FIRST_TUNNEL << i;
    return needed;
}

static unsigned blocked_traffic(struct rule_table *t, const char *name, const struct firewall_needs *needs)
{
    struct rule_chain *chain = map_get(&t->chains, name);
    unsigned blocked = 0;

    for (int f = 0; f < FIREWALL_FAMILIES; f++) {
        struct walk w = { .table = t, .needs = needs, .family = f };

        if (!t->has_family[f])
            continue;
        t->walks++;
        walk_chain(&w, chain, true, 0);
        if (w.has_ended || chain->has_drop_policy)
            blocked |= needed_traffic(t, needs, chain->hook, f) & ~w.admitted;
    }
    return blocked;
}

/* ---- advice ---- */

static void put_command_start(const struct rule_table *t, const char *chain, struct buf *out)
{
    if (t->syntax == SYNTAX_NFT)
        buf_printf(out, NEXT_COMMAND "nft insert rule %s %s ", t->name, chain);
    else if (t->syntax == SYNTAX_IPTABLES)
        buf_printf(out, NEXT_COMMAND "%s -I %s ", t->name, chain);
    else
        buf_puts(out, NEXT_COMMAND "ufw ");
}

static void put_bridge_commands(const struct rule_table *t, const char *chain, enum hook hook, unsigned blocked,
                                const char *bridge, struct buf *out)
{
    static const struct {
        enum hook hook;
        enum traffic traffic;
        const char *by_syntax[3]; /* The bridge's name replaces '@'. */
    } commands[] = {
        { HOOK_INPUT, FROM_PODS, { "iifname @ accept", "-i @ -j ACCEPT", "allow in on @" } },
        { HOOK_FORWARD, FROM_PODS, { "iifname @ accept", "-i @ -j ACCEPT", "route allow in on @" } },
        { HOOK_FORWARD, TO_PODS, { "oifname @ accept", "-o @ -j ACCEPT", "route allow out on @" } },
        { HOOK_FORWARD,
          TRANSIT,
          { "ct status dnat ct mark and 0x2000 == 0x2000 accept",
            "-m conntrack --ctstate DNAT -m connmark --mark 0x2000/0x2000 -j ACCEPT", "default allow routed" } },
    };

    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        if (commands[i].hook != hook || !(blocked & commands[i].traffic))
            continue;
        put_command_start(t, chain, out);
        for (const char *c = commands[i].by_syntax[t->syntax]; *c; c++) {
            if (*c == '@')
                buf_puts(out, bridge);
            else
                buf_putc(out, *c);
        }
    }
}

static void put_tunnel_command(const struct rule_table *t, const char *chain, const struct firewall_tunnel *tunnel,
                               struct buf *out)
{
    const char *nodes = tunnel->family == FIREWALL_IPV6 ? "NODE_IPV6_SUBNET" : "NODE_SUBNET";
    const char *header = tunnel->family == FIREWALL_IPV6 ? "ip6" : "ip";

    put_command_start(t, chain, out);
    if (t->syntax == SYNTAX_NFT)
        buf_printf(out, "%s saddr %s udp dport %" PRId64 " accept", header, nodes, tunnel->port);
    else if (t->syntax == SYNTAX_IPTABLES)
        buf_printf(out, "-s %s -p udp --dport %" PRId64 " -j ACCEPT", nodes, tunnel->port);
    else
        buf_printf(out, "allow proto udp from %s to any port %" PRId64, nodes, tunnel->port);
}

/* ufw has a table for each family, and one command changes both. */
static void add_finding(const struct rule_table *t, const char *chain, const char *traffic, const struct buf *commands,
                        char ***findings)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    if (t->syntax == SYNTAX_UFW)
        buf_printf(&text, "the firewall ufw blocks %s%s", traffic, buf_str(commands));
    else
        buf_printf(&text, "a firewall (%s%s, chain %s) blocks %s%s\n    Also add this to the firewall's saved rules.",
                   t->syntax == SYNTAX_NFT ? "table " : "", t->name, chain, traffic, buf_str(commands));
    if (!strv_has(*findings, buf_str(&text)))
        strv_push(findings, buf_str(&text));
}

static const char *describe_bridge_traffic(enum hook hook, unsigned blocked)
{
    if (hook == HOOK_INPUT)
        return "connections from pods to this node";
    if (blocked == TRANSIT)
        return "node ports and load balancers whose endpoint is on another node";
    return "the forwarded packets of pods";
}

static void check_chain(struct rule_table *t, const char *name, enum hook hook, const struct firewall_needs *needs,
                        char ***findings)
{
    const unsigned blocked = blocked_traffic(t, name, needs);
    AUTO(buf_done) struct buf commands = BUF_TEXT;

    put_bridge_commands(t, name, hook, blocked, needs->bridge, &commands);
    if (commands.len && hook == HOOK_FORWARD && t->syntax != SYNTAX_NFT)
        buf_puts(&commands,
                 "\n    With network.bridge.forwardRules: auto, the agent adds rules, unless they would hide "
                 "yours or it logs an error.");
    if (commands.len)
        add_finding(t, name, describe_bridge_traffic(hook, blocked), &commands, findings);
    for (size_t i = 0; i < needs->tunnels_len; i++) {
        if (!(blocked & (unsigned)FIRST_TUNNEL << i))
            continue;
        AUTO(free)
        char *traffic = xasprintf("UDP port %" PRId64 ", which the tunnel %s to other nodes needs",
                                  needs->tunnels[i].port, needs->tunnels[i].link);

        buf_clear(&commands);
        put_tunnel_command(t, name, &needs->tunnels[i], &commands);
        add_finding(t, name, traffic, &commands, findings);
    }
}

/* ---- tables ---- */

static struct rule_chain *table_get_chain(struct rule_table *t, const char *name)
{
    struct rule_chain *chain = map_get(&t->chains, name);

    if (chain)
        return chain;
    chain = NEW(struct rule_chain);
    chain->rules = strv_new();
    (void)map_put(&t->chains, name, chain);
    return chain;
}

static void rule_chain_free(struct rule_chain *chain)
{
    strv_free(chain->rules);
    free(chain);
}

/* It frees the chains. */
static void check_table(struct rule_table *t, const struct firewall_needs *needs, char ***findings)
{
    const struct rule_chain *chain;
    const char *name;

    map_each_entry(name, chain, &t->chains)
        if (chain->hook != HOOK_NONE)
            check_chain(t, name, chain->hook, needs, findings);
    map_destroy(&t->chains, rule_chain_free);
}

/* Reads the lines of a table's body, and returns the one that ends it. */
static char **read_nft_chains(char **line, struct rule_table *t)
{
    struct rule_chain *chain = NULL;

    for (; *line && !str_eq(*line, "}"); line++) {
        const char *text = *line + strspn(*line, "\t ");

        if (str_has_prefix(text, "chain ")) {
            AUTO(free) char *name = xstrndup(text + strlen("chain "), strcspn(text + strlen("chain "), " "));

            chain = table_get_chain(t, name);
        } else if (str_eq(text, "}")) {
            chain = NULL;
        } else if (chain && str_has_prefix(text, "type filter hook ")) {
            chain->has_drop_policy = strstr(text, "policy drop") != NULL;
            if (strstr(text, " hook input "))
                chain->hook = HOOK_INPUT;
            if (strstr(text, " hook forward "))
                chain->hook = HOOK_FORWARD;
        } else if (chain) {
            strv_push(&chain->rules, text);
        }
    }
    return line;
}

void ruleset_check_nftables(const char *rules, char *const *ignored_tables, const struct firewall_needs *needs,
                            char ***findings)
{
    AUTO(strv_free) char **lines = strv_split(rules, '\n');
    AUTO(free) char *ours = xasprintf("inet %s", needs->bridge);

    for (char **line = lines; *line;) {
        const char *title = *line++;
        const char *end = strstr(title, " {");

        if (!str_has_prefix(title, "table ") || !end || end < title + strlen("table "))
            continue;
        title += strlen("table ");
        AUTO(free) char *name = xstrndup(title, (size_t)(end - title));
        struct rule_table t = { .name = name, .syntax = SYNTAX_NFT };

        if (strv_has(ignored_tables, name) || str_has_prefix(name, ours))
            continue;
        t.has_family[FIREWALL_IPV4] = str_has_prefix(name, "inet ") || str_has_prefix(name, "ip ");
        t.has_family[FIREWALL_IPV6] = str_has_prefix(name, "inet ") || str_has_prefix(name, "ip6 ");
        line = read_nft_chains(line, &t);
        check_table(&t, needs, findings);
    }
}

void ruleset_check_iptables(const char *rules, const char *program, int family, const struct firewall_needs *needs,
                            char ***findings)
{
    AUTO(strv_free) char **lines = strv_split(rules, '\n');
    struct rule_table t = { .name = program, .syntax = SYNTAX_IPTABLES };

    t.has_family[family] = true;
    for (char **line = lines; *line; line++) {
        if (!str_has_prefix(*line, "-A ") && !str_has_prefix(*line, "-P "))
            continue;
        const char *text = *line + strlen("-A ");
        AUTO(free) char *name = xstrndup(text, strcspn(text, " "));
        struct rule_chain *chain = table_get_chain(&t, name);

        if (str_eq(name, "INPUT"))
            chain->hook = HOOK_INPUT;
        if (str_eq(name, "FORWARD"))
            chain->hook = HOOK_FORWARD;
        if (str_eq(name, "ufw-before-input") || str_eq(name, "ufw6-before-input"))
            t.syntax = SYNTAX_UFW;
        if (str_has_prefix(*line, "-P "))
            chain->has_drop_policy = str_has_suffix(text, " DROP");
        else
            strv_push(&chain->rules, text + strlen(name));
    }
    check_table(&t, needs, findings);
}
