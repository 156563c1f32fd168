/* SPDX-License-Identifier: Apache-2.0 */
#include "play.h"

#include "fact.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod.h"
#include "manifest/manifest.h"

#define POD   "kind: Pod\napiVersion: v1\nmetadata: {name: db, labels: {app: db}}\n"
#define IMAGE "containers: [{name: c, image: c, ports: [{containerPort: 5432}]}]"

static struct manifest manifest;
static struct play_pods pods;

static bool is_free(void *user, const struct k8s_container_port *port)
{
    return port->host_port != *(const int *)user;
}

static void make_pods(const char *text, int taken_port)
{
    const struct play_pods_opts opts = { .node_name = "here", .claims_dir = "/claims" };
    struct err err = ERR_INIT;
    pods.services.take_port = is_free;
    pods.services.take_port_user = &taken_port;
    if (manifest_parse(&manifest, "x.yaml", text, strlen(text), &err) < 0 ||
        play_pods_create(&pods, &manifest, &opts, &err) < 0)
        fail_msg("%s", err.msg);
}

static void forget(void)
{
    play_pods_done(&pods);
    manifest_done(&manifest);
}
EACH_FACT(NULL, forget);

/* ---- claims ---- */

#define VOLUME(name, size, source)                                              \
    "---\nkind: PersistentVolume\napiVersion: v1\nmetadata: {name: " name "}\n" \
    "spec: {capacity: {storage: " size "}, accessModes: [ReadWriteOnce], " source "}\n"
#define LOCAL(path) "local: {path: " path "}, nodeAffinity: {required: {nodeSelectorTerms: [{}]}}"
#define CLAIM(spec)                                                                                  \
    "---\nkind: PersistentVolumeClaim\napiVersion: v1\nmetadata: {name: data}\n"                     \
    "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}" spec "}\n---\n" POD \
    "spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}], " IMAGE "}\n"

FACT(a_claim_is_bound_to_the_fitting_volume_of_the_files)
{
    static const struct {
        const char *text, *path;
    } rows[] = {
        { CLAIM(""), "/claims/default/data" },
        { VOLUME("a", "1Gi", "hostPath: {path: /small}") CLAIM(""), "/claims/default/data" },
        { VOLUME("a", "9Gi", "hostPath: {path: /big}") VOLUME("b", "3Gi", LOCAL("/fits")) CLAIM(""), "/fits" },
        { VOLUME("a", "9Gi", "hostPath: {path: /big}") VOLUME("b", "3Gi", LOCAL("/fits")) CLAIM(", volumeName: a"),
          "/big" },
        { VOLUME("a", "1Gi", "hostPath: {path: /mine}, claimRef: {name: data, namespace: default}") CLAIM(""),
          "/mine" },
        { VOLUME("a", "9Gi", "hostPath: {path: /slow}, storageClassName: slow") CLAIM(""), "/claims/default/data" },
        { VOLUME("a", "9Gi", "nfs: {path: /x, server: far}") CLAIM(""), "/claims/default/data" },
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        make_pods(rows[i].text, 0);
        assert_int_equal(pods.claims.len, 1);
        const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(pods.claims.volumes[0], k8s_persistent_volume);
        assert_string_equal(pv->spec.local ? pv->spec.local->path : pv->spec.host_path->path, rows[i].path);
        assert_string_equal(pv->spec.claim_ref->name, "data");
        /* a volume of the user is never removed as a claim's folder */
        assert_int_equal(strv_len(pods.claims.directories), str_has_prefix(rows[i].path, "/claims"));
        forget();
    }
}

/* ---- services ---- */

