#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""test_layer_formats.py OARSMAN-UNPACK [NAME...]

Unpacks the same layers as directories and as EROFS files, and compares what the kernel's overlayfs shows of them.
"""

import gzip
import hashlib
import io
import json
import os
import pathlib
import random
import shutil
import socket
import stat
import struct
import subprocess
import sys
import tarfile
import tempfile
import time
import unittest
import urllib.parse

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from testkit.system import skip, unittest_main

UNPACK = None
FORMATS = ("directory", "erofs")
OLD_TIMES = 1_700_000_000  # Later times are those of the unpacking itself.
TYPES = {
    "f": tarfile.REGTYPE,
    "d": tarfile.DIRTYPE,
    "l": tarfile.SYMTYPE,
    "h": tarfile.LNKTYPE,
    "p": tarfile.FIFOTYPE,
    "c": tarfile.CHRTYPE,
}
CAPABILITY = struct.pack("<5I", 0x2000001, 1 << 13, 0, 0, 0)


def acl(*entries):
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *e) for e in entries)


NAMED_ACL = acl((1, 7, -1), (2, 5, 1000), (4, 5, -1), (16, 7, -1), (32, 1, -1))
MINIMAL_ACL = acl((1, 7, -1), (4, 4, -1), (32, 0, -1))


def entry(kind, path, value=b"", xattrs=None, pax=None, **fields):
    """The value is the content of a file or the target of a link."""
    info = tarfile.TarInfo(path)
    info.type, info.mode, info.mtime = TYPES[kind], 0o755, 1000
    content = value if kind == "f" else b""
    info.size, info.linkname = len(content), value if kind in "lh" else ""
    info.pax_headers = {f"SCHILY.xattr.{k}": v.decode(errors="surrogateescape") for k, v in (xattrs or {}).items()} | (
        pax or {}
    )
    for name, field in fields.items():
        setattr(info, name, field)
    return info.tobuf(tarfile.PAX_FORMAT) + content + bytes(-len(content) % 512)


def sparse(path, size, pieces):
    extents = ",".join(f"{offset},{len(data)}" for offset, data in pieces)
    return entry(
        "f", path, b"".join(data for _, data in pieces), pax={"GNU.sparse.size": str(size), "GNU.sparse.map": extents}
    )


class RejectedError(Exception):
    """Its arguments are the exit code and the message."""


def start(program, *arguments, cwd, stdin, fds):
    """Starts a helper. fds maps the numbers in the child to open descriptors."""
    copies = {number: os.dup2(fd, 900 + number, inheritable=False) for number, fd in fds.items()}
    redirections = " ".join(f"{number}<&{fd}" for number, fd in copies.items())
    try:
        return subprocess.Popen(
            ["bash", "-c", f'exec "$@" {redirections}', "-", program, *arguments],
            cwd=cwd,
            stdin=stdin,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            pass_fds=list(copies.values()),
        )
    finally:
        for fd in copies.values():
            os.close(fd)


def finish(helper, data=None):
    out, message = helper.communicate(data, timeout=200)
    if helper.returncode:
        raise RejectedError(helper.returncode, message.decode(errors="replace").strip())
    return out


def send_below(sender, below):
    fds = [os.open(path, os.O_RDONLY) for path in below]
    for at in range(0, len(fds), 64):
        socket.send_fds(sender, [b"m"], fds[at : at + 64])
    sender.send(b"l")
    for fd in fds:
        os.close(fd)


def describe(root):
    """Returns everything that a container can observe, by path. Hard links are described by their first path."""
    found, first_paths = {}, {}

    def visit(path):
        full = os.path.join(root, path)
        st = os.lstat(full)
        xattrs = {n: os.getxattr(full, n) for n in os.listxattr(full)} if not stat.S_ISLNK(st.st_mode) else {}
        found[path] = facts = {
            "mode": oct(st.st_mode),
            "owner": (st.st_uid, st.st_gid),
            "xattrs": xattrs,
            "mtime": st.st_mtime_ns if st.st_mtime < OLD_TIMES else "now",
        }
        if stat.S_ISDIR(st.st_mode):
            for child in sorted(os.scandir(full), key=lambda e: e.name):
                visit(os.path.join(path, child.name))
                found[os.path.join(path, child.name)]["listed as"] = (
                    child.is_dir(follow_symlinks=False),
                    child.is_symlink(),
                )
            return
        facts.update(size=st.st_size, links=st.st_nlink, same_as=first_paths.setdefault((st.st_dev, st.st_ino), path))
        if stat.S_ISLNK(st.st_mode):
            facts["target"] = os.readlink(full)
        elif stat.S_ISREG(st.st_mode) and st.st_size < 1 << 30:
            with open(full, "rb") as source:
                facts["content"] = hashlib.file_digest(source, "sha256").hexdigest()

    visit("")
    return found


class Layers(unittest.TestCase):
    maxDiff = 4000

    def setUp(self):
        self.dir = tempfile.mkdtemp(prefix="layer-formats.")
        self.addCleanup(shutil.rmtree, self.dir)

    def new_directory(self):
        return tempfile.mkdtemp(dir=self.dir)

    def mount(self, *arguments):
        subprocess.run(["mount", *arguments], check=True)
        self.addCleanup(subprocess.run, ["umount", arguments[-1]], check=True)

    def start_unpacker(self, kind, home, below_socket):
        os.mkdir(f"{home}/fs")
        if kind == "directory":
            return start(
                UNPACK, "--below", "socket", cwd=f"{home}/fs", stdin=subprocess.PIPE, fds={3: below_socket.fileno()}
            )
        with open(f"{home}/image", "wb") as image, open(f"{home}/entries", "wb") as entries:
            return start(
                UNPACK,
                "--format",
                "erofs",
                cwd=f"{home}/fs",
                stdin=subprocess.PIPE,
                fds={4: image.fileno(), 5: entries.fileno()},
            )

    def start_metadata(self, home, below_socket):
        with open(f"{home}/image", "r+b") as image, open(f"{home}/entries", "rb") as entries:
            return start(
                os.path.join(os.path.dirname(UNPACK), "oarsman-erofs"),
                cwd=f"{home}/fs",
                stdin=subprocess.DEVNULL,
                fds={3: below_socket.fileno(), 4: image.fileno(), 5: entries.fileno()},
            )

    def unpack(self, kind, layer, below=(), home=None):
        """Does the work of unpacker.c and of the store, and returns the layer's root."""
        home = home or self.new_directory()
        sender, receiver = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with sender, receiver:
            send_below(sender, below)
            result = json.loads(finish(self.start_unpacker(kind, home, receiver), layer))
            if kind == "erofs":
                finish(self.start_metadata(home, receiver))
                subprocess.run(["fsck.erofs", f"{home}/image"], check=True)
                self.mount("-t", "erofs", "-o", "ro,nodev,loop", f"{home}/image", f"{home}/fs")
        for path in result["opaque"]:
            os.setxattr(f"{home}/fs/{urllib.parse.unquote(path)}", "trusted.overlay.opaque", b"y")
        return f"{home}/fs"

    def merged(self, kinds, layers):
        below, root = [], self.new_directory()
        for i, layer in enumerate(layers):
            below.insert(0, self.unpack(kinds[i % len(kinds)], b"".join(layer), below))
        # overlayfs ignores the mark on a root, so the runtime leaves out the lower layers itself.
        opaque = [i for i, path in enumerate(below) if "trusted.overlay.opaque" in os.listxattr(path)]
        lower = [*below[: opaque[0] + 1 if opaque else None], self.new_directory()]
        self.mount("-t", "overlay", "-o", "ro,xino=off,lowerdir=" + ":".join(lower), "overlay", root)
        return root

    def outcome(self, kinds, layers):
        try:
            return describe(self.merged(kinds, layers))
        except RejectedError as error:
            return {"rejected": error.args}

    def same(self, *layers):
        """Checks that both formats and a mixed stack agree, and returns their description."""
        expected = self.outcome(["directory"], layers)
        for kinds in (["erofs"], ["erofs", "directory"])[: len(layers)]:
            actual = self.outcome(kinds, layers)
            for path in sorted(expected.keys() | actual.keys()):
                self.assertEqual(actual.get(path), expected.get(path), f"{kinds}: {path}")
        return expected


