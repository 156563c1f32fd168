/* SPDX-License-Identifier: Apache-2.0 */
/*
 * forward_rules.c - a packet must pass every table, so no rule in our own tables can overrule a firewall's DROP.
 *
 * Three rules accept the packets from the bridge, those to the bridge, and the connections that a Service leads from
 * one other machine to another. They name no tunnel and no address, so they never change. They go into two chains:
 *
 *   FORWARD      If it drops what no rule has accepted. They come last before that, so the administrator's rules win.
 *   DOCKER-USER  If it exists. They come first, because Docker also drops packets to its own bridges.
 *
 * A comment with the bridge's name marks them. They stay when the firewall stops dropping, as it does during a reload.
 */
#include "bridge/forward_rules.h"

#include <string.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "services/rules.h"

#define MARKER        "oarsman:"
#define DOCKER_CHAIN  "DOCKER-USER"
#define TRANSIT_MATCH "-m conntrack --ctstate DNAT -m connmark --mark " SERVICE_TRANSIT_MARK "/" SERVICE_TRANSIT_MARK

enum { JUMP_DEPTH_MAX = 16 };
enum rule_kind { RULE_FROM_BRIDGE = 1 << 0, RULE_TO_BRIDGE = 1 << 1, RULE_TRANSIT = 1 << 2, RULE_OUTDATED = 1 << 3 };

struct listed_chain {
    char **rules; /* each without "-A CHAIN " */
    bool has_drop_policy;
    bool is_visited, drops_all; /* of target_drops_all() */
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

/* Whether no packet gets past a rule with this target, unless a chain behind it accepts the packet. */
static bool target_drops_all(const struct map *chains, const char *target, int depth)
{
    if (!target)
        return false;
    if (str_eq(target, "DROP") || str_eq(target, "REJECT"))
        return true;
    struct listed_chain *chain = map_get(chains, target);

    if (!chain || depth == JUMP_DEPTH_MAX)
        return false;
    if (chain->is_visited)
        return chain->drops_all;
    chain->is_visited = true;
    for (char **rule = chain->rules; *rule && !chain->drops_all; rule++) {
        AUTO(free) char *next = unconditional_target(*rule);

        if (str_has_suffix(*rule, "-j RETURN") || str_eq(next, "ACCEPT"))
            break;
        chain->drops_all = target_drops_all(chains, next, depth + 1);
    }
    return chain->drops_all;
}

/* ---- our rules ---- */

/* Release 0.3.0 and earlier ones wrote these into Docker's chain. */
static bool is_rule_of_earlier_release(const char *rule, const char *bridge)
{
    AUTO(strv_free) char **forms = strv_new();

    strv_pushf(&forms, "-i %s -j ACCEPT", bridge);
    strv_pushf(&forms, "-o %s -j ACCEPT", bridge);
    strv_pushf(&forms, TRANSIT_MATCH " -m comment --comment %s -j ACCEPT", bridge);
    strv_pushf(&forms, TRANSIT_MATCH " -m comment --comment \"%s\" -j ACCEPT", bridge);
    return strv_has(forms, rule);
}

/* Returns 0 for another program's rule. Versions of iptables print matches differently, so only parts are compared. */
static unsigned kind_of_rule(const char *chain, const char *rule, const char *bridge)
{
    AUTO(free) char *comment = xasprintf("--comment \"" MARKER "%s\"", bridge);

    if (str_eq(chain, DOCKER_CHAIN) && is_rule_of_earlier_release(rule, bridge))
        return RULE_OUTDATED;
    if (!strstr(rule, comment))
        return 0;
    if (str_has_prefix(rule, "-i "))
        return RULE_FROM_BRIDGE;
    if (str_has_prefix(rule, "-o "))
        return RULE_TO_BRIDGE;
    return strstr(rule, "connmark") ? RULE_TRANSIT : RULE_OUTDATED;
}

struct chain_survey {
    unsigned found;      /* enum rule_kind */
    bool has_duplicate;  /* as after loading a saved firewall without flushing */
    bool has_catch_all;  /* A rule drops all remaining packets. */
    size_t rules_before; /* those of others that precede that rule, or the end */
    bool is_misplaced;   /* One of ours follows that rule, or hides one of the administrator's. */
};

static struct chain_survey survey_chain(const struct map *chains, const char *name, const char *bridge)
{
    const struct listed_chain *chain = map_get(chains, name);
    struct chain_survey s = { .found = 0 };

