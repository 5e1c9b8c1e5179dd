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
                           "definition": "", "include/public.h": "", "src/old.cc": BAD, "scripts/lint": ""}.items():
            self.write(name, text)
        for name in ("scripts/lint", "cmake/unity_groups.py", ".clang-tidy"):
            (self.root / name).unlink(missing_ok=True)
            shutil.copy(ROOT / name, self.root / name)
        for words in (["init"], ["add", "."], ["-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "old"],
                      ["tag", "23b5a82"]):
            subprocess.run(["git", *words], cwd=self.root, check=True, capture_output=True)
        self.write("src/new.cc", SOURCE)
        self.assertEqual(self.findings(), "")

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text, encoding="utf-8")

    def findings(self, *, adds_files=True):
        if adds_files:
            subprocess.run(["git", "add", "."], cwd=self.root, check=True)
        done = subprocess.run([self.root / "scripts/lint"], capture_output=True, text=True, check=False,
                              env=os.environ | {"XDG_CACHE_HOME": str(self.cache)})
        self.assertIn(done.returncode, (0, 1), done)
        return done.stdout + done.stderr if done.returncode else ""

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
