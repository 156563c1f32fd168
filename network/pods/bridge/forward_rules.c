/* SPDX-License-Identifier: Apache-2.0 */
/*
 * forward_rules.c - a packet must pass every table, so no rule in our own tables can overrule a firewall's DROP.
 *
 * Three rules accept the packets from the bridge, those to the bridge, and the connections that a Service leads from
 * one other machine to another. They name no tunnel and no address, so they never change.
 *
 *   FORWARD      It gets them if it drops what no rule has accepted. They come last before that and its log, so
 *                the administrator's rules win.
 *   DOCKER-USER  It precedes the administrator's rules, so it gets only rules for packets to the bridges that Docker
 *                has closed. In the mode "docker", it gets the three rules instead of FORWARD.
 *   PREROUTING   In the table "raw", Docker drops the packets to each container. One rule for each subnet of those
 *                bridges precedes that, and need not follow the containers.
 *
 * A comment with the bridge's name marks them. They stay when the firewall stops dropping, as it does during a reload.
 */
#include "pods/bridge/forward_rules.h"

#include <string.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "services/kernel/rules.h"

#define MARKER        "oarsman:"
#define DOCKER_CHAIN  "DOCKER-USER"
#define TRANSIT_MATCH "-m conntrack --ctstate DNAT -m connmark --mark " SERVICE_TRANSIT_MARK "/" SERVICE_TRANSIT_MARK

enum { JUMP_DEPTH_MAX = 16 };

/* What a rule's target does with the packets that reach it */
enum target_effect {
    TARGET_PASSES,
    TARGET_DROPS_ALL,   /* all that it does not accept */
    TARGET_DENIES_SOME, /* It has rules against particular traffic, which ours must not precede. */
};

enum rule_role { RULE_MAY_DECIDE, RULE_LOGS, RULE_DOES_NOTHING };

struct listed_chain {
    char **rules; /* each without "-A CHAIN " */
    bool has_drop_policy;
    bool is_visited;
    enum target_effect effect; /* if it is visited */
};

/* ---- the listing ---- */

static void read_listed_line(struct map *chains, const char *line)
{
    const bool is_rule = str_has_prefix(line, "-A ");
    const bool is_policy = str_has_prefix(line, "-P ");

    if (!is_rule && !is_policy && !str_has_prefix(line, "-N "))
        return;
    line += strlen("-A ");
    AUTO(free) char *name = xstrndup(line, strcspn(line, " "));
    const char *rest = line + strlen(name) + strspn(line + strlen(name), " ");
    struct listed_chain *chain = map_get(chains, name);

    if (!chain) {
        chain = NEW(struct listed_chain);
        chain->rules = strv_new();
        (void)map_put(chains, name, chain);
    }
    if (is_rule)
        strv_push(&chain->rules, rest);
    if (is_policy)
        chain->has_drop_policy = str_eq(rest, "DROP");
}

static void listed_chain_free(struct listed_chain *chain)
{
    strv_free(chain->rules);
    free(chain);
}

/* Returns what follows a comment at the start of a rule. */
static const char *skip_rule_comment(const char *rule)
{
    static const char option[] = "-m comment --comment ";

    if (!str_has_prefix(rule, option))
        return rule;
    const char *at = rule + strlen(option);
    bool is_quoted = false;

    for (; *at && (is_quoted || *at != ' '); at++) {
        if (*at == '"')
            is_quoted = !is_quoted;
        else if (*at == '\\' && at[1])
            at++;
    }
    return at + strspn(at, " ");
}

/* Returns the target of a rule that matches every packet, or NULL. The caller frees it. */
static char *unconditional_target(const char *rule)
{
    const char *jump = skip_rule_comment(rule);

    if (!str_has_prefix(jump, "-j ") && !str_has_prefix(jump, "-g "))
        return NULL;
    jump += strlen("-j ");
    return xstrndup(jump, strcspn(jump, " "));
}

