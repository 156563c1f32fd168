#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that accepted.toml excuses the differences that it describes, and no fault beside them."""

import dataclasses
import json
import pathlib
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "support"))
import accepted
import volumes
from accepted import ABSENT, Difference, Situation, Values
from case import LATE, Dice
from expected import Expected
from testkit.system import unittest_main
from workload import Run

NO_LIMIT = "9223372036854771712"
USER = '{"linux": {"gid": %d, "supplementalGroups": %s, "uid": %d}}'
LOST = "now: main0 running\nlose-sandbox while main0 running (Running)"


def container(name):
    resources = {"requests": {"cpu": "5m", "memory": "8Mi"}, "limits": {"cpu": "500m", "memory": "64Mi"}}
    return {"name": name, "image": "r/workload:odd", "resources": resources, "volumeMounts": [{"name": "csi"}]}


def run(events):
    return Run(0, "", None, (4242, 2000, [2000]), alive=not events.endswith("end"), events=events.split(", "))


def second_run():
    """A pod whose init container has succeeded, and whose main container runs again after the exit code 42."""
    spec = {"restartPolicy": "Always", "initContainers": [container("init0")], "containers": [container("main0")]}
    runs = {"init0": [run("start, exit 0, end")], "main0": [run("start, exit 42, end"), run("start")]}
    status = {"phase": "Running", "object": "exists", "status.ready main0": "true",
              "status.state init0": "terminated Completed 0", "status.lastState init0": "none",
              "status.state main0": "running", "status.lastState main0": "terminated Error 42"}
    return Expected({"metadata": {"generation": 3}, "spec": spec, "status": {"containerStatuses": []}}, [spec], runs,
                    status, set(), {("file main0 /m/key (secret subPath)", "-rw-r--r-- 0:0 value")},
                    {"cpu": "2", "memory": "1Gi", "ephemeral-storage": "10Gi"})


