#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""test_puller.py IMAGE-TOOL OARSMAN-UNPACK TAKEN-OVER-PULLER TAKEN-OVER-READER [NAME...]

Tests the confined processes of a pull, and downloads that resume, in a network
namespace that has only the loopback device.
"""

import contextlib
import json
import os
import pathlib
import random
import select
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time

sys.dont_write_bytecode = True
HERE = os.path.dirname(os.path.realpath(__file__))
sys.path[:0] = [os.path.join(HERE, "../image"), os.path.join(HERE, "../../support")]
import mkimage
import test_images
from mkimage import Image, Layer
from remote_case import MIB, Case, children
from testkit.system import skip, unittest_main

TAKEN_OVER = {}


class PullerCase(Case):
    def replace_helper(self, name, program):
        """Runs the later commands with another program under this name, or without one."""
        directory = os.path.join(self.dir, "programs")
        shutil.rmtree(directory, ignore_errors=True)
        os.mkdir(directory)
        for helper in ("oarsman-unpack", "oarsman-erofs", "oarsman-pull", "oarsman-manifest"):
            target = program if helper == name else os.path.join(os.path.dirname(test_images.UNPACK), helper)
            if target:
                os.symlink(target, os.path.join(directory, helper))
        self.command = lambda *arguments, store=None: [
            test_images.TOOL,
            os.path.join(directory, "oarsman-unpack"),
            store or self.store,
            *arguments,
        ]

    def restore_helpers(self):
        del self.command

    def files(self, directory):
        return sorted(pathlib.Path(self.store, directory).glob("*"))

    def add_image(self, registry, *sizes):
        """Gives the tag 1 to an image with layers of about these sizes, and returns their digests."""
        self.layers = [Layer("none").file(f"f{i}", random.Random(i).randbytes(size)) for i, size in enumerate(sizes)]
        registry.tags["1"] = Image(self.layers).build(self.blobs)["digest"]
        return [layer["digest"] for layer in json.loads(self.blobs.content[registry.tags["1"]])["layers"]]


class TakenOver(PullerCase):
    def setUp(self):
        super().setUp()
        self.origin = self.host()
        os.chmod(self.dir, 0o777)  # Only the confinement protects the secret, and not its mode.
        self.secret = self.write(os.path.join(self.dir, "key.pem"), "secret")
        os.chmod(self.secret, 0o666)

    def attack(self, tag, user="user"):
        self.replace_helper("oarsman-pull", TAKEN_OVER["puller"])
        self.origin.tags[tag] = self.digest
        failed = self.bad("pull", f"{self.origin.address}/x:{tag}", "-u", f"{user}:p", env={"TEST_SECRET": "1"})
        self.assertEqual(self.good("ls").images(), [])
        self.assert_clean()
        return failed

    def attack_reader(self, annotation):
        self.replace_helper("oarsman-manifest", TAKEN_OVER["reader"])
        manifest = {**json.loads(self.blobs.content[self.digest]), "annotations": {annotation: self.secret}}
        self.origin.tags["1"] = self.blobs.add(mkimage.to_json(manifest), manifest["mediaType"])["digest"]
        return self.bad("pull", self.origin.image, env={"TEST_SECRET": "1"})

    def test_the_puller_cannot_escape(self):
        self.assertIn("escaped[]", self.attack("escape", self.secret))

    def test_the_reader_cannot_escape(self):
        failed = self.attack_reader("escape")
        # The filter alone hides the files from this program, and a build with sanitizers has none.
        if b"__asan_init" in pathlib.Path(TAKEN_OVER["reader"]).read_bytes():
            failed = failed.replace(" read create", "")
        self.assertIn("escaped[]", failed)

    def test_another_layer_is_refused(self):
        other = Layer("none").file("a", "b" * 5000)
        digest = json.loads(self.blobs.content[Image([other]).build(self.blobs)["digest"]])["layers"][0]["digest"]
        self.assertIn(f"unexpected digest {digest}", self.attack("wrong-layer", digest.removeprefix("sha256:")))

    def test_a_module_has_no_diff_id_and_is_refused_too(self):
        modules = [test_images.MODULE + letter for letter in (b"a", b"b")]
        layer = Layer("none").bytes(modules[0]).typed("application/wasm")
        self.digest = mkimage.Artifact([layer], "application/vnd.wasm.config.v0+json").build(self.blobs)["digest"]
        digest = self.blobs.add(modules[1], "application/wasm")["digest"]
        self.assertIn(f"unexpected digest {digest}", self.attack("wrong-layer", digest.removeprefix("sha256:")))
        self.assertEqual(self.files("blobs/sha256"), [])

    def test_other_lies_of_the_puller(self):
        for tag, reason in (
            ("no-layer", "0 bytes received instead of"),
            ("long-layer", "more than"),
            ("wrong-config", "image configuration: unexpected digest"),
            ("garbage", "oarsman-pull has sent an invalid report"),
            ("retry-forever", "code=-5 "),
        ):
            with self.subTest(tag=tag):
                self.assertIn(reason, self.attack(tag))

    def test_lies_of_the_reader(self):
        self.assertIn("is not a digest", self.attack_reader("path"))
        self.assertIn("oarsman-manifest has crashed", self.attack_reader("crash"))


class Process(PullerCase):
    def start_stalled_pull(self):
        """Returns the pull, and the process ID of its puller."""
        origin = self.host()
        origin.faults["1"] = origin.hang_after(1)
        pull = self.beside("pull", origin.image)
        self.wait_until(lambda: origin.asked_for("manifests"))
        (puller,) = children(pull.pid)
        return pull, puller

    def test_the_puller_has_no_privileges_and_sees_only_the_resolvers_files(self):
        _, puller = self.start_stalled_pull()
        status = pathlib.Path(f"/proc/{puller}/status").read_text()
        for line in ("Uid:\t65534\t65534\t65534", "CapPrm:\t" + "0" * 16, "CapBnd:\t" + "0" * 16, "NoNewPrivs:\t1"):
            self.assertIn(line, status)
        self.assertEqual(sorted(os.listdir(f"/proc/{puller}/root")), ["etc", "proc"])
        self.assertLessEqual(
            set(os.listdir(f"/proc/{puller}/root/etc")), {"gai.conf", "host.conf", "hosts", "resolv.conf"}
        )

    def test_the_puller_does_not_inherit_the_oom_score(self):
        _, puller = self.start_stalled_pull()
        self.assertEqual(pathlib.Path(f"/proc/{puller}/oom_score_adj").read_text(), "1\n")

    def test_a_puller_that_dies_fails_its_pull(self):
        pull, puller = self.start_stalled_pull()
        os.kill(puller, signal.SIGKILL)
        self.assertIn("oarsman-pull was killed by signal 9", pull.stdout.read())

    def test_the_puller_ends_with_the_store(self):
        pull, puller = self.start_stalled_pull()
        with open(os.pidfd_open(puller), "rb", buffering=0) as pidfd:
            pull.kill()
            self.assertTrue(select.select([pidfd], [], [], 30)[0])

    def test_a_missing_program_is_not_a_missing_image(self):
        for name in ("oarsman-pull", "oarsman-manifest"):
            self.replace_helper(name, None)
            self.assertRegex(self.bad("pull", self.host().image), f"code=-5 .*{name}")

    def replace_file(self, path, content):
        """The mount is in the test's own namespace. Only root can read the file, as with the umask 077."""
        replacement = self.write(os.path.basename(path), content)
        os.chmod(replacement, 0o600)
        subprocess.run(["mount", "--bind", replacement, path], check=True)
        self.addCleanup(subprocess.run, ["umount", path], check=True)

    def start_name_server(self, family, address):
        """Every name has the address 127.0.0.1."""

        def respond():
            with contextlib.suppress(OSError):
                while True:
                    query, client = server.recvfrom(512)
                    question = query[12 : query.index(b"\0", 12) + 5]
                    is_ipv4 = question[-4:-2] == b"\0\1"
                    record = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4\x7f\0\0\1" if is_ipv4 else b""
                    header = query[:2] + b"\x81\x80\0\1\0" + bytes([is_ipv4, 0, 0, 0, 0])
                    server.sendto(header + question + record, client)

        server = self.enterContext(socket.socket(family, socket.SOCK_DGRAM))
        server.bind(address)
        threading.Thread(target=respond, daemon=True).start()

    def pull_by_name(self, name, origin):
        host = f"{name}:{origin.address.rpartition(':')[2]}"
        self.good("-w", host, "pull", f"{host}/x:1", env={"NO_PROXY": "*"})

    def test_names_are_resolved_with_the_hosts_file_and_with_dns(self):
        self.start_name_server(socket.AF_INET, ("127.0.0.53", 53))  # Without resolv.conf, 127.0.0.1 would be asked.
        self.replace_file("/etc/resolv.conf", "nameserver 127.0.0.53\n")
        self.replace_file("/etc/hosts", "0.0.0.0 blocked.test\n" * 120_000 + "127.0.0.2 listed.test\n")
        self.pull_by_name("listed.test", self.host("127.0.0.2"))
        self.pull_by_name("resolved.test", self.host())

    def test_a_name_server_may_have_a_link_local_address(self):
        if not os.path.exists("/proc/net/if_inet6"):
            self.skipTest("this machine has no IPv6 loopback address")
        subprocess.run(["ip", "address", "replace", "fe80::53/64", "dev", "lo", "nodad"], check=True)
        self.start_name_server(socket.AF_INET6, ("fe80::53", 53, 0, socket.if_nametoindex("lo")))
        self.replace_file("/etc/resolv.conf", "nameserver fe80::53%lo\n")
        self.pull_by_name("resolved.test", self.host())


