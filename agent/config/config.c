/* SPDX-License-Identifier: Apache-2.0 */
/* config.c - defaults, files and command line, in that order. */
#include "setting.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/file.h"
#include "base/ip.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"

#define CONFIG     "--config"
#define CONFIG_DIR "--config-dir"

/* ---- the table ---- */

bool flag_is(const char *name, const char *flag, size_t len)
{
    for (; len > 0 && *name && (*name == *flag || (*name == '-' && *flag == '_')); len--) {
        name++;
        flag++;
    }
    return len == 0 && !*name;
}

const struct setting *setting_by_flag(const char *flag, size_t len)
{
    for (size_t i = 0; i < settings_len; i++)
        if (settings[i].flag && flag_is(settings[i].flag, flag, len))
            return &settings[i];
    return NULL;
}

const struct setting *setting_by_path(enum setting_document document, const char *path)
{
    for (size_t i = 0; i < settings_len; i++)
        if (settings[i].document == document && str_eq(settings[i].path, path))
            return &settings[i];
    return NULL;
}

void config_init(struct config *c)
{
    *c = (struct config){ 0 };
    for (size_t i = 0; i < settings_len; i++)
        setting_set_default(&settings[i], c);
}

void config_done(struct config *c)
{
    for (size_t i = 0; i < settings_len; i++)
        setting_reset(&settings[i], c);
}

/* ---- files ---- */

static void refuse_unreadable(struct findings *findings, const char *flag, const struct err *cause)
{
    findings_refuse(findings, (struct place){ flag, 0 }, "%s", cause->msg);
    if (errno_is_transient(cause->code))
        findings->transient_error = cause->code;
}

static void refuse_unreadable_drop_in(struct findings *findings, const char *path, int errnum)
{
    struct err cause = ERR_INIT;

    (void)err_errno(&cause, errnum, "%s", path);
    refuse_unreadable(findings, CONFIG_DIR, &cause);
}

static void config_take_file(struct config *c, const char *flag, const char *path, struct findings *findings)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
    AUTO(free) char *absolute = path_absolute(path);
    const char *folder = dirname(absolute);
    struct err err = ERR_INIT;

    if (file_read(AT_FDCWD, path, &text, &err) < 0)
        refuse_unreadable(findings, flag, &err);
    else
        document_read(c, &(struct source){ path, folder, str_eq(flag, CONFIG_DIR) }, buf_str(&text), text.len,
                      findings);
}

/* In lexical order, a folder where its name stands: as a kubelet reads its drop-ins. */
static void config_take_folder(struct config *c, const char *path, struct findings *findings)
{
    struct dirent **entries = NULL;
    int len = scandir(path, &entries, NULL, alphasort);

    if (len < 0)
        refuse_unreadable_drop_in(findings, path, errno);
    for (int i = 0; i < len; i++) {
        AUTO(free) struct dirent *entry = entries[i];
        AUTO(free) char *inner = xasprintf("%s/%s", path, entry->d_name);
        struct stat st;
        if (str_eq(entry->d_name, ".") || str_eq(entry->d_name, ".."))
            continue;
        const bool exists = lstat(inner, &st) == 0;
        if (!exists && errno != ENOENT)
            refuse_unreadable_drop_in(findings, inner, errno);
        else if (exists && S_ISDIR(st.st_mode))
            config_take_folder(c, inner, findings);
        else if (str_has_suffix(entry->d_name, ".conf"))
            config_take_file(c, CONFIG_DIR, inner, findings);
    }
    free(entries);
}

/* ---- flags ---- */

struct flag {
    const struct setting *setting; /* NULL: a field that is not honoured */
    const char *field;             /* NULL: none */
    const char *value;             /* NULL: missing */
    size_t len;                    /* of its name, behind "--" */
    bool alone;                    /* it needs no value */
};

/* false: unknown. Kubelets dropped the first word of flags that were experiments. */
static bool flag_find(const char *name, size_t len, struct flag *ret)
{
    static const char early[] = "experimental-";

    *ret = (struct flag){ .len = len, .setting = setting_by_flag(name, len) };
    ret->alone = ret->setting && ret->setting->kind == SETTING_BOOL;
    ret->field = ret->setting ? ret->setting->path : unsupported_by_flag(name, len, &ret->alone);
    if (ret->setting || ret->field || !str_has_prefix(name, early))
        return ret->setting || ret->field;
    bool found = flag_find(name + strlen(early), len - strlen(early), ret);
    ret->len = len;
    return found;
}

/* Reads the flag in argv[*at] and moves *at to its last argument. false: unknown. */
static bool flag_read(int argc, char *const *argv, int *at, struct flag *ret)
{
    const char *name = argv[*at] + 2;

    if (!flag_find(name, strcspn(name, "="), ret))
        return false;
    ret->value = name[ret->len] == '=' ? name + ret->len + 1 : NULL;
    bool on = true;
    if (ret->alone && (!ret->value || bool_parse(ret->value, &on)))
        ret->value = on ? "true" : "false";
    if (!ret->value && *at + 1 < argc)
        ret->value = argv[++*at];
    return true;
}

