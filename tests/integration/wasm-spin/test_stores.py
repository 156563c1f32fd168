# SPDX-License-Identifier: Apache-2.0
"""Key-value stores, SQLite, the blob store, and the runtime configuration that says where stores are."""

import contextlib
import sqlite3
from concurrent.futures import ThreadPoolExecutor

from harness import file_image, guest, scratch, spin_image
from harness.servers import PASSWORD, Redis
from harness.services import CONFIG, OK, ServiceTest, application, ca_bundle

GUESTS = ["spin/services", "spin/services-async", "spin/unfinished-blobs"]
OPERATOR = "[[config_provider]]\ntype = 'env'\nprefix = 'SPIN_VARIABLE_'\n\n[key_value_store]\n"
STORE = "[key_value_store.default]\n"
IN_FILE = f"{STORE}type = 'spin'\npath = 'data/new/kv.db'\n"
REFUSED = [
    (f"{STORE}type = 'azure_cosmos'\nkey = '{PASSWORD}'",
     'line 2: key_value_store.default.type: unsupported type "azure'),
    (f"{STORE}url = '{Redis.url}'", "key_value_store.default: type is missing"),
    (f"{STORE}type = 'redis'", "key_value_store.default: url is missing"),
    (f"{STORE}type = 'spin'\nurl = '{Redis.url}'", "line 3: key_value_store.default.url: unsupported key"),
    (f"{STORE}type = 'redis'\nurl = '{Redis.url}:port'", "key_value_store.default: invalid address"),
    (f"{STORE}type = 'redis'\nurl = '{Redis.url}", "line 3: invalid TOML"),
    (f"{STORE}type = 'spin'\npath = '{CONFIG}/kv.db'", "key_value_store.default: cannot open"),
    (f"[sqlite_database.default]\ntype = 'spin'\npath = '{CONFIG}'", "not a database"),
    (f"[sqlite_database.default]\ntype = 'libsql'\nurl = 'libsql://peer?{PASSWORD}'", "url: must be a valid URL"),
    (f"[[variables_provider]]\ntype = 'vault'\nurl = 'http://peer'\ntoken = '{PASSWORD}'", "mount is missing"),
    ("[[config_provider]]\ntype = 'azure_key_vault'", 'unsupported type "azure_key_vault"'),
    (f"[llm_compute]\ntype = 'remote_http'\nurl = 'http://a:{PASSWORD}@peer'", "url: must not contain a user"),
    ("[[client_tls]]\nhosts = ['peer']\ncomponent_ids = ['a']\nca_roots_file = 'ca'", 'client_tls: cannot read "/ca"'),
    ("[outbound_networking]\nblock_networks = ['peer']", "block_networks: must list networks"),
    ("[key_value_stores.default]\ntype = 'spin'", "key_value_stores: unknown key"),
    (STORE.encode("utf-16"), "not UTF-8"),
]


def in_redis(url):
    return f"{OPERATOR}{STORE}type = 'redis'\nurl = '{url}'\n"


def query(path, sql):
    with contextlib.closing(sqlite3.connect(path)) as connection:
        return connection.execute(sql).fetchall()