def helpers(process, name):
    """Returns the running helpers of a pull that have this name, whichever thread has started them."""
    found = []
    for task in pathlib.Path(f"/proc/{process.pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):
            found += [int(pid) for pid in task.read_text().split() if os.readlink(f"/proc/{pid}/exe").endswith(name)]
    return found


class Watchdog(PullerCase):
    """These tests wait for the time that a helper may stand still."""

    def start_held_pull(self, size, *options):
        """The registry sends 2 MiB, and the rest only after its release."""

        def hold(request, content):
            if request.first_byte():
                request.serve(content)
                return
            request.send(200, content[: 2 * MIB], claimed=len(content))
            origin.released.wait()
            request.wfile.write(content[2 * MIB :])

        origin = self.host()
        (layer,) = self.add_image(origin, size)
        origin.faults[layer] = hold
        store = os.path.join(self.store, "partial")
        before = set(pathlib.Path(store).glob("*"))
        pull = self.beside(*options, "pull", origin.image)
        self.wait_until(lambda: any(path.stat().st_size == 2 * MIB for path in set(self.files("partial")) - before))
        return origin, layer, pull

    def assert_succeeds(self, pull):
        output = pull.communicate(timeout=200)[0]
        self.assertEqual(pull.returncode, 0, output)

    def assert_first_bytes_are_kept(self, origin, layer):
        for request in origin.asked_for(layer)[1:]:
            self.assertGreaterEqual(int(request["Range"].removeprefix("bytes=").partition("-")[0]), 2 * MIB)

    def test_a_hung_puller_is_replaced_and_one_that_waits_for_its_registry_is_not(self):
        slow, _, waiting = self.start_held_pull(3 * MIB)
        patient = helpers(waiting, "oarsman-pull")
        origin, layer, hung = self.start_held_pull(4 * MIB, "--timeout", "15000")
        os.kill(helpers(hung, "oarsman-pull")[0], signal.SIGSTOP)
        self.assert_succeeds(hung)
        self.assert_first_bytes_are_kept(origin, layer)

        self.assertEqual(helpers(waiting, "oarsman-pull"), patient)
        slow.released.set()
        self.assert_succeeds(waiting)

    def test_a_stopped_unpacker_is_replaced(self):
        origin, layer, pull = self.start_held_pull(8 * MIB, "--timeout", "4000")
        os.kill(helpers(pull, "oarsman-unpack")[0], signal.SIGSTOP)
        origin.released.set()
        self.assert_succeeds(pull)
        self.assert_first_bytes_are_kept(origin, layer)
        self.assert_tree(origin.image, self.layers)

    def test_an_unpacker_that_always_stalls_fails_the_pull(self):
        script = pathlib.Path(self.dir, "stall")
        script.write_text("#!/bin/sh\nexec sleep 600\n")
        script.chmod(0o755)
        self.replace_helper("oarsman-unpack", script)
        origin = self.host()
        self.assertIn("the unpacker has made no progress", self.bad("--timeout", "1000", "pull", origin.image))

    def test_an_unpacker_that_waits_for_a_lower_layer_is_left_alone(self):
        def slowly(request, content):
            request.send(200, b"", claimed=len(content))
            step = len(content) // 60 + 1
            for offset in range(0, len(content), step):
                request.wfile.write(content[offset : offset + step])
                time.sleep(0.1)

        origin = self.host()
        lower, upper = self.add_image(origin, 200_000, 1000)
        origin.faults[lower] = slowly
        self.pull(origin.image, "--timeout", "4000")
        self.assertEqual(len(origin.asked_for(upper)), 1)


class Memory(PullerCase):
    def test_large_windows_take_turns_and_the_oom_killer_prefers_their_unpackers(self):
        def hold(request, content):
            request.send(200, content[:MIB], claimed=len(content))
            origin.released.wait()
            request.wfile.write(content[MIB:])

        def large_unpackers():
            paths = [pathlib.Path(f"/proc/{pid}/status") for pid in helpers(pull, "oarsman-unpack")]
            return [path for path in paths if int(path.read_text().split("RssAnon:")[1].split()[0]) > 20 * 1024]

        zstd = ["zstd", "-1", "--long=26"]
        commands = (zstd, ["xz", "-T1", "--lzma2=preset=0,dict=64MiB"], zstd)
        layers = []
        for i, command in enumerate(commands):
            noise = random.Random(i).randbytes(MIB + 9)
            tar = Layer().file(f"zeros{i}", bytes(32 * MIB)).file(f"noise{i}", noise).tar()
            packed = subprocess.run(command, input=tar, stdout=subprocess.PIPE, check=True).stdout
            layers.append(Layer("zstd").bytes(packed, mkimage.digest(tar)))
        origin = self.host()
        origin.tags["1"] = Image(layers).build(self.blobs)["digest"]
        digests = [mkimage.digest(layer.raw) for layer in layers]
        origin.faults.update(dict.fromkeys(digests, hold))

        pull = self.beside("pull", origin.image)
        self.wait_until(lambda: sum(path.stat().st_size == MIB for path in self.files("partial")) == 3)
        self.wait_until(large_unpackers)
        threads = [f"/proc/{pid}/task" for pid in helpers(pull, "oarsman-unpack")]
        self.wait_until(lambda: all(") S " in s.read_text() for t in threads for s in pathlib.Path(t).glob("*/stat")))
        (status,) = large_unpackers()
        self.assertEqual(status.with_name("oom_score_adj").read_text(), "1000\n")
        origin.released.set()
        output = pull.communicate(timeout=120)[0]
        self.assertEqual(pull.returncode, 0, output)

    def test_a_long_list_of_entries_waits_on_the_disk(self):
        layer = Layer()
        for i in range(1500):
            layer.symlink(f"link{i}", "x" * 3000)
        origin = self.host()
        origin.tags["1"] = Image([Layer().file("base", "b"), layer.file("last", "l")]).build(self.blobs)["digest"]
        for layer_format in ("directory", "auto"):
            self.pull(origin.image, "--format", layer_format)
            mounted = self.mounted(origin.image)
            self.assertEqual(len(os.listdir(mounted)), 1502)
            self.assertEqual(os.readlink(f"{mounted}/link0"), "x" * 3000)
            subprocess.run(["umount", mounted], check=True)
            self.good("rm", origin.image)


class Fields(PullerCase):
    def setUp(self):
        super().setUp()
        self.origin = self.host()
        self.origin.tags["1"] = Image([Layer().file("a")], {"Cmd": ["sh"]}).build(self.blobs)["digest"]
        self.pull(self.origin.image)
        self.cache = {path: path.read_bytes() for path in self.files("fields")}
        self.assertEqual(len(self.cache), 2)

    def assert_intact(self, *options):
        self.assertEqual(self.good(*options, "show", self.origin.image).values("cmd"), ["sh"])

    def test_a_stored_image_needs_no_reader(self):
        self.replace_helper("oarsman-manifest", None)
        self.assert_intact()

    def test_a_store_of_an_earlier_release_gets_its_cache(self):
        shutil.rmtree(os.path.join(self.store, "fields"))
        self.assert_intact("-r")
        self.assertEqual(self.files("fields"), [])
        self.assert_intact()
        self.assertEqual({path: path.read_bytes() for path in self.files("fields")}, self.cache)

    def test_a_damaged_cache_is_written_again(self):
        for path, content in self.cache.items():
            path.write_bytes(content.replace(b"sh\0", b"ls\0") if b"sh\0" in content else b"")
        self.assert_intact()
        self.assertEqual({path: path.read_bytes() for path in self.files("fields")}, self.cache)

    def test_a_reader_that_cannot_run_costs_no_image(self):
        shutil.rmtree(os.path.join(self.store, "fields"))
        self.replace_helper("oarsman-manifest", None)
        self.assertIn("oarsman-manifest", self.tool("ls").text)
        self.restore_helpers()
        self.assert_intact()

    def test_the_cache_goes_with_the_image(self):
        self.good("rm", self.origin.image)
        self.assertEqual(self.files("fields"), [])


class ResumeCase(PullerCase):
    def setUp(self):
        super().setUp()
        self.origin = self.host()
        (self.layer,) = self.add_image(self.origin, 3 * MIB)

    def ranges(self, digest=None):
        return [request.get("Range") for request in self.origin.asked_for(digest or self.layer)]

    def fail_after(self, size, digest=None):
        """Lets a pull fail after this many bytes of the layer."""
        cut = self.origin.cut_after(size)
        self.origin.faults[digest or self.layer] = lambda request, content: (
            request.send(404, b"") if request.first_byte() else cut(request, content)
        )
        self.failed_pull(self.origin.image)
        self.origin.faults.clear()
        self.origin.requests.clear()

    def finish(self, *options):
        self.pull(self.origin.image, *options)
        self.assert_tree(self.origin.image, self.layers)
        self.assertEqual(self.files("partial"), [])


class Resume(ResumeCase):
    def test_after_a_failed_pull(self):
        self.fail_after(2 * MIB + 7)
        self.finish()
        self.assertEqual(self.ranges(), [f"bytes={2 * MIB + 7}-"])

    def test_after_a_kill_with_the_layers_that_were_finished(self):
        lower, upper = self.add_image(self.origin, 2 * MIB, 3 * MIB)
        self.origin.faults[upper] = self.origin.hang_after(2 * MIB)
        pull = self.beside("pull", self.origin.image)
        self.wait_until(lambda: sum(path.stat().st_size >= 2 * MIB for path in self.files("partial")) == 2)
        self.wait_until(lambda: self.files("layers"))
        pull.kill()
        pull.wait()
        self.origin.faults.clear()
        self.origin.requests.clear()
        self.finish()
        self.assertEqual((self.ranges(lower), self.ranges(upper)), ([], [f"bytes={2 * MIB}-"]))

    def test_a_large_layer_from_a_slow_host(self):
        def slowly(request, content):
            if request.first_byte():
                request.send(404, b"")
                return
            request.send(200, content[:MIB], claimed=len(content))
            self.wait_until(lambda: sum(path.stat().st_size for path in self.files("partial")) == MIB)
            time.sleep(0.3)
            request.wfile.write(content[MIB : 9 * MIB])
            request.close_connection = True

        (self.layer,) = self.add_image(self.origin, 10 * MIB)
        self.origin.faults[self.layer] = slowly
        self.failed_pull(self.origin.image)
        self.origin.faults.clear()
        self.finish()
        self.assertEqual(self.ranges()[-1], f"bytes={9 * MIB}-")

    def test_a_large_layer_from_a_fast_host_after_the_second_failure(self):
        (self.layer,) = self.add_image(self.origin, 11 * MIB)
        self.fail_after(6 * MIB)
        (path,) = self.files("partial")
        kept = path.stat().st_size
        self.assertGreaterEqual(kept, 4 * MIB)

        cut = self.origin.cut_after(10 * MIB - kept)
        self.origin.faults[self.layer] = lambda request, content: (
            cut(request, content) if request.first_byte() == kept else request.send(404, b"")
        )
        self.failed_pull(self.origin.image)
        self.origin.faults.clear()
        self.finish()
        self.assertEqual(self.ranges()[-1], f"bytes={10 * MIB}-")

    def test_from_a_host_without_ranges(self):
        self.fail_after(MIB)
        self.origin.faults[self.layer] = lambda request, content: request.send(200, content)
        self.finish()

    def test_damaged_bytes_are_downloaded_again(self):
        for damage in (lambda data: bytes(len(data)), lambda data: data[:-1] + b"!", lambda data: data * 4):
            self.fail_after(MIB)
            (path,) = self.files("partial")
            path.write_bytes(damage(path.read_bytes()))
            self.finish()
            self.assertIsNone(self.ranges()[-1])
            self.good("rm", self.origin.image)

    def test_wrong_content_is_not_kept(self):
        self.origin.faults[self.layer] = lambda request, content: request.serve(content[:-1] + b"!")
        self.assertIn("unexpected digest", self.failed_pull(self.origin.image))
        self.assertEqual(self.files("partial"), [])

    def test_another_repository_does_not_get_the_bytes(self):
        self.fail_after(MIB)
        self.pull(f"{self.origin.address}/other:1")
        self.assertEqual(self.ranges(), [None])

    def test_old_files_are_collected(self):
        self.fail_after(MIB)
        (path,) = self.files("partial")
        self.origin.tags["2"] = self.digest
        for age_s, left in ((23 * 3600, [path]), (25 * 3600, [])):
            os.utime(path, (0, time.time() - age_s))
            self.good("pull", f"{self.origin.address}/x:2", "then", "rm", f"{self.origin.address}/x:2")
            self.assertEqual(self.files("partial"), left)

    def test_image_garbage_collection_removes_the_files_that_no_pull_uses(self):
        self.fail_after(MIB)
        (unused,) = self.files("partial")
        self.origin.faults[self.layer] = self.origin.hang_after(2 * MIB)
        self.beside("pull", f"{self.origin.address}/other:1")
        self.wait_until(lambda: self.origin.asked_for(self.layer))
        (used,) = set(self.files("partial")) - {unused}
        self.good("discard-partial")
        self.assertEqual(self.files("partial"), [used])

    def use_small_disk(self, size):
        os.mkdir(self.store)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "none", self.store], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", self.store], check=True)

    def test_nothing_is_kept_on_a_disk_with_little_space(self):
        self.use_small_disk(5 * MIB)
        self.fail_after(MIB)
        self.assertEqual(self.files("partial"), [])
        self.finish()

    def test_kept_bytes_make_way_for_another_image(self):
        self.use_small_disk(14 * MIB)
        self.fail_after(3 * MIB)
        self.assertEqual(len(self.files("partial")), 1)
        self.add_image(self.origin, 11 * MIB)
        self.finish()

    def test_a_pull_whose_own_file_has_met_the_full_disk_is_tried_again(self):
        def fill_disk_halfway(request, content):
            del self.origin.faults[self.layer]
            self.origin.faults["1"] = free_disk
            request.send(200, content[:MIB], claimed=len(content))
            self.wait_until(lambda: sum(path.stat().st_size for path in self.files("partial")) == MIB)
            with contextlib.suppress(OSError):
                filler.write_bytes(bytes(128 * MIB))
            request.wfile.write(content[MIB:])

        def free_disk(request, content):
            filler.unlink()
            request.serve(content)

        filler = pathlib.Path(self.store, "filler")
        self.use_small_disk(128 * MIB)
        (self.layer,) = self.add_image(self.origin, 20 * MIB)
        self.origin.faults[self.layer] = fill_disk_halfway
        self.finish()
        self.assertFalse(filler.exists())