# A fact of second_run(), its right value, and values that are faults. A tuple pairs one with the kubelet's value.
FACTS = [
    ("phase", "Running", ["Succeeded", "Unknown", "Failed Evicted", ("Running", "Pending")]),
    ("object", "exists", [("deleted", "gone")]),
    ("pod.observedGeneration", "3", ["2", "4", ("1", "2")]),
    ("pod.podIP", "POD-IP", ["null", ("null", "192.0.2.1")]),
    ("condition Ready", "True", ["False ContainersNotReady", ABSENT]),
    ("condition Initialized", "True", [ABSENT, "False"]),
    ("condition PodResizeInProgress", ABSENT, ["True", "True Error"]),
    ("condition DisruptionTarget", ABSENT, ["True TerminationByKubelet"]),
    ("volume csi", "staged, published", ["released", "staged"]),
    ("status.state main0", "running", ["waiting ContainerCreating", "waiting CrashLoopBackOff", "terminated Error 42",
                                       ("terminated StartError 128", "waiting ContainerCreating"),
                                       ("waiting CreateContainerError", "terminated Completed 0")]),
    ("status.lastState main0", "terminated Error 42",
     ["none", "terminated Completed 0", "terminated Error 137",
      ("terminated RestartingAllContainers 137", "terminated Error 1")]),
    ("status.state init0", "terminated Completed 0", ["running", "terminated Error 1"]),
    ("status.lastState init0", "none", ["terminated Error 1"]),
    ("status.restartCount main0", "as observed", ["0", "7"]),
    ("status.ready main0", "true", ["false"]),
    ("status.started main0", "true", ["false"]),
    ("status.image main0", "r/workload:odd", ["r/workload:2", ("null", "r/other:1")]),
    ("status.user main0", USER % (2000, [2000], 4242),
     ["null", ("{}", USER % (0, [0], 0)), (USER % (0, [0], 4242), USER % (2000, [0, 2000], 4242))]),
    ("status.allocatedResources main0", '{"cpu": "5m", "memory": "8Mi"}', ["null", '{"cpu": "5m", "memory": "1Gi"}']),
    ("status.resources main0",
     '{"limits": {"cpu": "500m", "memory": "64Mi"}, "requests": {"cpu": "5m", "memory": "8Mi"}}',
     ["{}", '{"requests": {"cpu": "5m", "memory": "8Mi"}}']),
    ("cgroup main0 pod memory.limit_in_bytes", "67108864", [NO_LIMIT, ("536870912", "629145600")]),
    ("cgroup main0 container memory.limit_in_bytes", "67108864", [NO_LIMIT]),
    ("cgroup main0 pod cpu.cfs_quota_us", "50000", ["-1", "1000"]),
    ("cgroup main0 pod cpu.shares", "5", ["1024"]),
    ("process main0 Gid", "2000 2000 2000 2000", [("0 0 0 0", "0 2000 2000 2000")]),
    ("process main0 Groups", "2000", [("0", "0 2000"), ("0", "2000 3000"), ("5 1000", "5"), ("5", "0 5 1000")]),
    ("env init0 B", "1024", [("0", "7"), ABSENT]),
    ("file main0 /m/key (secret subPath)", "-rw-r--r-- 0:0 value",
     [(ABSENT, "-rw-r--r-- 0:0 foreign"), (ABSENT, "-rw-rw-rw- 0:0 value"), ("drwxrwxrwt 0:0 ", "-rwsr-xr-x 0:0 x")]),
]
# Facts that Expected does not know, with the kubelet's value and a faulty one.
FAULTS = [
    ("process main0 CapEff", "00000000a80425fb", "000001ffffffffff"),
    ("process main0 Uid", "1000 1000 1000 1000", "0 0 0 0"),
    ("process main0 Seccomp", "2", "0"),
    ("env main0 P_key", ABSENT, "another pod's secret"),
    ("file main0 /other/secret", ABSENT, "-rw-r--r-- 0:0 KEY=1"),
    ("file main0 /m/token (projected)", "lrwxrwxrwx 1000:0 ..data/token", "lrwxrwxrwx 0:0 /etc/shadow"),
    ("file main0 /m/d0 (downwardAPI)", '-rw-r--r-- 0:0 a="b"\n', '-rw-r--r-- 0:0 a="b"\nkubernetes.io/config.seen="x"'),
    ("file main0 /m/nested1 (emptyDir)", "-rwxr-xr-x 0:0 ", "-rw-rw-rw- 0:0 "),
    ("mount main0 /", "ro master", "rw"),
    ("mount main0 /", "rw", "rw master"),
    ("mount main0 /m (hostPath)", "ro", "rw shared"),
    ("mount.flags main0 /m (emptyDir)", "", "nosuid nodev on tmpfs"),
    ("mount.flags main0 /m (persistentVolumeClaim)", "", "nosuid nodev on tmpfs"),
    ("mount.flags main0 /m (secret)", "", "nosuid nodev noexec on tmpfs"),
    ("mount.flags main0 /proc/sys", "nosuid nodev noexec on proc", "nosuid on proc"),
    ("mount.size main0 /etc/hosts", "", "0k"),
    ("mount.size main0 /m (emptyDir subPath)", "10240k", "256k"),
    ("csi csi publish", '{"readonly": true}', "{}"),
    ("request main0 startup", ABSENT, '["GET /other HTTP/1.1"]'),
    ("state main0", "startup", "running"),
    ("runs main0", "start, end", "start, end; start, end"),
    ("runs main0", "start", "start, end; start, end; start"),
    ("runs main0", "start, signal 15, exit 0, end", "start, signal 1, exit 0, end"),
    ("runs main0", "start, preStop, signal 15, exit 0, end", "start, end"),
    ("runs main0", ABSENT, "start, end; start"),
    ("runs debug", "start", "start, end; start"),
]


def forms_that_accept(fact, kubelet, oarsman):
    """Ignores when a rule applies, so a fault that passes is excused in no history."""
    difference, situation = Difference(fact, kubelet, oarsman), Situation("", "", "", second_run())
    return [rule.name for rule in accepted.RULES
            if any(form.matches(difference, situation) for form in [*rule.forms, *rule.consequences])]


