# SPDX-License-Identifier: Apache-2.0
"""Decides whether a run has passed. Everything here is pure."""

import collections
import dataclasses
import itertools

KIB = 1024
# The agent's HTTP clients keep a few idle connections. All other kinds of objects must not exceed the baseline at all.
SPARE_CONNECTIONS = 8
# The agent remembers its last 1,024 events. After this many pods, that cache and the smaller ones are full.
CACHES_FULL_PODS = 300
CACHES_BYTES = 1024 * KIB
HEAP_NOISE_BYTES = 96 * KIB
# A TLS connection with HTTP/2 holds about 105 KiB of buffers, and the number of such connections varies between rests.
CONNECTION_BYTES = 112 * KIB
EXAMPLES = 5


@dataclasses.dataclass(frozen=True)
class Rest:
    """The state of a node without workloads. `objects` maps each kind of object to a Counter of names."""

    pods: int
    heap_bytes: int
    heap_connections: int  # The number of connections at the time of heap_bytes.
    objects: dict


@dataclasses.dataclass(frozen=True)
class Results:
    problems: list  # Violations that stories and monitors have reported.
    sanitizer_reports: list
    required: list  # The names of all that must have happened.
    completed: collections.Counter
    rests: dict  # The rests of each node. The first one is its baseline.
    long_lived: list  # The nodes whose agent was never restarted.


def surplus(allowed, objects):
    """Returns, by kind, the objects beyond the allowed ones."""
    found = {kind: names - allowed[kind] for kind, names in objects.items()}
    if "connections" in found and found["connections"].total() <= SPARE_CONNECTIONS:
        del found["connections"]
    return {kind: names for kind, names in found.items() if names}


def accounted_for(rests):
    """Returns the baseline, plus the objects that the later rests have already reported as leaks."""
    allowed = dict(rests[0].objects)
    for rest in rests[1:]:
        for kind, names in surplus(allowed, rest.objects).items():
            allowed[kind] = allowed[kind] + names
    return allowed


def leaks(rests):
    for number in range(1, len(rests)):
        for kind, names in surplus(accounted_for(rests[:number]), rests[number].objects).items():
            examples = ", ".join(f"{name} ({count})" for name, count in names.most_common(EXAMPLES))
            yield f"rest {number}: {kind}: {names.total()} more than before: {examples}"


def unexplained_bytes(before, after):
    """Returns the heap's growth between two rests, less the buffers of additional connections."""
    connections = max(after.heap_connections - before.heap_connections, 0)
    return after.heap_bytes - before.heap_bytes - connections * CONNECTION_BYTES


def heap_growth(rests):
    """Compares each earlier rest with each later one. The median pair decides, because a leak shows in all pairs.

    A single rest can lie far off in both directions: it is higher with a request in flight, and lower while the agent
    has not yet restarted its watches.
    """
    full = [rest for rest in rests if rest.pods >= CACHES_FULL_PODS]
    comparisons = [(rests[:1], rests[1:][-2:], CACHES_BYTES),
                   (full[:len(full) // 2], full[len(full) // 2:], HEAP_NOISE_BYTES)]
    for early, late, limit in comparisons:
        if pairs := sorted(itertools.product(early, late), key=lambda pair: unexplained_bytes(*pair)):
            before, after = pairs[(len(pairs) - 1) // 2]
            if unexplained_bytes(before, after) > limit:
                yield (f"the heap grew from {before.heap_bytes // KIB} KiB after {before.pods} pods to "
                       f"{after.heap_bytes // KIB} KiB after {after.pods} pods; the limit is {limit // KIB} KiB more")


def regressions(before, after):
    """Yields what has gone backwards between two versions of one pod."""
    old, new = (pod["status"].get("phase") for pod in (before, after))
    may_initialize_again = bool(after["status"].get("initContainerStatuses"))
    if old != new and (old in ("Succeeded", "Failed") or (new == "Pending" and not may_initialize_again)):
        yield f"the phase went from {old} to {new}"
    old, new = (restart_counts(pod) for pod in (before, after))
    for name, count in old.items():
        if new.get(name, 0) < count:
            yield f"the restart count of {name} went from {count} to {new.get(name, 0)}"


def restart_counts(pod):
    return {status["name"]: status["restartCount"]
            for field in ("initContainerStatuses", "containerStatuses") for status in pod["status"].get(field, [])}


def failures(results):
    """Returns one line for each reason why the run has failed."""
    lines = [*results.problems, *(f"sanitizer report: {name}" for name in results.sanitizer_reports)]
    for node, rests in results.rests.items():
        if len(rests) < 2:
            lines.append(f"{node}: no rest was compared with the baseline")
        lines += [f"{node}: {line}" for line in leaks(rests)]
        if node in results.long_lived:
            lines += [f"{node}: {line}" for line in heap_growth(rests)]
    if missing := [name for name in results.required if not results.completed[name]]:
        lines.append(f"never completed: {', '.join(missing)}")
    return lines