class ResumeFaults(ResumeCase):
    def test_from_a_host_that_mishandles_the_range(self):
        def with_ranges(respond):
            return lambda request, content: (
                respond(request, content) if "Range" in request.headers else request.serve(content)
            )

        def from_the_start(request, content):
            request.send(206, content, {"Content-Range": f"bytes 0-{len(content) - 1}/{len(content)}"})

        def with_other_bytes(request, content):
            status, body, headers = request.requested_part(content)
            request.send(status, content[: len(body)], headers)

        refusals = [self.origin.answer(status, b"") for status in (400, 403, 416, 501)]
        for number, respond in enumerate([*refusals, from_the_start, with_other_bytes]):
            with self.subTest(number=number):
                self.fail_after(MIB)
                self.origin.faults[self.layer] = with_ranges(respond)
                self.finish()
                self.assertEqual(self.ranges(), [f"bytes={MIB}-", None])
                self.good("rm", self.origin.image)

    def test_a_content_encoding_that_only_describes_the_layer_is_ignored(self):
        def labelled(request, content):
            status, body, headers = request.requested_part(content)
            request.send(status, body, {**headers, "Content-Encoding": "gzip"})

        self.fail_after(MIB)
        self.origin.faults[self.layer] = labelled
        self.finish()
        self.assertEqual(self.ranges(), [f"bytes={MIB}-"])

    def test_the_token_and_the_signed_url_expire_during_the_download(self):
        def issue_token(request, content):
            request.send(200, mkimage.to_json({"token": f"t{len(breaks)}"}))

        def redirect(request, content):
            if request.headers.get("Authorization") == f"Bearer t{len(breaks)}":
                request.send(307, b"", {"Location": f"http://{storage.address}/b/{self.layer}?s={len(breaks)}"})
            else:
                request.send(401, b"", {"WWW-Authenticate": f'Bearer realm="http://{self.origin.address}/t/token"'})

        def serve_signed(request, content):
            if not request.path.endswith(f"?s={len(breaks)}") or "Authorization" in request.headers:
                request.send(403, b"")
                return
            breaks.append(request.first_byte())
            storage.cut_after(MIB)(request, content)

        breaks = []
        storage = self.host()
        storage.faults[self.layer] = serve_signed
        self.origin.faults = {self.layer: redirect, "token": issue_token}
        self.finish()
        self.assertEqual(breaks, [0, MIB, 2 * MIB, 3 * MIB])

    def test_after_a_stall(self):
        hang = self.origin.hang_after(MIB)
        self.origin.faults[self.layer] = lambda request, content: (
            request.serve(content) if request.first_byte() else hang(request, content)
        )
        self.finish("--timeout", "10000")
        self.assertEqual(self.ranges()[-1], f"bytes={MIB}-")

    def test_another_process_is_downloading_the_same_layer(self):
        self.origin.faults[self.layer] = self.origin.hang_after(MIB)
        first = self.beside("pull", self.origin.image)
        self.wait_until(lambda: sum(path.stat().st_size for path in self.files("partial")) == MIB)
        self.origin.faults.clear()
        self.pull(self.origin.image)
        self.origin.released.set()
        output = first.communicate(timeout=60)[0]
        self.assertEqual(first.returncode, 0, output)
        self.assert_tree(self.origin.image, self.layers)
        self.assertEqual(self.files("partial"), [])

    def test_a_failed_removal_is_retried(self):
        self.fail_after(MIB)
        self.assertEqual(len(self.files("partial")), 1)
        self.beside("pull", self.origin.image, "then", "wait", env={"OARSMAN_TEST_FAILING_REMOVALS": "2"})
        self.wait_until(lambda: not self.files("partial"))
        self.assert_tree(self.origin.image, self.layers)

    def test_something_else_in_place_of_the_file(self):
        for replace in (pathlib.Path.touch, pathlib.Path.mkdir, os.mkfifo):
            self.fail_after(MIB)
            (path,) = self.files("partial")
            path.unlink()
            replace(path)
            self.pull(self.origin.image)
            self.assert_tree(self.origin.image, self.layers)
            self.good("rm", self.origin.image, "then", "discard-partial")
            self.assertEqual(self.files("partial"), [])


