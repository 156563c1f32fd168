# SPDX-License-Identifier: Apache-2.0
"""Builds images of five real servers from this machine's programs. Each one listens on PORT."""

import os
import pathlib
import shutil
import subprocess
import tempfile

from mkimage import Blobs, Image, Layer, Registry
from testkit.cluster import REGISTRY
from testkit.system import HarnessError, run

PORT = 8080
NGINX = f"""daemon off; pid /tmp/pid; events {{}}
http {{ access_log off; server {{ listen {PORT}; root /www; }} }}"""
JAVA = f"""public class Server {{ public static void main(String[] arguments) throws Exception {{
  var server = com.sun.net.httpserver.HttpServer.create(new java.net.InetSocketAddress({PORT}), 0);
  server.createContext("/", x -> {{ x.sendResponseHeaders(200, 1); x.getResponseBody().write(10); x.close(); }});
  server.start(); }} }}"""


def program(name: str) -> pathlib.Path:
    if not (path := shutil.which(name)):
        raise HarnessError(f"{name} is not installed")
    return pathlib.Path(path).resolve()


def nginx(layer: Layer, work: pathlib.Path) -> list[str]:
    """The package is only unpacked, because its installation would start a service."""
    subprocess.run(["apt-get", "-qq", "-o", "APT::Sandbox::User=root", "download", "nginx"], cwd=work, check=True)
    run("dpkg-deb", "-x", next(work.glob("*.deb")), work)
    layer.program(str(work / "usr/sbin/nginx"), "nginx").file("nginx.conf", NGINX).dir("var/lib/nginx")
    return ["/nginx", "-e", "stderr", "-c", "/nginx.conf"]


def redis(layer: Layer, _: pathlib.Path) -> list[str]:
    layer.program(str(program("redis-check-rdb")), "redis-server")
    return ["/redis-server", "--port", str(PORT), "--protected-mode", "no", "--save", ""]


def python(layer: Layer, _: pathlib.Path) -> list[str]:
    """The library has only its compiled files, because a layer loses the times that tie them to their sources."""
    library = pathlib.Path(run("/usr/bin/python3", "-c", "import os; print(os.__file__)")).parent
    layer.program("/usr/bin/python3")
    for path in library.rglob("__pycache__/*.pyc"):
        if ".opt-" not in path.name:
            layer.file(f"{path.parents[1]}/{path.name.split('.')[0]}.pyc"[1:], path.read_bytes())
    for path in library.glob("lib-dynload/*.so"):
        layer.program(str(path))
    return ["/usr/bin/python3", "-m", "http.server", "-d", "/www", str(PORT)]


def node(layer: Layer, _: pathlib.Path) -> list[str]:
    layer.program(str(program("node")), "node")
    for module in ("acorn", "acorn-walk", "cjs-module-lexer", "minimatch", "undici"):  # Debian's build loads these.
        for path in pathlib.Path("/usr/share/nodejs", module).rglob("*.js"):
            layer.file(str(path)[1:], path.read_bytes())
    return ["/node", "-e", f"require('http').createServer((request, response) => response.end('ok')).listen({PORT})"]


def java(layer: Layer, work: pathlib.Path) -> list[str]:
    home = program("javac").parents[1]
    (work / "Server.java").write_text(JAVA)
    run(home / "bin/javac", work / "Server.java")
    layer.file("Server.class", (work / "Server.class").read_bytes())
    for name in ("bin/java", "lib/server/libjvm.so"):
        layer.program(str(home / name))
    layer.entries = [(entry, data) for entry, data in layer.entries if ".." not in entry.name]
    for pattern in ("lib/modules", "lib/*.so", "lib/*.cfg", "lib/tzdb.dat", "lib/server/classes.jsa", "conf/**/*.*"):
        for path in filter(os.path.isfile, home.glob(pattern)):
            layer.file(str(path)[1:], path.read_bytes(), mode=0o755)
    return [str(home / "bin/java"), "-cp", "/", "Server"]


BUILDERS = {builder.__name__: builder for builder in (nginx, redis, python, node, java)}


def build_image(name: str) -> Image:
    layer = Layer("none").dir("tmp", mode=0o1777).dir("www").file("www/index.html", "ok\n")
    layer.file("etc/passwd", "root:x:0:0::/:\nnobody:x:65534:65534::/:\n").file("etc/group", "nogroup:x:65534:\n")
    layer.file("etc/nsswitch.conf", "hosts: files\n")
    with tempfile.TemporaryDirectory() as work:
        return Image([layer], {"Entrypoint": BUILDERS[name](layer, pathlib.Path(work))})


def push_image(name: str, image: Image) -> None:
    blobs = Blobs()
    Registry(REGISTRY).push(blobs, image.build(blobs), name, "1")
