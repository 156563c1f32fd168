# SPDX-License-Identifier: Apache-2.0
"""The objects of the four workloads. Their probes have the periods of the usual charts."""

import programs
from testkit.api import Object
from testkit.cluster import BUSYBOX, REGISTRY

WEB_REPLICAS, DATABASE_REPLICAS = 10, 3
MIGRATION_S = 6.3
LINK_PORT = 5001


def pod_spec(*containers: Object, init: tuple[Object, ...] = ()) -> Object:
    return {"tolerations": [{"operator": "Exists"}], "initContainers": list(init), "containers": list(containers)}


def template(name: str, spec: Object) -> Object:
    return {"metadata": {"labels": {"app": name}}, "spec": spec}


def web_container(registry: str = REGISTRY) -> Object:
    """The probes are those of "helm create"."""
    probe = {"httpGet": {"path": programs.WEB_PAGE, "port": "http"}}
    return {"name": "web", "image": f"{registry}/tomcat:1", "livenessProbe": probe, "readinessProbe": probe,
            "ports": [{"name": "http", "containerPort": programs.WEB_PORT}]}


def web_deployment() -> Object:
    """The benchmark adds the replicas."""
    return {"metadata": {"name": "web"}, "spec": {
        "replicas": 0, "selector": {"matchLabels": {"app": "web"}},
        "strategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}},
        "template": template("web", pod_spec(web_container()))}}


def web_service() -> Object:
    return {"metadata": {"name": "web"},
            "spec": {"selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": "http"}]}}


def database_set() -> Object:
    probe = {"exec": {"command": ["/bin/sh", "-c", "exec /bin/pg_isready -h 127.0.0.1"]}, "timeoutSeconds": 5,
             "failureThreshold": 6}
    container = {"name": "postgresql", "image": f"{REGISTRY}/postgresql:1",
                 "ports": [{"containerPort": programs.DATABASE_PORT}],
                 "readinessProbe": probe, "livenessProbe": probe | {"initialDelaySeconds": 30}}
    return {"metadata": {"name": "database"}, "spec": {
        "replicas": DATABASE_REPLICAS, "selector": {"matchLabels": {"app": "database"}},
        "template": template("database", pod_spec(container))}}


def mesh_pod() -> Object:
    """The containers and probes that Istio injects with native sidecars."""
    health = {"httpGet": {"path": programs.PROXY_HEALTH_PAGE, "port": programs.PROXY_HEALTH_PORT}, "timeoutSeconds": 3}
    init = {"name": "mesh-init", "image": f"{REGISTRY}/proxy:1", "command": ["/bin/nft", programs.REDIRECT],
            "securityContext": {"capabilities": {"add": ["NET_ADMIN"]}}}
    sidecar = {"name": "mesh-proxy", "image": f"{REGISTRY}/proxy:1", "restartPolicy": "Always",
               "startupProbe": health | {"periodSeconds": 1, "failureThreshold": 600},
               "readinessProbe": health | {"periodSeconds": 15, "failureThreshold": 4}}
    return {"metadata": {"name": "mesh"}, "spec": pod_spec(web_container(), init=(init, sidecar))}


def migrating_pod() -> Object:
    init = {"name": "migration", "image": BUSYBOX, "command": ["sleep", str(MIGRATION_S)]}
    return {"metadata": {"name": "migrating"}, "spec": pod_spec(web_container(f"127.0.0.1:{LINK_PORT}"), init=(init,))}


def image_pod(name: str) -> Object:
    """Makes the node pull an image."""
    container = {"name": "c", "image": f"{REGISTRY}/{name}:1", "command": ["/bin/sh", "-c", "sleep 1000"]}
    return {"metadata": {"name": f"pull-{name}"}, "spec": pod_spec(container) | {"terminationGracePeriodSeconds": 0}}