class Retries(ResumeCase):
    def trickle(self, request, content):
        """Sends 100 bytes each second."""
        status, body, headers = request.requested_part(content)
        request.send(status, b"", headers, claimed=len(body))
        for offset in range(0, len(body), 10):
            request.wfile.write(body[offset : offset + 10])
            time.sleep(0.1)

    def test_a_connection_that_trickles_is_replaced(self):
        self.origin.faults[self.layer] = lambda request, content: (
            request.serve(content) if request.first_byte() else self.trickle(request, content)
        )
        self.finish("--timeout", "10000")
        self.assertRegex(self.ranges()[-1], r"^bytes=[1-9]")

    def test_a_mirror_that_trickles_is_passed_over(self):
        mirror = self.host()
        mirror.tags["1"] = self.origin.tags["1"]
        mirror.faults[self.layer] = self.trickle
        self.mirrors(self.origin.address, mirror)
        self.finish("--timeout", "10000")
        self.assertRegex(self.ranges()[-1], r"^bytes=[1-9]")

    def test_a_slow_link_finishes_even_without_ranges(self):
        def slowly(request, content):
            del request.headers["Range"]
            self.trickle(request, content)

        self.layers = [Layer().file("small", random.Random(0).randbytes(100))]
        self.origin.tags["1"] = Image(self.layers).build(self.blobs)["digest"]
        self.origin.faults[mkimage.digest(self.layers[0].build()[0])] = slowly
        self.finish("--timeout", "10000")

    def test_an_unusual_server_error_is_waited_out(self):
        for status in (507, 524):
            refusal = self.origin.answer(status, b"")
            faults = [self.origin.cut_after(2 * MIB), refusal, refusal]
            self.origin.faults[self.layer] = lambda request, content, faults=faults: (
                faults.pop(0)(request, content) if faults else request.serve(content)
            )
            self.finish()
            self.assertEqual(self.ranges(), [None] + 3 * [f"bytes={2 * MIB}-"])
            self.good("rm", self.origin.image)
            self.origin.requests.clear()