def explain(facts, situation):
    differences = accepted.compare(*({fact: pair[at] for fact, pair in facts.items()} for at in (0, 1)), situation)
    return getattr(accepted.explanation(differences, situation), "name", None) if differences else "no difference"


class Faults(unittest.TestCase):
    def test_only_the_right_value_is_expected_or_excused(self):
        for fact, right, faults in FACTS:
            self.assertTrue(second_run()(fact, right), fact)
            for kubelet, oarsman in (each if isinstance(each, tuple) else (right, each) for each in faults):
                with self.subTest(fact=fact, oarsman=oarsman):
                    self.assertFalse(second_run()(fact, oarsman))
                    self.assertEqual(forms_that_accept(fact, kubelet, oarsman), [])

    def test_no_rule_excuses_a_fault(self):
        for fault in FAULTS:
            with self.subTest(fault=fault):
                self.assertEqual(forms_that_accept(*fault), [])

    def test_no_rule_excuses_a_made_up_value(self):
        for fact, kubelet, *_ in [*FACTS, *FAULTS]:
            with self.subTest(fact=fact):
                self.assertEqual(forms_that_accept(fact, kubelet, '{"made": "up"}'), [])

    def test_a_rule_excuses_nothing_beside_its_difference(self):
        situation = Situation(LOST, "", "", second_run())
        stale = {"status.state main0": ("waiting CreateContainerError", "running"),
                 "condition Ready": ("False ContainersNotReady", "True")}
        self.assertEqual(explain(stale, situation), "stale-sandbox")
        self.assertIsNone(explain(stale, dataclasses.replace(situation, history="now: main0 running")))
        for fact, *values in FAULTS:
            with self.subTest(fact=fact):
                self.assertIsNone(explain(stale | {fact: values}, situation))

    def test_a_pod_does_not_end_with_a_run_that_a_missing_image_replaces(self):
        for events, phase in ("start, signal 15, exit 0, end", "Running"), ("start, exit 0, end", "Succeeded"):
            expected = second_run()
            expected.pod["spec"]["restartPolicy"] = "OnFailure"
            expected.pod["spec"]["containers"][0]["image"] = "r/workload:missing"
            expected.runs["main0"] = [run(events)]
            self.assertEqual([each for each in ("Running", "Succeeded") if expected("phase", each)], [phase])

    def test_an_invented_exit_is_excused_in_both_states_of_a_blocked_rerun(self):
        blocked = "waiting CreateContainerConfigError"
        invented = "terminated Completed 0 Unable to get init container status from container runtime"
        expected = second_run()
        expected.pod["spec"]["initContainers"][0]["securityContext"] = {"runAsNonRoot": True}
        expected.status |= {"status.state init0": blocked, "status.lastState init0": "terminated Completed 0"}
        situation = Situation(LOST, "", f"status.state init0: {blocked}", expected)
        for state in blocked, invented:
            facts = {"status.state init0": (state, blocked),
                     "status.lastState init0": (invented, "terminated Completed 0")}
            self.assertEqual(explain(facts, situation), "no difference")
            self.assertIsNone(explain(facts, dataclasses.replace(situation, history="now: main0 running")))
            self.assertIsNone(explain(facts | {"status.lastState init0": (invented, "none")}, situation))

    def test_a_blocked_sidecar_excuses_pending_only_before_the_main_containers_run_in_a_new_sandbox(self):
        state = "status.state sidecar1: waiting CreateContainerConfigError\nruns sidecar1: start, end\n"
        expected = second_run()
        situation, facts = Situation(LOST, "", state, expected), {"phase": ("Running", "Pending")}
        self.assertIsNone(explain(facts, situation))
        expected.runs["main0"].pop()
        self.assertEqual(explain(facts, situation), "no difference")
        self.assertIsNone(explain(facts, dataclasses.replace(situation, history="now: main0 exited")))

    def test_a_group_that_is_named_like_its_user_may_be_added_but_not_lost(self):
        situation = Situation("", "", "status.user main0: " + USER % (5, [5, 1000], 1000))
        added = {"process main0 Groups": ("5 3000", "5 1000 3000"),
                 "status.user main0": (USER % (5, [5, 3000], 1000), USER % (5, [5, 1000, 3000], 1000))}
        self.assertEqual(explain(added, situation), "no difference")
        for fact, values in added.items():
            self.assertIsNone(explain({fact: values[::-1]}, situation))

    def test_a_variable_may_be_absent_only_if_its_late_source_is_optional(self):
        history, excused = "now: main0 running\nsupply while the pod rests (Pending)", 0
        for seed in range(2000):
            variable = volumes.variable(Dice(seed), "main0", [])
            text = json.dumps({"name": "main0", "image": "r/workload:1", "env": [variable]})
            source = next(iter(variable.get("valueFrom", {}).values()), {})
            if source.get("key") not in volumes.DATA:
                continue
            may_be_absent = LATE in source["name"] and source.get("optional", False)
            facts = {f"env main0 {variable['name']}": (volumes.DATA[source["key"]], ABSENT)}
            self.assertEqual(explain(facts, Situation(history, text, "runs main0: start\n")),
                             "no difference" if may_be_absent else None, text)
            excused += may_be_absent
        self.assertGreater(excused, 0)


