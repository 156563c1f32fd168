# SPDX-License-Identifier: Apache-2.0
"""Every version of Spin's interfaces for Redis, PostgreSQL and MySQL works with a real server."""

import socket
from concurrent.futures import ThreadPoolExecutor

from harness import PEER, certificates, wait_for
from harness.servers import PASSWORD, Mysql, Postgres, Redis
from harness.services import CONFIG, OK, ServiceTest, application, ca_bundle

GUESTS = ["spin/services", "spin/services-async"]
HOSTS = ["redis://peer", "rediss://peer:6380", "postgres://peer", "mysql://peer"]
TOO_LARGE = "Err(...more than 134217728 bytes..."
UUID = "00112233-4455-6677-8899-aabbccddeeff"
POSTGRES_VALUES = [
    ("bool", "t", "Boolean(true)"), ("int2", "-2", "Int16(-2)"), ("int4", "4", "Int32(4)"), ("int8", "8", "Int64(8)"),
    ("float4", "1.5", "Floating32(1.5)"), ("float8", "-2.5", "Floating64(-2.5)"), ("varchar", "é", 'Str("é")'),
    ("char(2)", "a", 'Str("a ")'), ("bytea", r"\x00ff", "Binary([0, 255])"), ("uuid", UUID, f'Uuid("{UUID}")'),
    ("date", "2024-02-29", "Date((2024, 2, 29))"), ("time", "23:59:58.5", "Time((23, 59, 58, 500000000))"),
    ("timestamp", "1969-07-20 20:17:40", "Datetime((1969, 7, 20, 20, 17, 40, 0))"),
    ("jsonb", r'{"a": ["\\", "\" "]}', "Jsonb(" + str(list(rb'{"a":["\\","\" "]}')) + ")"),
    *(("numeric", n, f'Decimal("{n}")')
      for n in ("0", "0.00", "-12345.6780", "100000000", "0.000000012", "9" * 50, "NaN")),
    ("int4range", "(1,5]", "RangeInt32((Some((2, Inclusive)), Some((6, Exclusive))))"),
    ("int8range", "(,-5)", "RangeInt64((None, Some((-5, Exclusive))))"),
    ("numrange", "(1.5,2]", 'RangeDecimal((Some(("1.5", Exclusive)), Some(("2", Inclusive))))'),
    ("int4[]", "{1,NULL}", "ArrayInt32([Some(1), None])"), ("int8[]", "{}", "ArrayInt64([])"),
    ("numeric[]", "{NULL,1.50}", 'ArrayDecimal([None, Some("1.50")])'),
    ("text[]", '{"a,b"}', 'ArrayStr([Some("a,b")])'),
    ("interval", "-1 year +2 days -100:00:01.000002",
     "Interval(Interval { micros: -360001000002, days: 2, months: -12 })"),
]
MYSQL_VALUES = [
    ("BOOL", "TRUE", "Int8(1)"), ("TINYINT UNSIGNED", "255", "Uint8(255)"), ("SMALLINT", "-2", "Int16(-2)"),
    ("SMALLINT UNSIGNED", "2", "Uint16(2)"), ("MEDIUMINT", "-3", "Int32(-3)"), ("INT UNSIGNED", "4", "Uint32(4)"),
    ("BIGINT", "-8", "Int64(-8)"), ("BIGINT UNSIGNED", str(2**64 - 1), f"Uint64({2**64 - 1})"),
    ("FLOAT", "1.5", "Floating32(1.5)"), ("DOUBLE", "2.5", "Floating64(2.5)"), ("LONGTEXT", "'é😀'", 'Str("é😀")'),
    ("VARCHAR(9)", "''", 'Str("")'), ("BLOB", "x'00ff'", "Binary([0, 255])"), ("DATE", "NULL", "DbNull"),
]


class OutboundRedis(ServiceTest):
    def setUp(self):
        self.server = Redis()
        self.addCleanup(self.server.stop)

    def test_each_version_has_all_commands(self):
        self.serve(application(HOSTS))
        for interface in "redis1", "redis2", "redis-async":
            old = interface == "redis1"
            self.check(interface, f"{Redis.url}/2",
                       ("get | n", "Ok([])" if old else "Ok(None)"), ("set | n | 4", OK), ("incr | n", "Ok(5)"),
                       ("get | n", "Ok([53])" if old else "Ok(Some([53]))"), ("sadd | s | a | b", "Ok(2)"),
                       ("srem | s | a | c", "Ok(1)"), ("smembers | s", 'Ok(["b"])'), ("publish | c | m", OK),
                       ("incr | s", "Err(Error..." if old else "Err(Other(...WRONGTYPE..."),
                       ("EVAL | return {1, {'a', false}} | 0", "Ok([Int64(1), Binary([97]), Nil])"),
                       ("BLPOP | empty | 1", "Ok([Nil])"), ("del | n | s | t", "Ok(2)"),
                       (f"SET | last | {interface}", 'Ok([Status("OK")])'))
            self.assertEqual(self.server.cli("-n", "2", "GET", "last"), interface)
        self.check("redis2", "redis://:wrong@peer", ("PING", "Other(...WRONGPASS..."))
        self.check("redis2", Redis.url, ("SETRANGE | big | 135000000 | x", "Ok(..."), ("get | big", TOO_LARGE))

    def test_tls_needs_a_trusted_authority(self):
        for secrets, result in ({}, "Other(...UnknownIssuer..."), (ca_bundle(), 'Ok([Status("PONG")])'):
            self.serve(application(HOSTS), secrets=secrets)
            self.check("redis2", Redis.tls_url, ("PING", result))


