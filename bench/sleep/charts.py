# SPDX-License-Identifier: Apache-2.0
"""Five applications of Debian 12, with the probes, exporters and requests of their Helm charts, and their clients."""

import os
import pathlib
import socket
import struct
import subprocess
from collections.abc import Callable
from typing import NamedTuple

from testkit.api import Object
from testkit.cluster import REGISTRY
from testkit.sleep import connect
from testkit.system import HarnessError

IMAGE_NAME = "charts"
PATH = "PATH=/usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin:/sbin:/bin"
PACKAGES = ("postgresql-15 mariadb-server redis-server nginx gunicorn python3-flask prometheus "
            "prometheus-postgres-exporter prometheus-redis-exporter prometheus-mysqld-exporter "
            "prometheus-nginx-exporter")
UNUSED_FILES = "var/lib/mysql/* var/lib/postgresql/* usr/lib/postgresql/*/lib/bitcode usr/lib/*/libLLVM*"
REQUESTS = {"cpu": "100m", "memory": "128Mi"}  # the smallest preset of Bitnami's charts

POSTGRES = """chown postgres /data
[ -e /data/pg ] || setpriv --reuid postgres initdb -N -A trust -D /data/pg
echo host all all all trust >>/data/pg/pg_hba.conf
exec setpriv --reuid postgres postgres -D /data/pg -h '*' -k /tmp"""
MARIADB = """mkdir -p /run/mysqld; chown mysql /data /run/mysqld
[ -e /data/mysql ] || mariadb-install-db --user=mysql --datadir=/data --skip-test-db --innodb-log-file-size=8M
exec mariadbd --user=mysql --datadir=/data --bind-address=0.0.0.0 --skip-grant-tables --skip-name-resolve \
  --innodb-log-file-size=8M"""
REDIS = "exec redis-server --dir /data --protected-mode no"
NGINX = """echo 'daemon off; pid /tmp/pid; error_log stderr; events {} http { access_log off; server { listen 8080;
  location /status { stub_status; } location / { return 200 ok; } } }' >/tmp/nginx.conf
exec nginx -c /tmp/nginx.conf"""
FLASK = """cat >/tmp/app.py <<END
import flask
app = flask.Flask("app")
app.add_url_rule("/", "page", lambda: flask.render_template_string("{{ 6 * 7 }}"))
app.add_url_rule("/healthz", "health", lambda: "ok")
app.add_url_rule("/metrics", "metrics", lambda: flask.Response("app_up 1\\n", content_type="text/plain; version=0.0.4"))
END
exec gunicorn --chdir /tmp -b :8080 app:app"""


def build_archive(path: pathlib.Path) -> None:
    """Installs the packages from this machine's package sources into a tar archive, unless that exists."""
    if path.exists():
        return
    apt = pathlib.Path("/etc/apt")
    sources = [each for each in (apt / "sources.list.d/debian.sources", apt / "sources.list") if each.exists()]
    path.parent.mkdir(parents=True, exist_ok=True)
    subprocess.run(["unshare", "--mount", "--propagation", "private", "mmdebstrap", "--quiet", "--variant=essential",
                    f"--include={PACKAGES}", "--dpkgopt=force-unsafe-io", "--format=tar",
                    f'--customize-hook=cd "$1" && rm -rf {UNUSED_FILES}', "bookworm", f"{path}.part", *sources[:1]],
                   check=True)
    os.rename(f"{path}.part", path)


# ---- Clients. Each sends one request on a new connection. A database adds one to its counter, and returns that. ----

def receive(connection: socket.socket, size: int) -> bytes:
    data = b""
    while len(data) < size:
        if not (more := connection.recv(size - len(data))):
            raise HarnessError("the server has closed the connection")
        data += more
    return data


def visit_web(address: str) -> int:
    with connect(address, port=8080) as connection, connection.makefile("rb") as response:
        connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
        if b" 200 " not in (text := response.read()):
            raise HarnessError(f"the response is {text[:80]!r}")
    return 0


def visit_redis(address: str) -> int:
    with connect(address, port=6379) as connection:
        connection.sendall(b"INCR visits\r\n")
        if not (reply := connection.recv(200)).startswith(b":"):
            raise HarnessError(f"the reply is {reply!r}")
        return int(reply[1:])


def visit_postgres(address: str) -> int:
    def read_until_ready() -> bytes:
        row = b""
        while True:
            kind, size = struct.unpack(">cI", receive(connection, 5))
            body = receive(connection, size - 4)
            if kind == b"E":
                raise HarnessError(f"the error is {body!r}")
            if kind == b"D":
                row = body[6:]
            if kind == b"Z":
                return row

    startup = struct.pack(">HH", 3, 0) + b"user\0postgres\0\0"
    query = b"create table if not exists visits (n int); insert into visits values (1); select count(*) from visits\0"
    with connect(address, port=5432) as connection:
        connection.sendall(struct.pack(">I", len(startup) + 4) + startup)
        read_until_ready()
        connection.sendall(b"Q" + struct.pack(">I", len(query) + 4) + query)
        return int(read_until_ready())