class Verifiers(PullerCase):
    def setUp(self):
        super().setUp()
        self.verifiers = pathlib.Path(self.dir, "verifiers")
        self.verifiers.mkdir()
        program = self.verifiers / "judge"
        program.write_text('#!/bin/sh\ncase $2 in *good*) exit 0 ;; esac\necho "not $2"\nexit 1\n')
        program.chmod(0o755)

    def archive(self, *names):
        """Returns an archive as old releases of Docker save it, which has no manifest."""
        manifest = json.loads(self.blobs.content[self.digest])
        listed = [{"Config": "config", "RepoTags": names, "Layers": ["layer"]}]
        archive = Layer().file("manifest.json", json.dumps(listed))
        archive.file("config", self.blobs.content[manifest["config"]["digest"]])
        path = pathlib.Path(self.dir, "archive.tar")
        path.write_bytes(archive.file("layer", self.blobs.content[self.layer]).tar())
        return path

    def test_each_name_of_an_archive_must_be_accepted(self):
        for names, rejected in ((("good:1", "bad:1"), "not docker.io/library/bad:1"), ((), "not sha256:")):
            self.assertIn(rejected, self.bad("--verifier-dir", self.verifiers, "load", self.archive(*names)))
            self.assert_clean()
        self.good("--verifier-dir", self.verifiers, "load", self.archive("good:1", "good:2"))