FACT(node_ports_and_load_balancers_become_ports_of_this_machine)
{
    static const struct {
        const char *service;
        int host_port;
        const char *note;
    } rows[] = {
        { "ports: [{port: 80}]", 0, NULL },
        { "type: NodePort, ports: [{port: 80, targetPort: 5432, nodePort: 30123}]", 30123, NULL },
        { "type: NodePort, ports: [{port: 80, targetPort: 5432}]", 30000, NULL },
        { "type: LoadBalancer, ports: [{port: 80, targetPort: 5432, nodePort: 30123}]", 80, NULL },
        { "type: LoadBalancer, ports: [{port: 443, targetPort: 5432}]", 0,
          "s: port 443 of this machine is in use, so this Service has no host port" },
        { "ports: [{port: 80}], selector: {app: bd, tier: back}", 0,
          "s: this Service has no endpoints: no pod here has app=bd and the other labels that it selects" },
        { "ports: [{port: 80}], externalIPs: [192.0.2.1]", 0, "s: externalIPs and loadBalancerIP need a cluster" },
        { "ports: [{port: 80}], sessionAffinity: ClientIP, sessionAffinityConfig: {clientIP: {timeoutSeconds: 60}}", 0,
          "s: sessionAffinityConfig is ignored: a client stays with its pod" },
        { "type: ExternalName, externalName: far.example", 0,
          "s: this name does not resolve: ExternalName needs a cluster's DNS; it is far.example" },
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        AUTO(buf_done) struct buf text = BUF_INIT(4096);
        buf_printf(&text,
                   POD "spec: {" IMAGE "}\n---\nkind: Service\napiVersion: v1\nmetadata: {name: s}\n"
                       "spec: {%s%s}\n",
                   strstr(rows[i].service, "selector") ? "" : "selector: {app: db}, ", rows[i].service);
        make_pods(buf_str(&text), 443);
        const struct k8s_container *c = &K8S_OBJECT_AS(pods.items[0], k8s_pod)->spec.containers.items[0];
        assert_int_equal(c->ports.len, 1);
        assert_int_equal(c->ports.items[0].container_port, 5432);
        assert_int_equal(c->ports.items[0].host_port, rows[i].host_port);
        assert_int_equal(strv_len(pods.services.notes), rows[i].note != NULL);
        if (rows[i].note)
            assert_string_equal(pods.services.notes[0], rows[i].note);
        forget();
    }
}

/* ---- workloads ---- */

#define SET(kind, name, more)                                                                                    \
    "---\nkind: " kind "\napiVersion: apps/v1\nmetadata: {name: " name more "}\nspec: {selector: {matchLabels: " \
    "{a: b}}, template: {metadata: {labels: {a: b}}, spec: {" IMAGE "}}}\n"
#define OWNED(kind, name) ", ownerReferences: [{apiVersion: apps/v1, kind: " kind ", name: " name ", uid: u}]"
#define HOOK(when)        ", annotations: {helm.sh/hook: '" when "'}"

FACT(created_objects_and_later_helm_hooks_are_not_played)
{
    make_pods(SET("Deployment", "web", "") SET("ReplicaSet", "web-1", OWNED("Deployment", "web"))
                  SET("ReplicaSet", "alone", OWNED("Deployment", "elsewhere")) SET("Deployment", "test", HOOK("test"))
                      SET("Deployment", "end", HOOK("pre-delete,post-delete"))
                          SET("Deployment", "first", HOOK("pre-upgrade, pre-install")),
              0);
    assert_int_equal(pods.len, 3);
    assert_string_equal(k8s_object_metadata(pods.items[1])->name, "alone");
    assert_string_equal(k8s_object_metadata(pods.items[2])->name, "first");
    assert_string_equal(pods.notes[0], "web-1: skipped: Deployment web is in these files, too, and creates it");
    assert_string_equal(pods.notes[2], "end: skipped: it is a Helm hook for pre-delete,post-delete");
}

static const char *names_at(const struct k8s_pod *pod, size_t alias, size_t name)
{
    return pod->spec.host_aliases.items[alias].hostnames.items[name];
}

FACT(pods_of_a_stateful_set_find_each_other_by_name)
{
    make_pods("kind: StatefulSet\napiVersion: apps/v1\nmetadata: {name: db}\nspec: {serviceName: peers, selector: "
              "{matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {" IMAGE "}}}\n---\n" POD
              "spec: {" IMAGE "}\n",
              0);
    const struct k8s_pod *own = K8S_OBJECT_AS(pods.items[1], k8s_pod), *other = K8S_OBJECT_AS(pods.items[0], k8s_pod);
    assert_null(own->spec.host_aliases.items[1].ip); /* its own, not known yet */
    assert_string_equal(names_at(own, 1, 0), "db-0.peers");
    assert_string_equal(names_at(other, 0, 0), "db-0");
    assert_string_equal(names_at(other, 0, 1), "db-0.peers");
    assert_non_null(other->spec.host_aliases.items[0].ip);
}