def visit_mariadb(address: str) -> int:
    def read_packet() -> bytes:
        packet = receive(connection, int.from_bytes(receive(connection, 4)[:3], "little"))
        if packet[0] == 0xff:
            raise HarnessError(f"the error is {packet[3:]!r}")
        return packet

    def call(sequence: int, packet: bytes) -> bytes:
        connection.sendall(len(packet).to_bytes(3, "little") + bytes([sequence]) + packet)
        return read_packet()

    protocol_41_with_secure_connection = 0x8201
    with connect(address, port=3306) as connection:
        read_packet()
        call(1, struct.pack("<IIB23x", protocol_41_with_secure_connection, 1 << 24, 8) + b"root\0\0")
        call(0, b"\3create table if not exists mysql.visits (n int)")
        call(0, b"\3insert into mysql.visits values (1)")
        call(0, b"\3select count(*) from mysql.visits")
        _column, _end, row, _end = (read_packet() for _ in range(4))
        connection.sendall(b"\1\0\0\0\1")
        return int(row[1:])


# ---- Pods ----

class Chart(NamedTuple):
    script: str
    port: int
    probe: Object
    visit: Callable[[str], int]
    metrics_port: int
    exporter: str = ""


def command_probe(script: str, period_s: int) -> Object:
    return {"exec": {"command": ["bash", "-c", script]}, "periodSeconds": period_s}


def http_probe(port: int, path: str) -> Object:
    return {"httpGet": {"port": port, "path": path}, "periodSeconds": 10}


CHARTS = {
    "postgres": Chart(POSTGRES, 5432, command_probe("exec pg_isready -U postgres -h 127.0.0.1", 10), visit_postgres,
                      9187, "DATA_SOURCE_NAME='postgresql://postgres@127.0.0.1/postgres?sslmode=disable' "
                      "exec prometheus-postgres-exporter"),
    "redis": Chart(REDIS, 6379, command_probe('[ "$(redis-cli ping)" = PONG ]', 5), visit_redis, 9121,
                   "exec prometheus-redis-exporter"),
    "mariadb": Chart(MARIADB, 3306, command_probe("exec mariadb-admin -h 127.0.0.1 status", 10), visit_mariadb, 9104,
                     "DATA_SOURCE_NAME='root@(127.0.0.1:3306)/' exec prometheus-mysqld-exporter"),
    "nginx": Chart(NGINX, 8080, http_probe(8080, "/"), visit_web, 9113,
                   "exec prometheus-nginx-exporter -nginx.scrape-uri http://127.0.0.1:8080/status -nginx.retries 50"),
    "flask": Chart(FLASK, 8080, http_probe(8080, "/healthz"), visit_web, 8080),
}


def container(name: str, script: str, port_name: str, port: int, probe: Object) -> Object:
    patient = {**probe, "timeoutSeconds": 5, "failureThreshold": 6}
    return {"name": name, "image": f"{REGISTRY}/{IMAGE_NAME}:1", "command": ["bash", "-ec", script],
            "ports": [{"name": port_name, "containerPort": port}],
            "resources": {"requests": REQUESTS, "limits": {"memory": "384Mi"}},
            "readinessProbe": patient, "livenessProbe": {**patient, "initialDelaySeconds": 120}}


def manifest(name: str, chart: Chart, node: str, data: pathlib.Path, sleep_after_s: int) -> Object:
    """The scheduler places the pod on that node. Its data outlive it."""
    containers = [{**container("main", chart.script, "main", chart.port, chart.probe),
                   "volumeMounts": [{"name": "data", "mountPath": "/data"}]}]
    if chart.exporter:
        containers.append(container("metrics", chart.exporter, "metrics", chart.metrics_port,
                                    http_probe(chart.metrics_port, "/")))
    annotations = {"oarsman.dev/sleep-after": f"{sleep_after_s}s", "prometheus.io/scrape": "true",
                   "prometheus.io/port": str(chart.metrics_port)}
    directory = {"path": str(data / name), "type": "DirectoryOrCreate"}
    return {"metadata": {"name": name, "annotations": annotations},
            "spec": {"nodeSelector": {"kubernetes.io/hostname": node}, "tolerations": [{"operator": "Exists"}],
                     "automountServiceAccountToken": False, "containers": containers,
                     "volumes": [{"name": "data", "hostPath": directory}]}}