def random_layer(rng):
    def path():
        return "/".join(rng.choice("abc") for _ in range(rng.choice((1, 1, 2, 2, 3))))

    entries, leaves = [], []
    for _ in range(rng.randrange(1, 9)):
        kind, name = rng.choice("fffdddddllhpcwwo"), path()
        if any(name.startswith(leaf + "/") for leaf in leaves) and rng.random() < 0.9:
            continue
        parent, base = os.path.split(name)
        xattrs = rng.choice(
            [
                {},
                {},
                {},
                {"user." + rng.choice("xy"): rng.randbytes(3)},
                {"security.capability": CAPABILITY},
                {"system.posix_acl_access": rng.choice((NAMED_ACL, MINIMAL_ACL))},
                {"system.posix_acl_default": rng.choice((NAMED_ACL, MINIMAL_ACL))} if kind == "d" else {},
            ]
        )
        fields = {
            "mode": rng.choice((0o755, 0o640, 0o2775, 0o4711, 0o1777)),
            "uid": rng.randrange(2),
            "gid": rng.randrange(2),
            "mtime": rng.randrange(10**6),
            "xattrs": xattrs,
        }
        if kind in "wo":
            entries.append(entry("f", os.path.join(parent, ".wh." + base if kind == "w" else ".wh..wh..opq")))
        elif kind != "h" or leaves:
            value = {
                "f": rng.randbytes(rng.choice((0, 5, 4096, 5000))),
                "l": rng.choice(("/", "../", "")) + path(),
                "h": rng.choice(leaves or [""]),
            }.get(kind)
            entries.append(entry(kind, "." if kind == "d" and rng.random() < 0.1 else name, value, **fields))
            leaves += [name] if kind in "fphcl" else []
    return entries


