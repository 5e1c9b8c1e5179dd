"""`top` shows where a write spends its time, and `doctor` names the cause of slow requests."""

import contextlib
import json
import signal
import threading
from pathlib import Path

import pytest
from calls import metric
from control_group import limited
from tool import Tool

import cluster
from cluster import text64, wait_until

pytestmark = [pytest.mark.part("features"), pytest.mark.alone]

STAGES = ("admission", "wal", "replication", "apply")
SMALLEST_VALUE = {"key": text64("jobs/"), "range_end": text64("jobs0"), "sort_target": "VALUE", "sort_order": "ASCEND", "limit": 1}


@contextlib.contextmanager
def repeating(member, path, body, clients=1, timeout=cluster.PATIENCE):
    stop = threading.Event()

    def repeat():
        client = member.client()
        while not stop.is_set():
            with contextlib.suppress(cluster.Refused, *cluster.LOST):
                client.call(path, body, timeout)

    threads = [threading.Thread(target=repeat) for _ in range(clients)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def writing(member, value="v", clients=1, timeout=cluster.PATIENCE):
    return repeating(member, "kv/put", {"key": text64("jobs/1"), "value": text64(value)}, clients, timeout)


@contextlib.contextmanager
def starving(member):
    """Lets the member run for a twentieth of the time, as a CPU limit does."""
    stop = threading.Event()

    def throttle():
        while not stop.wait(0.03):
            member.signal(signal.SIGSTOP)
            stop.wait(0.57)
            member.signal(signal.SIGCONT)

    thread = threading.Thread(target=throttle)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def slow_requests(tool):
    findings = json.loads(tool.run("doctor", "-w", "json", status=None))["findings"]
    return [finding for finding in findings if finding["code"] == "slow-requests"]


def diagnosis(tool):
    (finding,) = wait_until(lambda: slow_requests(tool), "doctor reports slow requests")
    assert finding["severity"] == "warning"
    return finding["what"]


def latency_of(tool, member, interval=3):
    lines = tool.run("top", "--count=1", f"--interval={interval}", "--heaviest=0", "-w", "json").splitlines()
    (row,) = [row for row in map(json.loads, lines) if row["member"] == member.name]
    assert row["write_seconds"] == pytest.approx(sum(row[f"{stage}_seconds"] for stage in STAGES), abs=1e-5)
    return row


def longest_stage(tool, member):
    row = latency_of(tool, member)
    return max(STAGES, key=lambda stage: row[f"{stage}_seconds"])


@pytest.mark.parametrize("deadline", [0.2, cluster.PATIENCE], ids=["short_deadline", "long_deadline"])
@pytest.mark.parametrize("is_leader", [True, False], ids=["leader", "follower"])
@pytest.mark.parametrize("cause", ["disk", "network", "cpu", "overload"])
def test_each_cause_is_named(new_cluster, cause, is_leader, deadline):
    flags = {"disk": [], "overload": ["--unsafe-no-fsync", "--warning-unary-request-duration=50ms"]}.get(cause, ["--unsafe-no-fsync"])
    members = new_cluster(["kvorum"] * 3, [*flags, *cluster.STABLE_LEADER], proxied=cause == "network")
    victim, other, third = members.members
    # A quorum of fast disks would hide a single slow one from the clients.
    victim.sync_milliseconds = third.sync_milliseconds = 400 if cause == "disk" else 0
    tool = Tool(members.start().members, members.folder)
    wait_until(lambda: tool.run("move-leader", (victim if is_leader else other).name, status=None) and (members.leader() is victim) == is_leader, "the role")
    with contextlib.ExitStack() as stack:
        if cause == "network":
            members.proxies.delay_seconds = 0.2
        if cause == "cpu":
            stack.enter_context(starving(victim))
        if cause == "overload":
            tool.run("import", "-", text="".join(json.dumps({"key": f"jobs/{number}", "value": str(number)}) + "\n" for number in range(20_000)))
            stack.enter_context(repeating(victim, "kv/range", SMALLEST_VALUE, clients=64, timeout=deadline))
        else:
            stack.enter_context(writing(victim, clients=4, timeout=deadline))
        what = wait_until(lambda: [one["what"] for one in slow_requests(tool) if f"requests to {victim.name} " in one["what"]], "doctor names the member")[0]
    expected = {"disk": "the disk of m", "network": "the network", "cpu": f"too little CPU for {victim.name}", "overload": "overload"}
    assert f"because of {expected[cause]}" in what


def test_a_member_reads_the_throttling_of_its_control_group(new_cluster):
    members = new_cluster(["kvorum"], ["--unsafe-no-fsync"])
    (member,) = members.members
    member.program = limited(members.folder, [cluster.KVORUM], cpus=1)
    members.start()
    for folder in ("", "cpu"):
        Path(f"/proc/{member.process.pid}/root/sys/fs/cgroup", folder, "cpu.stat").write_text("nr_periods 10\nnr_throttled 7\n")
    assert [metric(member, name) for name in ("kvorum_cpu_quota_periods_total", "kvorum_cpu_throttled_periods_total")] == [10, 7]


def test_slow_disks_are_named(new_cluster):
    members = new_cluster(["kvorum"] * 3, cluster.STABLE_LEADER)
    for member in members.members:
        member.sync_milliseconds = 400
    leader, tool = members.start().leader(), Tool(members.members, members.folder)
    with writing(leader):
        assert "because of the disk of m" in diagnosis(tool)
        assert longest_stage(tool, leader) == "wal"


def test_a_slow_network_is_named_until_it_recovers(new_cluster):
    members = new_cluster(["kvorum"] * 3, ["--unsafe-no-fsync", *cluster.STABLE_LEADER], proxied=True)
    leader, tool = members.start().leader(), Tool(members.members, members.folder)
    members.proxies.delay_seconds = 0.2
    with writing(leader):
        assert f"requests to {leader.name} are slow because of the network" in diagnosis(tool)
        assert longest_stage(tool, leader) == "replication"
        assert metric(leader, 'kvorum_slow_request_stage_duration_seconds_sum{stage="replication"}') > 1
        members.proxies.delay_seconds = 0
        wait_until(lambda: not slow_requests(tool), "the problem has gone")


def test_overload_is_named_with_its_client(new_cluster):
    members = new_cluster(["kvorum"], ["--unsafe-no-fsync", "--warning-unary-request-duration=20ms"]).start()
    (member,), tool = members.members, Tool(members.members, members.folder)
    tool.run("import", "-", text="".join(json.dumps({"key": f"jobs/{number}", "value": str(number)}) + "\n" for number in range(10_000)))
    with repeating(member, "kv/range", SMALLEST_VALUE, clients=64):
        what = diagnosis(tool)
    assert "because of overload" in what
    assert "Heaviest: address 127.0.0.1" in what


def test_large_requests_are_named_with_their_client(new_cluster):
    members = new_cluster(["kvorum"] * 3, ["--unsafe-no-fsync", "--auto-maintenance", "--warning-unary-request-duration=2ms", *cluster.STABLE_LEADER])
    leader, tool = members.start().leader(), Tool(members.members, members.folder)
    with writing(leader, cluster.noise(1000) * 1000, clients=8), writing(leader):
        what = diagnosis(tool)
    assert "because of large requests" in what
    assert "Heaviest: address 127.0.0.1" in what
    assert "prefix jobs/" in what
    assert metric(leader, "kvorum_slow_large_request_duration_seconds_count") > 0


def test_a_healthy_cluster_under_load_reports_nothing(new_cluster):
    members = new_cluster(["kvorum"] * 3, ["--unsafe-no-fsync", *cluster.STABLE_LEADER]).start()
    follower, tool = members.followers()[0], Tool(members.members, members.folder)
    with writing(follower, clients=16), repeating(follower, "kv/range", {"key": text64("jobs/1")}, clients=16):
        assert latency_of(tool, follower, interval=12)["read_seconds"] > 0
        assert "No problems found" in tool.run("doctor")
        assert "+ REPLICATION" in tool.run("top", "--count=1", "--interval=1")