/* "-p tcp -j REJECT --reject-with tcp-reset" and rules for invalid packets are parts of a usual final chain. */
static bool selects_particular_traffic(const char *rule)
{
    static const char *const selectors[] = { " -s ", " -d ", " -i ", " -o ", " --dport", " --match-set ", "-range " };
    AUTO(free) char *words = xasprintf(" %s", rule);

    for (size_t i = 0; i < ARRAY_LEN(selectors); i++)
        if (strstr(words, selectors[i]))
            return true;
    return false;
}

static bool is_log_rule(const char *rule)
{
    AUTO(free) char *words = xasprintf(" %s ", rule);

    return strstr(words, " -j LOG ") || strstr(words, " -j NFLOG ");
}

static bool denies_particular_traffic(const char *rule)
{
    return !str_has_suffix(rule, "-j ACCEPT") && !is_log_rule(rule) && selects_particular_traffic(rule);
}

static bool logs_all_traffic(const char *rule)
{
    return is_log_rule(rule) && !selects_particular_traffic(rule);
}

static enum rule_role role_of_rule(const struct map *chains, const char *rule)
{
    AUTO(free) char *target = unconditional_target(rule);
    const struct listed_chain *chain = target ? map_get(chains, target) : NULL;

    if (!chain)
        return logs_all_traffic(rule) ? RULE_LOGS : RULE_MAY_DECIDE;
    for (char **inner = chain->rules; *inner; inner++)
        if (!logs_all_traffic(*inner))
            return RULE_MAY_DECIDE;
    return chain->rules[0] ? RULE_LOGS : RULE_DOES_NOTHING;
}

static enum target_effect effect_of_target(const struct map *chains, const char *target, int depth)
{
    if (!target)
        return TARGET_PASSES;
    if (str_eq(target, "DROP") || str_eq(target, "REJECT"))
        return TARGET_DROPS_ALL;
    struct listed_chain *chain = map_get(chains, target);

    if (!chain || depth == JUMP_DEPTH_MAX)
        return TARGET_PASSES;
    if (chain->is_visited)
        return chain->effect;
    chain->is_visited = true;
    for (char **rule = chain->rules; *rule && chain->effect == TARGET_PASSES; rule++) {
        AUTO(free) char *next = unconditional_target(*rule);

        if (str_has_suffix(*rule, "-j RETURN") || str_eq(next, "ACCEPT"))
            break;
        if (next)
            chain->effect = effect_of_target(chains, next, depth + 1);
        else if (denies_particular_traffic(*rule))
            chain->effect = TARGET_DENIES_SOME;
    }
    return chain->effect;
}

/* ---- our rules ---- */

static bool is_marked_rule(const char *rule, const char *bridge)
{
    AUTO(free) char *comment = xasprintf("--comment \"" MARKER "%s\"", bridge);

    return strstr(rule, comment) != NULL;
}

/* Versions of iptables print matches differently, so a rule is identified by its interfaces and the match's name. */
static char *key_of_rule(const char *rule)
{
    const char *matches = str_has_prefix(rule, "-m ") ? NULL : strstr(rule, " -m ");
    const int interfaces_len = matches ? (int)(matches - rule) : 0;

    return xasprintf("%.*s%s", interfaces_len, rule, strstr(rule, "-m connmark ") ? " transit" : "");
}

struct wanted_rules {
    char **rules;
    struct map keys; /* of those rules, and of others that may stay */
};

static void wanted_rules_done(struct wanted_rules *w)
{
    strv_free(w->rules);
    map_done(&w->keys);
}
DEFINE_CLEANUP_DONE(struct wanted_rules, wanted_rules_done)

/* The proxy starts after the bridge. The previous agent's rules for Services stay meanwhile. */
static void want_rule(struct wanted_rules *w, const struct forward_rules *want, const char *match)
{
    AUTO(free) char *rule = xasprintf("%s -m comment --comment \"" MARKER "%s\" -j ACCEPT", match, want->bridge);
    AUTO(free) char *key = key_of_rule(rule);
    const bool is_needed = want->serves || !str_has_suffix(match, TRANSIT_MATCH);
    const bool is_repeated = map_put(&w->keys, key, w) != NULL;

    if (is_needed && !is_repeated)
        strv_push(&w->rules, rule);
}

