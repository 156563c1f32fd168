# SPDX-License-Identifier: Apache-2.0
"""cargo fmt on the crates that have new files, and clippy on the Wasm engine."""

import functools
import os
import subprocess

from jobs import CACHE, Job, NotRun, command_job, key_of, locked, run_command
from tree import Tree, nearest

ENGINE = "runtimes/wasm/engine"
WRAPPER = "tests/lint/clippy-wrapper"


@functools.cache
def has_rust() -> bool:
    """Without a Rust that is new enough, the build leaves Wasm out."""
    return subprocess.run([f"{ENGINE}/build", "check"], stdout=subprocess.DEVNULL, check=False).returncode != 77


def require_rust() -> None:
    if not has_rust():
        raise NotRun("this machine has no Rust that can build the Wasm engine")


def format_jobs(tree: Tree) -> list[Job]:
    require_rust()
    run_command(["cargo", "fmt", "--version"])
    workspaces = sorted({nearest(path, "Cargo.lock") for path in tree.new if path.endswith(".rs")})
    return [command_job(f"cargo fmt {workspace}", None,
                        ["cargo", "fmt", "--check", "--all", "--manifest-path", f"{workspace}/Cargo.toml"])
            for workspace in workspaces]


def clippy(name: str) -> None:
    """Repeats the command of runtimes/wasm/engine/build with clippy as the compiler of our own crate.

    "cargo clippy" would check all dependencies again, which takes minutes. This way reuses their compiled libraries.
    """
    target, profile = CACHE / "wasm-engine" / "target", {"compiler": "release", "host": "small"}[name]
    if os.environ.get("OARSMAN_ENGINE_UNOPTIMIZED"):
        profile = "unoptimized"
    environment = {"CARGO_TARGET_DIR": str(target), "OARSMAN_HEADERS": str(target / f"headers-{name}"),
                   "RUSTC_WORKSPACE_WRAPPER": os.path.abspath(WRAPPER),
                   "RUSTFLAGS": f'{os.environ.get("RUSTFLAGS", "")} --cfg getrandom_backend="linux_raw"'.lstrip(),
                   "LIBSQLITE3_FLAGS": "-DSQLITE_OMIT_LOAD_EXTENSION"}
    with locked(CACHE / "wasm-engine" / "lock"):
        run_command(["cargo", "build", "--quiet", "--manifest-path", f"{ENGINE}/Cargo.toml", "--locked",
                     "--profile", profile, "-p", f"oarsman-wasm-engine-{name}"],
                    environment=environment)


def report_newer_engine() -> None:
    """This is only a notice, so a registry that does not respond is no error."""
    subprocess.run(["timeout", "15", "tests/lint/engine"], check=False)


def clippy_jobs(tree: Tree) -> list[Job]:
    require_rust()
    version = run_command(["clippy-driver", "--version"])
    inputs = [__file__, WRAPPER, *tree.below(ENGINE)]
    return [Job("newer releases of the engine", None, report_newer_engine),
            *(Job(f"clippy {ENGINE}/{name}", key_of([version, name], inputs), functools.partial(clippy, name))
              for name in ("compiler", "host"))]
