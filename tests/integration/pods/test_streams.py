#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""exec, attach and the log file lose no data, and each session ends with the same event as under containerd."""

import contextlib
import fcntl
import os
import pathlib
import signal
import socket
import struct
import subprocess
import termios
import time

from play_case import PlayCase, container, main, pod
from testkit.play import TIMEOUT_S

KEEPER = container("sleep 600", "keeper")
OLD_STALL_LIMIT_S = 10  # Older supervisors dropped a client after this time.


def queued_bytes(file):
    return struct.unpack("i", fcntl.ioctl(file, termios.FIONREAD, b"\0" * 4))[0]


class Sessions:
    def start(self, script, **fields):
        self.play(pod("p", container(script, **fields), KEEPER))
        self.record = self.started()
        self.bundle = self.dir / "run/containers" / self.record["id"]

    def run_cli(self, verb, *args, **more):
        command = self.cli(verb, "-c", "c", *args)
        return subprocess.run(command, check=False, capture_output=True, timeout=TIMEOUT_S, **more)

    def spawn_cli(self, verb, *args):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        client = self.enterContext(subprocess.Popen(self.cli(verb, "-c", "c", *args), **pipes))
        self.addCleanup(client.kill)
        return client

    def has_file(self, path):
        return self.run_cli("exec", "p", "--", "test", "-e", path).returncode == 0

    def log(self):
        text = pathlib.Path(self.record["logPath"]).read_bytes().decode()  # read_text() would translate CRLF.
        return [line.split(" ", 3)[1:] for line in text.split("\n")[:-1]]

    def has_exited(self):
        return (self.dir / "run/exits" / self.record["id"]).exists()

    def test_a_terminal_session_ends_with_its_command_and_the_job_lives_on(self):
        self.start("sleep 600")
        client = self.spawn_cli("exec", "-it", "p", "--", "sh", "-c", "trap '' HUP; sleep 777 & echo bye; exit 3")
        self.assertEqual(client.wait(TIMEOUT_S), 3)
        self.assertIn(b"bye", client.stdout.read())
        self.assertIn(b"sleep 777", self.run_cli("exec", "p", "--", "ps").stdout)

    def test_a_command_outlives_its_client(self):
        self.start("sleep 600")
        script = "echo begun; cat; head -c 3000000 /dev/zero && head -c 3000000 /dev/zero >&2 && touch /done"
        client = self.spawn_cli("exec", "-i", "p", "--", "sh", "-c", script)
        self.assertEqual(client.stdout.readline(), b"begun\n")
        client.kill()
        self.wait_for(lambda: self.has_file("/done"), "the end of the command")

    def test_a_job_outlives_its_hook_and_its_probe(self):
        def job(name):
            wait = "until [ -e /go ]; do sleep 0.2; done"
            script = f"[ -e /{name}-began ] || (touch /{name}-began; {wait}; echo x && echo x >&2 && touch /{name}) &"
            return {"exec": {"command": ["sh", "-c", script]}}

        self.start("sleep 600", lifecycle={"postStart": job("hook")}, readinessProbe=job("probe"))
        self.wait_for(lambda: self.has_file("/probe-began"), "the probe")
        self.run_cli("exec", "p", "--", "sh", "-c", "sleep 1; touch /go")
        self.wait_for(lambda: self.has_file("/hook") and self.has_file("/probe"), "the end of both jobs")

    def test_attach_ends_with_its_input_and_delivers_all_of_it(self):
        self.start("sleep 2; head -c 1000000 | wc -c; cat", stdin=True)
        self.assertEqual(self.run_cli("attach", "-i", "p", input=b"x" * 1000000).returncode, 0)
        self.wait_for(lambda: ["stdout", "F", "1000000"] in self.log(), "the input")
        self.assertEqual(self.run_cli("attach", "-i", "p", input=b"again\n").returncode, 0)
        self.wait_for(lambda: ["stdout", "F", "again"] in self.log(), "the second input")

    def test_attach_with_stdin_once_ends_with_the_container(self):
        self.start("cat; sleep 1; echo out; echo err >&2", stdin=True, stdinOnce=True)
        done = self.run_cli("attach", "-i", "p", input=b"in\n")
        self.assertEqual((done.stdout, done.stderr, done.returncode), (b"in\nout\n", b"err\n", 0))

    def test_attach_reports_an_error_when_the_supervisor_dies(self):
        self.start("read x; echo begun; sleep 600", stdin=True)
        client = self.spawn_cli("attach", "-i", "p")
        os.write(client.stdin.fileno(), b"\n")
        self.assertEqual(client.stdout.readline(), b"begun\n")
        os.kill(self.record["conmonPID"], signal.SIGKILL)
        self.assertNotEqual(client.wait(TIMEOUT_S), 0)
        self.assertIn(b"while the container was running", client.stderr.read())

    def test_output_that_cannot_be_written_is_an_error(self):
        self.start("sleep 600")
        with open("/dev/full", "wb") as full:
            command = self.cli("exec", "-c", "c", "p", "--", "echo")
            done = subprocess.run(command, check=False, stdout=full, stderr=subprocess.PIPE)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(b"No space left on device", done.stderr)