static void want_bridge_rules(struct wanted_rules *w, const struct forward_rules *want)
{
    AUTO(free) char *from_bridge = xasprintf("-i %s", want->bridge);
    AUTO(free) char *to_bridge = xasprintf("-o %s", want->bridge);

    want_rule(w, want, from_bridge);
    want_rule(w, want, to_bridge);
    want_rule(w, want, TRANSIT_MATCH);
}

/* Since version 28, Docker drops the packets to a bridge of its own. The other nodes of a kind cluster are there. */
static char **list_closed_bridges(const struct map *chains)
{
    const struct listed_chain *chain = map_get(chains, "DOCKER");
    char **links = strv_new();

    for (size_t i = 0; chain && chain->rules[i]; i++) {
        if (!str_has_prefix(chain->rules[i], "! -i "))
            continue;
        const char *start = chain->rules[i] + strlen("! -i ");
        AUTO(free) char *link = xstrndup(start, strcspn(start, " "));
        AUTO(free) char *closing_rule = xasprintf("! -i %s -o %s -j DROP", link, link);

        if (str_eq(chain->rules[i], closing_rule))
            strv_push(&links, link);
    }
    return links;
}

static void want_rules_to_docker(struct wanted_rules *w, const struct forward_rules *want, const struct map *chains)
{
    AUTO(strv_free) char **links = list_closed_bridges(chains);

    for (char **link = links; *link; link++) {
        AUTO(free) char *from_bridge = xasprintf("-i %s -o %s", want->bridge, *link);
        AUTO(free) char *transit = xasprintf("-o %s " TRANSIT_MATCH, *link);

        want_rule(w, want, from_bridge);
        want_rule(w, want, transit);
    }
}

/* Loading a saved firewall without flushing leaves duplicates. */
static bool has_wanted_rules(const struct listed_chain *chain, const struct wanted_rules *w, const char *bridge)
{
    AUTO(map_done) struct map found = MAP_INIT;

    for (char **rule = chain->rules; *rule; rule++) {
        if (!is_marked_rule(*rule, bridge))
            continue;
        AUTO(free) char *key = key_of_rule(*rule);

        if (!map_get(&w->keys, key) || map_get(&found, key))
            return false;
        (void)map_put(&found, key, *rule);
    }
    for (char **rule = w->rules; *rule; rule++) {
        AUTO(free) char *key = key_of_rule(*rule);

        if (!map_get(&found, key))
            return false;
    }
    return true;
}

/* The first position is 1, and the deleted rules do not count. Each rule is inserted before the previous one. */
static void put_rule_replacement(const struct listed_chain *chain, const char *name, const struct wanted_rules *w,
                                 size_t position, const char *bridge, struct buf *ret)
{
    for (char **rule = chain->rules; *rule; rule++)
        if (is_marked_rule(*rule, bridge))
            buf_printf(ret, "-D %s %s\n", name, *rule);
    for (size_t i = strv_len(w->rules); i > 0; i--)
        buf_printf(ret, "-I %s %zu %s\n", name, position, w->rules[i - 1]);
}

/* ---- FORWARD ---- */

struct chain_survey {
    bool has_ours;
    bool drops_the_rest; /* by its policy, or by a rule for all packets */
    size_t rules_before; /* those of others that belong before ours */
};

/* The rules that log directly before the drop would report the packets of pods as blocked, as ufw's do. */
static struct chain_survey survey_chain(const struct map *chains, const struct listed_chain *chain, const char *bridge)
{
    struct chain_survey s = { .has_ours = false };
    size_t rules_before_log = SIZE_MAX;
    bool has_catch_all = false;

    for (char **rule = chain->rules; *rule; rule++) {
        if (is_marked_rule(*rule, bridge)) {
            s.has_ours = true;
            continue;
        }
        AUTO(free) char *target = unconditional_target(*rule);

        has_catch_all |= effect_of_target(chains, target, 0) == TARGET_DROPS_ALL;
        if (has_catch_all)
            continue;
        const enum rule_role role = role_of_rule(chains, *rule);

        if (role == RULE_MAY_DECIDE)
            rules_before_log = SIZE_MAX;
        if (role == RULE_LOGS && rules_before_log == SIZE_MAX)
            rules_before_log = s.rules_before;
        s.rules_before++;
    }
    s.drops_the_rest = has_catch_all || chain->has_drop_policy;
    if (s.drops_the_rest && rules_before_log != SIZE_MAX)
        s.rules_before = rules_before_log;
    return s;
}