class KeyValue(ServiceTest):
    def redis(self):
        return self.keep(Redis())

    def exercise(self, replicas, **options):
        """Leaves the keys "greeting", "counter" and "log"."""
        self.serve(application(), replicas=replicas, **options)
        self.check("kv1", "other", ("keys", "AccessDenied"))
        self.check("kv1", "default", ("get | é", "Err(NoSuchKey)"), ("set | é | ", OK), ("get | é", 'Ok("")'),
                   ("exists | é", "Ok(true)"), ("keys", 'Ok(["é"])'), ("delete | é", OK), ("exists | é", "Ok(false)"),
                   ("close", "closed"), ("keys", "Err(InvalidStore)"))
        self.check("kv-async", "default", ("set | greeting | hello", OK), ("keys", '["greeting"]'))
        self.check("keyvalue", "default", ("set", OK), ("delete", OK), ("set | a | b", OK),
                   ("get | b | c", 'Ok([("b", Some([0, 255])), ("c", None)])'), ("delete | a | b | c", OK),
                   ("count", "Ok(1)"), ("increment | greeting | 1", "Err(Other(..."),
                   ("increment | counter | -2", "Ok(-2)"), ("append | log | x", "Ok(2)"))
        steps = ("increment | counter | 1", "Ok(..."), ("append | log", "Ok(...")
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda i: self.check("keyvalue", "default", *steps, replica=i % replicas), range(40)))
        self.check("keyvalue", "default", ("increment | counter | 0", "Ok(38)"))
        self.check("kv1", "default", ("get | log", f'Ok("x{"+" * 41}")'))

    def test_a_private_store_holds_many_keys(self):
        self.exercise(1)
        self.check("kv1", "default", ("get | counter", 'Ok("38")'))
        self.check("keyvalue", "default", (" | ".join(["set", *map(str, range(20000))]), OK), ("count", "Ok(20003)"))

    def test_replicas_share_a_volume(self):
        volume = scratch()
        self.exercise(2, mounts={"/.spin": volume}, secrets={CONFIG: OPERATOR})
        self.assertEqual((volume / "key-value/default/counter=").read_text(), "38")

    def test_replicas_share_a_file_in_the_format_of_spin(self):
        volume = scratch()
        self.exercise(2, mounts={"/data": volume}, secrets={CONFIG: "\ufeff" + IN_FILE.replace("\n", "\r\n")},
                      securityContext={"runAsUser": 1000, "readOnlyRootFilesystem": True})
        self.assertIn(("default", "counter", (38).to_bytes(8, "little")),
                      query(volume / "new/kv.db", "SELECT store, key, value FROM spin_key_value"))

    def test_replicas_share_redis_and_survive_its_restart(self):
        server = self.redis()
        self.exercise(2, secrets={CONFIG: in_redis(Redis.url)})
        self.assertEqual(server.cli("MGET", "greeting", "counter"), "hello\n38")
        self.check("keyvalue", "default", (" | ".join(["set", *map(str, range(3000))]), OK), ("count", "Ok(3003)"))
        server.stop()
        self.check("kv1", "default", ("set | greeting | lost", 'Err(Io("Redis...'))
        server.start()
        for replica in range(2):
            self.check("keyvalue", "default", ("increment | counter | 1", f"Ok({replica + 1})"), replica=replica)

    def test_each_type_of_store_survives_sleep(self):
        self.redis()
        labels = ["default", "file", "private"]
        others = "[key_value_store.file]\ntype = 'spin'\npath = '.spin/kv.db'\n[key_value_store.private]\ntype = 'spin'"
        pod = self.serve(application(stores=labels), secrets={CONFIG: in_redis(Redis.url) + others},
                         annotations={"wasm.oarsman.dev/sleep-after": "1s"})
        for count in 1, 2:
            pod.wait_for(lambda: len(pod.pids()) == 1, "the handler to sleep")
            for label in labels:
                self.check("keyvalue", label, ("increment | counter | 1", f"Ok({count})"))

    def test_redis_over_tls(self):
        self.redis().cli("-n", "3", "SET", "greeting", "hello")
        self.serve(application(), secrets={CONFIG: in_redis(f"{Redis.tls_url}/3"), **ca_bundle()})
        self.check("kv1", "default", ("get | greeting", 'Ok("hello")'))


class RuntimeConfig(ServiceTest):
    def test_an_unusable_file_stops_the_container_without_revealing_secrets(self):
        image = application()
        for content, message in REFUSED:
            with self.subTest(message):
                pod = self.start(image, secrets={CONFIG: content})
                self.assertIn(message, pod.wait_failure())
                self.assertNotIn(PASSWORD, pod.output())
        self.assertIn("not a file", self.start(image, mounts={CONFIG: scratch()}).wait_failure())

    def test_a_label_needs_a_definition_only_if_there_is_a_file(self):
        image = application(stores=["cache"], databases=["orders"])
        for content, missing in [("", "key_value_store.cache"),
                                 ("key_value_store.cache.type = 'spin'", "sqlite_database.orders")]:
            self.assertIn(f"[{missing}] is missing", self.start(image, secrets={CONFIG: content}).wait_failure())
        self.serve(image)
        self.check("kv1", "cache", ("set | a | b", OK))
        self.check("sqlite1", "orders", ("CREATE TABLE t (n)", "Ok([])"))

    def test_blocked_networks_apply_to_a_guest_but_not_to_its_store(self):
        self.keep(Redis())
        content = "outbound_networking.block_networks = ['private']\n" + in_redis(Redis.url)
        pod = self.serve(application(["redis://peer"]), secrets={CONFIG: content})
        self.check("kv1", "default", ("set | a | b", OK))
        self.check("redis-async", Redis.url, ("get | a", "Other(...rohibited..."))
        pod.wait_log("is in block_networks")

    def test_paths_and_the_state_directory_are_honoured(self):
        volume = scratch()
        content = ("state_dir = '/data'\n[sqlite_database.orders]\ntype = 'spin'\npath = '/data/o.db'\n"
                   "allow_attach_file = true")
        self.serve(application(databases=["default", "orders"]), mounts={"/data": volume}, secrets={CONFIG: content})
        self.check("kv1", "default", ("set | a | b", OK))
        self.check("sqlite1", "default", ("CREATE TABLE t AS SELECT 7", "Ok([])"))
        self.check("sqlite1", "orders", ("ATTACH '/data/sqlite_db.db' AS d", "Ok([])"),
                   ("CREATE TABLE copy AS SELECT * FROM d.t", "Ok([])"))
        self.assertEqual(query(volume / "o.db", "SELECT * FROM copy"), [(7,)])
        self.assertEqual(query(volume / "sqlite_key_value.db", "SELECT value FROM spin_key_value"), [(b"b",)])