class FixedPods(unittest.TestCase):
    @staticmethod
    def is_accepted(pod, fact, kubelet, oarsman):
        values = [Values(each, each[-1] if each else None) for each in (kubelet, oarsman)]
        return any(rule.accepts(pod, fact, *values) for rule in accepted.FIXED_RULES)

    def test_oarsman_must_show_the_limits_that_the_kubelet_read_too_early(self):
        early = '{"requests": {"memory": "16Mi"}}'
        right = '{"limits": {"memory": "16Mi"}, "requests": {"memory": "16Mi"}}'
        self.assertTrue(self.is_accepted("out-of-memory", "resources", [early], [right]))
        for seen in [], [early], [right.replace("16", "17")], [right, "{}"]:
            self.assertFalse(self.is_accepted("out-of-memory", "resources", [right, early], seen), seen)

    def test_oarsman_must_show_its_own_message_and_the_real_exit(self):
        runc = "failed to create containerd task: no such file"
        self.assertTrue(self.is_accepted("no-such-command", "main state message", [runc],
                                         ['exec: "/no/such": No such file or directory']))
        self.assertFalse(self.is_accepted("no-such-command", "main state message", [runc], [""]))
        lost = '{"terminated": {"exitCode": 137, "reason": "ContainerStatusUnknown"}}'
        for code, reason, result in (137, "Error", True), (0, "Completed", False):
            real = f'{{"terminated": {{"exitCode": {code}, "reason": "{reason}"}}}}'
            self.assertEqual(self.is_accepted("full-disk", "main state", [lost], [real]), result)


class Loader(unittest.TestCase):
    def test_a_rule_that_accepts_any_value_is_refused(self):
        rule = "[broad]\nreason = 'x'\nfact = 'phase'\nkubelet = 'Failed'\n"
        fixed = "[fixed.broad]\nreason = 'x'\nfact = 'phase'\n"
        accepted.load(rule + r"oarsman = 'Running|Pending\.'")
        for text in [rule, *(f"{rule}oarsman = '{each}'" for each in (".*", r"Failed \w+", r"\d+", "[^;]*", "[a-z]+")),
                     f"{rule}without = '.+'", f"{rule}oarsman = 'Running'\nor = [{{ kubelet = 'Pending' }}]",
                     f"{rule}oarsman = '@ANY@'\n[patterns]\nANY = '.*'", "[runs]\nbroad = { fact = 'runs .*' }",
                     f"{fixed}oarsman = '.*'", f"{fixed}kubelet = '.*'"]:
            with self.subTest(text=text), self.assertRaisesRegex(accepted.RuleError, "broad"):
                accepted.load(text)


unittest_main()
