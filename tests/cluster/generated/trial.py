# SPDX-License-Identifier: Apache-2.0
"""Plays one case on all nodes in lockstep. A step is applied only when the nodes are at rest and agree."""

import asyncio
import dataclasses
import json
import time

import accepted
from case import LATE, Case, Step, containers_of, interruption_of, runs_to_completion
from replica import Replica
from testbed import Testbed
from testkit.system import TIME_SCALE

QUIET_S = 2.5  # longer than the back-off of a restart, and than the period of a probe
PATIENCE_S = 20 * TIME_SCALE  # without any change, before the nodes count as different; longer than a retry takes
LATE_S = 3 * TIME_SCALE  # by which oarsman may come to rest after the kubelet; longer than a back-off and a probe
STALL_S = 60 * TIME_SCALE
INIT_RUNS = 4  # A rule can restart all containers after each success of an init container.


@dataclasses.dataclass
class Outcome(Exception):
    """The verdict is "same", "accepted", or one of the failures "different", "late", "stall", "crash" and "invalid".
    """

    verdict: str
    detail: str = ""
    differences: list[accepted.Difference] = dataclasses.field(default_factory=list)
    steps: list[str] = dataclasses.field(default_factory=list)
    runs: dict[str, str] = dataclasses.field(default_factory=dict)  # on oarsman

    @property
    def failed(self) -> bool:
        return self.verdict not in ("same", "accepted")

    def repeats(self, first: "Outcome") -> bool:
        kinds = {each.kind for each in self.differences}
        return self.verdict == first.verdict and all(each.kind in kinds for each in first.differences[:1])


