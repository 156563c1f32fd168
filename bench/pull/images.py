# SPDX-License-Identifier: Apache-2.0
"""Builds the benchmark's images from this machine's files, directly into a registry's storage directory.

Real files give realistic compression ratios. Only the number and size of the files are fixed, so results from different
machines are comparable as ratios, not as times.
"""

import dataclasses
import gzip
import hashlib
import io
import itertools
import json
import os
import pathlib
import random
import shutil
import stat
import subprocess
import tarfile
from collections.abc import Iterator
from typing import IO, Any

MB = 10**6
OCI = "application/vnd.oci.image."
Descriptor = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Shape:
    """One layer: its number of files, and their total size. With `weights` they hold model weights."""

    files: int
    megabytes: float
    weights: bool = False


IMAGES = {
    # This is like a Python or Node.js application: 453 MB of tar archives with 51,000 entries.
    "b": [
        Shape(2800, 63),
        Shape(1500, 41),
        Shape(1200, 17),
        Shape(7000, 66),
        Shape(2500, 12),
        Shape(12000, 95),
        Shape(17500, 106),
        Shape(300, 0.5),
        Shape(1, 0.001),
    ],
    # This is like CUDA with a model: 1.75 GB, nearly all in a few files.
    "c": [Shape(2800, 63), Shape(1500, 41), Shape(20, 1050), Shape(2, 600, weights=True)],
}


def machine_files() -> list[tuple[str, int]]:
    found = []
    for directory, subdirectories, names in os.walk("/usr"):
        subdirectories.sort()
        for name in sorted(names):
            info = os.lstat(path := os.path.join(directory, name))
            if stat.S_ISREG(info.st_mode) and not name.endswith(
                (".gz", ".zip", ".jar", ".xz", ".zst", ".png", ".jmod")
            ):
                found.append((path, info.st_size))
    return found


def choose_files(shape: Shape, candidates: Iterator[tuple[str, int]], limit: int) -> Iterator[tuple[str, int]]:
    """Takes the next files, and skips those that would move the layer too far from its mean file size."""
    mean = shape.megabytes * MB / shape.files
    tolerance, total = max(mean, shape.megabytes * MB / 50), 0
    for count in range(1, shape.files + 1):
        for path, size in itertools.islice(candidates, limit):
            if abs(total + size - count * mean) <= tolerance and size >= mean / 1000:
                total += size
                yield path, size
                break


def model_weights(size: int, seed: int) -> bytes:
    """Returns 16-bit floats with few distinct exponents, of which gzip leaves about four fifths."""
    data = bytearray(b"".join(random.Random(seed + i).randbytes(min(MB, size - i)) for i in range(0, size, MB)))
    exponents = bytes((value & 0x80) | (61 - min(5, (value & 0x7F) ** 3 // 300000)) for value in range(256))
    data[1::2] = data[1::2].translate(exponents)
    return bytes(data)


class LayerWriter:
    def __init__(self, archive: tarfile.TarFile) -> None:
        self.archive = archive
        self.directories = {""}

    def add(self, name: str, content: IO[bytes] | None = None, **fields: Any) -> None:
        if (parent := os.path.dirname(name)) not in self.directories:
            self.directories.add(parent)
            self.add(parent, type=tarfile.DIRTYPE)
        info = tarfile.TarInfo(name)
        for field, value in {"mode": 0o755, **fields}.items():
            setattr(info, field, value)
        self.archive.addfile(info, content)

    def add_file(self, name: str, path: str) -> None:
        with open(path, "rb") as content:
            self.add(name, content, size=os.fstat(content.fileno()).st_size)


class Storage:
    def __init__(self, root: pathlib.Path) -> None:
        self.root = root / "docker/registry/v2"
        self.root.mkdir(parents=True, exist_ok=True)

    def blob_path(self, digest: str) -> pathlib.Path:
        return self.root / "blobs/sha256" / digest[7:9] / digest[7:] / "data"

    def tag_path(self, name: str) -> pathlib.Path:
        return self.root / "repositories" / name / "_manifests/tags/1/current/link"

    def layers(self, name: str) -> list[Descriptor]:
        layers: list[Descriptor] = json.loads(self.blob_path(self.tag_path(name).read_text()).read_bytes())["layers"]
        return layers

    def add_blob(self, name: str, path: pathlib.Path, media_type: str, link: str = "_layers") -> Descriptor:
        descriptor: Descriptor = {"mediaType": OCI + media_type, "digest": digest_of(path), "size": path.stat().st_size}
        write(
            self.root / "repositories" / name / link / descriptor["digest"].replace(":", "/") / "link",
            descriptor["digest"],
        )
        self.blob_path(descriptor["digest"]).parent.mkdir(parents=True, exist_ok=True)
        path.replace(self.blob_path(descriptor["digest"]))
        return descriptor

    def add_document(self, name: str, value: object, media_type: str, link: str = "_layers") -> Descriptor:
        write(self.root / "document", json.dumps(value))
        return self.add_blob(name, self.root / "document", media_type, link)

    def add_layer(self, name: str, tar: pathlib.Path) -> tuple[Descriptor, str]:
        with tar.open("rb") as source, gzip.GzipFile(self.root / "layer.gz", "wb", compresslevel=6, mtime=0) as target:
            shutil.copyfileobj(source, target, 1 << 20)
        diff_id = digest_of(tar)
        tar.unlink()
        return self.add_blob(name, self.root / "layer.gz", "layer.v1.tar+gzip"), diff_id


def digest_of(path: pathlib.Path) -> str:
    with path.open("rb") as content:
        return "sha256:" + hashlib.file_digest(content, "sha256").hexdigest()


def write(path: pathlib.Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def build(storage: Storage, name: str) -> None:
    """The tag is written last, so an interrupted build is repeated."""
    files = machine_files()
    candidates, tar, layers = itertools.cycle(files), storage.root / "layer.tar", []
    with tarfile.open(tar, "w") as archive:
        LayerWriter(archive).add_file("bin/sleep", "/bin/busybox")
    layers.append(storage.add_layer(name, tar))
    for number, shape in enumerate(IMAGES[name]):
        with tarfile.open(tar, "w") as archive:
            writer = LayerWriter(archive)
            for part in range(shape.files if shape.weights else 0):
                data = model_weights(int(shape.megabytes * MB / shape.files), part << 40)
                writer.add(f"models/part-{part}", io.BytesIO(data), size=len(data))
            for count, (path, _) in enumerate(() if shape.weights else choose_files(shape, candidates, len(files))):
                writer.add_file(f"opt/{number}{path}.{count}", path)
        layers.append(storage.add_layer(name, tar))
    architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
    config = {
        "os": "linux",
        "architecture": architecture,
        "config": {},
        "rootfs": {"type": "layers", "diff_ids": [diff_id for _, diff_id in layers]},
    }
    manifest = {
        "schemaVersion": 2,
        "mediaType": OCI + "manifest.v1+json",
        "layers": [layer for layer, _ in layers],
        "config": storage.add_document(name, config, "config.v1+json"),
    }
    write(
        storage.tag_path(name),
        storage.add_document(name, manifest, "manifest.v1+json", "_manifests/revisions")["digest"],
    )