class Agreement(Layers):
    def test_whiteouts_opaque_directories_and_implicit_directories(self):
        tree = self.same(
            [
                entry("d", ".", mode=0o751, uid=5),
                entry("d", "tmp", mode=0o1777, xattrs={"user.a": b"1"}),
                entry("l", "lib", "usr/lib"),
                entry("f", "usr/lib/old"),
                entry("f", "gone"),
                entry("f", "opaque/old"),
                entry("f", "dev/null"),
            ],
            [
                entry("f", "tmp/new"),
                entry("f", "lib/new", b"x"),
                entry("f", ".wh.gone"),
                entry("f", ".wh.never"),
                entry("f", "opaque/.wh.old"),
                entry("f", "opaque/.wh..wh..opq"),
                entry("c", "dev/null"),
                entry("h", "dev/x", "dev/null"),
            ],
            [entry("f", "top")],
        )
        self.assertEqual(
            sorted(tree),
            ["", "dev", "lib", "opaque", "tmp", "tmp/new", "top", "usr", "usr/lib", "usr/lib/new", "usr/lib/old"],
        )
        self.assertEqual((tree["tmp"]["mode"], tree["tmp"]["xattrs"]), ("0o41777", {"user.a": b"1"}))
        self.assertEqual((tree[""]["mode"], tree[""]["owner"]), ("0o40751", (5, 0)))

    def test_attributes(self):
        tree = self.same(
            [
                entry("f", "ids", uid=2**32 - 2, gid=2**31, mode=0o6711, pax={"mtime": "1.123456789"}),
                entry("f", "early", pax={"mtime": "-1.5"}),
                entry(
                    "f",
                    "ping",
                    b"x",
                    uid=7,
                    xattrs={"security.capability": CAPABILITY, "trusted.overlay.redirect": b"/x"},
                ),
                entry("d", "shared", xattrs={"system.posix_acl_default": NAMED_ACL}),
                entry("f", "shared/file", mode=0o640),
            ]
        )
        self.assertEqual(
            [tree["ids"][k] for k in ("owner", "mode", "mtime")], [(2**32 - 2, 2**31), "0o106711", 1123456789]
        )
        self.assertEqual(tree["early"]["mtime"], -1500000000)
        self.assertEqual(tree["ping"]["xattrs"], {"security.capability": CAPABILITY})
        self.assertEqual(
            tree["shared/file"]["xattrs"],
            {"system.posix_acl_access": acl((1, 6, -1), (2, 5, 1000), (4, 5, -1), (16, 4, -1), (32, 0, -1))},
        )

    def test_the_default_acl_of_a_lower_root_is_inherited(self):
        tree = self.same([entry("d", ".", xattrs={"system.posix_acl_default": NAMED_ACL})], [entry("f", "file")])
        self.assertIn("system.posix_acl_access", tree["file"]["xattrs"])

    def test_names_and_sizes_around_the_end_of_a_block(self):
        names = ["!", "-", ".-", "..a", "...", "/".join(["n" * 255] * 15), "\udcff\udc80", "é", "/".join("d" * 256)]
        layer = [entry("f", name, b"x") for name in names]
        layer += [entry("l", f"link{n}", "t" * n) for n in (1, 4031, 4032, 4033, 4095)]
        layer += [entry("f", f"size{n}", os.urandom(n)) for n in (0, 1, 4095, 4096, 4097, 3 << 20)]
        for last in range(40, 130, 3):  # The listing of these directories grows from 4018 to 4105 bytes.
            layer += [entry("f", f"dir{last}/{i:0{n}}") for i, n in enumerate([250] * 15 + [last + 9])]
        self.assertEqual(self.same(layer)["link4095"]["target"], "t" * 4095)
        for last in (0, 9, 63, 127):  # The root is a special case, because its inode cannot move.
            self.assertEqual(
                len(self.same([entry("f", f"{i:0{n}}") for i, n in enumerate([250] * 14 + [200, last + 2])])), 17
            )

    def test_a_huge_directory_of_hard_links(self):
        names = [f"d/{n * 7919 % 6007:x}" for n in range(6007)]
        tree = self.same(
            [
                entry("f", "file", b"x"),
                entry("l", "z", "file"),
                entry("h", "a", "z"),
                *(entry("h", name, "file") for name in names),
            ]
        )
        self.assertEqual((tree["file"]["links"], tree["z"]["same_as"]), (6008, "a"))

    def test_a_sparse_file_over_4_gib_and_the_file_behind_it(self):
        layer = [sparse("big", 5 << 30, [(1, b"first"), ((4 << 30) + 4095, b"second")]), entry("f", "after", b"third")]
        for kind in FORMATS:
            root = self.merged([kind], [layer])
            with open(f"{root}/big", "rb") as big, open(f"{root}/after", "rb") as after:
                self.assertEqual(
                    [os.pread(big.fileno(), 8, at) for at in (0, (4 << 30) + 4094, (5 << 30) - 2)],
                    [b"\0first\0\0", b"\0second\0", b"\0\0"],
                )
                self.assertEqual(after.read(), b"third")

    def test_random_layers(self):
        accepted = 0
        for seed in range(int(os.environ.get("LAYER_SEEDS", "25"))):
            rng = random.Random(seed)
            with self.subTest(seed=seed):
                accepted += "rejected" not in self.same(*(random_layer(rng) for _ in range(3)))
            self.doCleanups()
            self.setUp()
        self.assertGreater(accepted, 10)


