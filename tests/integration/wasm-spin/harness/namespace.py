# SPDX-License-Identifier: Apache-2.0
"""The namespaces, directories, registry and guests that the tests of one module share."""

import contextlib
import dataclasses
import functools
import importlib
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from testkit import system
from testkit.system import TESTS

sys.path.append(str(TESTS / "integration/wasm-host"))
host = importlib.import_module("host")

PEER = "192.0.2.1"  # Pods reach the servers of a test at this address of the namespace's loopback interface.
REGISTRY = "127.0.0.1:5000"
TIMEOUT_S = float(os.environ.get("WASM_TEST_TIMEOUT", "120"))


@dataclasses.dataclass
class Paths:
    programs: Path = Path()
    work: Path = Path()
    state: Path = Path()
    guests: dict[str, Path] = dataclasses.field(default_factory=dict)


paths = Paths()
wait_for = functools.partial(system.wait_for, seconds=TIMEOUT_S)


def scratch() -> Path:
    """Creates a directory that any user can write to. It is removed after the last test."""
    directory = Path(tempfile.mkdtemp(dir=paths.work))
    directory.chmod(0o777)
    return directory


def fork_and_reap() -> None:
    """Returns in a child process. Process 1 stays behind to reap orphans, as a machine's init does."""
    if child := os.fork():
        while (ended := os.wait())[0] != child:
            pass
        sys.exit(os.waitstatus_to_exitcode(ended[1]))


@contextlib.contextmanager
def sandbox(programs: str) -> Iterator[None]:
    """Restarts this program in new namespaces. Every process that it starts ends with it."""
    host.prepare()
    fork_and_reap()
    subprocess.run(["ip", "address", "add", f"{PEER}/32", "dev", "lo"], check=True)
    for directory in "/var/log", "/var/lib/oarsman":  # Play writes pod logs and registers its process there.
        subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "tmpfs", directory], check=True)
    paths.programs = Path(programs).resolve()
    paths.work = Path(tempfile.mkdtemp(prefix="oarsman-spin-", dir="/var/tmp"))
    paths.work.chmod(0o755)
    paths.state = Path(os.environ.get("WASM_TEST_STATE", paths.work / "state"))
    try:
        subprocess.run([TESTS / "support/registry", "start", paths.work / "registry"],
                       check=True, stdout=subprocess.DEVNULL)
        yield
    finally:
        subprocess.run(["rm", "-rf", "--one-file-system", paths.work], check=True)


def find_guests(declared: list[str]) -> None:
    """Locates built guests. An entry is "spin/NAME" or another group of build-guests."""
    for entry in declared:
        host.guests(*entry.split("/"))
        name = entry.partition("/")[2] or "*"
        paths.guests |= {path.stem: path for path in Path(host.GUESTS).glob(f"{name}.*")}


def guest(name: str) -> bytes:
    if name not in paths.guests:
        raise LookupError(f'the GUESTS of this module do not provide "{name}"')
    return paths.guests[name].read_bytes()
