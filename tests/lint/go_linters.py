# SPDX-License-Identifier: Apache-2.0
"""gofmt on new Go files, and vet on their packages.

"go vet" analyzes the source of all dependencies first, which takes ten minutes if Kubernetes is among them. This script
calls the vet tool for the one package instead, with the compiled dependencies from Go's build cache. The cost is that
vet does not know which functions of other packages wrap printf; it knows those of the standard library.
"""

import functools
import json
import os
import tempfile

from jobs import Job, LintError, key_of, run_command
from tree import Tree, nearest

# These are the settings of tests/cluster/build-controlplane, so that both use the same entries of the build cache.
BUILD_FLAGS = ["-trimpath", "-buildvcs=false", "-mod=readonly", "-gcflags=all=-dwarf=false"]
ENVIRONMENT = {"GOFLAGS": "", "GOWORK": "off", "GOTOOLCHAIN": "local", "CGO_ENABLED": "0"}


def gofmt(paths: list[str]) -> None:
    if difference := run_command(["gofmt", "-d", *paths]):
        raise LintError(difference)


def vet(directory: str) -> None:
    def go(*arguments: str) -> str:
        return run_command(["go", *arguments], directory, ENVIRONMENT)

    package = json.loads(go("list", *BUILD_FLAGS, "-json", "."))
    imports = sorted({*package.get("Imports", []), *package.get("TestImports", [])} - {"unsafe"})
    exports = go("list", *BUILD_FLAGS, "-export", "-deps", "-f", "{{.ImportPath}}={{.Export}}", "unsafe", *imports)
    files = dict(line.split("=", 1) for line in exports.splitlines())
    with tempfile.TemporaryDirectory() as scratch:
        # This is the type Config of golang.org/x/tools/go/analysis/unitchecker.
        config = {
            "ID": package["ImportPath"], "ImportPath": package["ImportPath"], "Compiler": "gc", "Dir": package["Dir"],
            "GoVersion": "go" + package["Module"]["GoVersion"],
            "GoFiles": package.get("GoFiles", []) + package.get("TestGoFiles", []),
            "ImportMap": {name: name for name in files}, "PackageFile": files, "VetxOutput": f"{scratch}/facts",
        }
        with open(f"{scratch}/vet.cfg", "w", encoding="utf-8") as file:
            json.dump(config, file)
        go("tool", "vet", f"{scratch}/vet.cfg")
    if package.get("XTestGoFiles"):
        go("vet", *BUILD_FLAGS, ".")  # External tests need the go command's own build of the package.


def jobs(tree: Tree) -> list[Job]:
    version = run_command(["go", "version"], environment=ENVIRONMENT)
    new = [path for path in tree.new if path.endswith(".go")]
    found = [Job("gofmt", None, lambda: gofmt(new))] if new else []
    for directory in sorted({os.path.dirname(path) for path in new}):
        module = nearest(f"{directory}/", "go.mod")
        edit = json.loads(run_command(["go", "mod", "edit", "-json"], module, ENVIRONMENT))
        local = [os.path.normpath(f"{module}/{each['New']['Path']}")
                 for each in edit.get("Replace") or [] if each["New"]["Path"].startswith(".")]
        inputs = [path for root in [module, *local] for path in tree.below(root)
                  if path.endswith((".go", "/go.mod", "/go.sum"))]
        key = key_of([version, directory], [__file__, *inputs])
        found.append(Job(f"go vet {directory}", key, functools.partial(vet, directory)))
    return found
