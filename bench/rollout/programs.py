# SPDX-License-Identifier: Apache-2.0
"""Builds images of real servers from Debian's packages, and times each server's start without any node."""

import contextlib
import dataclasses
import http.client
import os
import pathlib
import re
import shutil
import signal
import statistics
import subprocess
import time
from collections.abc import Callable, Iterable

from mkimage import Blobs, Image, Layer, Registry, compress, digest
from testkit.cluster import REGISTRY
from testkit.system import HarnessError, run, wait_for

WEB_PORT, PROXY_PORT, PROXY_HEALTH_PORT, DATABASE_PORT = 8080, 15006, 15021, 5432
WEB_PAGE = "/examples/servlets/servlet/HelloWorldExample"
PROXY_HEALTH_PAGE = "/healthz/ready"
NOBODY = 65534
START_SAMPLES = 5

TOMCAT_PACKAGES = ("tomcat10", "tomcat10-common", "tomcat10-examples", "libtomcat10-java",
                   "libeclipse-jdt-core-java")
NGINX_CONFIGURATION = f"""daemon off; pid /tmp/pid; events {{}}
http {{ access_log off;
  server {{ listen {PROXY_PORT}; location / {{ proxy_pass http://127.0.0.1:{WEB_PORT}; }} }}
  server {{ listen {PROXY_HEALTH_PORT}; location {PROXY_HEALTH_PAGE} {{ return 200; }} }} }}"""
REDIRECT = ("add table ip mesh; add chain ip mesh inbound { type nat hook prerouting priority -100; }; "
            f"add rule ip mesh inbound tcp dport 80 redirect to {PROXY_PORT}")


@dataclasses.dataclass
class Program:
    name: str
    root: pathlib.Path
    command: list[str]
    is_up: Callable[[], bool]
    user: int = 0
    image_bytes: int = 0


def unpack_packages(root: pathlib.Path, packages: Iterable[str]) -> None:
    """The packages are only unpacked, because their installation would start services."""
    subprocess.run(["apt-get", "-qq", "-o", "APT::Sandbox::User=root", "download", *packages], cwd=root, check=True)
    for archive in root.glob("*.deb"):
        run("dpkg-deb", "-x", archive, root)
        archive.unlink()


def copy_from_machine(root: pathlib.Path, path: pathlib.Path) -> None:
    target = root / path.relative_to("/")
    target.parent.mkdir(parents=True, exist_ok=True)
    if not target.exists():
        shutil.copy(path, target)


def copy_libraries(root: pathlib.Path, program: pathlib.Path) -> None:
    for library in re.findall(r"(/\S+) \(0x", run("ldd", program)):
        copy_from_machine(root, pathlib.Path(os.path.normpath(library)))


def installed_program(name: str) -> pathlib.Path:
    path = shutil.which(name)
    if not path:
        raise HarnessError(f"{name} is not installed")
    return pathlib.Path(path).resolve()


def create_root(work: pathlib.Path, name: str) -> pathlib.Path:
    root = work / name
    for directory in "bin", "dev", "etc", "proc", "tmp":
        (root / directory).mkdir(parents=True)
    (root / "tmp").chmod(0o1777)
    shutil.copy(installed_program("busybox"), root / "bin/sh")
    (root / "etc/passwd").write_text(f"root:x:0:0::/:\nnobody:x:{NOBODY}:{NOBODY}::/:\n")
    (root / "etc/group").write_text(f"nogroup:x:{NOBODY}:\n")
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
    (root / "etc/nsswitch.conf").write_text("hosts: files\n")
    return root


def serves_page(address: str, port: int, page: str, timeout_s: float = 2) -> bool:
    try:
        with contextlib.closing(http.client.HTTPConnection(address, port, timeout=timeout_s)) as connection:
            connection.request("GET", page)
            response = connection.getresponse()
            response.read()
            return response.status == 200
    except (OSError, http.client.HTTPException):
        return False


def tomcat(work: pathlib.Path) -> Program:
    """Tomcat with its example application."""
    root, java = create_root(work, "tomcat"), installed_program("java")
    home = java.parents[1]
    unpack_packages(root, TOMCAT_PACKAGES)
    copy_from_machine(root, java)
    for pattern in ("lib/modules", "lib/*.so", "lib/*.cfg", "lib/tzdb.dat", "lib/server/libjvm.so",
                    "lib/server/classes.jsa", "conf/**/*.*"):
        for path in filter(os.path.isfile, home.glob(pattern)):
            copy_from_machine(root, path)
    copy_libraries(root, java)
    copy_libraries(root, home / "lib/server/libjvm.so")

    catalina = root / "usr/share/tomcat10"
    (catalina / "etc").rename(catalina / "conf")
    (catalina / "webapps").mkdir()
    (root / "usr/share/tomcat10-examples/examples").rename(catalina / "webapps/examples")
    (catalina / "webapps/examples/META-INF/context.xml").unlink()  # It admits only clients on loopback.
    command = [str(java), "-Dcatalina.home=/usr/share/tomcat10",
               "-cp", "/usr/share/tomcat10/bin/bootstrap.jar:/usr/share/tomcat10/bin/tomcat-juli.jar",
               "org.apache.catalina.startup.Bootstrap"]
    return Program("tomcat", root, command, lambda: serves_page("127.0.0.1", WEB_PORT, WEB_PAGE))


