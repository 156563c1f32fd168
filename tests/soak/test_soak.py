# SPDX-License-Identifier: Apache-2.0
"""Unit tests of the soak's pure parts: the verdict, the schedule, the names of objects and the plot."""

import collections
import csv
import dataclasses
import itertools
import pathlib
import sys
import unittest
import xml.etree.ElementTree

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import faults
import inventory
import plot
import schedule
import story
import verdict
from verdict import KIB

# These are the pods, the heap in KiB and the connections at the rests of a real hour without a leak.
REAL_HOUR = [(34, 1322, 20), (368, 1713, 20), (674, 1733, 21), (901, 1750, 20), (1103, 1770, 20), (1340, 1596, 18),
             (1583, 1741, 20), (1750, 1756, 20), (1916, 2492, 27), (2083, 1765, 20), (2337, 1774, 20),
             (2612, 1782, 20), (2949, 1794, 20)]


def rest(pods=0, heap_kib=2000, heap_connections=20, **objects):
    names = {"descriptors": ["pipe", "pipe"], "connections": ["TCP"], "mounts": []} | objects
    return verdict.Rest(pods, heap_kib * KIB, heap_connections,
                        {kind: collections.Counter(each) for kind, each in names.items()})


def heaps(*kibs, pods_per_round=400):
    return [rest(40 + number * pods_per_round, kib) for number, kib in enumerate(kibs)]


def failures(rests=None, **changes):
    passed = verdict.Results(problems=[], sanitizer_reports=[], required=["job", "reboot"],
                             completed=collections.Counter(job=3, reboot=1), rests={"a": rests or [rest(), rest()]},
                             long_lived=["a"])
    return verdict.failures(dataclasses.replace(passed, **changes))


def pod(phase, **restart_counts):
    statuses = [{"name": name, "restartCount": count} for name, count in restart_counts.items()]
    return {"status": {"phase": phase, "containerStatuses": statuses}}


