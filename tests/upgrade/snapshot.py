#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Saves directory trees as one text file, and restores them. Git cannot hold owners, whiteouts or extended attributes.

Each file is a line "=== " with its metadata as JSON, followed by its content: the text itself, or base64 of zlib for
anything else. Sockets and FIFOs are left out, and a mount point is saved as an empty file or directory.
"""

import argparse
import base64
import json
import os
import re
import stat
import sys
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

MARK = "=== "
Metadata = dict[str, Any]


def replace_all(text: str, replacements: dict[str, str]) -> str:
    for old, new in replacements.items():
        text = text.replace(old, new)
    return text


def walk(path: Path, name: str, device: int, excluded: list[str]) -> Iterator[tuple[Path, str, bool]]:
    """Yields the path, the name in the snapshot and whether it is a mount point, parents first."""
    if any(re.search(pattern, name) for pattern in excluded):
        return
    info = path.lstat()
    yield path, name, info.st_dev != device
    if stat.S_ISDIR(info.st_mode) and info.st_dev == device:
        for child in sorted(path.iterdir()):
            yield from walk(child, f"{name}/{child.name}", device, excluded)


def encode_content(data: bytes, metadata: Metadata) -> str:
    text = data.decode("ascii", "replace")
    if re.search(rf"[^\t\n -~]|^{MARK}", text, re.MULTILINE):
        metadata["encoding"] = "zlib"
        return base64.encodebytes(zlib.compress(data, 9)).decode()
    if text and not text.endswith("\n"):
        metadata["newline"] = False
        return text + "\n"
    return text


def decode_content(text: str, metadata: Metadata) -> bytes:
    if metadata.get("encoding") == "zlib":
        return zlib.decompress(base64.b64decode(text))
    return (text if metadata.get("newline", True) else text[:-1]).encode()


def encode_entry(path: Path, name: str, is_mount_point: bool) -> str:
    info = path.lstat()
    metadata: Metadata = {"path": name, "mode": f"{info.st_mode:o}"}
    content = ""
    if stat.S_ISSOCK(info.st_mode) or stat.S_ISFIFO(info.st_mode):
        return ""
    if info.st_uid or info.st_gid:
        metadata["owner"] = [info.st_uid, info.st_gid]
    if stat.S_ISLNK(info.st_mode):
        metadata["target"] = os.readlink(path)
    elif stat.S_ISCHR(info.st_mode) or stat.S_ISBLK(info.st_mode):
        metadata["device"] = [os.major(info.st_rdev), os.minor(info.st_rdev)]
    elif not is_mount_point:
        if keys := sorted(os.listxattr(path)):
            metadata["xattrs"] = {key: os.getxattr(path, key).decode("latin-1") for key in keys}
        if stat.S_ISREG(info.st_mode):
            content = encode_content(path.read_bytes(), metadata)
    return f"{MARK}{json.dumps(metadata)}\n{content}"


def restore_entry(path: Path, metadata: Metadata, content: str) -> None:
    mode = int(metadata["mode"], 8)
    if stat.S_ISDIR(mode):
        path.mkdir(exist_ok=True)
    elif stat.S_ISLNK(mode):
        path.symlink_to(metadata["target"])
    elif stat.S_ISREG(mode):
        path.write_bytes(decode_content(content, metadata))
    else:
        os.mknod(path, mode, os.makedev(*metadata["device"]))
    uid, gid = metadata.get("owner", (0, 0))
    os.chown(path, uid, gid, follow_symlinks=False)
    if not stat.S_ISLNK(mode):
        path.chmod(stat.S_IMODE(mode))
    for key, value in metadata.get("xattrs", {}).items():
        os.setxattr(path, key, value.encode("latin-1"))


def save(trees: dict[str, str], excluded: list[str]) -> str:
    return "".join(
        encode_entry(*entry)
        for name, root in trees.items()
        for entry in walk(Path(root), name, os.stat(root).st_dev, excluded)
    )


def restore(text: str, trees: dict[str, str]) -> None:
    missing = set(trees)
    for entry in re.split(f"^{MARK}", text, flags=re.MULTILINE)[1:]:
        header, _, content = entry.partition("\n")
        metadata = json.loads(header)
        tree, _, below = metadata["path"].partition("/")
        if tree in trees:
            missing.discard(tree)
            restore_entry(Path(trees[tree], below), metadata, content)
    if missing:
        sys.exit(f"snapshot: the snapshot has no tree named {', '.join(sorted(missing))}")


def pairs(arguments: list[str]) -> dict[str, str]:
    return {key: value for key, _, value in (argument.partition("=") for argument in arguments)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=("save", "restore"))
    parser.add_argument("file", type=Path)
    parser.add_argument("trees", nargs="+", metavar="NAME=DIRECTORY")
    parser.add_argument("--replace", action="append", default=[], metavar="OLD=NEW", help="in names and text, in order")
    parser.add_argument("--exclude", action="append", default=[], metavar="REGEX", help="names that are not saved")
    options = parser.parse_args()
    trees, replacements = pairs(options.trees), pairs(options.replace)
    if options.command == "save":
        options.file.write_text(replace_all(save(trees, options.exclude), replacements))
    else:
        restore(replace_all(options.file.read_text(), replacements), trees)


if __name__ == "__main__":
    main()