def execute(path, script):
    path.parent.mkdir(exist_ok=True)
    with contextlib.closing(sqlite3.connect(path)) as connection:
        connection.executescript(script)


def with_stores_of_the_shim(volume):
    execute(volume / "sqlite_db.db", "CREATE TABLE t AS SELECT 'shim'")
    execute(volume / "sqlite_key_value.db", """
        CREATE TABLE spin_key_value (store TEXT NOT NULL, key TEXT NOT NULL, value BLOB NOT NULL,
                                     PRIMARY KEY (store, key));
        INSERT INTO spin_key_value VALUES ('default', 'k', CAST('shim' AS BLOB))""")
    return volume


def with_stores_of_release_0_2(volume):
    (volume / "key-value/default").mkdir(parents=True)
    (volume / "key-value/default/k=").write_text("own")
    execute(volume / "sqlite/default", "CREATE TABLE t AS SELECT 'own'")
    return volume


class Migration(ServiceTest):
    def expect(self, origin, image=None, **options):
        pod = self.serve(image or application(), **options)
        self.check("kv1", "default", ("get | k", f'Ok("{origin}")'))
        self.check("sqlite1", "default", ("SELECT * FROM t", f'Ok([[Text("{origin}")]])'))
        return pod

    def test_the_files_of_the_shim_are_used_in_place(self):
        volume = with_stores_of_the_shim(scratch())
        self.expect("shim", mounts={"/.spin": volume})
        self.check("kv1", "default", ("set | new | 1", OK))
        self.assertIn(("new",), query(volume / "sqlite_key_value.db", "SELECT key FROM spin_key_value"))
        (volume / "key-value/default").mkdir(parents=True)  # Release 0.2.0 leaves these if a guest only reads.
        execute(volume / "sqlite/default", "")
        self.expect("shim", mounts={"/.spin": volume}, secrets={CONFIG: OPERATOR})

    def test_an_image_can_bring_the_files_of_the_shim(self):
        files = {f".spin/{path.name}": path.read_bytes() for path in with_stores_of_the_shim(scratch()).iterdir()}
        image = file_image({**files, "a.wasm": guest("services"), "spin.toml": """
            spin_manifest_version = 2
            application.name = "seeded"
            trigger.http = [{ route = "/...", component = "a" }]
            component.a = { source = "a.wasm", key_value_stores = ["default"], sqlite_databases = ["default"] }"""})
        self.expect("shim", image)
        self.check("kv1", "default", ("set | a | b", OK))
        for context in {"runAsUser": 1000}, {"readOnlyRootFilesystem": True}:
            self.serve(image, securityContext=context).wait_log("sqlite_db.db is not used")
            self.check("kv1", "default", ("set | a | b", OK))

    def test_own_stores_stay_in_use_beside_those_of_the_shim(self):
        mounts = {"/.spin": with_stores_of_release_0_2(scratch())}
        self.expect("own", mounts=mounts)
        with_stores_of_the_shim(mounts["/.spin"])
        pod = self.expect("own", mounts=mounts)
        for name in "sqlite_key_value.db", "sqlite_db.db":
            pod.wait_log(f'{name}" is not used')
        self.check("kv1", "default", ("delete | k", OK))
        self.serve(application(), mounts=mounts)
        self.check("kv1", "default", ("keys", "Ok([])"))
        self.expect("shim", mounts=mounts, secrets={CONFIG: "state_dir = '/.spin'"})

    def test_a_relative_path_follows_the_data(self):
        volume = with_stores_of_the_shim(scratch())
        for mounts in {"/data": volume, "/app/data": scratch()}, {"/data": scratch(), "/app/data": volume}:
            self.expect("shim", mounts=mounts, workingDir="/app", secrets={CONFIG: "state_dir = 'data'"})

    def test_a_new_store_with_a_relative_path_is_created_in_the_volume(self):
        volume = scratch()
        self.serve(application(), mounts={"/data": volume}, workingDir="/data", secrets={CONFIG: "state_dir = 'state'"})
        self.check("kv1", "default", ("set | new | 1", OK))
        self.assertEqual([("new",)], query(volume / "state/sqlite_key_value.db", "SELECT key FROM spin_key_value"))

    def test_a_damaged_file_stops_the_container(self):
        volume = scratch()
        (volume / "sqlite_db.db").write_text("damaged" * 100)
        self.assertIn("not a database", self.start(application(), mounts={"/.spin": volume}).wait_failure())


