# SPDX-License-Identifier: Apache-2.0
"""The distribution's servers. Each listens on PEER and offers TLS. The databases and brokers require PASSWORD."""

import shutil
import signal
import subprocess
from pathlib import Path

from .namespace import PEER, TESTS, scratch, wait_for
from .peer import certificates

PASSWORD = "s3cret"
NOBODY = 65534  # PostgreSQL refuses to run as root.


class Server:
    command: list[str]
    ready: str
    executable: str | None = None
    stop_signal = signal.SIGKILL
    user = NOBODY

    def __init__(self) -> None:
        self.directory = scratch()
        self.log = self.directory / "log"
        self.certificate, self.key = (self.file(name, (certificates() / name).read_text())
                                      for name in ("peer.crt", "peer.key"))

    def file(self, name: str, content: str) -> Path:
        path = self.directory / name
        path.write_text(content)
        path.chmod(0o600)
        shutil.chown(path, NOBODY)
        return path

    def unpacked(self, package: str) -> Path:
        """Copies a server of get-server, because other users cannot enter root's cache."""
        cached = subprocess.check_output([TESTS / "wasm/get-server", package, "--check"], text=True).strip()
        return shutil.copytree(cached, self.directory / "root", symlinks=True,
                               ignore=shutil.ignore_patterns("bitcode", "locale"))

    def spawn(self, command: list[str]) -> subprocess.Popen[bytes]:
        with open(self.log, "wb") as log:
            return subprocess.Popen(command, executable=self.executable, cwd=self.directory, user=self.user,
                                    group=NOBODY, stdin=subprocess.PIPE, stdout=log, stderr=log,
                                    env={"PATH": "/usr/bin:/usr/sbin"})

    def initialize(self, command: list[str], script: str = "") -> None:
        process = self.spawn(command)
        process.communicate(script.encode())
        assert process.returncode == 0, self.log.read_text()

    def start(self) -> None:
        self.process = self.spawn(self.command)
        wait_for(lambda: self.ready in self.log.read_text() or self.process.poll() is not None, self.command[0])
        assert self.process.poll() is None, self.log.read_text()

    def stop(self) -> None:
        with self.process:
            self.process.send_signal(self.stop_signal)


class Redis(Server):
    # The package redis-tools has the server under this name. The package redis-server adds a link and a system service.
    executable = "redis-check-rdb"
    ready = "Ready to accept connections"
    url, tls_url = f"redis://:{PASSWORD}@peer", f"rediss://:{PASSWORD}@peer:6380"

    def __init__(self) -> None:
        super().__init__()
        self.command = ["redis-server", "--bind", PEER, "--requirepass", PASSWORD, "--save", "", "--tls-port", "6380",
                        "--tls-cert-file", "peer.crt", "--tls-key-file", "peer.key", "--tls-auth-clients", "no"]
        self.start()

    def cli(self, *words: str) -> str:
        command = ["redis-cli", "-h", PEER, "--no-auth-warning", "-a", PASSWORD, *words]
        return subprocess.check_output(command, text=True).strip()


class Mosquitto(Server):
    ready = " running"
    url, tls_url = "mqtt://peer", "mqtts://peer:8883"
    client = ("-h", PEER, "-u", "app", "-P", PASSWORD)

    def __init__(self) -> None:
        super().__init__()
        root = self.unpacked("mosquitto")
        self.initialize([f"{root}/usr/bin/mosquitto_passwd", "-b", "-c", "passwords", "app", PASSWORD])
        config = self.file("config", "password_file passwords\nallow_anonymous true\nlog_type all\n"
                                     f"listener 1883 {PEER}\n"
                                     f"listener 8883 {PEER}\ncertfile peer.crt\nkeyfile peer.key\n")
        self.command = [f"{root}/usr/sbin/mosquitto", "-c", str(config)]
        self.start()

    def publish(self, topic: str, message: str, *options: str) -> None:
        subprocess.run(["mosquitto_pub", *self.client, "-t", topic, "-q", "2", "-s", *options], input=message.encode(),
                       check=True)


