# SPDX-License-Identifier: Apache-2.0
"""Gives valid manifests and their mutations to `oarsman play` and to `kubectl apply --dry-run=server`.

Both must accept a file, or both refuse it, and then oarsman must name the file, the line and the field. A longer run:

    tests/cluster/client/run python3 tests/cluster/manifests/test_manifests.py build/bin/oarsman --seed 7 --count 5000
"""

import argparse
import json
import re
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from pathlib import Path

from mutations import Mutator, block

# kubectl's messages for the manifests that oarsman accepts on purpose, because only a cluster could refuse them.
DIFFERENCES = {
    "state of the cluster": r'namespaces ".*" not found|invalid namespace|error looking up service account'
    r"|no PriorityClass|pod rejected: RuntimeClass|must not be provided in pod spec|failed to allocate IP"
    r"|not configured on this cluster|range of valid ports|unknown time zone|healthCheckNodePort: .* 65536",
    "kinds that need a cluster": r'no matches for kind ".*" in version "[^"/]*\.[^"/]*/',
}


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, errors="replace", check=False, timeout=550)


def read_valid_objects():
    source = Path(__file__).with_name("valid.yaml")
    result = run("kubectl", "create", "--dry-run=client", "--validate=false", "-o", "json", "-f", source)
    assert result.returncode == 0, result.stderr
    return json.loads("[" + result.stdout.replace("}\n{", "},{") + "]")


def apply(files, validate):
    return run("kubectl", "apply", "--dry-run=server", f"--validate={validate}", "-oname", *(f"-f{f}" for f in files))


def kubectl_errors(files, validate):
    """Returns the error of each file, or "". One call decides nearly all of them."""
    result = apply(files, validate)
    applied = set(re.findall(r"m\d{6}", result.stdout))
    errors = defaultdict(str)
    for message in re.split(r"(?:\n\[?|, )(?=[Ee]rror |unable to decode|resource mapping|Warning)", result.stderr):
        for name in set(re.findall(r"(m\d{6})\.yaml", message)):
            errors[name] += message
    for file in files:
        if file.stem not in applied and file.stem not in errors:
            alone = apply([file], validate)
            errors[file.stem] = alone.stderr if alone.returncode else ""
    return {f: errors[f.stem] for f in files}


def oarsman_errors(oarsman, directory, files):
    """Returns the errors of each file. An invalid first file keeps pods from starting; its error ends the warnings."""
    stop = directory.with_name("stop.yaml")
    stop.write_text("stop\n")
    result = run(oarsman, "play", stop, directory)
    assert result.returncode == 1 and "nothing was started" in result.stderr, result.stderr[-2000:]
    errors = defaultdict(list)
    for name, message in re.findall(r"(m\d{6})\.yaml(.*)", result.stderr.split("stop.yaml:1:")[1]):
        errors[name].append(message)
    return {f: errors[f.stem] for f in files}


def locates_error(ours, theirs, change):
    """Whether each error has a line, and one names a field that kubectl or the mutation names, too."""
    if not all(re.match(r":\d+: ", message) for message in ours):
        return False
    paths = re.findall(r'(?m)^:\d+: (?:[A-Z]\w+(?: ".*?")?: )(?:unknown field ")?([^:"]+)', "\n".join(ours))
    # The field or its parent counts. An index would match nearly any message, and so would "spec".
    fields = {field for path in paths for field in (re.findall(r"[A-Za-z]\w*", path) or [path])[-2:]}
    fields -= {"spec"} if fields != {"spec"} else set()
    named = set(re.findall(r"\w+", f"{theirs} {change}"))
    return not paths or paths == ["apiVersion"] or bool(fields & named)


def verdict(ours, theirs, change):
    if not theirs:
        return "WRONGLY REFUSED" if ours else "accepted"
    if ours:
        return "refused" if locates_error(ours, theirs, change) else "ERROR NOT LOCATED"
    if "no objects passed to apply" in theirs:  # play says so only if none of its files has one.
        return "empty"
    return next((name for name, pattern in DIFFERENCES.items() if re.search(pattern, theirs)), "WRONGLY ACCEPTED")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("oarsman")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=1000, help="the number of mutations")
    options = parser.parse_args()
    objects = read_valid_objects()
    mutator = Mutator(objects, options.seed)
    counts = Counter()

    with tempfile.TemporaryDirectory() as temporary:
        directory = Path(temporary, "manifests")
        directory.mkdir()
        changes = {}
        for i in range(len(objects) + options.count):
            file = directory / f"m{i:06}.yaml"
            if i < len(objects):
                text, changes[file] = block(objects[i] | {"metadata": objects[i]["metadata"] | {"name": file.stem}}), ""
            else:
                text, changes[file] = mutator.mutant(file.stem)
            file.write_bytes(text.encode())
        ours = oarsman_errors(options.oarsman, directory, changes)
        # Strict validation only adds errors for unknown fields, and kubectl parses a schema for each such object.
        theirs = kubectl_errors(changes, "ignore")
        theirs |= kubectl_errors([f for f in changes if not theirs[f] and (ours[f] or not changes[f])], "strict")
        for file, change in changes.items():
            result = verdict(ours[file], theirs[file], change)
            if not change and result != "accepted":
                result = "VALID OBJECT REFUSED"
            counts[result] += 1
            if result.isupper():
                print(f"{result}: {file.name}: {change}\n  kubectl: {theirs[file].strip()}\n  oarsman: {ours[file]}")
                print("".join(f"  | {line}\n" for line in file.read_text().splitlines()))
    print(f"seed {options.seed}:", ", ".join(f"{count} {result}" for result, count in counts.most_common()))
    return any(result.isupper() for result in counts)


if __name__ == "__main__":
    sys.exit(main())