class Limits(Layers):
    def test_erofs_holds_more_hard_links_and_larger_attributes_than_ext4(self):
        xattrs = {f"user.{n}": os.urandom(65535 - n) for n in range(3)} | {"user." + "n" * 250: b"x"}
        link = entry("h", "d/00000", "file")
        links = [
            link[:2]
            + b"%05d" % n
            + link[7:148]
            + b"%06o" % (int(link[148:154], 8) + sum(map(int, str(n))))
            + link[154:]
            for n in range(66000)
        ]
        root = self.unpack(
            "erofs", b"".join([entry("f", "file", xattrs=xattrs), entry("d", "d", xattrs=xattrs), *links])
        )
        for name in ("file", "d"):
            self.assertEqual({n: os.getxattr(f"{root}/{name}", n) for n in os.listxattr(f"{root}/{name}")}, xattrs)
        self.assertEqual((os.stat(f"{root}/d/65999").st_nlink, len(os.listdir(f"{root}/d"))), (66001, 66000))

    def test_attributes_that_erofs_cannot_hold_are_rejected(self):
        for xattrs in ({"user.a": bytes(65536)}, {f"user.{n}": bytes(60000) for n in range(5)}):
            with self.assertRaisesRegex(RejectedError, "'dir': .* larger than"):
                self.unpack("erofs", entry("d", "dir", xattrs=xattrs))

    def test_the_lowest_of_many_layers_is_found(self):
        lowest = self.unpack("directory", entry("d", "tmp", mode=0o1777))
        for kind in FORMATS:
            root = self.unpack(kind, entry("f", "tmp/x"), [self.new_directory()] * 499 + [lowest])
            self.assertEqual(os.stat(f"{root}/tmp").st_mode, 0o41777)

    def test_a_full_disk_has_its_own_exit_code(self):
        content, metadata = [entry("f", "file", bytes(4 << 20))], [entry("l", f"l{n}", "t" * 4090) for n in range(200)]
        for kind, layer in (("directory", content), ("erofs", content), ("erofs", metadata)):
            home = self.new_directory()
            self.mount("-t", "tmpfs", "-o", "size=1m", "tmpfs", home)
            with self.assertRaisesRegex(RejectedError, r"^\(2, .*No space left"):
                self.unpack(kind, b"".join(layer), home=home)

    def test_the_input_is_read_to_its_end_before_the_lower_layers_arrive(self):
        sender, receiver = socket.socketpair(type=socket.SOCK_SEQPACKET)
        layer = gzip.compress(entry("f", "implicit/.wh.x") + entry("f", "big", os.urandom(8 << 20)), 1)
        with sender, receiver, self.start_unpacker("directory", self.new_directory(), receiver) as helper:
            shutil.copyfileobj(io.BytesIO(layer), helper.stdin)
            send_below(sender, [])
            self.assertEqual(json.loads(finish(helper))["bytes"], 8 << 20)


