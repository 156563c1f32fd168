/* SPDX-License-Identifier: Apache-2.0 */
#include "manifest/manifest.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"
#include "create.h"
#include "k8s/config_map.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod.h"
#include "k8s/runtime_class.h"
#include "k8s/secret.h"
#include "k8s/service.h"
#include "k8s/workload.h"

void manifest_done(struct manifest *m)
{
    for (size_t i = 0; i < m->len; i++)
        k8s_object_unref(m->objects[i]);
    free(m->objects);
    free(m->hashes);
    strv_free(m->faults);
    strv_free(m->notes);
    strv_free(m->left_out);
    *m = (struct manifest){ .objects = NULL };
}

/* ---- kinds ---- */

struct manifest_kind {
    const struct json_type *type; /* NULL: only a cluster can use it */
    bool has_namespace;
    bool is_past; /* an old version, which is read as today's */
};

/* Only a cluster can use the kinds without a type. */
static const struct known {
    const char *group, *kind;
    const struct json_type *type;
} known[] = {
    { "", "Pod", &k8s_pod_type },
    { "", "ConfigMap", &k8s_config_map_type },
    { "", "Secret", &k8s_secret_type },
    { "", "Service", &k8s_service_type },
    { "", "PersistentVolume", &k8s_persistent_volume_type },
    { "", "PersistentVolumeClaim", &k8s_persistent_volume_claim_type },
    { "", "ReplicationController", &k8s_replication_controller_type },
    { "apps", "Deployment", &k8s_deployment_type },
    { "apps", "ReplicaSet", &k8s_replica_set_type },
    { "apps", "StatefulSet", &k8s_stateful_set_type },
    { "apps", "DaemonSet", &k8s_daemon_set_type },
    { "batch", "Job", &k8s_job_type },
    { "batch", "CronJob", &k8s_cron_job_type },
    { "node.k8s.io", "RuntimeClass", &k8s_runtime_class_type },
    { "", "Namespace", NULL },
    { "", "ServiceAccount", NULL },
    { "", "LimitRange", NULL },
    { "", "ResourceQuota", NULL },
    { "", "Endpoints", NULL },
    { "", "Event", NULL },
    { "", "Node", NULL },
    { "", "PodTemplate", NULL },
    { "", "Binding", NULL },
    { "apps", "ControllerRevision", NULL },
    { "autoscaling", "HorizontalPodAutoscaler", NULL },
    { "policy", "PodDisruptionBudget", NULL },
    { "policy", "PodSecurityPolicy", NULL },
    { "extensions", "Ingress", NULL },
    { "extensions", "NetworkPolicy", NULL },
    { "extensions", "PodSecurityPolicy", NULL },
};

/* Groups and versions of today's objects until Kubernetes 1.16. */
static bool is_past(const char *group, const char *version)
{
    return str_eq(group, "extensions") || (str_has_prefix(version, "v1beta") || str_has_prefix(version, "v2alpha") ||
                                           str_has_prefix(version, "v1alpha") || str_has_prefix(version, "v2beta"));
}

static const struct known *known_find(const char *group, const char *kind)
{
    bool extensions = str_eq(group, "extensions");

    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (str_eq(known[i].kind, kind) &&
            (str_eq(known[i].group, group) || (extensions && str_eq(known[i].group, "apps"))))
            return &known[i];
    return NULL;
}

static const char *known_name(const void *user, size_t i)
{
    (void)user;
    return known[i].kind;
}

static char *no_match(const char *api_version, const char *kind)
{
    const char *near = str_nearest(kind, ARRAY_LEN(known), known_name, NULL);

    for (size_t i = 0; near && i < ARRAY_LEN(known); i++) {
        if (!str_eq(known[i].kind, near))
            continue;
        const char *group = known[i].group;
        return xasprintf("no matches for kind \"%s\" in version \"%s\": did you mean kind %s, apiVersion %s%sv1?", kind,
                         api_version, near, group, *group ? "/" : "");
    }
    return xasprintf("no matches for kind \"%s\" in version \"%s\"", kind, api_version);
}

