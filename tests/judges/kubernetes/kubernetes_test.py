"""Runs Kubernetes' own tests of its etcd driver and its watch cache, unchanged, with a Kvorum process in place of each embedded etcd."""

import collections
import dataclasses
import json
import os
import re
import subprocess
from pathlib import Path

import pytest
from etcd_release import go_program

import cluster

pytestmark = [pytest.mark.part("judges-kubernetes"), pytest.mark.alone, pytest.mark.time_limit(1500)]

STORAGE = "k8s.io/apiserver/pkg/storage"
# Without optimisation and debug information, the build is much shorter.
GO_TEST = ("test", "-json", "-mod=readonly", "-vet=off", "-gcflags=k8s.io/...=-N -l -dwarf=false", "-ldflags=-s -w", "-count=1", "-timeout=15m")
# The packages, and the files whose tests run. The cache's other files test its internals, mostly without a server.
SUITES = {"etcd3": "*_test.go", "cacher": "watcher_test.go", "cacher/delegator": "delegator_test.go"}
NOT_APPLICABLE = {
    "RunBenchmarkStoreList": "a benchmark",
    "RunBenchmarkStoreStats": "a benchmark",
    "RunBenchmarkWriteThroughput": "a benchmark",
}
# Kubernetes skips some cases of RunTestList for the cache. The driver's tests run these cases. For RunTestWatchResync, it is the reverse.
MAY_SKIP = re.compile(r"TestLists/ListFromCacheSnapshot=\w+/List/.+|TestWatch/WatchResync/.+")
# These tests switch RangeStream on for themselves.
ALWAYS_STREAMS = re.compile(r"Stream(?!=false)")
MUST_STREAM = {"TestGetListRecursivePrefix", "TestNamespaceScopedList", "TestCompactRevision"}


def go(*arguments, **variables):
    return subprocess.run([go_program(), *arguments], cwd=Path(__file__).parent, env=os.environ | {"GOWORK": "off"} | variables,
                          capture_output=True, text=True, check=False)


def functions(package, files):
    """The bodies of the top-level functions, by name."""
    listed = go("list", "-mod=readonly", "-f", "{{.Dir}}", f"{STORAGE}/{package}")
    assert listed.returncode == 0, listed.stderr
    source = "".join(path.read_text(encoding="utf-8") for path in Path(listed.stdout.strip()).glob(files))
    return dict(re.findall(r"^func (\w+)\((.*?)^}", source, re.MULTILINE | re.DOTALL))


def chosen_tests(package):
    return {name: body for name, body in functions(package, SUITES[package]).items() if name.startswith("Test")}


@dataclasses.dataclass
class Run:
    status: int
    results: dict  # "pass", "fail" or "skip" for each test and subtest
    stream_calls: collections.Counter  # by the test that started the server
    failure_output: str

    def having(self, result):
        return {name for name, found in self.results.items() if found == result}


def run(package, tests, *, streams, is_faulty=False):
    done = go(*GO_TEST, f"-run=^({'|'.join(tests)})$", f"{STORAGE}/{package}",
              KVORUM_PROGRAM=os.path.abspath(cluster.KVORUM), KVORUM_JUDGE_PORTS=" ".join(str(cluster.free_port()) for _ in range(3)),
              KVORUM_JUDGE_STREAMS=json.dumps(streams), KVORUM_JUDGE_FAULTY=json.dumps(is_faulty))
    results, outputs = {}, collections.defaultdict(str)
    for event in map(json.loads, done.stdout.splitlines()):
        name = event.get("Test", "")
        outputs[name] += event.get("Output", "")
        if name and event["Action"] in ("pass", "fail", "skip"):
            results[name] = event["Action"]
    calls = collections.Counter({name: sum(map(int, re.findall(r"RangeStream calls: (\d+)", text))) for name, text in outputs.items()})
    failure_output = "".join(text[-3000:] for name, text in outputs.items() if results.get(name, "fail") == "fail")
    return Run(done.returncode, results, +calls, failure_output + done.stderr)


def test_every_exported_test_is_called():
    exported = {name for name in functions("testing", "*.go") if name.startswith("Run")}
    called = {name for package, files in SUITES.items() for caller, body in functions(package, files).items()
              if caller.lower().startswith("test") for name in re.findall(r"^\s*storagetesting\.(Run\w+)\(", body, re.MULTILINE)}
    assert exported - called == set(NOT_APPLICABLE)
    assert MUST_STREAM <= set(chosen_tests("etcd3")) & set(chosen_tests("cacher/delegator"))
    print(f"{len(called)} of {len(exported)} exported functions are called")


@pytest.mark.parametrize(("package", "streams"), [pytest.param(package, streams, id=f"{Path(package).name}_{'streamed' if streams else 'paged'}")
                                                  for package in SUITES for streams in (True, False)])
def test_storage_tests_pass(package, streams):
    tests = chosen_tests(package)
    outcome = run(package, tests, streams=streams)
    assert outcome.status == 0, outcome.failure_output
    assert set(tests) <= outcome.having("pass")
    assert not [name for name in outcome.having("skip") if not MAY_SKIP.fullmatch(name)]
    streamed = {name for name in outcome.stream_calls if not ALWAYS_STREAMS.search(name)}
    if streams:
        assert streamed and MUST_STREAM & set(tests) <= streamed
    else:
        assert not streamed
    print(f"{len(tests)} tests, {len(outcome.having('pass'))} with subtests, {len(outcome.having('skip'))} skipped; "
          f"{len(streamed)} streamed because of the mode")


def test_a_stream_that_ignores_the_revision_is_detected():
    outcome = run("etcd3", ["TestList"], streams=True, is_faulty=True)
    assert outcome.results.get("TestList/rangeStream=false") == "pass", outcome.failure_output
    assert outcome.results.get("TestList/rangeStream=true") == "fail"
