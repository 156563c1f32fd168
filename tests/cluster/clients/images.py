# SPDX-License-Identifier: Apache-2.0
"""The images of the workloads. Their servers are Debian's."""

import pathlib
import shutil

import programs
from mkimage import Image
from programs import DATABASE_PORT, WEB_PORT

PYTHON = "/usr/bin/python3"
NGINX_CONFIGURATION = f"""daemon off; pid /tmp/pid; events {{}}
http {{ access_log off; server {{ listen {WEB_PORT}; location / {{ return 200 ok; }} }} }}"""

# gunicorn listens at once, and its worker loads this module afterwards.
APPLICATION = """import os, time
time.sleep(float(os.environ["LOAD_S"]))
warm = time.monotonic() + float(os.environ["WARM_UP_S"])

def application(request, start_response):
    if request["PATH_INFO"] == "/healthz":
        with open("/out/" + os.uname().nodename, "a") as probes:
            probes.write("\\n")
        time.sleep(float(os.environ["CHECK_S"]))
    start_response("200 OK" if time.monotonic() > warm else "503 Service Unavailable", [("Content-Length", "0")])
    return []
"""

# As in the official image, a temporary server initializes the database. A kubelet's first checks end before it starts.
DATABASE_SCRIPT = """set -e
sleep 4
{bin}/initdb --no-sync -A trust -D /tmp/data
{bin}/postgres -D /tmp/data -h 127.0.0.1 -k /tmp -c fsync=off &
until /bin/pg_isready -h 127.0.0.1; do sleep 0.2; done
sleep 4
kill $!
wait $!
sleep 1
exec {bin}/postgres -D /tmp/data -h '*' -p {port} -k /tmp -c fsync=off
"""


def nginx(work: pathlib.Path) -> Image:
    """It stops gracefully, with the signal of the official image."""
    program = programs.proxy(work)
    (program.root / "etc/nginx.conf").write_text(NGINX_CONFIGURATION)
    return programs.pack_image(program, StopSignal="SIGQUIT")


def python(work: pathlib.Path) -> Image:
    """The machine's Python, with gunicorn."""
    root, interpreter = programs.create_root(work, "python"), programs.installed_program(PYTHON)
    library = pathlib.Path("/usr/lib") / interpreter.name
    programs.unpack_packages(root, ("python3-gunicorn", "python3-pkg-resources", "python3-packaging"))
    shutil.copytree(library, root / library.relative_to("/"), symlinks=True,
                    ignore=shutil.ignore_patterns("test", "config-*", "lib2to3", "pydoc_data"))
    programs.copy_from_machine(root, interpreter)
    (root / PYTHON.lstrip("/")).symlink_to(interpreter)
    for path in interpreter, *library.glob("lib-dynload/_ssl.*"), *library.glob("lib-dynload/_ctypes.*"):
        programs.copy_libraries(root, path)
    (root / "app.py").write_text(APPLICATION)
    command = [PYTHON, "-m", "gunicorn", "--workers=1", "--timeout=0", f"--bind=:{WEB_PORT}", "--chdir=/", "app"]
    return programs.pack_image(programs.Program("python", root, command, lambda: False))


def postgresql(work: pathlib.Path) -> Image:
    program = programs.postgresql(work)
    directory = (program.root / "bin/pg_isready").readlink().parent
    program.command = ["/bin/sh", "-c", DATABASE_SCRIPT.format(bin=directory, port=DATABASE_PORT)]
    return programs.pack_image(program)


BUILDERS = {"nginx": nginx, "python": python, "postgresql": postgresql}