def postgresql(work: pathlib.Path) -> Program:
    """As in the usual images, the entry point creates a database first."""
    root = create_root(work, "postgresql")
    match = re.search(r"postgresql-(\d+)$", run("apt-cache", "depends", "--important", "postgresql"), re.MULTILINE)
    if not match:
        raise HarnessError("apt knows no package postgresql")
    unpack_packages(root, (f"postgresql-{match[1]}", f"postgresql-client-{match[1]}"))
    programs = pathlib.Path(f"/usr/lib/postgresql/{match[1]}/bin")
    for name in "postgres", "initdb", "pg_isready":
        copy_libraries(root, root / programs.relative_to("/") / name)
    (root / "bin/pg_isready").symlink_to(programs / "pg_isready")
    shutil.copytree("/usr/share/zoneinfo", root / "usr/share/zoneinfo", symlinks=True)

    def accepts_connections() -> bool:
        """pg_isready would take processor time from the server, so it runs only once the server has its pid file."""
        with contextlib.suppress(FileNotFoundError):
            return "ready" in (root / "tmp/data/postmaster.pid").read_text()
        return False

    script = f"{programs}/initdb -A trust -D /tmp/data && exec {programs}/postgres -D /tmp/data -h '*' -k /tmp"
    return Program("postgresql", root, ["/bin/sh", "-c", script], accepts_connections, user=NOBODY)


def proxy(work: pathlib.Path) -> Program:
    """nginx stands in for Envoy. The image also has nft, for the init container."""
    root, nft = create_root(work, "proxy"), installed_program("nft")
    unpack_packages(root, ("nginx",))
    copy_libraries(root, root / "usr/sbin/nginx")
    shutil.copy(nft, root / "bin/nft")
    copy_libraries(root, nft)
    (root / "var/lib/nginx").mkdir(parents=True, exist_ok=True)
    (root / "etc/nginx.conf").write_text(NGINX_CONFIGURATION)
    command = ["/usr/sbin/nginx", "-e", "stderr", "-c", "/etc/nginx.conf"]
    return Program("proxy", root, command, lambda: serves_page("127.0.0.1", PROXY_HEALTH_PORT, PROXY_HEALTH_PAGE))


def pack_image(program: Program, **more_configuration: str) -> Image:
    archive = subprocess.run(["tar", "-C", program.root, "-c", "."], check=True, stdout=subprocess.PIPE).stdout
    compressed = compress(archive, "gzip")
    program.image_bytes = len(compressed)
    configuration = {"Entrypoint": program.command, "User": str(program.user), "Env": ["PATH=/bin"]}
    return Image([Layer().bytes(compressed, digest(archive))], configuration | more_configuration)


def push_image(name: str, image: Image) -> None:
    blobs = Blobs()
    Registry(REGISTRY).push(blobs, image.build(blobs), name, "1")


def in_root(program: Program, command: list[str], *namespaces: str) -> list[str]:
    script = 'mount --rbind /dev "$0/dev" && mount -t proc proc "$0/proc" && exec "$@"'
    return ["unshare", "--mount", *namespaces, "sh", "-c", script, str(program.root),
            "chroot", f"--userspec={program.user}:{program.user}", str(program.root), *command]


def time_one_start(program: Program) -> float:
    shutil.rmtree(program.root / "tmp/data", ignore_errors=True)
    began = time.monotonic()
    with subprocess.Popen(in_root(program, program.command, "--ipc", "--pid", "--fork"), stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL, env={"PATH": os.environ["PATH"]},
                          start_new_session=True) as process:
        try:
            wait_for(program.is_up, f"{program.name} without a node", pause_s=0.005)
            return time.monotonic() - began
        finally:
            os.killpg(process.pid, signal.SIGKILL)
            time.sleep(0.2)  # The kernel closes its port.


def time_start(program: Program) -> float:
    """Returns the median time until the program is up, in the caller's network namespace."""
    return statistics.median(time_one_start(program) for _ in range(START_SAMPLES))


def time_redirect(program: Program) -> float:
    began = time.monotonic()
    run(*in_root(program, ["/bin/nft", REDIRECT], "--net"))
    return time.monotonic() - began