/* NULL: found. Else the reason, in one sentence; caller owns. */
static char *find_kind(const char *api_version, const char *kind, struct manifest_kind *ret)
{
    const char *slash = strchr(api_version, '/');
    AUTO(free) char *group = xstrndup(api_version, slash ? (size_t)(slash - api_version) : 0);
    const char *version = slash ? slash + 1 : api_version;
    const struct known *found = known_find(group, kind);

    if (!found && !strchr(group, '.'))
        return no_match(api_version, kind);
    /* Other groups are full of kinds, and people define their own. */
    bool ours = found && found->type;
    *ret = (struct manifest_kind){
        .type = ours ? found->type : NULL,
        .has_namespace = ours && found->type != &k8s_runtime_class_type && found->type != &k8s_persistent_volume_type,
        .is_past = ours && is_past(group, version),
    };
    return ours && !ret->is_past && !str_eq(version, "v1") ? no_match(api_version, kind) : NULL;
}

/* ---- objects ---- */

struct document { /* or an item of a list */
    struct manifest *manifest;
    const char *file;
    const struct yaml_node *root;
    const char *api_version, *kind;
    char ***faults;
};

static const char *text_of(const struct yaml_node *map, const char *key)
{
    const struct yaml_node *node = yaml_get(map, key);

    return node && node->kind == YAML_STRING ? node->text : "";
}

/* A kubelet finds "kind" and "apiVersion" in any case. */
static const char *type_field(const struct document *d, const char *key)
{
    const bool any_case = d->manifest->for_static_pods && d->root->kind == YAML_MAP && !yaml_get(d->root, key);

    for (const struct yaml_node *n = any_case ? d->root->first : NULL; n; n = n->next)
        if (strcasecmp(n->key, key) == 0)
            return text_of(d->root, n->key);
    return text_of(d->root, key);
}

static void add_faults(const struct document *d, const char *name, const struct faults *faults, char ***lines)
{
    for (size_t i = 0; i < faults->len; i++) {
        const struct fault *f = &faults->items[i];
        strv_pushf(lines, "%s:%zu: %s%s%s%s: %s", d->file, yaml_nearest(d->root, f->path)->line, d->kind,
                   *name ? " \"" : "", name, *name ? "\"" : "", f->text);
    }
    if (faults->more)
        strv_pushf(lines, "%s:%zu: %s: and %zu more", d->file, d->root->line, d->kind, faults->more);
}

/* The index of the object with the same kind and name; m->len: none. */
static size_t find_object(const struct manifest *m, const struct k8s_object *object)
{
    const struct k8s_object_meta *meta = k8s_object_metadata(object);

    for (size_t i = 0; i < m->len; i++) {
        const struct k8s_object_meta *other = k8s_object_metadata(m->objects[i]);
        if (k8s_object_type(m->objects[i]) == k8s_object_type(object) && str_eq(other->name, meta->name) &&
            str_eq(other->namespace, meta->namespace))
            return i;
    }
    return m->len;
}

static void store_object(const struct document *d, struct k8s_object *object, struct faults *warnings)
{
    AUTO(buf_done) struct buf written = BUF_INIT(LIMIT_K8S_OBJECT_BYTES);
    struct manifest *m = d->manifest;
    size_t i = find_object(m, object);

    if (i < m->len) {
        faults_add(warnings, "metadata.name", "an earlier object has this name; the %s one is used",
                   m->for_static_pods ? "earlier" : "later");
        if (m->for_static_pods)
            return;
        k8s_object_unref(m->objects[i]);
    } else {
        m->len++;
        m->objects = xrealloc(m->objects, m->len * sizeof(*m->objects));
        m->hashes = xrealloc(m->hashes, m->len * sizeof(*m->hashes));
    }
    (void)yaml_write_json(d->root, &written); /* Only ignored fields can make it too large. */
    m->hashes[i] = str_hash(buf_str(&written), written.len);
    m->objects[i] = k8s_object_ref(object);
}

