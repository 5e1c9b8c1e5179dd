"""Runs scripts/lint in a small project. The cache of clean results must hide no change."""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BAD = "struct lower_case {};\n"
BUILD = """cmake_minimum_required(VERSION 4.4)
project(small LANGUAGES CXX)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
add_custom_target(kvorum_generated_headers ${CMAKE_COMMAND} -E copy ${PROJECT_SOURCE_DIR}/definition generated.h)
add_library(small src/new.cc)
target_include_directories(small PRIVATE include ${PROJECT_BINARY_DIR})
"""
SOURCE = f'#include "generated.h"\n#include "public.h"\n#if defined(GENERATED) || defined(PUBLIC) || defined(FLAG)\n{BAD}#endif\n'


class Lint(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root, self.cache = pathlib.Path(folder.name, "a project"), pathlib.Path(folder.name, "cache")
        presets = {"version": 6, "configurePresets": [{"name": "quick", "generator": "Ninja"}]}
        for name, text in {"CMakeLists.txt": BUILD, "CMakePresets.json": json.dumps(presets), ".gitignore": "/build/\n", "cmake/pch.h": "",
                           "definition": "", "include/public.h": "", "src/old.cc": BAD, "scripts/lint": "", "cmake/checked_buffers.txt": "",
                           "tests/support/kvorum_release.py": 'COMMIT = "release"\n'}.items():
            self.write(name, text)
        for name in ("scripts/lint", "cmake/unity_groups.py", "tests/support/checked_buffers.py", ".clang-tidy"):
            (self.root / name).unlink(missing_ok=True)
            shutil.copy(ROOT / name, self.root / name)
        self.commit("23b5a82", "release")
        self.write("src/new.cc", SOURCE)
        self.assertEqual(self.findings(), "")

    def commit(self, *tags):
        for words in (["init"], ["add", "."], ["-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "old"],
                      *(["tag", "--force", tag] for tag in tags)):
            subprocess.run(["git", *words], cwd=self.root, check=True, capture_output=True)

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text, encoding="utf-8")

    def findings(self, *options, adds_files=True):
        if adds_files:
            subprocess.run(["git", "add", "."], cwd=self.root, check=True)
        done = subprocess.run([self.root / "scripts/lint", *options], capture_output=True, text=True, check=False,
                              env=os.environ | {"XDG_CACHE_HOME": str(self.cache)})
        self.assertIn(done.returncode, (0, 1), done)
        return done.stdout + done.stderr if done.returncode else ""

    def test_only_a_listed_parser_may_not_index_a_pointer(self):
        self.write("src/old.cc", "char Second(const char* bytes) { return bytes[1]; }\n")
        self.assertEqual(self.findings(), "")
        self.write("cmake/checked_buffers.txt", "# Parsers.\n[unsafe-buffer-usage]\nsrc:*\nsrc:*/src/{new,old}.cc=emit\n")
        self.assertRegex(self.findings(), "old.cc:1:.*unsafe buffer access")

    def test_all_that_the_compiler_sees_counts(self):
        for name, text in (("include/public.h", "#define PUBLIC\n"), ("definition", "#define GENERATED\n"),
                           ("CMakeLists.txt", BUILD + "target_compile_definitions(small PRIVATE FLAG)\n")):
            before = (self.root / name).read_text(encoding="utf-8")
            self.write(name, text)
            for _ in range(2):
                self.assertIn("src/new.cc:4:8: error: invalid case style", self.findings(), name)
            self.write(name, before)
        self.assertEqual(self.findings(), "")
        self.assertEqual(len(list(self.cache.glob("kvorum/lint/*"))), 1)

    def test_shell_and_go_are_checked(self):
        self.write("tools/install", "#!/bin/sh\nrm $1\n")
        self.write("tools/go.mod", "module tools\n")
        self.write("tools/main.go", 'package main\nimport "fmt"\nfunc main() { fmt.Printf("%d", "text") }\n')
        findings = self.findings()
        for expected in ("SC2086", "tools/main.go: not formatted", "wrong type string"):
            self.assertIn(expected, findings)

    def test_a_header_is_checked_that_no_new_file_includes(self):
        self.write("src/alone.h", BAD)
        self.assertEqual(self.findings(adds_files=False), "")
        self.assertIn("src/alone.h:1:8: error", self.findings())
        self.write("src/below/other.cc", '#include "../alone.h"\n')
        self.assertIn("alone.h:1:8: error", self.findings())

    def test_files_of_the_last_release_are_checked_only_when_they_change(self):
        self.write("src/released.cc", BAD)
        self.write("released.sh", "#!/bin/sh\nrm $1\n")
        self.commit("release")
        self.assertEqual(self.findings(), "")
        findings = self.findings("--all")
        self.assertTrue("released.cc:1:8: error" in findings and "SC2086" in findings and "old.cc" not in findings, findings)
        self.write("src/released.cc", "\n" + BAD)
        self.write("src/old.cc", "\n" + BAD)
        findings = self.findings()
        self.assertTrue("released.cc:2:8: error" in findings and "SC2086" not in findings and "old.cc" not in findings, findings)

    def test_a_changed_header_is_checked_with_a_source_that_uses_it(self):
        self.write("src/sum.h", "template <typename T>\ndouble Half(T number) { return number / 2.0; }\n")
        self.write("src/old.cc", '#include "sum.h"\n' + BAD + "double half = Half(1);\n")
        self.commit("release")
        self.write("src/sum.h", "template <typename T>\ndouble Half(T number) { return 1.0 * (number / 2); }\n")
        findings = self.findings()
        self.assertTrue("bugprone-integer-division" in findings and "invalid case style" not in findings, findings)

    def test_files_that_do_not_compile_together_are_checked_apart(self):
        self.write("src/a.cc", "#define Name 1\n")
        self.write("src/b.cc", "struct Name {};\n")
        self.assertEqual(self.findings(), "")
        self.write("src/b.cc", "struct Name {};\n" + BAD)
        self.assertIn("src/b.cc:2:8: error: invalid case style", self.findings())

    def test_it_fails_without_ruff(self):
        self.write("new.py", "")
        self.assertIn("python/bin/ruff", self.findings())


if __name__ == "__main__":
    unittest.main()
