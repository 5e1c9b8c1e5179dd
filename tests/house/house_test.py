"""Tests of the rules of the house: each refuses what it is for, and nothing else."""

import pathlib
import subprocess
import tempfile
import unittest

import house
import layers
import references


def problems(path, text):
    return house.check_text(path, text, house.TEXT_RULES)


class StyleRules(unittest.TestCase):
    def assert_banned(self, path, code, word):
        found = problems(path, code + "\n")
        self.assertEqual(len(found), 1, found)
        self.assertIn(word, found[0])
        self.assertTrue(found[0].startswith(f"{path}:1: "), found[0])

    def assert_fine(self, path, code):
        self.assertEqual(problems(path, code + "\n"), [])

    def test_each_rule_refuses(self):
        for code, word in [
            ("std::this_thread::sleep_for(x);", "sleep"),
            ("usleep(5);", "sleep"),
            ("// " + "TODO: later", "TODO"),
            ("#if 0", "#if 0"),
            ("std::cout << x;", "printing"),
            ("printf(x);", "printing"),
            ("throw Bad();", "throw"),
            ("} catch (...) {", "catch"),
            ("assert(x);", "KVORUM_CHECK"),
            ("std::mutex m;", "absl::Mutex"),
            ("std::condition_variable c;", "CondVar"),
            ("c.WaitWithTimeout(&m, t);", "wall clock"),
            ("done.WaitForNotificationWithDeadline(t);", "wall clock"),
            ("n = std::thread::hardware_concurrency();", "CpuLimit"),
            ("int x = rand();", "Random"),
            ('#include "wal/testing/x.h"', "test code"),
            ("strcpy(a, b);", "unbounded"),
            ("\tint x;", "tab"),
            ("int x; ", "trailing"),
        ]:
            with self.subTest(code=code):
                self.assert_banned("src/wal/x.cc", code, word)

    def test_words_in_comments_and_literals_are_no_code(self):
        self.assert_fine("src/wal/x.cc", "// throws nothing, never calls sleep_for(x)")
        self.assert_fine("src/wal/x.cc", 'f("throw; std::cout", \'"\', 1\'000);')
        self.assert_fine("src/wal/x.cc", 'f(R"(catch (x))");')

    def test_similar_words_are_not_banned(self):
        for code in ["static_assert(x);", "asleep = true;", "fmt::format(x);", "snprintf(a, 1, b);", "rand_(x);"]:
            with self.subTest(code=code):
                self.assert_fine("src/wal/x.cc", code)

    def test_tests_may_do_some_of_it(self):
        self.assert_fine("src/wal/x_test.cc", "throw 1;")
        self.assert_banned("src/wal/x_test.cc", 'Open("/tmp/x");', "/tmp")
        self.assert_banned("src/wal/x_test.cc", "TEST(A, DISABLED_B) {", "skipped")

    def test_edges_may_catch_and_programs_may_print(self):
        found = house.check_text("src/base/config/config_file.cc", "} catch (const E& e) {\n", house.TEXT_RULES)
        self.assertEqual(found, [])
        self.assertEqual(house.check_text("src/cmd/kvorum/main.cc", "std::cout << x;\n", house.TEXT_RULES), [])

    def test_headers(self):
        self.assertEqual(len(problems("src/wal/x.h", "int x;\n")), 1)
        self.assert_banned("src/wal/x.h", "using namespace std;\n#pragma once", "using namespace")

    def test_test_files_are_not_imported(self):
        for code in ["from a_test import b", "from a_test import *", "import a_test", "    import os, a_test as a"]:
            with self.subTest(code=code):
                self.assert_banned("tests/e2e/x_test.py", code, "tests/support")
        for code in ["from a import b_test", "import a_tests", "import a  # as in b_test"]:
            with self.subTest(code=code):
                self.assert_fine("tests/e2e/x_test.py", code)

    def test_lengths(self):
        self.assertEqual(problems("src/wal/x.cc", "x\n" * house.MAX_SOURCE_LINES), [])
        self.assertEqual(len(problems("src/wal/x.cc", "x\n" * (house.MAX_SOURCE_LINES + 1))), 1)
        header = "#pragma once\n" + "x\n" * house.MAX_HEADER_LINES
        self.assertEqual(len(problems("src/wal/x.h", header)), 1)

    def test_the_last_line_ends(self):
        self.assertEqual(len(problems("src/wal/x.cc", "int x;")), 1)


