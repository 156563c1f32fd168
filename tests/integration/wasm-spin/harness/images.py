# SPDX-License-Identifier: Apache-2.0
"""Pushes images to the test's registry. Each function returns the image's reference."""

import importlib
import re
import subprocess
import uuid
from collections.abc import Mapping
from typing import Any

from .namespace import REGISTRY, TESTS, guest, scratch

mkimage = importlib.import_module("mkimage")
Files = Mapping[str, str | bytes]


def as_bytes(content: str | bytes) -> bytes:
    return content.encode() if isinstance(content, str) else content


def push(image: Any) -> str:
    """Pushes an Image, Artifact or Index of mkimage."""
    registry, blobs, tag = mkimage.Registry(REGISTRY), mkimage.Blobs(), uuid.uuid4().hex
    registry.push(blobs, image.build(blobs), "app", tag)
    registry.connection.close()
    return f"{REGISTRY}/app:{tag}"


def artifact(module: bytes) -> str:
    layer = mkimage.Layer("none").bytes(module).typed("application/wasm")
    config = mkimage.to_json({"architecture": "wasm", "os": "wasip2"})
    return push(mkimage.Artifact([layer], "application/vnd.wasm.config.v0+json", config))


def file_image(files: Files, **config: Any) -> str:
    """Pushes an ordinary image for wasi/wasm. The keywords are its configuration, such as Entrypoint."""
    layer = mkimage.Layer("none")
    for path, content in files.items():
        layer.file(path.lstrip("/"), content)
    return push(mkimage.Image([layer], config, "wasm", "wasi"))


def spin_image(manifest: str, files: Files | None = None, *options: str) -> str:
    """Pushes a spin.toml with spin-image. A source "NAME.wasm" that is not among the files is the guest NAME."""
    directory, reference = scratch(), f"{REGISTRY}/app:{uuid.uuid4().hex}"
    contents = {"spin.toml": manifest, **(files or {})}
    for source in re.findall(r'\bsource *= *"([^"]+\.wasm)"', manifest):
        if source not in contents:
            contents[source] = guest(source.removesuffix(".wasm"))
    for path, content in contents.items():
        file = directory / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(as_bytes(content))
    subprocess.run([TESTS / "support/spin-image", *options, directory, reference], check=True)
    return reference