class Interfaces(ServiceTest):
    def test_sqlite_ignores_a_pragma_after_the_first_statement(self):
        self.serve(application())
        self.check("sqlite1", "default", ("SELECT 1; PRAGMA query_only = 1", "Ok([[Integer(1)]])"),
                   ("PRAGMA query_only", "Ok([[Integer(0)]])"))

    def test_sqlite_attaches_only_temporary_databases(self):
        volume = scratch()
        pod = self.serve(application(), mounts={"/.spin": volume})
        allowed = "CREATE TABLE t (n); DROP TABLE t", "VACUUM", "ATTACH '' AS a", "ATTACH ':memory:' AS b"
        denied = ("ATTACH '/.spin/other' AS c", "ATTACH ? AS c | /.spin/other", "ATTACH '/.spin/'||'other' AS c",
                  "VACUUM INTO '/.spin/other'", "VACUUM INTO '/.spin/other'||x'ff'",
                  "PRAGMA temp_store_directory = '/.spin'", "PRAGMA hard_heap_limit = 1")
        self.check("sqlite1", "default", *((sql, "Ok([])") for sql in allowed),
                   *((sql, "Err(Io(...authoriz...") for sql in denied),
                   ("SELECT ?, 1, 0.5, x'01', NULL | é", 'Ok([[Text("é"), Integer(1), Real(0.5), Blob([1]), Null]])'),
                   ("close", "Err(InvalidConnection)"))
        self.assertEqual(list(volume.glob("other*")), [])
        pod.wait_log("only the first runs")
        self.check("sqlite-async", "default", ("INSERT INTO t (rowid) VALUES (4), (5)", "Ok([])"),
                   ("counters", "(5, 2)"))

    def test_variables_and_telemetry(self):
        self.serve(application(), env={"OTHER": "1"})
        for name, result in ("colour", 'Ok("blue")'), ("size", "Err(Provider(..."), ("Not valid", "Err(InvalidKey(..."):
            self.check("config1", name, ("", result))
        self.check("config", "", ("", 'Ok([("colour", "blue")])'))
        self.check("otel", "", ("", '("0000000000000000", Ok(()))'))

    def test_a_blob_that_was_complete_when_it_got_its_name_needs_no_finish(self):
        self.serve(application())
        self.check("blobstore", "a", ("create", "a"), ("put-unfinished | x | hello", OK), ("get | x", "hello"))

    def test_a_component_that_does_not_import_finish_stores_its_blobs(self):
        self.serve(spin_image("""spin_manifest_version = 2
            application.name = "blobs"
            trigger.http = [{ route = "/...", component = "blobs" }]
            component.blobs.source = "unfinished-blobs.wasm"
            """))
        for order in "stream-first", "value-first", "neither":
            self.assertEqual(self.active.text(f"/{order}"), "")
            self.active.wait_for(lambda order=order: self.active.text(f"/read/{order}") == "hello", order)
        self.assertEqual(self.active.request("/trap").status, 500)
        self.assertEqual(self.active.text("/read/trap"), "")

    def test_the_blob_store_keeps_only_finished_objects(self):
        volume, large = scratch(), "".join(map(str, range(50000)))
        self.serve(application(), mounts={"/.spin": volume}, replicas=2)
        self.check("blobstore", "../b", ("exists", "false"), ("list", "Err(...does not exist)"), ("create", "../b"))
        self.check("blobstore", "a", ("create", "a"), ("put | ../é | hello", OK), ("abandon | ../é | half", OK),
                   ("create", "a"), ("list", '(["../é"], true)'), ("size | ../é", "5"),
                   ("range | ../é | 1 | 3", '(3, "ell")'), ("range | ../é | 9 | 99", '(0, "")'),
                   ("range | ../é | 3 | 1", "Err(..."), (f"put | large | {large}", OK), ("skip", "(1, false)"),
                   ("move | large | a | large", OK), ("move | large | c | x", "Err(...not exist..."),
                   ("move | large | ../b | x", OK), ("has | large", "false"), ("copy | ../é | ../b | y", OK),
                   ("has | ../é", "true"), ("clear", OK), ("list", "([], true)"), ("remove", OK), ("exists", "false"))
        self.check("blobstore", "../b", ("get | x", large), ("get | y", "hello"), ("delete | y", OK),
                   ("delete | y", OK), ("get | y", "Err(...does not exist..."), replica=1)
        self.assertEqual([path for path in volume.rglob("*") if path.is_file()], [volume / "blobstore/%2E.%2Fb/x="])