class OutboundPostgres(ServiceTest):
    server: Postgres

    @classmethod
    def setUpClass(cls):
        cls.server = Postgres()
        cls.addClassCleanup(cls.server.stop)

    def test_each_version_runs_statements_and_reports_errors(self):
        self.serve(application(HOSTS))
        for interface in "pg1", "pg2", "pg3", "pg4", "pg-async":
            detailed = interface in ("pg4", "pg-async")
            duplicate = 'DbError(...code: "23505"...("constraint", "t_pkey")' if detailed else '"...E23505'
            self.check(interface, Postgres.url,
                       ("execute | CREATE TEMP TABLE t (n int PRIMARY KEY, s text)", "Ok(0)"),
                       ("execute | INSERT INTO t VALUES (1, 'a'), (2, NULL)", "Ok(2)"),
                       ("INSERT INTO t VALUES (1) RETURNING n", f"Err(QueryFailed({duplicate}..."),
                       ("execute | BEGIN", "Ok(0)"), ("DELETE FROM t", "Ok([])"), ("execute | ROLLBACK", "Ok(0)"),
                       ("TABLE t", 'Ok([[Int32(1), Str("a")], [Int32(2), DbNull]])'))
        self.check("pg4", Postgres.url.replace(PASSWORD, "wrong"), ("", "ConnectionFailed(...authentication failed..."))

    def test_values_keep_their_types_in_both_directions(self):
        self.serve(application(HOSTS))
        for name, literal, value in POSTGRES_VALUES:
            echo = f"echo | SELECT '{literal}'::{name}, NULL | SELECT $1::{name}, $1 = '{literal}'::{name}, $2::{name}"
            self.check("pg4", Postgres.url, (echo, f"Ok([[{value}, Boolean(true), DbNull]])"))
        self.check("pg4", Postgres.url,
                   ("SELECT '2024-01-01 01:00+02'::timestamptz", "Ok([[Datetime((2023, 12, 31, 23, 0, 0, 0))]])"),
                   ("SELECT '1'::json", "Ok([[Unsupported([49])]])"),
                   ("columns | SELECT 1 a, '1'::json b", 'Ok([...name: "a"...Int32...name: "b"...Other("json")...'),
                   ("SELECT 'infinity'::date d", "Err(QueryFailed(Text(...column..."),
                   ("echo | SELECT 1.5 | SELECT $1::text", "Err(QueryFailed(...expects text..."),
                   ("bad | SELECT $1::numeric", 'Err(BadParameter("parameter $1: invalid decimal"))'))
        for interface, date, bad in (("pg1", "Unsupported", "ValueConversionFailed"),
                                     ("pg2", "Unsupported", "ValueConversionFailed"),
                                     ("pg3", "Date((2024, 2, 29))", "BadParameter")):
            self.check(interface, Postgres.url, ("bad | SELECT $1::date", f"Err({bad}(..."),
                       ("echo | SELECT 7 | SELECT $1::int, '2024-02-29'::date, 1.5",
                        f"Ok([[Int32(7), {date}, Unsupported]])"))

    def test_only_a_stream_may_exceed_the_size_limit(self):
        self.serve(application(HOSTS))
        large, usable = "SELECT repeat('x', 1000000) FROM generate_series(1, 140)", ("SELECT 1", "Ok([[Int32(1)]])")
        self.check("pg4", Postgres.url, (large, TOO_LARGE), usable)
        self.check("pg-async", Postgres.url, (f"count | {large}", "Ok(140)"),
                   ("abandon | SELECT generate_series(1, 50000)", OK), usable,
                   ("count | SELECT 1 / (100 - n) FROM generate_series(1, 200) n", "Err(...division by zero..."))

    def test_a_connection_is_reused_without_its_state_or_transaction(self):
        self.serve(application(HOSTS), secrets={CONFIG: "outbound_pg.max_connections = 1"})
        self.call("pg4", Postgres.url, "CREATE TABLE jobs (n int)")
        for _ in range(3):
            self.check("pg4", Postgres.url, ("PREPARE mine AS SELECT 1", "Ok(...)"))
        script = "SELECT pg_backend_pid()", "SHOW work_mem", "SET work_mem = '9MB'", "SELECT pg_sleep(0.05)"
        with ThreadPoolExecutor(12) as pool:
            results = list(pool.map(lambda _: self.call("pg4", Postgres.url, *script), range(24)))
        self.assertLessEqual(len({result[0] for result in results}), 4)  # Each serving thread may have a connection.
        self.assertEqual({result[1] for result in results}, {'Ok([[Str("4MB")]])'})
        for last in "SELECT 1", "SELECT 1 / 0":
            self.check("pg4", Postgres.url, ("BEGIN", "Ok([])"), ("INSERT INTO jobs VALUES (1)", "Ok([])"),
                       (last, "..."))
            self.check("pg4", Postgres.url, ("TABLE jobs", "Ok([])"))
        open_transactions = "SELECT pid FROM pg_stat_activity WHERE state LIKE 'idle in transaction%'"
        wait_for(lambda: self.call("pg4", Postgres.url, open_transactions) == ["Ok([])"], "the rollback")
        self.server.stop()
        self.server.start()
        self.check("pg4", Postgres.url, ("TABLE jobs", "Ok([])"))

    def test_tls_needs_an_authority_from_the_container_or_the_guest(self):
        encrypted = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()", "Ok([[Boolean(true)]])"
        self.serve(application(HOSTS))
        pem = (certificates() / "ca.crt").read_text().splitlines()
        self.check("pg-async", " | ".join([Postgres.tls_url, *pem]), encrypted)
        self.check("pg-async", Postgres.tls_url, ("", "ConnectionFailed(...UnknownIssuer..."))
        self.check("pg-async", f"{Postgres.tls_url} | text", ("", "Other(...not in PEM format..."))
        self.serve(application(HOSTS), secrets=ca_bundle())
        self.check("pg2", Postgres.tls_url, encrypted)