/* Of a flag that has been given before. */
static bool adds_up(const struct config *c, const struct setting *s, const char *value)
{
    if (!s->last_counts || !str_eq(s->flag, "node-ip"))
        return !s->last_counts;
    return strv_len(c->node_ips) == 1 && !strchr(value, ',') && !strchr(value, ':') != !strchr(c->node_ips[0], ':');
}

static void take_flag(struct config *c, const struct flag *f, bool again, struct place at, struct findings *findings)
{
    const struct setting *s = f->setting;
    struct err why = ERR_INIT;

    if (s)
        findings->origins[s - settings] = at;
    if (s && setting_is_unset(s, f->value, true)) {
        setting_set_default(s, c);
    } else if (s && (again && adds_up(c, s, f->value) ? setting_append : setting_set)(s, c, f->value, &why) < 0) {
        (s->lenient ? findings_warn : findings_refuse)(findings, at, "%s%s", s->lenient ? "not honoured: " : "",
                                                       why.msg);
    } else if (f->field && (!s || s->document == DOC_KUBELET)) {
        AUTO(strv_free) char **values = strv_split(f->value, ',');
        unsupported_check(f->field, values, at, findings);
    }
}

/* A list that is given twice is the sum of both. Reading stops at an unknown word: behind it, a value looks like a
 * flag. */
static void take_flags(struct config *c, int argc, char *const *argv, struct findings *findings)
{
    AUTO(free) bool *given = xcalloc(settings_len, sizeof(*given));
    bool known = true;

    for (int i = 1; known && i < argc; i++) {
        const char *arg = argv[i];
        AUTO(free) char *name = xstrndup(arg, strcspn(arg, "="));
        struct place at = { findings_name(findings, name), 0 };
        struct flag f;
        known = str_has_prefix(arg, "--") && flag_read(argc, argv, &i, &f);
        if (!known)
            findings_refuse(findings, (struct place){ .name = NULL },
                            str_has_prefix(arg, "--") ? "unknown flag %s"
                                                      : "unexpected argument \"%s\": flags begin with --",
                            name);
        else if (!f.value)
            findings_refuse(findings, at, "expected %s, got nothing",
                            f.setting ? setting_kind_names[f.setting->kind] : "a value");
        else
            take_flag(c, &f, f.setting && (TAKE(given[f.setting - settings], true) || f.setting->flag_merges), at,
                      findings);
    }
}

/* --config and --config-dir are read first, because all other flags override the files. */
static void find_files(struct config *c, int argc, char *const *argv)
{
    for (int i = 1; i < argc; i++) {
        struct flag f;
        if (str_has_prefix(argv[i], "--") && flag_read(argc, argv, &i, &f) && f.setting && f.value &&
            (str_eq(f.setting->flag, "config") || str_eq(f.setting->flag, "config-dir")))
            (void)setting_set(f.setting, c, f.value, NULL);
    }
}

const char *config_flag_name(size_t i)
{
    for (size_t k = 0; k < settings_len; k++)
        if (settings[k].flag && i-- == 0)
            return settings[k].flag;
    return NULL;
}

bool config_has_flag(const char *name, bool *ret_takes_value)
{
    struct flag f;
    bool found = flag_find(name, strlen(name), &f);

    *ret_takes_value = found && !f.alone;
    return found;
}

static char *flag_normal_value(const struct flag *f)
{
    const char *start = f->value + strspn(f->value, " \t\n");
    size_t len = strlen(start);

    while (len > 0 && strchr(" \t\n", start[len - 1]))
        len--;
    AUTO(free) char *value = xstrndup(start, len);
    if (!f->setting || !f->setting->has_paths)
        return xstrdup(value);
    if (f->setting->kind == SETTING_STRING)
        return path_absolute(value);

    AUTO(strv_free) char **paths = strv_split(value, ',');
    AUTO(buf_done) struct buf list = BUF_TEXT;
    for (char **path = paths; *path; path++) {
        AUTO(free) char *absolute = path_absolute(*path + strspn(*path, " "));
        buf_printf(&list, "%s%s", path == paths ? "" : ",", absolute);
    }
    return buf_take(&list);
}

char **config_flags_normalize(char *const *argv)
{
    const int argc = (int)strv_len(argv);
    char **ret = strv_new();

    for (int at = 0; at < argc; at++) {
        const char *arg = argv[at];
        struct flag f;

        if (str_has_prefix(arg, "--") && flag_read(argc, argv, &at, &f) && f.value) {
            AUTO(free) char *value = flag_normal_value(&f);
            strv_pushf(&ret, "--%.*s=%s", (int)f.len, arg + 2, value);
        } else {
            strv_push(&ret, arg);
        }
    }
    return ret;
}

char *config_cert_dir(const struct config *c)
{
    return str_empty(c->cert_dir) ? xasprintf("%s/pki", c->root_dir) : xstrdup(c->cert_dir);
}

