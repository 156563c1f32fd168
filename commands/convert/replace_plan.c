/* SPDX-License-Identifier: Apache-2.0 */
#include "replace_plan.h"

#include <signal.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"

enum { MINIMUM_GRACE_MS = 2000 }; /* as on a kubelet */

int replace_signal_for(const struct replace_process *p, const struct replace_round *round)
{
    if (p->is_sandbox)
        return round->only_sandboxes_run ? SIGKILL : 0;
    if (round->is_first)
        return p->is_leader ? SIGTERM : 0;
    return round->elapsed_ms >= p->grace_ms && round->elapsed_ms >= MINIMUM_GRACE_MS ? SIGKILL : 0;
}

/* ---- iptables ---- */

static bool is_chain_of_kubernetes(const char *name)
{
    return str_has_prefix(name, "KUBE-") || str_has_prefix(name, "FLANNEL-") || str_has_prefix(name, "cali-");
}

/* podman and nerdctl use the same CNI plugins, whose comments name the network. */
static bool is_rule_of_pod_network(const char *rule)
{
    static const char *const marks[] = { "name: \\\"cbr0\\\"",       "name: \\\"k8s-pod-network\\\"",
                                         "name: \\\"kuberouter\\\"", "KUBE-ROUTER",
                                         "--comment \"flanneld ",    "--comment \"cali:" };

    for (size_t i = 0; i < ARRAY_LEN(marks); i++)
        if (strstr(rule, marks[i]))
            return true;
    return false;
}

static char *rule_word(const char *start)
{
    return xstrndup(start, strcspn(start, " "));
}

/* The target comes after the comments. */
static char *rule_target(const char *rule)
{
    const char *target = "";

    for (const char *at = strstr(rule, " -"); at; at = strstr(at + 1, " -"))
        if (str_has_prefix(at, " -j ") || str_has_prefix(at, " -g "))
            target = at + strlen(" -j ");
    return rule_word(target);
}

static void find_removed_chains(char *const *lines, char *const *end, struct map *chains, char ***names)
{
    for (char *const *line = lines; line < end; line++) {
        const bool is_rule = str_has_prefix(*line, "-A ");
        AUTO(free) char *name = is_rule ? rule_target(*line) : rule_word(**line == ':' ? *line + 1 : "");
        const bool is_removed = is_rule ? str_has_prefix(name, "CNI-") && is_rule_of_pod_network(*line)
                                        : is_chain_of_kubernetes(name);

        if (is_removed && !map_put(chains, name, chains))
            strv_push(names, name);
    }
}

/* lines starts with the table's name. */
static void delete_rules_of_table(char *const *lines, char *const *end, struct buf *out)
{
    AUTO(map_done) struct map chains = MAP_INIT;
    AUTO(strv_free) char **names = strv_new();
    AUTO(buf_done) struct buf commands = BUF_TEXT;

    find_removed_chains(lines, end, &chains, &names);
    for (char *const *line = lines; line < end; line++) {
        if (!str_has_prefix(*line, "-A "))
            continue;
        const char *rule = *line + strlen("-A ");
        AUTO(free) char *chain = rule_word(rule), *target = rule_target(rule);
        if (!map_get(&chains, chain) && (map_get(&chains, target) || is_rule_of_pod_network(rule)))
            buf_printf(&commands, "-D %s\n", rule);
    }
    for (char **name = names; *name; name++)
        buf_printf(&commands, "-F %s\n", *name);
    for (char **name = names; *name; name++)
        buf_printf(&commands, "-X %s\n", *name);
    if (commands.len > 0)
        buf_printf(out, "%s\n%sCOMMIT\n", lines[0], buf_str(&commands));
}

void replace_delete_rules(const char *saved, struct buf *out)
{
    AUTO(strv_free) char **lines = strv_split(saved, '\n');
    char **table = NULL;

    for (char **line = lines; *line; line++) {
        if (**line == '*') {
            table = line;
        } else if (table && str_eq(*line, "COMMIT")) {
            delete_rules_of_table(table, line, out);
            table = NULL;
        }
    }
}