class PureRules(unittest.TestCase):
    def test_what_a_pure_folder_may_not(self):
        for code in ["#include <thread>", "#include <sys/socket.h>", "auto t = std::chrono::steady_clock::now();",
                     "Use(SystemClock());", "std::thread t;", "PosixEnv().Exists(x);"]:
            with self.subTest(code=code):
                self.assertEqual(len(problems("src/consensus/raft/x.cc", code + "\n")), 1)
                self.assertEqual(problems("src/wal/x.cc", code + "\n"), [])
                self.assertEqual(problems("src/consensus/raft/x_test.cc", code + "\n"), [])


class Layers(unittest.TestCase):
    GROUPS = layers.read_groups("| [low](low/) | x | | y |\n| [mid](mid/) | x | low | y |\n| [top](top/) | x | mid | y |\n")

    def found(self, includes):
        texts = {"low/x.h": "", "top/a/x.h": "", "top/b/x.h": ""}
        texts |= {path: f'#include "{header}"\n' for path, header in includes.items()}
        return list(layers.check_includes(self.GROUPS, {"low", "top", "top/a", "top/b"}, texts))

    def test_a_group_uses_only_lower_groups(self):
        self.assertEqual(self.found({"top/a/y.cc": "low/x.h", "low/y.cc": "absl/status/status.h"}), [])
        self.assertEqual(self.found({"low/y_test.cc": "top/a/x.h"}), ["src/low/y_test.cc:1: src/README.md does not let low use top"])

    def test_a_group_needs_a_row(self):
        self.assertEqual(len(self.found({"new/x.cc": "low/x.h"})), 1)

    def test_folders_have_no_cycles(self):
        self.assertEqual(self.found({"top/a/y.cc": "top/b/x.h", "top/a/below/y.cc": "top/a/x.h"}), [])
        self.assertIn("cycle", self.found({"top/a/below/y.cc": "top/b/x.h", "top/b/y.cc": "top/a/x.h"})[0])


class Readmes(unittest.TestCase):
    def test_each_target_has_a_short_one(self):
        with tempfile.TemporaryDirectory() as name:
            root = pathlib.Path(name)
            folder = root / "src" / "wal"
            folder.mkdir(parents=True)
            (folder / "CMakeLists.txt").write_text("")
            self.assertEqual(len(list(house.check_readmes(root))), 1)
            (folder / "README.md").write_text("x\n" * house.MAX_README_LINES)
            self.assertEqual(list(house.check_readmes(root)), [])
            (folder / "README.md").write_text("x\n" * (house.MAX_README_LINES + 1))
            self.assertEqual(len(list(house.check_readmes(root))), 1)


class Registered(unittest.TestCase):
    def test_each_file_of_tests_is_named(self):
        with tempfile.TemporaryDirectory() as name:
            folder = pathlib.Path(name, "src/a")
            (folder / "b").mkdir(parents=True)
            (folder / "CMakeLists.txt").write_text("tests(b/named_test.cc ${HERE}/named_test.py)  # a_fuzzer.cc\n")
            for file in ("b/named_test.cc", "named_test.py", "named_test.cc", "a_fuzzer.cc", "a.cc"):
                (folder / file).touch()
            found = [line.partition(":")[0] for line in house.check_registered(pathlib.Path(name))]
            self.assertEqual(found, ["src/a/a_fuzzer.cc", "src/a/named_test.cc"])

    def test_pytest_collects_only_test_functions_in_registered_folders(self):
        with tempfile.TemporaryDirectory() as name:
            for folder, cmake in (("a", "kvorum_pytest_tests()\n"), ("b", "")):
                path = pathlib.Path(name, "tests", folder)
                path.mkdir(parents=True)
                (path / "CMakeLists.txt").write_text(cmake)
                (path / "new_test.py").write_text("\ndef test_one(): pass\n")
                (path / "old_test.py").write_text("\ndef one(): pass\n")
            found = [line.partition(":")[0] for line in house.check_registered(pathlib.Path(name))]
            self.assertEqual(found, ["tests/a/old_test.py", "tests/b/new_test.py", "tests/b/old_test.py"])