static void add_object(const struct document *d, const struct manifest_kind *kind)
{
    AUTO(faults_done) struct faults faults = { .items = NULL };
    AUTO(faults_done) struct faults warnings = { .items = NULL };
    struct manifest *m = d->manifest;
    const struct creation creation = {
        .type = kind->type,
        .has_namespace = kind->has_namespace,
        .is_old_version = kind->is_past,
        .is_static = m->for_static_pods,
        .faults = &faults,
        .warnings = &warnings,
    };
    AUTO(k8s_object_unref) struct k8s_object *object = object_create(d->root, &creation);
    const char *name = text_of(yaml_get(d->root, "metadata"), "name");

    if (object && !faults.len)
        store_object(d, object, &warnings);
    if (kind->is_past)
        strv_pushf(&m->notes, "%s:%zu: %s of %s is read as the current API version", d->file, d->root->line, d->kind,
                   d->api_version);
    add_faults(d, name, &faults, d->faults);
    add_faults(d, name, &warnings, &m->notes);
}

/* ---- documents ---- */

/* Recognizes files that often lie beside manifests, by one of their fields. NULL: unknown. */
static const char *other_file(const struct yaml_node *root, const char *kind)
{
    static const char kustomization[] =
        "this looks like a kustomization: \"kubectl kustomize DIR\" converts it to Kubernetes objects";
    static const struct {
        const char *field, *advice;
    } files[] = {
        { "services", "this looks like a docker-compose file: \"kompose convert\" converts it to Kubernetes objects" },
        { "resources", kustomization },
        { "appVersion", "this looks like a Helm chart: \"helm template NAME DIR\" converts it to Kubernetes objects" },
        { "replicaCount", "this looks like the values of a Helm chart: \"helm template NAME DIR\" converts "
                          "the chart to Kubernetes objects" },
    };

    for (size_t i = 0; i < ARRAY_LEN(files) && !*kind; i++)
        if (yaml_get(root, files[i].field))
            return files[i].advice;
    return str_eq(kind, "Kustomization") ? kustomization : NULL;
}

static void refuse_document(const struct document *d)
{
    const char *missing = *d->kind ? "apiVersion" : "kind";
    const char *advice = d->root->kind == YAML_MAP ? other_file(d->root, d->kind) : NULL;

    if (d->root->kind != YAML_MAP)
        strv_pushf(d->faults, "%s:%zu: this is not a Kubernetes object", d->file, d->root->line);
    else if (advice)
        strv_pushf(d->faults, "%s:%zu: %s", d->file, d->root->line, advice);
    else
        strv_pushf(d->faults, "%s:%zu: %s%s%s: Required value", d->file, d->root->line, d->kind, *d->kind ? ": " : "",
                   missing);
}

static bool is_list_document(const struct document *d)
{
    return str_has_suffix(d->kind, "List") && (yaml_get(d->root, "items") || str_eq(d->kind, "PodList"));
}

static bool is_empty_pod_list(const struct document *d)
{
    const struct yaml_node *items = yaml_get(d->root, "items");

    return is_list_document(d) && (str_eq(d->kind, "PodList") || str_eq(d->kind, "List")) && !(items && items->first);
}

static void add_document(const struct document *d);

/* The items of a PodList from a server have no kind. */
static void add_items(const struct document *list)
{
    const struct yaml_node *items = yaml_get(list->root, "items");
    AUTO(free) char *kind = xstrndup(list->kind, strlen(list->kind) - strlen("List"));

    if (items && items->kind != YAML_LIST && items->kind != YAML_NULL)
        strv_pushf(list->faults, "%s:%zu: %s: items: expected list", list->file, items->line, list->kind);
    for (const struct yaml_node *item = items && items->kind == YAML_LIST ? items->first : NULL; item;
         item = item->next) {
        struct document d = *list;
        d.root = item;
        d.kind = str_or(text_of(item, "kind"), kind);
        d.api_version = str_or(text_of(item, "apiVersion"), *kind ? list->api_version : "");
        add_document(&d);
    }
}

