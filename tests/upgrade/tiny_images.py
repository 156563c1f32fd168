#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Images that are small enough for test data. The snapshots hold their layers, so those must not change.

tiny_images.py push HOST:PORT    pushes tiny:1 and tiny-wasm:1
tiny_images.py derive DIRECTORY  writes an OCI layout of derived:1, which is tiny:1 with one more layer
"""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "support"))
import mkimage
from mkimage import Artifact, Image, Layer

# (module (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32))) (memory (export "memory") 1)
#         (func (export "_start") (call $exit (i32.const 42))))
EXIT_42 = (
    b"\0asm\1\0\0\0"
    b"\x01\x08\x02\x60\x01\x7f\x00\x60\x00\x00"
    b"\x02\x24\x01\x16wasi_snapshot_preview1\x09proc_exit\x00\x00"
    b"\x03\x02\x01\x01"
    b"\x05\x03\x01\x00\x01"
    b"\x07\x13\x02\x06_start\x00\x01\x06memory\x02\x00"
    b"\x0a\x08\x01\x06\x00\x41\x2a\x10\x00\x0b"
)
DESCRIBE = "echo $GREETING $PWD $(cat /app/text) $(stat -c %u:%g:%a /app/text) $(ls /app) $(ls /app/opaque)\n"


def tiny() -> Image:
    """The image holds no program: pods mount the machine's busybox at /tools. Its default command describes it."""
    lower = Layer().dir("bin").dir("app").dir("app/opaque").file("app/opaque/old").file("app/removed")
    for applet in ("sh", "cat", "ls", "sleep", "stat"):
        lower.symlink(f"bin/{applet}", "/tools/busybox")
    lower.file("app/text", "lower\n").file("app/describe", DESCRIBE)
    upper = Layer().dir("app").whiteout("app/removed").dir("app/opaque").opaque("app/opaque").file("app/opaque/new")
    upper.file("app/text", "upper\n", uid=1000, gid=2000, mode=0o640)
    config = {"Env": ["PATH=/bin", "GREETING=hello"], "WorkingDir": "/app", "Entrypoint": ["sh"], "Cmd": ["describe"]}
    return Image([lower, upper], config)


def tiny_wasm() -> Artifact:
    config = {"architecture": "wasm", "os": "wasip1", "layerDigests": [mkimage.digest(EXIT_42)]}
    layer = Layer().bytes(EXIT_42).typed("application/wasm")
    return Artifact([layer], "application/vnd.wasm.config.v0+json", mkimage.to_json(config))


def main() -> None:
    blobs = mkimage.Blobs()
    match sys.argv[1:]:
        case ["push", address]:
            for name, image in (("tiny", tiny()), ("tiny-wasm", tiny_wasm())):
                mkimage.Registry(address).push(blobs, image.build(blobs), name, "1")
        case ["derive", directory]:
            derived = tiny()
            derived.layers.append(Layer().file("app/added"))
            mkimage.write_layout(directory, blobs, {"127.0.0.1:5000/derived:1": derived.build(blobs)})
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