class Runc(PlayCase):
    flags = ("--runtime=runc",)

    def test_a_probe_that_times_out_is_killed(self):
        script = "echo $$$$ >>/probes; exec sleep 777"  # Kubernetes reduces $$ to $.
        probe = {"exec": {"command": ["sh", "-c", script]}, "timeoutSeconds": 1, "periodSeconds": 1}
        self.play(pod("p", container("while :; do sleep 1; done", readinessProbe=probe)))
        root = pathlib.Path(f"/proc/{self.started()['pid']}/root")

        def probes():
            return (root / "probes").read_text().split() if (root / "probes").exists() else []

        self.wait_for(lambda: len(probes()) > 4, "five probes")
        first = [root / f"proc/{int(pid)}" for pid in probes()[:4]]
        self.wait_for(lambda: not any(process.exists() for process in first), "the end of the probes")


class Conmon(Sessions, PlayCase):
    flags = ("--default-runtime-handler=oci",)


class Launcher(Sessions, PlayCase):
    def connect(self):
        client = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET))
        client.settimeout(TIMEOUT_S)
        with contextlib.chdir(self.bundle):
            client.connect("attach")
        return client

    def test_a_paused_reader_gets_everything(self):
        self.start("read x; head -c 5000000 /dev/zero", stdin=True, stdinOnce=True)
        client = self.spawn_cli("attach", "-i", "p")
        os.write(client.stdin.fileno(), b"\n")
        self.wait_for(lambda: queued_bytes(client.stdout), "the first output")
        time.sleep(OLD_STALL_LIMIT_S + 3)
        self.assertEqual((len(client.stdout.read()), client.wait(TIMEOUT_S)), (5000000, 0))

    def test_a_stalled_client_delays_neither_the_exit_nor_the_log_and_loses_nothing(self):
        self.start("read x; seq 100000000", stdin=True)
        client = self.connect()
        client.send(b"\n")
        sizes = [0]

        def is_stalled():
            sizes.append(queued_bytes(client))
            return sizes[-1] == sizes[-2] > 0

        self.wait_for(is_stalled, "a full socket")
        os.kill(self.record["pid"], signal.SIGKILL)
        self.wait_for(self.has_exited, "the exit code")
        received = b"".join(packet[1:] for packet in iter(lambda: client.recv(9000), b""))
        self.assertEqual(received.decode().split(), [text for _, _, text in self.log()])

    def test_a_client_beyond_the_limit_gets_an_error(self):
        self.start("sleep 600")
        for _ in range(16):
            self.connect()
        done = self.run_cli("attach", "p")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(b"too many clients", done.stderr)

    def test_a_client_without_input_leaves_stdin_open(self):
        self.start("while sleep 0.1; do echo tick >&2; done & cat", stdin=True, stdinOnce=True)
        viewer = self.spawn_cli("attach", "p")
        viewer.stderr.readline()
        viewer.kill()
        ticks = len(self.log())
        self.wait_for(lambda: len(self.log()) > ticks + 5 or self.has_exited(), "more output")
        self.assertEqual(self.run_cli("attach", "-i", "p", input=b"in\n").stdout, b"in\n")

    def test_only_lines_beyond_16_kib_are_split_and_the_last_part_is_kept(self):
        self.start(
            "yes $(printf %0280d 0) | head -n 2000; printf half; printf other >&2; sleep 0.3; echo ' and half'; "
            "printf '%016384d\\n%016385d\\n\\nlast' 0 0"
        )
        self.wait_for(self.has_exited, "the exit")
        whole = [["F", "0" * 280]] * 2000 + [["F", "half and half"], ["F", "0" * 16384]]
        split = [["P", "0" * 16384], ["F", "0"], ["F", ""], ["P", "last"]]
        records = [record[1:] for record in self.log() if record[0] == "stdout"]
        self.assertTrue(records == whole + split, [(tag, len(text)) for tag, text in records if len(text) != 280])
        self.assertEqual([record[1:] for record in self.log() if record[0] == "stderr"], [["P", "other"]])

    def test_the_cr_of_a_crlf_is_not_logged_and_every_other_cr_is(self):
        self.start(
            r"printf 'a\r\n\r\nb\r\r\nc\rd\nsplit\r'; sleep 0.3; printf '\nlate'; sleep 0.3; "
            r"printf '\r\n%016383d\r\nlast\r' 0"
        )
        self.wait_for(self.has_exited, "the exit")
        lines = [["F", text] for text in ("a", "", "b\r", "c\rd", "split", "late", "0" * 16383)]
        self.assertEqual([record[1:] for record in self.log()], [*lines, ["P", "last\r"]])


if __name__ == "__main__":
    main()
