#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""release/library-advisories, with a local archive of one source package in place of Debian's."""

import hashlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

PROGRAM = pathlib.Path(__file__).resolve().parents[3] / "release/library-advisories"
CHANGES = {"1-10": "Fix CVE-2000-0003.", "1-9": "Fix a crash.", "1-2": "Fix CVE-2000-0001.", "1-1": "First."}
ENTRY = "lib ({}) stable; urgency=high\n\n  * {}\n\n -- A <a@example.org>  Mon, 03 Jan 2000 00:00:00 +0000\n\n"
SOURCE = "Package: lib\nBinary: lib\nVersion: {}\nDirectory: .\nChecksums-Sha256:\n {} {} lib.debian.tar.gz\n\n"


class LibraryAdvisories(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.directory / "debian").mkdir()
        (self.directory / "debian/changelog").write_text("".join(ENTRY.format(*entry) for entry in CHANGES.items()))
        subprocess.run(["tar", "-czf", "lib.debian.tar.gz", "debian"], cwd=self.directory, check=True)
        archive = (self.directory / "lib.debian.tar.gz").read_bytes()
        checksum = hashlib.sha256(archive).hexdigest()
        sources = [SOURCE.format(version, checksum, len(archive)) for version in ("1-2", "1-10", "1-9")]
        (self.directory / "Sources").write_text("".join(sources))

        apt = self.directory / "release/apt-trixie_deb-src"
        (apt / "lists/partial").mkdir(parents=True)
        (apt / "sources.list").write_text(f"deb-src [trusted=yes] copy:{self.directory} ./\n")
        (apt / "apt.conf").write_text(f'Dir::Etc::SourceList "{apt}/sources.list"; Dir::Etc::SourceParts "-";\n'
                                      f'Dir::State "{apt}"; Dir::Cache "{apt}"; APT::Sandbox::User "root";\n'
                                      'Dir::State::status "/dev/null";\n')
        environment = {**os.environ, "APT_CONFIG": str(apt / "apt.conf")}
        subprocess.run(["apt-get", "-qq", "update"], env=environment, check=True)
        (apt / "updated").touch()

    def check(self, version, name="lib", kind="deb/debian"):
        components = [{"name": name, "version": version, "purl": f"pkg:{kind}/{name}"},
                      {"name": "lib", "version": "0.1", "purl": "pkg:cargo/lib"}]
        (self.directory / "bom").write_text(json.dumps({"components": components}))
        environment = {**os.environ, "OARSMAN_CACHE": str(self.directory)}
        result = subprocess.run([PROGRAM, "bom"], cwd=self.directory, env=environment,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        return result.returncode, result.stdout

    def test_the_newest_version_passes(self):
        self.assertEqual(self.check("1-10"), (0, "lib 1-10 is current\n"))

    def test_an_older_version_fails_with_the_changes_that_it_lacks(self):
        code, output = self.check("1-2")
        self.assertEqual(code, 1)
        self.assertIn("lib 1-2 is older than 1-10, whose changes name CVE-2000-0003:", output)
        self.assertIn("Fix a crash.", output)
        self.assertNotIn("CVE-2000-0001", output)

    def test_an_unknown_package_fails(self):
        code, output = self.check("1", name="other")
        self.assertEqual(code, 1)
        self.assertIn("has no source package other", output)

    def test_a_bill_without_debian_packages_fails(self):
        self.assertEqual(self.check("1-10", kind="generic"),
                         (1, "library-advisories: cannot read the Debian packages from bom\n"))


if __name__ == "__main__":
    if not shutil.which("apt-get") or not shutil.which("dpkg-parsechangelog"):
        print("SKIP: test_library_advisories: needs apt and dpkg-dev")
        sys.exit(77)
    unittest.main()