    for (char **rule = chain->rules; *rule; rule++) {
        const unsigned kind = kind_of_rule(name, *rule, bridge);

        if (kind) {
            s.has_duplicate |= (s.found & kind) != 0;
            s.is_misplaced |= s.has_catch_all;
            s.found |= kind;
            continue;
        }
        AUTO(free) char *target = unconditional_target(*rule);

        s.has_catch_all |= target_drops_all(chains, target, 0);
        if (s.has_catch_all)
            continue;
        s.rules_before++;
        /* Programs that only accept, such as a second agent, would otherwise compete for the last position. */
        s.is_misplaced |= s.found && !str_has_suffix(*rule, "-j ACCEPT");
    }
    return s;
}

static void put_rule_deletions(const struct map *chains, const char *name, const char *bridge, struct buf *ret)
{
    const struct listed_chain *chain = map_get(chains, name);

    for (char **rule = chain->rules; *rule; rule++)
        if (kind_of_rule(name, *rule, bridge))
            buf_printf(ret, "-D %s %s\n", name, *rule);
}

/* Each rule is inserted before the previous one. The first position is 1. */
static void put_rule_insertions(const struct forward_rules *want, const char *chain, size_t position, struct buf *ret)
{
    AUTO(free) char *verdict = xasprintf("-m comment --comment \"" MARKER "%s\" -j ACCEPT", want->bridge);

    if (want->serves)
        buf_printf(ret, "-I %s %zu " TRANSIT_MATCH " %s\n", chain, position, verdict);
    buf_printf(ret, "-I %s %zu -o %s %s\n", chain, position, want->bridge, verdict);
    buf_printf(ret, "-I %s %zu -i %s %s\n", chain, position, want->bridge, verdict);
}

static bool has_wanted_rules(const struct forward_rules *want, const struct chain_survey *s)
{
    const unsigned wanted = RULE_FROM_BRIDGE | RULE_TO_BRIDGE | (want->serves ? RULE_TRANSIT : 0U);

    return (s->found & wanted) == wanted && !(s->found & RULE_OUTDATED) && !s->has_duplicate;
}

static void plan_forward_chain(const struct forward_rules *want, const struct map *chains, struct buf *ret)
{
    const struct listed_chain *chain = map_get(chains, "FORWARD");

    if (!chain)
        return;
    if (want->mode != RT_FORWARD_RULES_AUTO) {
        put_rule_deletions(chains, "FORWARD", want->bridge, ret);
        return;
    }
    const struct chain_survey s = survey_chain(chains, "FORWARD", want->bridge);

    if (!chain->has_drop_policy && !s.has_catch_all && !s.found)
        return;
    if (has_wanted_rules(want, &s) && !s.is_misplaced)
        return;
    put_rule_deletions(chains, "FORWARD", want->bridge, ret);
    put_rule_insertions(want, "FORWARD", s.rules_before + 1, ret);
}

static void plan_docker_chain(const struct forward_rules *want, const struct map *chains, struct buf *ret)
{
    if (!map_get(chains, DOCKER_CHAIN))
        return;
    if (want->mode == RT_FORWARD_RULES_NEVER) {
        put_rule_deletions(chains, DOCKER_CHAIN, want->bridge, ret);
        return;
    }
    const struct chain_survey s = survey_chain(chains, DOCKER_CHAIN, want->bridge);

    if (has_wanted_rules(want, &s))
        return;
    put_rule_deletions(chains, DOCKER_CHAIN, want->bridge, ret);
    put_rule_insertions(want, DOCKER_CHAIN, 1, ret);
}

void forward_rules_plan(const struct forward_rules *want, const char *listing, struct buf *ret)
{
    AUTO(strv_free) char **lines = strv_split(listing, '\n');
    struct map chains = MAP_INIT;

    for (char **line = lines; *line; line++)
        read_listed_line(&chains, *line);
    plan_forward_chain(want, &chains, ret);
    plan_docker_chain(want, &chains, ret);
    map_destroy(&chains, listed_chain_free);
}
