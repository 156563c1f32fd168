# SPDX-License-Identifier: Apache-2.0
"""SQLite databases on a libSQL server. The first test uses the real server if SQLD names its program."""

import os

from harness.hrana import Hrana
from harness.remote import Sqld
from harness.servers import PASSWORD
from harness.services import CONFIG, ServiceTest, application, ca_bundle

GUESTS = ["spin/services", "spin/services-async"]


def done(*statements):
    return [(statement, "Ok([])") for statement in statements]


class Libsql(ServiceTest):
    def connect(self, url, **options):
        table = f'{{ type = "libsql", url = "{url}", token = "{PASSWORD}\\n" }}'
        config = f"[sqlite_database]\ndefault = {table}\nother = {table}"
        return self.serve(application(), secrets={CONFIG: config, **ca_bundle()}, **options)

    def test_replicas_share_a_database(self):
        server = self.keep(Sqld(os.environ["SQLD"])) if "SQLD" in os.environ else self.peer(Hrana())
        self.connect(server.url, replicas=2)
        self.check("sqlite1", "other", ("SELECT 1", "AccessDenied"))
        self.check("sqlite-async", "default", *done("CREATE TABLE t (n)", "INSERT INTO t (rowid) VALUES (4), (5)"),
                   ("counters", "(5, 2)"),
                   ("types | SELECT ?, ?, ?, ?, ?",
                    '...[Integer(-9223372036854775808), Real(0.5), Text("é\\""), Blob([0, 255]), Null]...'),
                   ("SELECT 1.0 / 11", "...[Real(0.09090909090909091)]..."),
                   ("SELECT 14.0 / 15", "...[Real(0.9333333333333333)]..."))
        self.check("sqlite1", "default", *done("BEGIN", "DELETE FROM t", "ROLLBACK", "BEGIN"),
                   ("SELECT * FROM absent", "Err(Io(...no such table: absent..."), ("SELEKT", "Err(Io(..."),
                   *done("INSERT INTO t VALUES (?) | kept", "COMMIT", "BEGIN", "DELETE FROM t"))
        self.check("sqlite1", "default", *done("DELETE FROM t WHERE rowid = 4"),
                   ("SELECT n FROM t", 'Ok([[Null], [Text("kept")]])'), replica=1)

    def test_an_expired_stream_is_replaced_only_outside_a_transaction(self):
        hrana = Hrana()
        peer = self.peer(hrana, tls=True)
        pod = self.connect(f"{peer.url}/db/?a=b")
        self.check("sqlite1", "default", *done("CREATE TABLE t (n)", "INSERT INTO t VALUES ('late')", "BEGIN"),
                   ("SELECT 'late'", "Err(Io(...expired..."), ("DELETE FROM t", "Err(Io(...was interrupted..."))
        self.check("sqlite1", "default", ("SELECT n FROM t", 'Ok([[Text("late")]])'))
        self.assertEqual({(request.path, request.headers["Authorization"]) for request in peer.requests},
                         {("/db/v3/pipeline?a=b", f"Bearer {PASSWORD}")})
        pod.wait_for(lambda: not hrana.streams, "the stream to be closed")

    def test_the_rest_of_a_lost_transaction_is_not_committed(self):
        self.connect(self.peer(Hrana()).url)
        self.check("sqlite1", "default", *done("CREATE TABLE t (n)", "BEGIN"), ("SELECT 'slow'", "Err(...timed out..."),
                   ("INSERT INTO t VALUES (1)", "Err(...was interrupted..."), *done("rollback;", "SELECT n FROM t"))

    def test_a_stream_moves_only_to_a_server_with_tls(self):
        hrana = Hrana()
        secure, plain = self.peer(hrana, tls=True), self.peer(hrana)
        self.connect(self.peer(hrana, tls=True).url)
        for server, result in (secure, "Ok(..."), (plain, "Err(...lacks TLS..."):
            hrana.base_url = server.url
            self.check("sqlite1", "default", ("SELECT 1", result), ("SELECT 2", result))
        self.assertIn(b"SELECT 2", secure.requests[0].body)
        self.assertNotIn(b"SELECT", b"".join(request.body for request in plain.requests))

    def test_the_server_may_start_later(self):
        self.connect("http://peer:8082")
        self.check("sqlite1", "default", ("SELECT 1", 'Err(Io("libSQL at peer:8082: ...refused...'))
        self.peer(Hrana(), port=8082)
        self.check("sqlite1", "default", ("SELECT 1", "Ok([[Integer(1)]])"))