class Confinement(Layers):
    def check_confined(self, helper, capabilities):
        with open(UNPACK, "rb") as program:
            filtered = "0" if b"__asan_init" in program.read() else "2"  # Sanitizers make calls of their own.
        while helper.poll() is None:
            with open(f"/proc/{helper.pid}/status", encoding="utf-8") as source:
                status = dict(line.rstrip("\n").split(":\t", 1) for line in source if ":\t" in line)
            if (status["NoNewPrivs"], status["Seccomp"]) == ("1", filtered):
                break
            time.sleep(0.01)
        self.assertEqual([int(status[name], 16) for name in ("CapEff", "CapPrm", "CapBnd")], [capabilities] * 3)
        self.assertEqual(os.listdir(f"/proc/{helper.pid}/root"), [])

    def test_both_steps_are_confined_before_they_read(self):
        home = self.new_directory()
        sender, receiver = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with sender, receiver:
            with self.start_unpacker("erofs", home, receiver) as helper:
                self.check_confined(helper, 0)
                finish(helper, entry("f", "file", b"x"))
            with self.start_metadata(home, receiver) as helper:
                try:
                    self.check_confined(helper, 2)  # CAP_DAC_OVERRIDE
                    with open(f"{home}/image", "rb") as image:
                        self.assertEqual(image.read(4096), bytes(4096), "the superblock comes last")
                finally:
                    send_below(sender, [])
                finish(helper)


def main():
    global UNPACK
    if os.geteuid() != 0 or not shutil.which("fsck.erofs"):
        skip("needs root and fsck.erofs")
    if "LAYER_FORMATS_UNSHARED" not in os.environ:
        os.environ["LAYER_FORMATS_UNSHARED"] = "1"
        os.execvp("unshare", ["unshare", "--mount", sys.executable, *sys.argv])
    UNPACK = os.path.realpath(sys.argv[1])
    unittest_main(argv=[sys.argv[0], "-v", *sys.argv[2:]])


if __name__ == "__main__":
    main()