class Untracked(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        self.write({".gitignore": "/data/\n", "README.md": "`data/member`\n", "data/db": ""})

    def write(self, files):
        for path, text in files.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).write_text(text)

    def track_everything(self):
        subprocess.run("git init && git add .", shell=True, cwd=self.root, check=True, capture_output=True)

    def test_a_source_archive_may_have_ignored_files(self):
        self.assertEqual(house.check_repository(self.root), [])

    def test_only_tracked_files_are_checked(self):
        self.track_everything()
        self.write({"notes.md": "blank \n", "docs/a?": "", "tests/a_test.py": "", "src/a/CMakeLists.txt": ""})
        self.assertEqual(house.check_repository(self.root), [])
        self.track_everything()
        self.assertEqual(len(house.check_repository(self.root)), 4)

    def test_a_link_to_an_untracked_file_is_broken(self):
        self.write({"README.md": "[notes](notes.md)\n"})
        self.track_everything()
        self.write({"notes.md": ""})
        self.assertEqual(house.check_repository(self.root), ["README.md:1: the link to notes.md leads nowhere"])


class References(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        root = pathlib.Path(folder.name)
        for path, text in {
            "docs/page.md": "# Here\n",
            "docs/log.md": "# The log\n\n```\n# no heading\n```\n## `/health` and more\n\n## Twice\n\n## Twice\n",
            "src/wal/wal.h": "",
            "src/wal/wal.cc": "",
        }.items():
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            (root / path).write_text(text)
        self.rule = references.reference_rule(references.Tree(root))

    def found(self, path, text):
        return [f"{line}: {message}" for line, message in self.rule(path, text)]

    def test_what_exists_may_be_named(self):
        for text in [
            '// Written at once (docs/log.md, "The log" and "/health and more").',
            '/// Written at once (docs/log.md, "/health\n/// and more").',
            '  // As `src/wal/wal.h` says, and wal.cc does; RFC 9113 \u00a78.1.\n',
            '#include "nowhere/else.h"',
            'Open("docs/nowhere", "x");  // of foo_test.cc',
        ]:
            with self.subTest(text=text):
                self.assertEqual(self.found("src/wal/x.cc", text), [])

    def test_what_does_not_exist_may_not(self):
        for text, problem in [
            ("// docs/nowhere.md", "1: docs/nowhere.md does not exist"),
            ('//\n// (docs/log.md, "The log" to\n// "no heading")', '2: docs/log.md has no heading "no heading"'),
            ("// as the paper says\n" * 9 + "\n" * 80 + "// \u00a75", "90: a section sign"),
            ("x();  // src/wal/gone.h", "1: src/wal/gone.h does not exist"),
            ("# gone.py", "1: there is no file gone.py"),
        ]:
            with self.subTest(text=text):
                found = self.found("src/wal/x.cc", text)
                self.assertEqual(len(found), 1, found)
                self.assertTrue(found[0].startswith(problem), found[0])

    def test_links_of_pages(self):
        fine = ("[a](log.md) [b](log.md#health-and-more) [c](#here) [d](https://example.com/x) [e](../src/wal/) "
                "[f](log.md#twice-1)\n\n`src/wal/wal.{h,cc}` `src/*/wal.h` `[x](y)`\n```\n[g](gone.md)\n```\n")
        self.assertEqual(self.found("docs/page.md", fine), [])
        for text, problem in [
            ("[a](gone.md)", "the link to gone.md leads nowhere"),
            ("[a](log.md#no-heading)", 'docs/log.md has no heading for "#no-heading"'),
            ("[a](#there)", 'docs/log.md has no heading for "#there"'),
            ("[a](../../outside)", "the link to ../../outside leads nowhere"),
            ("`src/wal/wal.{h,py}`", "src/wal/wal.{h,py} does not exist"),
            ("`gone.cc`", "there is no file gone.cc"),
        ]:
            with self.subTest(text=text):
                self.assertEqual(self.found("docs/log.md", text), [f"1: {problem}"])


if __name__ == "__main__":
    unittest.main()