/* Whether one of our rules comes too late, or hides one of the administrator's. */
static bool has_misplaced_rule(const struct listed_chain *chain, size_t rules_before, const char *bridge)
{
    size_t others = 0;
    bool follows_ours = false;

    for (char **rule = chain->rules; *rule; rule++) {
        if (is_marked_rule(*rule, bridge)) {
            if (others > rules_before)
                return true;
            follows_ours = true;
            continue;
        }
        others++;
        /* Programs that only accept, such as a second agent, would otherwise compete for the last position. */
        if (follows_ours && others <= rules_before && !str_has_suffix(*rule, "-j ACCEPT"))
            return true;
    }
    return false;
}

static void plan_forward_chain(const struct forward_rules *want, const struct map *chains, struct buf *ret)
{
    const struct listed_chain *chain = map_get(chains, "FORWARD");
    AUTO(wanted_rules_done) struct wanted_rules wanted = { .rules = strv_new() };

    if (!chain)
        return;
    const struct chain_survey s = survey_chain(chains, chain, want->bridge);

    if (want->mode == RT_FORWARD_RULES_AUTO && (s.drops_the_rest || s.has_ours))
        want_bridge_rules(&wanted, want);
    if (has_misplaced_rule(chain, s.rules_before, want->bridge) || !has_wanted_rules(chain, &wanted, want->bridge))
        put_rule_replacement(chain, "FORWARD", &wanted, s.rules_before + 1, want->bridge, ret);
}

/* ---- DOCKER-USER ---- */

static void plan_docker_chain(const struct forward_rules *want, const struct map *chains, struct buf *ret)
{
    const struct listed_chain *chain = map_get(chains, DOCKER_CHAIN);
    AUTO(wanted_rules_done) struct wanted_rules wanted = { .rules = strv_new() };

    if (!chain)
        return;
    if (want->mode == RT_FORWARD_RULES_AUTO)
        want_rules_to_docker(&wanted, want, chains);
    if (want->mode == RT_FORWARD_RULES_DOCKER)
        want_bridge_rules(&wanted, want);
    if (!has_wanted_rules(chain, &wanted, want->bridge))
        put_rule_replacement(chain, DOCKER_CHAIN, &wanted, 1, want->bridge, ret);
}

static struct map read_listing(const char *listing)
{
    AUTO(strv_free) char **lines = strv_split(listing, '\n');
    struct map chains = MAP_INIT;

    for (char **line = lines; *line; line++)
        read_listed_line(&chains, *line);
    return chains;
}

void forward_rules_plan(const struct forward_rules *want, const char *listing, struct buf *ret)
{
    struct map chains = read_listing(listing);

    plan_forward_chain(want, &chains, ret);
    plan_docker_chain(want, &chains, ret);
    map_destroy(&chains, listed_chain_free);
}

/* ---- PREROUTING ---- */

char **forward_rules_closed_bridges(const char *listing)
{
    struct map chains = read_listing(listing);
    char **links = list_closed_bridges(&chains);

    map_destroy(&chains, listed_chain_free);
    return links;
}

void forward_rules_plan_raw(const char *bridge, char *const *subnets, const char *listing, struct buf *ret)
{
    struct map chains = read_listing(listing);
    const struct listed_chain *chain = map_get(&chains, "PREROUTING");
    AUTO(wanted_rules_done) struct wanted_rules wanted = { .rules = strv_new() };

    for (; *subnets; subnets++) {
        AUTO(free) char *match = xasprintf("-d %s -i %s", *subnets, bridge);

        want_rule(&wanted, &(struct forward_rules){ .bridge = bridge }, match);
    }
    if (chain && !has_wanted_rules(chain, &wanted, bridge))
        put_rule_replacement(chain, "PREROUTING", &wanted, 1, bridge, ret);
    map_destroy(&chains, listed_chain_free);
}