class Trial:
    def __init__(self, testbed: Testbed, case: Case, replicas: list[Replica]) -> None:
        self.testbed, self.case, self.replicas = testbed, case, replicas
        self.spec, self.text = case["pod"]["spec"], json.dumps([case["pod"], case["steps"]])
        self.is_compared = len(replicas) > 1
        self.applied: list[str] = []
        self.created_at = self.acted_at = time.monotonic()
        self.needs_supply = LATE in self.text
        self._kubelet_files: set[tuple[str, str]] = set()  # all that its containers have had
        self._awaits_offline_start = False

    def history(self) -> str:
        """The first line has the containers' present states. Each further line is a step."""
        workload = self.replicas[0].workload
        states = ", ".join(f"{each['name']} {workload.state(each['name'])}" for each in containers_of(self.spec))
        return "\n".join([f"now: {states}", *self.applied])

    def situation(self) -> accepted.Situation:
        kubelet, oarsman = self.replicas
        known = oarsman.counted_status() | oarsman.facts(False)["runs"]
        facts = [f"{name}: {value}" for name, value in known.items()]
        hints = [*kubelet.errors(), f"kubelet: {kubelet.pending_work()}"]
        if kubelet.awaits_volume():
            hints.append("kubelet: a volume may be missing")
        hints += [f"kubelet: the last state of {fact.split()[1]} is RestartingAllContainers"
                  for fact, value in kubelet.status_facts().items()
                  if fact.startswith("status.lastState") and "RestartingAllContainers" in value]
        files = self._kubelet_files | (kubelet.sub_path_sources() if '"subPath' in self.text else set())
        return accepted.Situation(self.history(), self.text, "\n".join(facts + hints), oarsman.expected(files))

    def compare(self, with_processes: bool) -> list[accepted.Difference]:
        if not self.is_compared:
            return []
        kubelet, oarsman = (each.facts(with_processes) for each in self.replicas)
        shared = [subject for subject in kubelet if subject in oarsman]
        theirs, ours = ({fact: value for subject in shared for fact, value in each[subject].items()}
                        for each in (kubelet, oarsman))
        self._kubelet_files |= {each for each in theirs.items() if each[0].startswith("file ")}
        return accepted.compare(theirs, ours, self.situation()) if theirs != ours else []

    def judge(self, pending: list[str]) -> Outcome:
        """The nodes have come to rest in different states."""
        kubelet, oarsman = self.replicas
        situation, differences = self.situation(), self.compare(True)
        rules, rest = accepted.match(differences, situation)
        if rules and not rest and not oarsman.pending_work():
            return Outcome("accepted", rules[0].name)
        hints = [*pending, *kubelet.errors(), *oarsman.errors(), *(f"partly matches {rule.name}" for rule in rules)]
        if unexpected := [each.fact for each in rest if each.kind.startswith(("status.", "phase", "condition"))
                          and not situation.is_expected(each.fact, each.oarsman)]:
            hints.append(f"not what oarsman's own runs imply: {', '.join(unexpected)}")
        return Outcome("different", "".join(f"\n  {hint}" for hint in hints), rest or differences)

    def check_delay(self, retry_s: float = 0) -> None:
        """Both nodes share the CPUs, so the kubelet's time is the measure, and not a fixed one."""
        kubelet, oarsman = self.replicas
        kubelet_s, oarsman_s = (max(0, each.changed_at() - self.acted_at) for each in self.replicas)
        if oarsman_s - kubelet_s > LATE_S + retry_s:
            changes = "".join(f"\n  last change on {each.node.kind}: {'; '.join(each.last_changes)}"
                              for each in (kubelet, oarsman))
            raise Outcome("late", f"(at rest after {oarsman_s:.1f} s, the kubelet after {kubelet_s:.1f} s){changes}")

    def set_busy(self, is_busy: bool) -> None:
        if is_busy and self.is_compared:
            self.testbed.busy.add(self)
        else:
            self.testbed.busy.discard(self)

    async def settle(self, retry_s: float = 0) -> None:
        """Returns when the nodes are at rest and agree, or ends the trial. A node may wait retry_s for a retry."""
        started, patience_s = time.monotonic(), PATIENCE_S + retry_s
        while True:
            await asyncio.sleep(0.4 if self.is_compared else 0.2)
            if self.testbed.has_crashed():
                raise Outcome("crash")
            if set.intersection(*(each.failing_starts() for each in self.replicas)):
                raise Outcome("accepted", "cannot-start")  # The restarts never end, so there is no state to compare.
            now = time.monotonic()
            pending = [f"{each.node.kind}: {work}" for each in self.replicas if (work := each.pending_work())]
            is_overdue = now - started > STALL_S + patience_s
            if not self.is_compared:
                if not pending:
                    return
                if is_overdue:
                    raise Outcome("stall", "\n  ".join(pending + self.replicas[0].errors()))
                continue
            self.set_busy(bool(pending))
            quiet_s = now - max(self.acted_at, *(each.changed_at() for each in self.replicas))
            has_waited = is_overdue or quiet_s > patience_s * (2 if pending else 1)
            if not has_waited and (pending or quiet_s < QUIET_S or any(map(Replica.awaits_retry, self.replicas))):
                continue
            if not self.compare(False) and not self.compare(True):
                self.check_delay(retry_s)
                return
            if has_waited:
                raise self.judge(pending)
            await asyncio.sleep(max(1, quiet_s / 4))

    async def apply(self, step: Step) -> None:
        value = f" {json.dumps(step['value'])}" if "value" in step and step["action"] != "debug" else ""
        phase = self.replicas[0].watched.pod.get("status", {}).get("phase")
        moment = f"{step['container']} {step['state']}" if step["container"] else "the pod rests"
        self.applied.append(f"{step['action']}{value} while {moment} ({phase})")
        interruption = interruption_of([step])
        self.set_busy(not interruption)
        await asyncio.gather(*(each.apply(step) for each in self.replicas))
        if interruption:
            await self.interrupt(interruption)
        self.needs_supply &= step["action"] != "supply"
        self.acted_at = time.monotonic()

    async def interrupt(self, interruption: str) -> None:
        self._awaits_offline_start = "offline" in interruption and self.replicas[-1].can_start_offline()
        await self.testbed.interrupt(interruption, self)
        self.testbed.coverage[f"steps with {interruption}"] += 1
        if self._awaits_offline_start and not self.testbed.has_crashed():
            raise Outcome("stall", "oarsman does not start the pod without the API server")

    def has_shut_down(self, is_offline: bool) -> bool:
        return all(not each.workload.live_runs() and (is_offline or each.is_over()) for each in self.replicas)

    def cut_power(self) -> None:
        for each in self.replicas:
            each.workload.cut_power()

    def check_offline_start(self) -> bool:
        """Returns whether oarsman has done what it must do after a boot without the API server."""
        if self.replicas[-1].workload.live_runs():
            self._awaits_offline_start = False
        return not self._awaits_offline_start

    async def settle_after(self, step: Step) -> None:
        """The retries of a mount back off, so the wait for a late source grows with the pod's age."""
        await self.settle(time.monotonic() - self.created_at if step["action"] == "supply" else 0)

    async def advance(self) -> bool:
        """Lets the running init container succeed, or supplies the late sources. Returns false if neither applies."""
        workload = self.replicas[0].workload
        running = [each["name"] for each in containers_of(self.spec)
                   if runs_to_completion(self.spec, each) and workload.state(each["name"]) == "running"]
        if running and len(workload.runs[running[0]]) <= INIT_RUNS:
            step = Step(action="exit", container=running[0], state="running", value=0)
        elif self.needs_supply and not self.replicas[0].watched.is_gone:
            step = Step(action="supply", container="", state="")
        else:
            return False
        await self.apply(step)
        await self.settle_after(step)
        return True

    async def reach(self, step: Step) -> bool:
        """Without the kubelet, settle() can return before a hook or a restart has begun."""
        deadline = time.monotonic() + (0 if self.is_compared else QUIET_S)
        while self.replicas[0].workload.state(step["container"]) != step["state"]:
            if await self.advance():
                continue
            if time.monotonic() >= deadline or self.replicas[0].watched.is_gone:
                return False
            await asyncio.sleep(0.1)
        return not self.replicas[0].watched.is_gone

    def hold_for(self, steps: list[Step]) -> None:
        for each in self.replicas:
            each.workload.hold = (steps[0]["container"], steps[0]["state"]) if steps else ("", "")

    async def play(self) -> None:
        steps = self.case["steps"]
        self.hold_for(steps)
        for refusal in await asyncio.gather(*(each.create() for each in self.replicas)):
            if refusal:
                raise Outcome("invalid", refusal)
        self.acted_at = time.monotonic()
        await self.settle()
        for index, step in enumerate(steps):
            is_reached = await self.reach(step)
            self.hold_for(steps[index + 1:])
            self.testbed.coverage["steps applied" if is_reached else "steps skipped"] += 1
            if is_reached:
                await self.apply(step)
                if any(each.is_held() for each in self.replicas):
                    await asyncio.sleep(QUIET_S if self.is_compared else 0.1)  # for the agents to see the step
            for each in self.replicas:
                each.workload.release()
            await self.settle_after(step)
        while await self.advance():
            pass
        if not self.replicas[0].is_deleted:
            await self.apply(Step(action="delete", container="", state=""))
            await self.settle()


