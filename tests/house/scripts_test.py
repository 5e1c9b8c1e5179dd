"""The scripts in situations that the machines of the other tests never have."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Scripts(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        shutil.copytree(ROOT / "scripts", self.root / "scripts")
        shutil.copy(ROOT / ".clang-format", self.root)

    def script(self, name, *arguments, **options):
        return subprocess.run([self.root / "scripts" / name, *arguments], capture_output=True, text=True, check=False, **options)

    def test_without_apt_nothing_changes_and_the_ways_on_are_named(self):
        programs = self.root / "bin"
        programs.mkdir()
        for name in ("cat", "dirname"):
            (programs / name).symlink_to(shutil.which(name))
        before = sorted(self.root.rglob("*"))
        for name in ("run", "test"):
            done = self.script(name, env={"PATH": str(programs)})
            self.assertEqual(done.returncode, 1)
            for advice in ("docker compose up", "Boost 1.81", "cmake -B build"):
                self.assertIn(advice, done.stderr)
        self.assertEqual(sorted(self.root.rglob("*")), before)

    def test_old_tools_are_named_before_anything_is_installed(self):
        programs = self.root / "bin"
        programs.mkdir()
        for name, script in {"c++": "echo 12", "cmake": "echo cmake version 4.10.0", "python3": "exit 127", "apt-get": "touch $0.ran"}.items():
            (programs / name).write_text(f"#!/bin/sh\n{script}\n", encoding="ascii")
            (programs / name).chmod(0o755)
        for name in ("run", "test"):
            done = self.script(name, env={"PATH": f"{programs}:/usr/bin:/bin"})
            self.assertEqual(done.returncode, 1)
            self.assertIn("\n\n  GCC 16: c++ is 12\n  Python 3.15: python3 is missing\n\n", done.stderr)
            self.assertIn('export PATH="$(scripts/toolchain):$PATH"', done.stderr)
        self.assertFalse((programs / "apt-get.ran").exists())

    def test_the_format_check_needs_files_and_no_git(self):
        for name in ("bench", "cmake", "examples", "include", "packaging", "src", "tests"):
            (self.root / name).mkdir()
        self.assertIn("no C++ files", self.script("format", "--check").stderr)
        self.assertEqual(self.script("format", "--check").returncode, 1)
        (self.root / "src/a.cc").write_text("int   a;\n", encoding="ascii")
        self.assertNotEqual(self.script("format", "--check").returncode, 0)
        self.assertEqual(self.script("format").returncode, 0)
        self.assertEqual(self.script("format", "--check").returncode, 0)
        subprocess.run("git init && git add .", shell=True, cwd=self.root, check=True, capture_output=True)
        (self.root / "src/untracked.cc").write_text("int   a;\n", encoding="ascii")
        self.assertEqual(self.script("format", "--check").returncode, 0)


if __name__ == "__main__":
    unittest.main()