class Verdict(unittest.TestCase):
    def test_a_clean_run_passes(self):
        self.assertEqual(failures(), [])

    def test_problems_and_sanitizer_reports_fail(self):
        self.assertEqual(failures(problems=["wrong log"], sanitizer_reports=["sanitizer.7"]),
                         ["wrong log", "sanitizer report: sanitizer.7"])

    def test_what_never_happened_is_named(self):
        self.assertEqual(failures(completed=collections.Counter(job=1, reboot=0)), ["never completed: reboot"])

    def test_a_baseline_alone_proves_nothing(self):
        self.assertEqual(failures([rest()]), ["a: no rest was compared with the baseline"])

    def test_one_leaked_object_fails_and_is_reported_once(self):
        self.assertEqual(failures([rest(), rest(mounts=["/x"]), rest(mounts=["/x"]), rest(mounts=["/x", "/x"])]),
                         ["a: rest 1: mounts: 1 more than before: /x (1)",
                          "a: rest 3: mounts: 1 more than before: /x (1)"])

    def test_a_missing_object_does_not_hide_a_leaked_one(self):
        self.assertEqual(failures([rest(), rest(descriptors=["pipe"])]), [])
        self.assertEqual(failures([rest(), rest(descriptors=["pipe", "/log"])]),
                         ["a: rest 1: descriptors: 1 more than before: /log (1)"])

    def test_spare_connections_do_not_add_up(self):
        spare = verdict.SPARE_CONNECTIONS
        rests = [rest(connections=["TCP"] * count) for count in (1, 1 + spare, 2 + spare)]
        self.assertEqual(failures(rests[:2]), [])
        self.assertEqual(len(failures(rests)), 1)

    def test_full_caches_and_outliers_are_no_growth(self):
        self.assertEqual(failures(heaps(1500, 2000, 2010, 2400, 1990, 2030, 2600)), [])
        self.assertEqual(failures(heaps(1500, 1700, 1900, pods_per_round=100)), [])

    def test_fifty_bytes_for_each_pod_are_found_in_an_hour(self):
        self.assertEqual(failures(heaps(*(2000 + number * 20 for number in range(13)))), [
            "a: the heap grew from 2060 KiB after 1240 pods to 2180 KiB after 3640 pods; the limit is 96 KiB more"])

    def test_a_real_hour_passes_but_not_with_a_small_leak(self):
        self.assertEqual(failures([rest(*each) for each in REAL_HOUR]), [])
        leaking = [rest(pods, kib + pods * 75 // KIB, connections) for pods, kib, connections in REAL_HOUR]
        self.assertEqual(len(failures(leaking)), 1)

    def test_no_single_rest_decides_an_hour(self):
        for leak_kib, number, error_kib in itertools.product([0, 25], range(1, 13), [-400, 400]):
            with self.subTest(leak_kib=leak_kib, number=number, error_kib=error_kib):
                kibs = [2000 + each * leak_kib + error_kib * (each == number) for each in range(13)]
                self.assertEqual(bool(failures(heaps(*kibs))), leak_kib > 0)

    def test_a_connection_explains_only_its_own_buffers(self):
        for heap_kib, connections, count in (2150, 20, 1), (2150, 21, 0), (2250, 21, 1), (2050, 18, 0), (2150, 18, 1):
            with self.subTest(heap_kib=heap_kib, connections=connections):
                self.assertEqual(len(failures([rest(), rest(400), rest(800, heap_kib, connections)])), count)

    def test_a_large_leak_is_found_before_the_caches_are_full(self):
        self.assertEqual(len(failures(heaps(1500, 2600, 3700, pods_per_round=50))), 1)

    def test_only_the_heap_of_a_long_lived_agent_counts(self):
        self.assertEqual(failures(heaps(1500, 4000, 8000), long_lived=[]), [])

    def test_phases_only_advance(self):
        allowed = {("Pending", "Running"), ("Pending", "Succeeded"), ("Pending", "Failed"), ("Running", "Succeeded"),
                   ("Running", "Failed")}
        for old, new in itertools.product(["Pending", "Running", "Succeeded", "Failed"], repeat=2):
            with self.subTest(old=old, new=new):
                self.assertEqual(not list(verdict.regressions(pod(old), pod(new))), old == new or (old, new) in allowed)

    def test_restart_counts_only_rise(self):
        before = pod("Running", a=2, b=0)
        self.assertEqual(list(verdict.regressions(before, pod("Running", a=2, b=1))), [])
        self.assertEqual(list(verdict.regressions(before, pod("Running", a=1, b=0))),
                         ["the restart count of a went from 2 to 1"])
        self.assertEqual(list(verdict.regressions(before, pod("Running"))), ["the restart count of a went from 2 to 0"])


class Schedule(unittest.TestCase):
    def test_every_run_has_every_fault(self):
        for minutes, seed in itertools.product([0.1, 1, 3, 10, 60], range(20)):
            rounds = schedule.rounds(minutes, faults.WEIGHTS, seed)
            self.assertEqual({name for each in rounds for name in each.faults}, set(faults.WEIGHTS))

    def test_rounds_and_rests_fill_the_duration(self):
        for minutes in (3, 10, 60, 120):
            rounds = schedule.rounds(minutes, faults.WEIGHTS, 1)
            self.assertAlmostEqual(sum(each.work_s + schedule.REST_S for each in rounds), minutes * 60)

    def test_the_seed_decides(self):
        first, same, other = (schedule.rounds(10, faults.WEIGHTS, seed) for seed in (1, 1, 2))
        self.assertEqual(first, same)
        self.assertNotEqual(first, other)

    def test_decks_follow_the_weights(self):
        cards = list(itertools.islice(schedule.deal({"a": 1, "b": 4}, 0), 12))
        self.assertEqual(sorted(cards[:2]), ["a", "b"])
        self.assertEqual(collections.Counter(cards[2:]), {"a": 2, "b": 8})

    def test_excuses_name_real_faults(self):
        self.assertEqual(set(faults.WEIGHTS) - story.ANY_FAULT, {"compaction", "plugin_restart"})
        self.assertEqual(story.ANY_FAULT - set(faults.WEIGHTS), set())


class Output(unittest.TestCase):
    def test_names_lose_only_their_variable_parts(self):
        self.assertEqual(inventory.normalized("pods/0f8fad5b-d9cb-469f-a165-70867728950e/kube-api-access-x7k2p/ca.crt"),
                         "pods/#/kube-api-access-#/ca.crt")
        self.assertEqual(inventory.normalized(f"containers/{'ab12' * 16}/10.log"), "containers/#/#.log")

    def test_the_tunnel_explains_only_one_old_certificate(self):
        files = ["/memfd:ca", "/memfd:cert", "/memfd:key"]
        self.assertEqual([len(inventory.without_tunnel_credentials(files * sets)) for sets in (1, 2, 3)], [3, 3, 6])

    def test_the_plot_and_the_table_have_every_sample(self):
        rows = [{"seconds": seconds, "node": "a", "state": state, "heap_bytes": 4 * seconds, "zombies": 0}
                for seconds, state in ((0, "work"), (5, "work"), (10, "rest"))]
        self.assertEqual([row["heap_bytes"] for row in csv.DictReader(plot.as_csv(rows).splitlines())],
                         ["0", "20", "40"])
        svg = xml.etree.ElementTree.fromstring(plot.as_svg(rows, ["a"], "Seed 1"))
        self.assertEqual([line.get("points") for line in svg.findall(".//{*}polyline")],
                         ["0.0,100.0 145.0,50.0 290.0,0.0", "0.0,100.0 145.0,100.0 290.0,100.0"])
        self.assertEqual(len(svg.findall(".//{*}circle")), 2)


if __name__ == "__main__":
    unittest.main()
