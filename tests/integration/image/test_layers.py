#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""test_layers.py IMAGE-TOOL OARSMAN-UNPACK [NAME...]

How layers are streamed, stored and mounted, in each of their formats. It runs like test_images.py. A test of a format
that this machine cannot mount is skipped.
"""

import contextlib
import ctypes
import errno
import fcntl
import glob
import itertools
import json
import mmap
import os
import pathlib
import signal
import struct
import subprocess
import sys
import tempfile
import uuid

sys.path.insert(0, os.path.dirname(os.path.realpath(__file__)))
import test_images
from test_images import Image, Layer, images
from testkit.system import skip_case

FORMATS = ("erofs", "erofs-loop", "directory")
MIB = 1 << 20
LIBC = ctypes.CDLL(None, use_errno=True)


def run(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def cached_bytes(path):
    with open(path, "rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY) as mapping:
        pages = (ctypes.c_ubyte * (len(mapping) // mmap.PAGESIZE + 1))()
        address = ctypes.addressof(ctypes.c_char.from_buffer(mapping))
        if LIBC.mincore(ctypes.c_void_p(address), ctypes.c_size_t(len(mapping)), pages):
            raise OSError(ctypes.get_errno(), "mincore")
        return sum(page & 1 for page in pages) * mmap.PAGESIZE


def refuse(call, error, argument=None, value=None):
    """Returns a function that makes a system call fail in a child process, as it does on another kernel."""

    class Comparison(ctypes.Structure):
        _fields_ = (
            ("argument", ctypes.c_uint),
            ("operator", ctypes.c_int),
            ("a", ctypes.c_uint64),
            ("b", ctypes.c_uint64),
        )

    seccomp = ctypes.CDLL("libseccomp.so.2")
    seccomp.seccomp_init.restype = ctypes.c_void_p
    allow, fail, equal = ctypes.c_uint32(0x7FFF0000), ctypes.c_uint32(0x50000 | error), 4

    def load():
        rules = ctypes.c_void_p(seccomp.seccomp_init(allow))
        number = seccomp.seccomp_syscall_resolve_name(call.encode())
        only = ctypes.byref(Comparison(argument or 0, equal, value or 0, 0))
        if seccomp.seccomp_rule_add_array(rules, fail, number, int(argument is not None), only) or seccomp.seccomp_load(
            rules
        ):
            raise OSError("cannot load the seccomp filter")

    return load


class Case(test_images.Case):
    def need(self, name):
        with tempfile.TemporaryDirectory(dir=self.dir) as store:
            result = self.tool("--format", name, "ls", store=store)
        if result.status:
            self.assertRegex(result.text, "this kernel (has no EROFS|cannot mount EROFS from a file)|/dev/loop-control")
            self.skipTest(result.text)

    def each_format(self, check, names=FORMATS):
        for name in names:
            with self.subTest(format=name):
                self.need(name)
                self.store = tempfile.mkdtemp(dir=self.dir)
                check(name)

    def mount(self, *arguments):
        """Mounts something on a new directory until the end of the test."""
        target = self.target()
        run("mount", *arguments, target)
        return target

    def layer_files(self):
        return sorted(pathlib.Path(self.store).glob("layers/*/fs"))

    def loops(self):
        """Returns the sysfs directories of the loop devices that belong to the store."""
        found = []
        for path in glob.glob("/sys/block/loop*/loop/backing_file"):
            with contextlib.suppress(OSError):
                if pathlib.Path(path).read_text().startswith(self.store + "/"):
                    found.append(pathlib.Path(path).parent)
        return found

    def is_synced(self):
        return set(self.boots()) <= {None, "erofs"}

    def boots(self):
        index = json.loads(pathlib.Path(self.store, "index.json").read_text())
        return [image.get("unsyncedBoot") for image in index["images"]]

    def until_waiting(self, *arguments):
        """Runs the commands in one process, which then keeps the store open."""
        process = self.beside(*arguments)
        lines = list(itertools.takewhile(lambda line: line != "waiting\n", process.stdout))
        self.assertIsNone(process.poll(), lines)
        self.assertFalse([line for line in lines if line.startswith("failed")])
        return process


class Formats(Case):
    def rebased(self, registry, *layers):
        """Moves the tag to another image, and returns the digest of its top layer."""
        registry.tags["1"] = Image(list(layers)).build(registry.blobs)["digest"]
        registry.requests.clear()
        return json.loads(registry.blobs.content[registry.tags["1"]])["layers"][-1]["digest"]

    def test_a_layer_on_a_new_base_is_copied_and_looks_as_if_it_was_downloaded(self):
        top = Layer().file("lib/large", os.urandom(MIB + 1), uid=7, mode=0o4700)
        top.file("tmp/empty").file("tmp/small", "s")
        top.hardlink("tmp/link", "tmp/small").symlink("symlink", "tmp").whiteout("gone").opaque("etc")
        top.file("attributes", "a", xattrs={"user.a": b"b"})
        old = Layer().dir("lib")
        new = Layer().dir("usr").symlink("lib", "usr").dir("tmp", mode=0o1777).file("gone")
        new.dir("etc").file("etc/hidden")
        registry = self.faulty(Image([old, top]))

        def tree_after_pull(name, store):
            self.good("--format", name, "pull", registry.image, store=store)
            return test_images.mkimage.describe_tree(self.mounted(registry.image, store))

        def check(name):
            self.rebased(registry, old, top)
            self.good("--format", name, "pull", registry.image)
            digest = self.rebased(registry, new, top)
            copied = tree_after_pull(name, self.store)
            self.assertEqual(registry.asked_for(digest), [])
            self.assertEqual(copied, tree_after_pull(name, tempfile.mkdtemp(dir=self.dir)))
            for entries in pathlib.Path(self.store).glob("layers/*/entries"):
                entries.write_bytes(entries.read_bytes().replace(b"small", b"wrong"))
            self.rebased(registry, Layer().file("third"), top)
            self.assertFalse([path for path in tree_after_pull(name, self.store) if "wrong" in path])
            self.assertEqual(len(registry.asked_for(digest)), 1)

        self.each_format(check, ("erofs-loop", "directory"))

    def test_a_bomb_stops_before_the_disk_is_full(self):
        zeros = self.faulty(Image([Layer().file("zeros", bytes(40 * MIB))]))
        scattered = Layer().file("sparse", "x" * 10000)  # Each byte takes a block.
        extents = ",".join(f"{number << 17},1" for number in range(10000))
        scattered.entries[-1][0].pax_headers = {"GNU.sparse.size": str(10000 << 17), "GNU.sparse.map": extents}
        sparse = self.faulty(Image([scattered]))
        directories = self.faulty(Image([Layer().file("d/" * 1000 + "f").file("e/" * 1000 + "f").file("last")]))

        def check(name):
            self.good("--format", name, "pull", directories.image)
            self.good("rm", directories.image)
            self.store = self.mount("-t", "tmpfs", "-o", "size=32m", "tmpfs")
            for bomb in (zeros, sparse):
                failed = self.bad("--format", name, "pull", bomb.image)
                self.assertRegex(failed, "code=-28 .*images.minFreeSpace keeps 1677721 ")
                self.assert_clean()
            self.store = self.mount("-t", "tmpfs", "-o", "size=64m", "tmpfs")
            for option, value, setting in (
                ("--min-free", 32 * MIB, "images.minFreeSpace"),
                ("--max-bytes", 32 * MIB, "images.maxLayerSize"),
            ):
                self.assertIn(setting, self.bad("--format", name, option, str(value), "pull", zeros.image))
            failed = self.bad("--format", name, "--max-entries", "2", "pull", directories.image)
            self.assertIn("images.maxLayerEntries", failed)
            self.good("--format", name, "pull", zeros.image)

        self.each_format(check, ("erofs-loop", "directory"))

    def test_an_artifact_leaves_the_minimum_of_free_space(self):
        content = b"\0asm" + bytes(40 * MIB)
        files = images.files("model.bin")
        files.layers = [Layer("none").bytes(content).typed("text/plain")]
        artifact = self.faulty(files)
        module = pathlib.Path(self.dir, "module.wasm")
        module.write_bytes(content)
        for pull in (("pull", artifact.image, "-o", "1"), ("-l", "pull", f"file:{module}")):
            with self.subTest(pull=pull):
                self.store = self.mount("-t", "tmpfs", "-o", "size=64m", "tmpfs")
                self.assertRegex(self.bad("--min-free", str(32 * MIB), *pull), "code=-28 .*images.minFreeSpace keeps")
                self.assert_clean()
                self.good("--min-free", str(16 * MIB), *pull)

    def test_a_large_file_takes_only_the_blocks_of_its_content(self):
        dense = os.urandom(5 * MIB + 1)
        layer = Layer().file("dense", dense).file("sparse", dense)
        layer.entries[-1][0].pax_headers = {
            "GNU.sparse.size": str(100 * MIB),
            "GNU.sparse.map": f"0,{5 * MIB},{50 * MIB},1",
        }
        self.good("--format", "directory", "pull", self.faulty(Image([layer])).image)
        (root,) = self.layer_files()
        self.assertTrue((root / "dense").read_bytes() == dense)
        sparse = dense[:-1].ljust(50 * MIB, b"\0") + dense[-1:].ljust(50 * MIB, b"\0")
        self.assertTrue((root / "sparse").read_bytes() == sparse)
        self.assertLess((root / "dense").stat().st_blocks * 512, 6 * MIB)
        self.assertLess((root / "sparse").stat().st_blocks * 512, 11 * MIB)

    def test_each_format_shows_the_same_files_and_leaves_no_mount(self):
        thing = images.built("layers")
        registry = self.faulty(thing)

        def check(name):
            self.good("--format", name, "pull", registry.image)
            self.assertEqual([path.is_file() for path in self.layer_files()], [name != "directory"] * 3)
            self.assertEqual(
                self.boots(), [None if name == "directory" else "erofs"]
            )  # It hides from earlier releases.
            target = self.target()
            self.until_waiting("--format", name, "mount", registry.image, target, "then", "await-none", registry.image)
            mounts = [
                line for line in pathlib.Path("/proc/self/mountinfo").read_text().splitlines() if self.dir in line
            ]
            self.assertEqual([line.split()[4] for line in mounts], [target])
            self.assertEqual(len(self.loops()), 3 if name == "erofs-loop" else 0)
            for loop in self.loops():
                self.assertEqual((loop / "autoclear").read_text() + (loop.parent / "ro").read_text(), "1\n1\n")
            self.assert_files(target, thing.layers)
            self.assertIn("is in use by a container", self.bad("rm", registry.image))
            run("umount", target)
            self.good("rm", registry.image)  # The layer mounts of the other process do not count as a use.
            self.assertEqual(self.left("layers"), [])
            self.wait_until(lambda: not self.loops())

        self.each_format(check)

    def test_a_stack_can_mix_the_formats(self):
        self.need("erofs-loop")
        layers = [
            Layer()
            .dir("dir", mode=0o750, uid=7)
            .file("dir/old")
            .file("gone")
            .dir("real")
            .symlink("link", "real")
            .file("shut/old"),
            Layer().file("dir/new").whiteout("gone").file("link/through").opaque("shut").file("shut/new"),
            Layer().whiteout("dir/old").file("gone", "back").file("dir/newer"),
        ]
        registries = [self.faulty(Image(layers[:n])) for n in (1, 2, 3)]
        for order in (("directory", "erofs-loop", "directory"), ("erofs-loop", "directory", "auto")):
            with self.subTest(order=order):
                self.store = tempfile.mkdtemp(dir=self.dir)
                for name, registry in zip(order, registries):
                    self.good("--format", name, "pull", registry.image)
                root = pathlib.Path(self.mounted(registries[2].image))
                self.assertEqual(
                    sorted(str(path.relative_to(root)) for path in root.rglob("*")),
                    ["dir", "dir/new", "dir/newer", "gone", "link", "real", "real/through", "shut", "shut/new"],
                )
                self.assertEqual(
                    (root.joinpath("dir").stat().st_mode & 0o777, root.joinpath("dir").stat().st_uid), (0o750, 7)
                )
                self.assertEqual(len({os.stat(path).st_dev for path, _, _ in os.walk(root)}), 1)

    def test_inode_numbers_are_small_and_tell_files_apart(self):
        layers = [Layer().file(f"{n}/a").file(f"{n}/b").hardlink(f"{n}/c", f"{n}/a") for n in range(3)]
        registry = self.faulty(Image(layers))

        def check(name):
            fresh, mapped = self.target(), self.target()
            self.good("--format", name, "pull", registry.image)
            for root, *users in ((fresh,), (mapped, "100000")):
                self.good("mount", registry.image, root, *users)
                infos = [path.lstat() for path in [pathlib.Path(root), *pathlib.Path(root).rglob("*")]]
                self.assertLess(max(info.st_ino for info in infos), 1 << 32)
                self.assertEqual((len(infos), len({(info.st_dev, info.st_ino) for info in infos})), (13, 10))
                self.assertTrue(os.path.samefile(f"{root}/1/a", f"{root}/1/c"))

        self.each_format(check)

    def test_set_id_programs_and_idmapped_layers_work(self):
        layer = Layer().program("/usr/bin/id", "id").file("owned", uid=5, gid=6)
        next(entry for entry, _ in layer.entries if entry.name == "id").mode = 0o4755
        registry = self.faulty(Image([layer, Layer().file("upper")]))

        def as_a_user(root):
            os.chroot(root)
            os.setuid(1000)

        def check(name):
            plain, mapped = self.target(), self.target()
            self.good(
                "--format",
                name,
                "pull",
                registry.image,
                "then",
                "mount",
                registry.image,
                plain,
                "then",
                "mount",
                registry.image,
                mapped,
                "100000",
            )
            done = subprocess.run(
                ["/id", "-u"], preexec_fn=lambda: as_a_user(plain), capture_output=True, text=True, check=True
            )
            self.assertEqual(done.stdout, "0\n")
            owners = [
                (info.st_uid, info.st_gid)
                for info in map(os.stat, (f"{plain}/owned", f"{mapped}/owned", f"{mapped}/upper"))
            ]
            self.assertEqual(owners, [(5, 6), (100005, 100006), (100000, 100000)])

        self.each_format(check)

    def test_content_is_cached_once_for_all_containers(self):
        registry = self.faulty(Image([Layer("none").file("large", os.urandom(8 * MIB))]))

        def check_mounts(name, *first):
            one, two = self.target(), self.target()
            process = self.until_waiting(
                "--format",
                name,
                *first,
                "mount",
                registry.image,
                one,
                "then",
                "mount",
                registry.image,
                two,
                "then",
                "wait",
            )
            self.wait_until(self.is_synced)
            (layer,) = self.layer_files()
            self.assertLess(cached_bytes(layer), MIB)
            self.assertEqual(cached_bytes(f"{two}/large"), 0)
            pathlib.Path(one, "large").read_bytes()
            self.assertEqual(cached_bytes(f"{two}/large"), 8 * MIB)
            if name == "erofs-loop" or tuple(map(int, os.uname().release.split(".")[:2])) >= (
                6,
                13,
            ):  # It has "directio".
                self.assertLess(cached_bytes(layer), 2 * MIB)
            else:
                skip_case("the page cache of a layer file", "this kernel cannot mount EROFS from a file with directio")
            process.kill()

        def check(name):
            check_mounts(name, "pull", registry.image, "then")
            check_mounts(name)

        self.each_format(check, FORMATS[:2])

    def test_a_removal_frees_the_space_that_another_process_has_mounted(self):
        self.need("erofs-loop")
        registry = self.faulty(Image([Layer("none").file("large", os.urandom(4 * MIB))]))
        self.store, target = self.mount("-t", "tmpfs", "tmpfs"), self.target()
        process = self.until_waiting(
            "--format",
            "erofs-loop",
            "pull",
            registry.image,
            "then",
            "mount",
            registry.image,
            target,
            "then",
            "await-none",
            registry.image,
            "then",
            "wait",
        )
        run("umount", target)
        self.good("rm", registry.image)
        self.wait_until(lambda: (fs := os.statvfs(self.store)) and (fs.f_blocks - fs.f_bfree) * fs.f_frsize < MIB)
        self.assertIsNone(process.poll())

    def test_many_layers_are_mounted_on_new_and_old_kernels(self):
        layers = [Layer().file(f"file{n}").file("top", str(n)) for n in range(60)]
        registry = self.faulty(Image(layers))
        self.good("pull", registry.image)
        self.assert_tree(registry.image, layers)
        target = self.target()
        without_single_layers = refuse(
            "fsmount", errno.EINVAL, argument=2, value=1
        )  # Only the overlay has these flags.
        self.good("mount", registry.image, target, preexec_fn=without_single_layers)
        self.assertNotIn("lowerdir+", run("findmnt", "-no", "OPTIONS", target))
        self.assert_files(target, layers)
        self.assertIn("is in use by a container", self.bad("rm", registry.image))


class Fallback(Case):
    def setUp(self):
        super().setUp()
        self.need("erofs-loop")
        self.layers = [Layer().file("lower", "1"), Layer().file("upper", "2")]
        self.image = self.faulty(Image(self.layers)).image

    def check_loop_devices_are_used(self):
        target = self.target()
        self.good("--format", "auto", "pull", self.image, "then", "mount", self.image, target)
        self.assertEqual(len(self.loops()), 2)
        self.assert_files(target, self.layers)

    def test_a_file_that_the_kernel_refuses_gets_a_loop_device(self):
        self.store = self.mount("-t", "tmpfs", "tmpfs")
        if self.tool("--format", "erofs", "ls").status == 0:
            self.skipTest("this kernel mounts files on tmpfs")
        self.assertIn(
            "the layer format erofs does not work: this kernel cannot mount EROFS from a file",
            self.bad("--format", "erofs", "ls"),
        )
        self.check_loop_devices_are_used()

    def test_a_store_on_overlayfs(self):
        lower, upper, work = (tempfile.mkdtemp(dir=self.dir) for _ in range(3))
        self.store = self.mount("-t", "overlay", "-o", f"lowerdir={lower},upperdir={upper},workdir={work}", "overlay")
        self.good("--format", "auto", "pull", self.image)
        self.assertTrue(all(path.is_file() for path in self.layer_files()))
        self.assert_tree(self.image, self.layers)

    @contextlib.contextmanager
    def only_devices(self, *names):
        devices = {name: os.stat(f"/dev/{name}") for name in ("null", *names)}
        run("mount", "-t", "tmpfs", "tmpfs", "/dev")
        try:
            for name, info in devices.items():
                os.mknod(f"/dev/{name}", info.st_mode, info.st_rdev)
            yield
        finally:
            run("umount", "--lazy", "/dev")

    def test_a_node_in_a_container_lacks_the_nodes_of_new_loop_devices(self):
        self.store = self.mount("-t", "tmpfs", "tmpfs")
        with self.only_devices("loop-control"):
            target = self.target()
            self.good("--format", "erofs-loop", "pull", self.image, "then", "mount", self.image, target)
            self.assertEqual(sorted(os.listdir("/dev")), ["loop-control", "null"])
        self.assertEqual(len(self.loops()), 2)
        self.assert_files(target, self.layers)

    def test_without_loop_devices_such_a_store_uses_directories(self):
        self.store = self.mount("-t", "tmpfs", "tmpfs")
        if self.tool("--format", "erofs", "ls").status == 0:
            self.skipTest("this kernel mounts files on tmpfs")
        with self.only_devices():
            self.assertRegex(
                self.bad("--format", "erofs-loop", "ls"), "erofs-loop does not work: .*/dev/loop-control: No such file"
            )
            self.good("--format", "auto", "pull", self.image)
        self.assertEqual([path.is_dir() for path in self.layer_files()], [True, True])

    def test_a_kernel_without_erofs_pulls_such_images_again(self):
        old_kernel = {"preexec_fn": refuse("fsopen", errno.ENODEV)}
        self.good("--format", "erofs-loop", "pull", self.image)
        self.assertEqual(self.good("ls", **old_kernel).images(), [])
        self.assert_tree(self.image, self.layers)  # The image is back with the right kernel.
        self.assertRegex(
            self.bad("--format", "erofs", "ls", **old_kernel), "erofs does not work: .*this kernel has no EROFS"
        )
        self.good("--format", "auto", "pull", self.image, **old_kernel)
        self.assertEqual([path.is_dir() for path in self.layer_files()], [True, True])
        self.assert_tree(self.image, self.layers)

    def test_a_damaged_or_unmarked_file_is_never_mounted(self):
        damages = {
            "truncated": lambda path: os.truncate(path, 4096),
            "missing": os.unlink,
            "page size": lambda path: os.setxattr(path, "trusted.oarsman.erofs", b"%d 1" % path.stat().st_size),
            "unmarked": lambda path: os.removexattr(path, "trusted.oarsman.erofs"),
        }
        for name, damage in damages.items():
            with self.subTest(damage=name):
                self.good("--format", "erofs-loop", "pull", self.image)
                damage(self.layer_files()[0])
                self.assertIn("no such image", self.bad("mount", self.image, self.target()))
                self.good("--format", "erofs-loop", "pull", self.image)
                self.assert_tree(self.image, self.layers)


class Streaming(Case):
    def hold_back(self, registry, index):
        digest = registry.manifest["layers"][index]["digest"]
        registry.faults[digest] = lambda request, content: registry.released.wait() and request.serve(content)

    @staticmethod
    def requested(registry):
        return sum(bool(registry.asked_for(layer["digest"])) for layer in registry.manifest["layers"])

    def test_upper_layers_are_read_while_the_lowest_stalls_but_none_is_named(self):
        layers = [Layer().dir("dir", uid=7), *(Layer().file(f"dir/{n}", os.urandom(2 * MIB)) for n in range(6))]

        def check(name):
            registry = self.faulty(Image(layers))
            self.hold_back(registry, 0)
            pulling = self.beside("--format", name, "pull", registry.image)
            self.wait_until(lambda: self.requested(registry) == len(layers))
            self.assertEqual(self.left("layers"), [])
            registry.released.set()
            self.assertIn(f"tag={registry.image}", pulling.communicate(timeout=60)[0])
            self.assertEqual(os.stat(self.mounted(registry.image) + "/dir").st_uid, 7)
            self.assert_tree(registry.image, layers)

        self.each_format(check, FORMATS[1:])

    def test_a_stalled_pull_has_a_bounded_number_of_unpackers_and_stops_no_other(self):
        stalled = self.faulty(Image([Layer().file(f"file{n}") for n in range(12)]))
        other = self.faulty(images.built("layers"))
        for index in range(12):
            self.hold_back(stalled, index)
        other.faults["1"] = lambda request, content: (
            self.wait_until(lambda: self.requested(stalled) >= 4) or request.serve(content)
        )
        pulling = self.beside("pull", stalled.image, "-a", other.image)
        self.assertIn(f"tag={other.image}", pulling.stdout.readline())
        self.assertEqual(self.requested(stalled), min(max(os.cpu_count(), 4), 8))
        stalled.released.set()
        self.assertIn(f"tag={stalled.image}", pulling.communicate(timeout=60)[0])

    def test_a_shared_layer_that_one_pull_cannot_get_is_fetched_by_the_other(self):
        base = images.busybox_root()
        broken, sound = (self.faulty(Image([base, Layer().file(name)])) for name in ("broken", "sound"))
        upper = sound.manifest["layers"][1]["digest"]
        sound.faults["1"] = lambda request, content: (
            self.wait_until(lambda: self.requested(broken) == 2) or request.serve(content)
        )
        broken.faults[broken.manifest["layers"][0]["digest"]] = lambda request, content: (
            self.wait_until(lambda: sound.asked_for(upper)) or request.send(404, b"")
        )
        result = self.tool("pull", broken.image, "-a", sound.image)
        self.assertEqual((len(result.values("failed")), len(result.images())), (1, 1), result.text)
        self.assert_tree(sound.image, [base, Layer().file("sound")])

    def test_wrong_bytes_are_reported_as_a_wrong_digest_and_not_as_a_bad_archive(self):
        registry = self.faulty(Image([Layer().file("large", os.urandom(6 * MIB))]))
        digest = registry.manifest["layers"][0]["digest"]
        registry.faults[digest] = lambda request, content: request.serve(content[:3] + b"\xff" * 600 + content[603:])
        self.assertIn("unexpected digest", self.bad("pull", registry.image))
        self.assert_clean()

    def test_a_layer_with_the_right_content_and_the_wrong_digest_is_not_kept(self):
        registry = self.faulty(Image([Layer().file("file")]))
        digest = registry.manifest["layers"][0]["digest"]
        registry.faults[digest] = lambda request, content: request.serve(content[:4] + b"time" + content[8:])
        self.until_waiting("pull", self.faulty(Image([Layer().file("other")])).image, "then", "wait")
        pulling = self.beside("pull", registry.image, "then", "wait")
        self.assertIn("unexpected digest", pulling.stdout.readline())
        self.assertEqual(len(self.left("layers")), 1)

    def test_wrong_content_from_a_mirror_restarts_the_layer_from_the_next_source(self):
        layers = [Layer().file("large", os.urandom(3 * MIB)), Layer().file("upper")]
        registry, mirror = self.faulty(Image(layers)), self.faulty(Image(layers))
        mirror.faults[mirror.manifest["layers"][0]["digest"]] = lambda request, content: request.serve(
            bytes(reversed(content))
        )
        hosts = pathlib.Path(self.dir, "hosts", registry.address)
        hosts.mkdir(parents=True)
        (hosts / "hosts.toml").write_text(f'[host."http://{mirror.address}"]\n')
        self.good("--hosts-dir", str(hosts.parent), "pull", registry.image)
        self.assertEqual((self.requested(mirror), self.requested(registry)), (2, 1))
        self.assert_tree(registry.image, layers)
        self.assert_clean(layers=2)

    def test_a_full_disk_is_emptied_while_the_process_keeps_running(self):
        registry = self.faulty(
            Image(
                [
                    Layer().file("fits", os.urandom(MIB)),
                    Layer().file("fits too", os.urandom(MIB)),
                    Layer().file("too large", os.urandom(6 * MIB)),
                ]
            )
        )
        self.hold_back(registry, 2)

        def check(name):
            registry.released.clear()
            self.store = self.mount("-t", "tmpfs", "-o", "size=5m", "tmpfs")
            pulling = self.beside("--format", name, "pull", registry.image, "then", "wait")
            self.wait_until(lambda: len(self.layer_files()) == 2)
            registry.released.set()
            self.assertIn("code=-28", pulling.stdout.readline())
            self.wait_until(
                lambda: (fs := os.statvfs(self.store)) and (fs.f_blocks - fs.f_bfree) * fs.f_frsize < MIB // 16
            )
            self.assertEqual((self.left("layers"), pulling.poll()), ([], None))

        self.each_format(check, FORMATS[1:])


class PowerCut(Case):
    """The store is on an ext4 that is shut down as by a power cut: it keeps its names, and loses unsynced content."""

    SHUTDOWN, FLUSH_ONLY_THE_JOURNAL = 0x8004587D, 1

    def setUp(self):
        super().setUp()
        self.need("erofs-loop")
        self.layers = [Layer().file(f"file{n}", os.urandom(MIB // 4)) for n in range(2)]
        self.base, self.image = (self.faulty(Image(self.layers[:n])).image for n in (1, 2))
        self.disk, self.mount_point = os.path.join(self.dir, "disk"), self.target()
        self.store = os.path.join(self.mount_point, "store")
        self.boot_id = pathlib.Path(self.dir, "boot_id")
        self.boot_id.write_text(f"{uuid.uuid4()}\n")
        run("mount", "--bind", self.boot_id, "/proc/sys/kernel/random/boot_id")
        self.addCleanup(run, "umount", "/proc/sys/kernel/random/boot_id")
        run("mkfs.ext4", "-q", "-b", "4096", self.disk, "32M")
        self.mount_disk()

    def mount_disk(self):
        """Without noauto_da_alloc, ext4 would save a file that is renamed over another. Other file systems do not."""
        run("mount", "-o", "loop,noauto_da_alloc", self.disk, self.mount_point)

    def reboot(self):
        directory = os.open(self.mount_point, os.O_RDONLY)
        fcntl.ioctl(directory, self.SHUTDOWN, struct.pack("I", self.FLUSH_ONLY_THE_JOURNAL))
        os.close(directory)
        self.wait_until(
            lambda: subprocess.run(["umount", self.mount_point], capture_output=True, check=False).returncode == 0
        )
        self.wait_until(lambda: not run("losetup", "-j", self.disk))
        self.boot_id.write_text(f"{uuid.uuid4()}\n")
        self.mount_disk()

    def has_torn_layer(self):
        content = b"".join(
            path.read_bytes() for layer in self.layer_files() for path in [layer, *layer.glob("*")] if path.is_file()
        )
        return sum(layer.entries[0][1] in content for layer in self.layers) < len(self.layer_files())

    def need_torn_layer(self, torn):
        """Recent kernels sync a file when it gets a loop device, so only the other formats reliably tear."""
        if torn:
            return
        if os.environ.get("OARSMAN_TEST_LAYER_FORMAT") == "erofs-loop":
            self.skipTest("the layers were synced when they got their loop devices")
        if os.environ.get("OARSMAN_TEST_LAYER_FORMAT") == "auto":
            self.need("erofs")
        self.fail("the power cut has damaged no layer")

    def crash(self, effect, *arguments):
        log = pathlib.Path(self.dir, "effects")
        log.unlink(missing_ok=True)
        result = self.tool(*arguments, env={"CRASH_AT": str(effect), "CRASH_LOG": str(log)})
        if not log.exists():
            self.skipTest("built without OARSMAN_CRASH_POINTS")
        return result.status == -signal.SIGKILL

    def test_a_cut_before_each_effect_of_a_pull_and_after_the_last(self):
        torn = torn_indexes = 0
        for effect in itertools.count(1):
            run("rm", "-rf", self.store)
            self.good("pull", self.base)  # This image is on the disk, and must survive.
            killed = self.crash(effect, "pull", self.image)
            self.reboot()
            torn += self.has_torn_layer()
            torn_indexes += not pathlib.Path(self.store, "index.json").read_bytes().strip(b"\0")
            with self.subTest(effect=effect):
                self.assert_tree(self.base, self.layers[:1])
                if not killed or self.good("status", self.image).images():
                    self.assert_tree(self.image, self.layers)
                self.good("pull", self.image)
                self.assert_tree(self.image, self.layers)
                self.assert_clean(layers=2)
            if not killed:
                break
        self.assertGreater(torn_indexes, 0, "no power cut has damaged the index, so the pull has waited for the disk")
        self.need_torn_layer(torn)

    def crash_before_the_sync(self, prepare):
        """Kills a pull of the image after it has written the index."""
        for effect in itertools.count(1):
            run("rm", "-rf", self.store)
            prepare()
            self.assertTrue(self.crash(effect, "pull", self.image))
            if not self.is_synced():
                return

    def test_another_process_does_not_endanger_the_backup_of_the_index(self):
        self.crash_before_the_sync(lambda: self.good("pull", self.base))
        process = self.beside("wait")
        process.kill()
        process.wait()
        self.reboot()
        self.assert_tree(self.base, self.layers[:1])

    def test_an_old_record_does_not_vouch_for_a_layer_that_was_pulled_again(self):
        def prepare():
            self.good("pull", self.image)
            run("rm", "-rf", self.layer_files()[0])

        self.crash_before_the_sync(prepare)
        self.reboot()
        self.need_torn_layer(self.has_torn_layer())
        self.assertEqual(self.good("ls").images(), [])

    def test_a_torn_layer_that_cannot_be_removed_is_not_used(self):
        self.good("pull", self.base)
        for effect in itertools.count(1):
            self.assertTrue(self.crash(effect, "pull", self.image))
            if len(self.layer_files()) == 2:
                break
        self.reboot()
        self.need_torn_layer(self.has_torn_layer())
        directories = [str(path.parent) for path in self.layer_files()]
        run("chattr", "+i", *directories)
        self.assertIn("a power cut may have damaged it", self.bad("pull", self.image))
        self.good("pull", self.base)
        run("chattr", "-i", *directories)
        self.good("pull", self.image)
        self.assert_tree(self.image, self.layers)


if __name__ == "__main__":
    test_images.main()
