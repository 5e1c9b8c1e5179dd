"""No kind of failure counts as a pass: ctest runs small tests that fail in each way."""

import contextlib
import io
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
import unittest

import affected
import ctest
import lists
import tiers
from results import Summary

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Judging(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.build = pathlib.Path(folder.name, "build")
        for name in ("reports", "shards"):
            (self.build / name).mkdir(parents=True)
        self.text = ""

    def add(self, name, script, properties=""):
        self.text += f"add_test({name} sh -c [[{script}]])\nset_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77 {properties})\n"

    def suite(self, *arguments):
        (self.build / "CTestTestfile.cmake").write_text(self.text, encoding="utf-8")
        return ctest.Suite(self.build.with_name("test"), self.build, (".",), list(arguments))

    def summary(self, *arguments):
        suite, summary = self.suite(*arguments), Summary()
        with contextlib.redirect_stdout(io.StringIO()):
            summary.add("part", suite.run(suite.tests, 2))
        return summary

    def outcomes(self, *arguments):
        return {result.name: result.outcome for _, result in self.summary(*arguments).results}

    def shard(self, name, result):
        case = f'<testcase classname="Suite" name="Case" time="7" result="{result}"/>'
        self.add(name, f"echo '<testsuites>{case}</testsuites>' > shards/{name}.xml")

    def test_only_a_pass_passes(self):
        self.add("passes", "true")
        self.add("fails", "false")
        self.add("crashes", "kill -SEGV $$")
        self.add("hangs", "exec tail -f /dev/null", "TIMEOUT 0.1")
        self.add("skips", "exit 77")
        self.add("disabled", "true", "DISABLED ON")
        self.add("fixture", "false", "FIXTURES_SETUP it")
        self.add("needs_it", "true", "FIXTURES_REQUIRED it")
        self.add("has_a_race", "echo SUMMARY: a race > reports/has_a_race.123")
        self.shard("skips_inside", "skipped")
        self.add("ends_early", "true --gtest_filter")
        self.text += "add_test(is_not_built ./nothing)\n"
        outcomes = self.outcomes()
        self.assertEqual(outcomes.pop("passes"), "passed")
        self.assertEqual(list(outcomes.values()), ["failed"] * 11, outcomes)

    def test_a_skip_fails_with_its_reason(self):
        self.add("skips", "echo no such device; exit 77")
        self.assertIn("failed: part: skips: no test may be skipped: no such device\n", self.summary().text())

    def test_a_run_without_a_pass_is_not_good(self):
        self.assertFalse(Summary().is_good())
        self.add("passes", "true")
        self.assertTrue(self.summary().is_good())

    def test_an_earlier_run_does_not_count(self):
        self.add("once", "if test -e done; then kill -9 $PPID; else touch done; fi")
        self.assertEqual(self.outcomes(), {"once": "passed"})
        self.assertEqual(self.outcomes(), {"once": "failed"})

    def test_runs_those_that_were_chosen(self):
        for name, labels in (("a", "waits"), ("b1", "part=x"), ("b2", '"waits;part=x"'), ("b3", "other")):
            self.add(name, f"touch ran-{name}", f"LABELS {labels} FIXTURES_REQUIRED it")
        self.add("fixture", "true", "FIXTURES_SETUP it")
        suite = self.suite("-R", "^b")
        self.assertEqual(suite.tests, [ctest.Test("b1", False, "x"), ctest.Test("b2", True, "x"), ctest.Test("b3", False, "")])
        self.assertEqual([result.outcome for result in suite.run(suite.tests[1:2], 1)], ["passed"])
        self.assertEqual([path.name for path in self.build.glob("ran-*")], ["ran-b2"])

    def test_the_end_of_a_long_output_is_read(self):
        self.add("talks", "seq 100000; echo '[  PASSED  ] 1 test.' # --gtest_filter")
        self.assertEqual(self.outcomes(), {"talks": "passed"})

    def test_the_times_are_those_of_the_tests_in_a_shard(self):
        self.add("quick", "true")
        self.shard("shard", "completed")
        self.assertEqual([name for _, _, name in self.summary().times()], ["Suite.Case", "quick"])

    def test_two_tests_cannot_have_one_name(self):
        self.add("twin", "true")
        self.add("twin", "false")
        self.assertRaisesRegex(ValueError, "two tests are called twin", self.suite)

    def test_a_list_has_reasons(self):
        path = self.build / "list.txt"
        path.write_bytes(b"\xef\xbb\xbf# a comment\r\n\r\na.*\tits reason\r\n")
        self.assertEqual(lists.read(path), {"a.*": "its reason"})
        path.write_text("a.b why\na.c\n", encoding="ascii")
        self.assertRaisesRegex(ValueError, "list.txt:2: a.c needs a reason", lists.read, path)


class Pytest(unittest.TestCase):
    """The real CMake modules and pytest hooks, in a small project."""

    def suite(self, source):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        for folder in ("tests/suite", "tests/support"):
            shutil.copytree(ROOT / folder, root / folder, ignore=shutil.ignore_patterns("*_test.py", ".*"))
        for name in ("pytest.ini", "tests/conftest.py"):
            shutil.copy(ROOT / name, root / name)
        (root / "tests/a_test.py").write_text("import cluster, pytest\n" + textwrap.dedent(source), encoding="utf-8")
        (root / "CMakeLists.txt").write_text("cmake_minimum_required(VERSION 4.4)\nproject(small NONE)\nenable_testing()\ninclude(Tests)\n"
                                             "include(Pytest)\nkvorum_collect_pytest()\nkvorum_pytest_tests()\n", encoding="utf-8")
        subprocess.run(["cmake", "-GNinja", "-S", root, "-B", root / "build", f"-DCMAKE_MODULE_PATH={ROOT}/cmake", "-DKVORUM_ALL_TESTS=ON"],
                       check=True)
        return ctest.Suite(root / "results", root / "build", (".",), [])

    def test_ctest_sees_each_row_and_outcome(self):
        suite = self.suite("""
            @pytest.mark.parametrize("row", ["good", "bad"])
            def test_table(row): assert row == "good"
            @pytest.mark.part("etcd")
            def test_skips(): pytest.skip("a reason")
            @pytest.mark.busy
            def test_exits(): cluster.skip_unless(False, "a reason")
            """)
        self.assertEqual(suite.tests, [ctest.Test("a.good", True, ""), ctest.Test("a.bad", True, ""), ctest.Test("a.skips", True, "etcd"),
                                       ctest.Test("a.exits", False, "")])
        self.assertEqual([result.outcome for result in suite.run(suite.tests, 2)], ["passed", "failed", "skipped", "skipped"])
        self.assertFalse(suite.files("pytest/failure.log"))

    def test_an_import_error_becomes_a_failing_test(self):
        suite = self.suite("import missing_module\ndef test_passes(): pass\n")
        self.assertEqual([(result.name, result.outcome) for result in suite.run(suite.tests, 1)], [("pytest.collection", "failed")])
        self.assertIn("missing_module", (suite.build / "pytest/failure.log").read_text(encoding="utf-8"))


class Parts(unittest.TestCase):
    def test_each_test_is_in_one_shard(self):
        shards = tiers.named(tiers.PARTS, ["tsan"]).values()
        self.assertEqual({sum(shard.has(ctest.Test(f"test{number}", False, "")) for shard in shards) for number in range(100)}, {1})

    def test_each_test_without_a_part_runs_in_ci_or_in_the_part_slow(self):
        for name, is_slow in (("porcupine.a_history", True), ("sweep.sample", False)):
            test = ctest.Test(name, True, "")
            self.assertEqual([tiers.STAGES["processes"].has(test), tiers.PARTS["slow"].has(test), tiers.RELEASE_ONLY.has(test)],
                             [not is_slow, is_slow, True])
        self.assertEqual(lists.unused({"a.*": "why", "b": "why"}, ["a.one"]), ["b"])

    def test_each_part_has_a_scheduled_job(self):
        workflow = (ROOT / ".github/workflows/all.yaml").read_text(encoding="utf-8")
        self.assertEqual(re.findall(r"^ +- ([\w-]+)$", workflow, re.MULTILINE), list(tiers.PARTS))

    def test_the_test_map_lists_each_stage_and_part(self):
        first_cells = re.findall(r"^\|[^|]*", (ROOT / "tests/README.md").read_text(encoding="utf-8"), re.MULTILINE)
        for name in tiers.STAGES:
            self.assertIn(f"`{name}`", "".join(first_cells))
        self.assertCountEqual(affected.read_coverage(ROOT), tiers.PARTS)

    def test_each_part_covers_paths_that_exist(self):
        for part, covered in affected.read_coverage(ROOT).items():
            self.assertTrue(covered, part)
            self.assertEqual([path for path in covered if not (ROOT / path).exists()], [], part)

    def test_each_fuzzer_and_injected_bug_is_covered(self):
        for path in ROOT.glob("src/**/*.cc"):
            for part, word in (("fuzzers", b"LLVMFuzzerTestOneInput"), ("planted", b"IsPlanted(")):
                if word in path.read_bytes():
                    self.assertIn(part, affected.parts_covering(ROOT, [str(path.relative_to(ROOT))]), path)


class Folders(unittest.TestCase):
    """scripts/test itself, in a small project whose programs are copied in place of being compiled."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        shutil.copytree(pathlib.Path(__file__).parent, self.root / "tests/suite")
        for name in ("tests/support/daemons.py", "tests/support/cgroups.py", ".ci/run"):
            self.write(name, (ROOT / name).read_text(encoding="utf-8"))
        self.write("scripts/install", "#!/bin/sh\n")
        self.write("scripts/build", '#!/bin/sh\ncd "${0%/*}/.." && cmake -GNinja -S . -B "build/$1" && ninja -C "build/$1" "$2"\n')
        self.write("CMakeLists.txt", "cmake_minimum_required(VERSION 4.4)\nproject(small NONE)\nenable_testing()\n"
                   + "".join(f"add_subdirectory(src/{name})\n" for name in ("one", "two", "none")))
        self.write("src/none/CMakeLists.txt", "")
        for name in ("one", "two"):
            self.write(f"src/{name}/source", "true")
            self.write(f"src/{name}/CMakeLists.txt", f"add_custom_target({name} ALL cp ${{CMAKE_CURRENT_SOURCE_DIR}}/source program)\n"
                       f"add_test({name} sh program)\n")

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text, encoding="utf-8")
        (self.root / name).chmod(0o755)

    def passes(self, *arguments):
        return subprocess.run([sys.executable, "-B", self.root / "tests/suite/run.py", *arguments], check=False).returncode == 0

    def test_each_folder_is_built(self):
        self.assertTrue(self.passes("one", "src/two"))
        self.write("src/two/source", "false")
        self.assertFalse(self.passes("one", "src/two"))
        self.assertFalse(self.passes("one", "-j1", "two"))
        self.assertTrue(self.passes("two", "-N"))

    def test_prerequisites_are_checked_before_anything_is_installed(self):
        self.write("scripts/install", '#!/bin/sh\ntouch "${0%/*}/installed"\n')
        done = subprocess.run([sys.executable, "-B", self.root / "tests/suite/run.py", "--all"], capture_output=True, text=True,
                              env={"PATH": "/nowhere"}, check=False)
        self.assertEqual(done.returncode, 1)
        for need in ("npm", "micromamba", "history"):
            self.assertIn(need, done.stderr)
        self.assertFalse((self.root / "scripts/installed").exists())

    def test_ci_runs_the_quick_tier_and_each_stage_until_one_fails(self):
        def run_ci(verdict):
            self.write("scripts/test", f'#!/bin/sh\necho "${{*:-quick}}"\n{verdict}\n')
            done = subprocess.run([self.root / ".ci/run"], capture_output=True, text=True, check=False)
            return done.returncode, done.stdout.replace("--ci", "").split()

        self.write("scripts/build", "#!/bin/sh\nexit 1\n")  # only the stages decide the result
        stages = list(tiers.STAGES)
        self.assertEqual(run_ci("true"), (0, ["--prepare", *stages[:2], "quick", *stages[2:]]))
        self.assertEqual(run_ci("[ $# -gt 0 ]"), (1, ["--prepare", *stages[:2], "quick"]))

    def test_no_stage_starts_after_one_has_failed(self):
        with open(self.root / "tests/suite/tiers.py", "a", encoding="utf-8") as file:
            file.write('STAGES = PARTS = {name: of_folder(f"src/{name}") for name in ("one", "two")}\n')
        self.write("src/one/source", "false")
        for mode, continues in (("--ci", False), ("--all", True)):
            self.assertFalse(self.passes(mode, "one", "two"))
            self.assertEqual((self.root / "build/quick/src/two/program").exists(), continues)

    def test_a_failed_collection_fails_only_the_parts_that_need_pytest(self):
        with open(self.root / "tests/suite/tiers.py", "a", encoding="utf-8") as file:
            file.write('STAGES = {"one": dataclasses.replace(of_folder("src/one"), installs=("--ci",))}\n')
        self.assertTrue(self.passes("--ci"))
        self.write("build/quick/pytest/failure.log", "No module named pytest")
        self.assertFalse(self.passes("--ci"))
        self.assertTrue(self.passes("one"))

    def test_affected_prints_the_parts_that_cover_the_changes(self):
        def run_affected(*arguments):
            done = subprocess.run([sys.executable, "-B", self.root / "tests/suite/run.py", "--affected", *arguments],
                                  capture_output=True, text=True, check=False)
            return done.stdout.split() if done.returncode == 0 else done.stderr

        self.write("tests/README.md", "\n## Parts\n| `a-1`, `a-2` | `src/two` | `src/{one,on}` |\n| `b` | | `src/two`, `top` |\n| `c` | | `x` |\n")
        for words in (["init"], ["add", "."], ["-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "old"]):
            subprocess.run(["git", *words], cwd=self.root, check=True, capture_output=True)
        for name in ("src/one/README.md", "src/only/source", "topic"):
            self.write(name, "new")
        self.assertEqual(run_affected("HEAD"), [])
        self.write("tests/a_test.py", '@pytest.mark.part("c")')
        self.write("src/two/source", "changed")
        self.assertEqual(run_affected("HEAD"), ["b", "c"])
        subprocess.run(["git", "mv", "src/one/source", "moved"], cwd=self.root, check=True)
        self.assertEqual(run_affected("HEAD"), ["a-1", "a-2", "b", "c"])
        self.assertFalse((self.root / "build").exists())
        self.assertIn("changed since missing", run_affected("missing"))
        self.assertIn("only prints", run_affected("HEAD", "--all"))

    def test_what_has_no_tests_does_not_pass(self):
        for arguments in (["one", "none"], ["one", "missing"], ["one", "-R", "other"], ["--all", "missing"],
                          ["one", "--rerun-failed"], ["one", "--raft-scenarios", "missing"]):
            self.assertFalse(self.passes(*arguments), arguments)


if __name__ == "__main__":
    unittest.main()