def millicores(case: Case) -> int:
    """Returns an upper bound of the pod's CPU request."""
    spec = case["pod"]["spec"]
    return 30 * ("resources" in spec) + sum(5 if "requests" in each.get("resources", {"requests": 0}) else 100
                                            for each in containers_of(spec))


async def run_trial(testbed: Testbed, case: Case, alone: bool = False) -> Outcome:
    """A trial that runs alone looks for a crash, and so does without the kubelet."""
    async with testbed.turn(millicores(case), alone, interruption_of(case["steps"])):
        replicas = Replica.for_nodes(testbed, case, ["oarsman"] if alone else list(testbed.nodes))
        trial, outcome = Trial(testbed, case, replicas), Outcome("same")
        trial.set_busy(True)
        try:
            await trial.play()
        except Outcome as early:
            outcome = early
        trial.set_busy(False)
        outcome.steps = trial.applied
        outcome.runs = replicas[-1].facts(False)["runs"]
        testbed.coverage["pods ran" if replicas[-1].workload.runs else "pods never ran"] += 1
        if replicas[-1].workload.runs and '"mountPath": "/csi"' in trial.text:
            testbed.coverage["pods ran with a CSI volume"] += 1
        removed = await asyncio.gather(*(each.remove(STALL_S) for each in replicas))
        if testbed.has_crashed():
            return Outcome("crash", steps=trial.applied)
        if not removed[-1] and not outcome.failed:
            return Outcome("stall", "oarsman does not delete the pod", steps=trial.applied)
        return outcome