class Postgres(Server):
    ready = "ready to accept connections"
    stop_signal = signal.SIGINT
    url = f"postgres://app:{PASSWORD}@peer/postgres?sslmode=disable"
    tls_url = f"host=peer user=app password={PASSWORD} dbname=postgres sslmode=require"

    def __init__(self) -> None:
        super().__init__()
        [programs] = self.unpacked("postgresql").glob("usr/lib/postgresql/*/bin")
        self.initialize([f"{programs}/initdb", "--no-sync", "--encoding=UTF8", "--username=app", "--auth=scram-sha-256",
                         f"--pwfile={self.file('password', PASSWORD)}", "data"])
        self.file("data/pg_hba.conf", "host all all all scram-sha-256\n")
        self.command = [f"{programs}/postgres", "-D", "data", "-h", PEER, "-k", "", "--fsync=off", "--jit=off",
                        "--ssl=on", f"--ssl_cert_file={self.certificate}", f"--ssl_key_file={self.key}"]
        self.start()


class Mysql(Server):
    ready = "ready for connections"
    url = f"mysql://app:{PASSWORD}@peer/app"
    tls_url = f"{url}?ssl-mode=REQUIRED"

    def __init__(self) -> None:
        super().__init__()
        server = ["mariadbd", "--no-defaults", f"--datadir={scratch()}", "--innodb-log-file-size=4M",
                  f"--tmpdir={self.directory}"]
        # mariadb-install-db needs a program from another package.
        tables = next(Path("/usr/share").glob("m*/m*_system_tables.sql")).read_text()
        self.initialize([*server, "--bootstrap"], f"CREATE DATABASE mysql;\nUSE mysql;\n{tables}")
        users = self.file("users.sql", "CREATE DATABASE app CHARACTER SET utf8mb4;\n"
                                       f"GRANT ALL ON app.* TO app IDENTIFIED BY '{PASSWORD}';\n")
        self.command = [*server, f"--bind-address={PEER}", f"--socket={self.directory}/socket", "--skip-name-resolve",
                        f"--init-file={users}", f"--ssl-cert={self.certificate}", f"--ssl-key={self.key}"]
        self.start()


class Nginx(Server):
    """The ports are 8080 for HTTP/1.1, 8081 for HTTP/2, 8443 for both with TLS, and 8444 for HTTP/1.1 with TLS.

    9443 and 9444 are like the last two, but end each connection after 20 requests. 9445 allows two HTTP/2 streams.
    """

    ready = "using the"

    def __init__(self) -> None:
        super().__init__()
        self.file("ca.crt", (certificates() / "ca.crt").read_text())
        self.file("large", "x" * 240_000)
        self.file("huge", "x" * 2_000_000)
        describe = 'return 200 "$server_protocol $connection";'
        temporary = "".join(f"{name}_temp_path tmp;" for name in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        config = self.file("config", f"""daemon off; master_process off; pid pid; error_log stderr notice; events {{}}
            http {{ access_log off; {temporary}
              ssl_certificate peer.crt; ssl_certificate_key peer.key;
              server {{
                listen {PEER}:9443 ssl http2; listen {PEER}:9444 ssl; keepalive_requests 20;
                location / {{ {describe} }} }}
              server {{ listen {PEER}:9445 ssl http2; http2_max_concurrent_streams 2; root .; }}
              server {{
                listen {PEER}:8080; listen {PEER}:8081 http2; listen {PEER}:8443 ssl http2; listen {PEER}:8444 ssl;
                ssl_client_certificate ca.crt; ssl_verify_client optional;
                location / {{ {describe} }}
                location /impatient {{ keepalive_timeout 50ms; {describe} }}
                location /large {{ root .; }}
                location /client {{ return 200 $ssl_client_verify; }} }} }}""")
        program = self.unpacked("nginx") / "usr/sbin/nginx"
        self.command = [str(program), "-p", str(self.directory), "-e", "stderr", "-c", str(config)]
        self.start()


class GrpcEcho(Server):
    ready = "listening"

    def __init__(self) -> None:
        super().__init__()
        script = self.file("echo.py", (TESTS / "wasm/services/grpc_echo.py").read_text())
        self.command = ["/usr/bin/python3", str(script), PEER]  # This is the Python of the package python3-grpcio.
        self.start()