static int config_grace_compare(const void *a, const void *b)
{
    const struct config_grace *x = a, *y = b;
    return (x->priority > y->priority) - (x->priority < y->priority);
}

bool config_enforces(const struct config *c, const char *what)
{
    for (char **given = c->enforce_node_allocatable; given && *given; given++)
        if (str_eq(*given, what))
            return true;
    return false;
}

struct config_graces config_shutdown_graces(const struct config *c)
{
    const int64_t system_critical = 2000000000, critical_s = c->shutdown_critical_ms / 1000;
    const struct config_grace groups[] = { { 0, c->shutdown_grace_ms / 1000 - critical_s },
                                           { system_critical, critical_s } };
    const struct config_graces two = { (struct config_grace *)(uintptr_t)groups,
                                       c->shutdown_grace_ms ? ARRAY_LEN(groups) : 0 };
    const struct config_graces *from = c->shutdown_graces.len ? &c->shutdown_graces : &two;
    struct config_graces all = { xcalloc(from->len + 1, sizeof(*all.items)), from->len };
    memcpy(all.items, from->items, from->len * sizeof(*all.items));
    qsort(all.items, all.len, sizeof(*all.items), config_grace_compare);
    return all;
}

int64_t config_shutdown_seconds(const struct config *c)
{
    int64_t seconds = c->shutdown_grace_ms / 1000;

    for (size_t i = 0; i < c->shutdown_graces.len; i++)
        seconds += c->shutdown_graces.items[i].seconds;
    return seconds;
}

int64_t config_soft_grace_ms(const struct config *c, const char *signal)
{
    int64_t ms;

    for (size_t i = 0; i < c->eviction_soft_grace.len; i++)
        if (str_eq(c->eviction_soft_grace.items[i].key, signal))
            return duration_parse_ms(c->eviction_soft_grace.items[i].value, &ms) == 0 && ms >= 0 ? ms : -1;
    return -1;
}

static void merge_eviction_defaults(struct config *c)
{
    const struct setting *s = setting_by_path(DOC_KUBELET, "evictionHard");
    AUTO(config_done) struct config defaults = { 0 };

    config_init(&defaults);
    for (size_t i = 0; i < defaults.eviction_hard.len; i++) {
        const struct config_pair *p = &defaults.eviction_hard.items[i];
        size_t k = 0;
        while (k < c->eviction_hard.len && !str_eq(c->eviction_hard.items[k].key, p->key))
            k++;
        if (k == c->eviction_hard.len)
            (void)setting_add_pair(s, c, p->key, p->value, NULL);
    }
}

/* What is said about one frequency holds for both. */
static void follow_frequency(struct config *c, const struct findings *findings)
{
    const struct setting *update = setting_by_path(DOC_KUBELET, "nodeStatusUpdateFrequency");
    const struct setting *report = setting_by_path(DOC_KUBELET, "nodeStatusReportFrequency");

    if (findings->origins[update - settings].name && !findings->origins[report - settings].name)
        c->status_report_ms = c->status_update_ms;
}

/* Takes out what a kubelet passes over. */
static void drop_useless(struct config *c, struct findings *findings)
{
    unsigned char address[16];

    for (size_t i = 0; c->cluster_dns && c->cluster_dns[i];) {
        if (ip_parse(c->cluster_dns[i], address)) {
            i++;
            continue;
        }
        findings_warn_value(findings, c, &c->cluster_dns, "\"%s\" is ignored: it is not an IP address",
                            c->cluster_dns[i]);
        strv_remove(c->cluster_dns, i);
    }
    if (!str_empty(c->cloud_provider) && !str_eq(c->cloud_provider, "external")) {
        findings_warn_value(findings, c, &c->cloud_provider,
                            "\"%s\" is ignored: only \"external\" is supported, for a cloud controller manager",
                            c->cloud_provider);
        free(TAKE_PTR(c->cloud_provider));
    }
}

int config_parse_documents(struct config *c, const char *name, const char *text, size_t len,
                           const struct config_warn *warn, struct err *err)
{
    struct findings findings;

    findings_init(&findings);
    document_read(c, &(struct source){ .name = name }, text, len, &findings);
    return findings_end(&findings, warn, err);
}

int config_validate(const struct config *c, struct err *err)
{
    struct findings findings;

    findings_init(&findings);
    config_check(c, &findings);
    return findings_end(&findings, NULL, err);
}

int config_parse(struct config *c, int argc, char *const *argv, const struct config_warn *warn, struct err *err)
{
    struct findings findings;

    findings_init(&findings);
    find_files(c, argc, argv);
    if (!str_empty(c->config_file))
        config_take_file(c, CONFIG, c->config_file, &findings);
    if (!str_empty(c->config_dir))
        config_take_folder(c, c->config_dir, &findings);
    follow_frequency(c, &findings);
    take_flags(c, argc, argv, &findings);
    if (c->eviction_merge_defaults)
        merge_eviction_defaults(c);
    drop_useless(c, &findings);
    config_check(c, &findings);
    return findings_end(&findings, warn, err);
}
