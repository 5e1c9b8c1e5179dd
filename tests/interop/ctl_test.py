"""kvorumctl prints what etcdctl 3.7 prints, with the same exit statuses, against etcd and against Kvorum.

In a script `run COMMAND…` shows the command, its output and its exit status, `wait_lines N FILE` waits until FILE has N
lines, and etcdctl is whichever of the two is tested.
"""

import difflib
import os
import re
import subprocess
import tempfile
from pathlib import Path

import etcd_release
import pytest

import cluster

pytestmark = [pytest.mark.part("features"), pytest.mark.etcd("3.7"), pytest.mark.needs("etcdctl_3.7")]

TESTS = Path(__file__).resolve().parents[1]
SCRIPTS = [str(path) for folder in ("interop/ctl", "e2e/etcdctl") for path in sorted((TESTS / folder).glob("*.sh"))]

PRELUDE = r"""
run() { printf '$ %s\n' "$*"; timeout 20 "$@" 2>&1; printf '= %s\n' $?; }
wait_lines() { until [ "$(wc -l <"$2")" -ge "$1" ]; do sleep 0.05; done; }
"""

# Normalizes output that differs between runs.
RULES = [
    (r'^\{"level".*\n', ""),
    (r'"(cluster_id|member_id|leader|ID|id|memberID|lease)":\d+', r'"\1":N'),
    (r'(raftIndex|raftAppliedIndex|dbSize|dbSizeInUse)":\d+', r'\1":N'),
    (r'"(ClusterID|MemberID|ID|Lease|Leader)" : [0-9a-f]+', r'"\1" : N'),
    (r'"took":"[^"]*"|took = \S+|took \S+', "took"),
    (r"\b[0-9a-f]{11,16}\b", "ID"),
    (r"\d+(\.\d+)?(µs|ms|s)\b", "TIME"),
    (r"-{2,}|─+", "--"),
    (r" {2,}", " "),
    # The programs have different usage texts.
    (r"(Error: (unknown|invalid argument|accepts).*\n)[^$=]*(?:[^=\n].*\n)*?(?== )", r"\1"),
    # docs/reference/etcd-differences.md: the wording of parse errors.
    (r'strconv\.Parse\w+: parsing "[^"]*": invalid syntax|("[^"]*" is )?not (a valid (number|ID)|true or false)', "MALFORMED"),
    # docs/reference/kvorumctl.md has these differences.
    (r"^(Warning: as in etcdctl, |The members are ).*\n", ""),
    (r"^Error: (.* trying to send message larger than max|standard input has more than) .*", "Error: too large"),
    (r"(expired or revoked\.\n)= [02]$", r"\1"),
    (r"(\bAPI version: .*\n)Kvorum version: .*\n", r"\1"),
]


def script_output(tool: str, script: str, member: cluster.Member) -> str:
    """The script's output, with `tool` as etcdctl."""
    with tempfile.TemporaryDirectory() as folder:
        programs = os.path.join(folder, "programs")
        os.makedirs(programs)
        os.symlink(tool, os.path.join(programs, "etcdctl"))
        environment = dict(os.environ, PATH=f"{programs}:{os.environ['PATH']}", OUT="out",
                           ETCDCTL_ENDPOINTS=f"http://{member.endpoint}")
        work = os.path.join(folder, "work")
        os.makedirs(work)
        with open(os.path.join(folder, "output"), "w+", encoding="utf-8", errors="replace") as output:
            subprocess.run(["sh", "-c", f"{PRELUDE}\n. {script}"], env=environment, cwd=work, stdin=subprocess.DEVNULL,
                           stdout=output, stderr=output, check=False)
            output.seek(0)
            text = output.read()
    for pattern, replacement in RULES:
        text = re.sub(pattern, replacement, text, flags=re.MULTILINE)
    text = text.replace(member.endpoint, "ENDPOINT").replace(member.peer_url, "PEER")
    # Members come in the order of their ids, which are random.
    return re.sub(r'(?<=INITIAL_CLUSTER=")[^"]*', lambda found: ",".join(sorted(found[0].split(","))), text)


def answers(kind: str, tool: str, script: str) -> str:
    with tempfile.TemporaryDirectory() as folder:
        member = cluster.Member(kind, "m1", os.path.join(folder, "data"))
        member.start()
        try:
            cluster.wait_until(member.serves, f"{kind} serves")
            # etcd records the storage version up to four seconds late. Until then, statuses and snapshots show an older version.
            cluster.wait_until(lambda: (member.status() or {}).get("storageVersion") == "3.7.0",
                               f"{kind} has the version of its storage")
            return script_output(tool, script, member)
        finally:
            member.kill()


@pytest.mark.ctest_prefix("kvorumctl")
@pytest.mark.parametrize("script", SCRIPTS, ids=lambda script: Path(script).stem)
def test_both_tools_print_the_same(script: str) -> None:
    etcdctl = etcd_release.program("3.7", "etcdctl")
    kvorumctl = os.path.join(os.path.dirname(cluster.KVORUM), "kvorumctl")
    for kind in ("etcd", "kvorum"):
        theirs = answers(kind, etcdctl, script)
        assert "= 0\n" in theirs, f"the script does nothing:\n{theirs}"
        ours = answers(kind, kvorumctl, script)
        differences = difflib.unified_diff(theirs.split("\n"), ours.split("\n"), "etcdctl", "kvorumctl", lineterm="")
        assert theirs == ours, f"with {kind}:\n" + "\n".join(differences)