static void add_document(const struct document *d)
{
    struct manifest_kind kind = { .type = NULL };

    if (d->root->kind != YAML_MAP || !*d->kind || !*d->api_version || str_eq(d->kind, "Kustomization")) {
        refuse_document(d);
        return;
    }
    if (is_list_document(d)) {
        add_items(d);
        return;
    }
    AUTO(free) char *why_not = find_kind(d->api_version, d->kind, &kind);
    if (why_not)
        strv_pushf(d->faults, "%s:%zu: %s", d->file, d->root->line, why_not);
    else if (d->manifest->for_static_pods && kind.type != &k8s_pod_type)
        strv_pushf(&d->manifest->notes, "%s:%zu: %s is ignored: only pods are read here", d->file, d->root->line,
                   d->kind);
    else if (kind.type)
        add_object(d, &kind);
    else
        strv_pushf(&d->manifest->left_out, "%s %s", d->kind,
                   str_or(text_of(yaml_get(d->root, "metadata"), "name"), "(no name)"));
}

int manifest_parse(struct manifest *m, const char *name, const char *text, size_t len, struct err *err)
{
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new(name, text, len);
    AUTO(strv_free) char **skipped = NULL;
    size_t faults = strv_len(m->faults), objects = m->len;
    struct err why = ERR_INIT;
    bool empty_list = false;
    int r = 0;

    yaml_reader_like_kubectl(reader);
    for (size_t documents = 0; r != YAML_END && documents <= LIMIT_MANIFEST_DOCUMENTS; documents++) {
        const bool optional = m->for_static_pods && m->len > objects; /* A kubelet reads only the first document. */
        struct document d = { .manifest = m, .file = name, .faults = optional ? &skipped : &m->faults };
        r = documents < LIMIT_MANIFEST_DOCUMENTS ? yaml_next_tree(reader, &d.root, &why)
                                                 : err_set(&why, -E2BIG, "%s: too many documents", name);
        if (r < 0)
            strv_push(d.faults, why.msg);
        if (r != 0 || d.root->kind == YAML_NULL)
            continue;
        d.kind = type_field(&d, "kind");
        d.api_version = type_field(&d, "apiVersion");
        empty_list = empty_list || is_empty_pod_list(&d);
        add_document(&d);
    }
    for (char **line = skipped; line && *line; line++) {
        strv_push(&m->notes, *line);
        m->is_partial = true;
    }
    if (strv_len(m->faults) > faults)
        return err_set(err, -EINVAL, "%s", m->faults[faults]);
    if (m->len == objects && !empty_list)
        return err_set(err, -EINVAL, "%s: the manifest contains no %s", name, m->for_static_pods ? "pods" : "objects");
    return 0;
}

/* ---- files ---- */

static int load_file(struct manifest *m, const char *path, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_MANIFEST_BYTES);
    bool standard = str_eq(path, "-");

    if (file_read(AT_FDCWD, standard ? "/dev/stdin" : path, &text, err) < 0)
        return err->code;
    (void)manifest_parse(m, standard ? "standard input" : path, buf_str(&text), text.len, NULL);
    return 0;
}

static int note_manifest(int dirfd, const char *name, void *user)
{
    (void)dirfd;
    if (str_has_suffix(name, ".yaml") || str_has_suffix(name, ".yml") || str_has_suffix(name, ".json"))
        strv_push(user, name);
    return 0;
}

int manifest_load(struct manifest *m, const char *path, struct err *err)
{
    AUTO(strv_free) char **names = strv_new();
    struct stat st;

    if (str_eq(path, "-") || stat(path, &st) < 0 || !S_ISDIR(st.st_mode))
        return load_file(m, path, err);
    if (path_each(path, note_manifest, &names, err) < 0)
        return err->code;
    strv_sort(names);
    for (char **name = names; *name; name++) {
        AUTO(free) char *file = xasprintf("%s/%s", path, *name);
        if (load_file(m, file, err) < 0)
            return err->code;
    }
    return *names ? 0 : err_set(err, -ENOENT, "%s: there is no *.yaml, *.yml or *.json in this directory", path);
}
