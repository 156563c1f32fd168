# SPDX-License-Identifier: Apache-2.0
"""Tests the host interfaces for Spin and wasmCloud components: stores, variables, and unsupported imports."""

import json
import os

from host import Case, bind

GUESTS = ("component",)


class Stores(Case):
    def keep(self, *commands, **more):
        end = self.run_guest("keep", *commands, **more)
        self.assertEqual(end.code, 0, end)
        return end.out.splitlines()

    def volume(self):
        return {"mounts": [bind(self.volume_path, "/.spin")]}

    def setUp(self):
        super().setUp()
        self.volume_path = self.folder("volume")

    def test_a_key_has_a_value_until_it_is_deleted(self):
        long = "/ö " * 200
        self.assertEqual(
            self.keep("get", "a", "set", "a", "1", "set", "a", "2", "get", "a", "set", "..", "x", "set", long, "y",
                      "get", long, "keys", "delete", "a", "delete", "a", "get", "a"),
            ["(none)", "done", "done", "2", "done", "done", "y", f".. {long} a", "done", "done", "(none)"])

    def test_a_volume_keeps_the_stores_and_shows_them_as_files(self):
        self.assertEqual(self.keep("set", "who/me", "hello", **self.volume()), ["done"])
        self.assertEqual(self.keep("get", "who/me", **self.volume()), ["hello"])
        with open(os.path.join(self.volume_path, "key-value/default/who%2Fme="), encoding="utf-8") as file:
            self.assertEqual(file.read(), "hello")

    def test_containers_that_share_a_volume_increment_atomically(self):
        ends = [self.started("keep", *["add", "n", "1"] * 50, **self.volume()) for _ in range(4)]
        for container in ends:
            self.assertEqual(container.wait().code, 0)
        self.assertEqual(self.keep("get", "n", "set", "n", "x", "add", "n", "1", **self.volume()),
                         ["200", "done", "no number"])

    def test_an_oversized_key_is_rejected(self):
        self.assertIn("the key has 2000 bytes, but the limit is 1024", self.keep("set", "k" * 2000, "v")[0])

    def test_an_unprivileged_user_can_write_to_a_store(self):
        self.assertEqual(self.keep("set", "a", "1", "get", "a", user=(1000, 1000)), ["done", "1"])

    def test_a_read_only_root_has_writable_stores(self):
        for more in {}, {"rootfs": self.folder("rootfs")}:
            bundle = self.bundle("keep", "set", "a", "1", "get", "a", "sql", "create table t(a)",
                                 user=(1000, 1000), **more)
            bundle.config.setdefault("root", {})["readonly"] = True
            self.assertEqual(self.run_bundle(bundle).out.splitlines(), ["done", "1", "rows:"])

    def test_a_read_only_store_returns_an_error(self):
        more = {"mounts": [bind(self.volume_path, "/.spin", "ro")]}
        self.assertEqual(self.keep("open", "other", **more)[:2], ["store default: error 3", "store other: error 3"])

    def test_a_database(self):
        self.assertEqual(
            self.keep("sql", "create table t(a, b)", "sql", "insert into t values (1, 'one'), (2, null)",
                      "sql", "select * from t", "sql", "select", "sql", "attach 'x' as y", **self.volume()),
            ["rows:", "rows:", "rows: 1 one 2 (4)", "refused", "refused"])
        self.assertEqual(self.keep("sql", "select count(*) from t", **self.volume()), ["rows: 2"])

    def test_variables_come_from_the_environment(self):
        env = ["SPIN_VARIABLE_GREETING=hello", "PLAIN=x"]
        self.assertEqual(self.keep("variable", "greeting", "variable", "plain", "variable", "no", env=env),
                         ["hello", "x", "(none)"])

    def test_an_unsupported_import_traps_when_it_is_called(self):
        end = self.run_guest("keep", "set", "a", "1", "gpu")
        self.assertEqual((end.code, end.out), (134, "done\n"))
        self.assertIn("fermyon:spin/gpu@2.0.0#generate-embeddings is not supported on this node", end.err)


class Applications(Case):
    """Several components behind one port, as a Spin application has them."""

    def test_each_may_open_only_its_own_stores(self):
        bundle = self.bundle("keep")
        part = {"id": "a", "artifact": bundle.annotations.pop("dev.oarsman.wasm.artifact"), "stores": ["mine"]}
        bundle.annotations["dev.oarsman.wasm.application"] = json.dumps({"parts": [part]})
        bundle.process["args"] += ["open", "mine", "sql", "select 1", "variable", "x"]
        bundle.process["env"] = ["SPIN_VARIABLE_X=not this one's"]
        self.assertEqual(self.run_bundle(bundle).out.splitlines(),
                         ["store default: error 2", "opened", "database: error 1", "(none)"])