class OutboundMysql(ServiceTest):
    @classmethod
    def setUpClass(cls):
        cls.addClassCleanup(Mysql().stop)

    def test_each_version_runs_statements_and_reports_errors(self):
        self.serve(application(HOSTS))
        for interface in "mysql1", "mysql2", "mysql-async":
            self.check(interface, Mysql.url,
                       ("execute | CREATE OR REPLACE TABLE t (n int PRIMARY KEY, s text)", OK),
                       ("INSERT INTO t VALUES (1, 'a'), (2, NULL)", "Ok([])"),
                       ("execute | INSERT INTO t (n) VALUES (1)", "Err(QueryFailed(...1062..."),
                       ("SELECT NOW() FROM t", "Err(ValueConversionFailed(...NOW()..."),
                       ("execute | CREATE OR REPLACE PROCEDURE p() BEGIN SELECT 'a'; SELECT 1, 2; END", OK),
                       ("CALL p()", 'Ok([[Str("a")]])'),
                       ("SELECT * FROM t", 'Ok([[Int32(1), Str("a")], [Int32(2), DbNull]])'))
        self.check("mysql2", Mysql.url.replace(PASSWORD, "wrong"), ("", "ConnectionFailed(...Access denied..."))
        self.check("mysql2", Mysql.url, ("SELECT REPEAT('x', 1000000) FROM seq_1_to_140", TOO_LARGE))

    def test_values_keep_their_types_in_both_directions(self):
        self.serve(application(HOSTS))
        for name, literal, value in MYSQL_VALUES:
            self.check("mysql2", Mysql.url, (f"execute | CREATE TEMPORARY TABLE v (v {name}) SELECT {literal} v", OK),
                       ("echo | SELECT v FROM v | SELECT v FROM v WHERE v <=> ?", f"Ok([[{value}]])"))

    def test_tls_needs_a_trusted_authority(self):
        for secrets, result in ({}, "ConnectionFailed(...UnknownIssuer..."), (ca_bundle(), "Ok(...TLSv1..."):
            self.serve(application(HOSTS), secrets=secrets)
            self.check("mysql2", Mysql.tls_url, ("SHOW STATUS LIKE 'Ssl_version'", result))


class Addresses(ServiceTest):
    def setUp(self):
        self.listener = self.enterContext(socket.create_server((PEER, 7000)))

    def test_an_address_that_is_not_allowed_gets_no_connection(self):
        for hosts in [], HOSTS, ["https://peer:7000", "redis://peer"]:
            self.serve(application(hosts))
            for interface in "pg1", "pg2", "pg3", "pg4", "pg-async", "mysql1", "mysql2", "mysql-async":
                scheme = "postgres" if interface.startswith("pg") else "mysql"
                [result] = self.call(interface, f"{scheme}://app:{PASSWORD}@peer:7000/app", "SELECT 1")
                self.assertRegex(result, "ConnectionFailed.*not permitted")
                self.assertNotIn(PASSWORD, result)
            for address in f"hostaddr={PEER} port=7000", "host=peer,peer port=5432,7000":
                self.check("pg4", address, ("", "ConnectionFailed(...not permitted..."))
            for address in "redis://peer:7000", "peer", "redis://peer/text", "":
                self.check("redis2", address, ("PING", "InvalidAddress"))
        self.listener.setblocking(False)
        self.assertRaises(BlockingIOError, self.listener.accept)

    def test_a_silent_server_is_an_error(self):
        self.serve(application(["*://peer:7000"]))
        with ThreadPoolExecutor() as pool:
            urls = [f"{scheme}://app:{PASSWORD}@peer:7000" for scheme in ("redis", "postgres", "mysql")]
            for [result] in pool.map(self.call, ["redis2", "pg4", "mysql2"], urls):
                self.assertIn("did not respond", result)