class Link:
    """A TCP relay that breaks all its connections whenever it has passed on so many bytes."""

    def __init__(self, target, period, down_s):
        self.target, self.period, self.down_s = target, period, down_s
        self.total = self.breaks = self.down_until = 0
        self.lock = threading.Lock()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.relay, args=(self.listener.accept()[0],), daemon=True).start()

    def relay(self, client):
        with contextlib.suppress(OSError), client, socket.create_connection(self.target) as server:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 64 * 1024)  # A bad link has little in flight.
            breaks = self.breaks
            while breaks == self.breaks and time.monotonic() >= self.down_until:
                for source in select.select([client, server], [], [], 0.05)[0]:
                    data = source.recv(64 * 1024)
                    if not data:
                        return
                    (server if source is client else client).sendall(data)
                    self.count(len(data))

    def count(self, size):
        with self.lock:
            self.total += size
            if self.total // self.period > self.breaks:
                self.breaks += 1
                self.down_until = time.monotonic() + self.down_s
        time.sleep(0.0005)  # The link is the bottleneck, so the puller uses several connections.


class BadLink(PullerCase):
    def test_a_layer_of_200_mb_over_a_link_that_breaks_every_20_mb(self):
        origin = self.host()
        (layer,) = self.add_image(origin, 200_000_000)
        for down_s in (0, 0.5):
            with self.subTest(down_s=down_s):
                link = Link(origin.server.server_address, 20_000_000, down_s)
                self.addCleanup(link.listener.close)
                self.good("pull", f"{link.address}/x:1", timeout=240)
                ratio = link.total / len(self.blobs.content[layer])
                print(f"{link.breaks} breaks, {len(origin.asked_for(layer))} requests: {ratio:.3f}", file=sys.stderr)
                self.assertGreaterEqual(link.breaks, 9)
                self.assertLessEqual(ratio, 1.1)
                self.good("rm", f"{link.address}/x:1")
                origin.requests.clear()


def main():
    if len(sys.argv) < 5:
        sys.exit(__doc__)
    paths = [os.path.realpath(path) for path in sys.argv[1:5]]
    test_images.TOOL, test_images.UNPACK, TAKEN_OVER["puller"], TAKEN_OVER["reader"] = paths
    if os.geteuid() != 0:
        skip("needs root")
    test_images.isolate()
    unittest_main(argv=[sys.argv[0], *sys.argv[5:]], verbosity=2, warnings="ignore")


if __name__ == "__main__":
    main()
