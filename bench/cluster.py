"""Three members on one machine: what scripts/bench measures of a cluster."""

import http.client
import json
import os
import ssl
import subprocess
import threading
import time

from harness import BIN, PATIENCE_SECONDS, Server, bench_command, fail, free_port, held, kvorum_bench, release

MEMBERS = 3


def connect(member, timeout):
    if member.authority:
        return http.client.HTTPSConnection("127.0.0.1", member.http_port, timeout=timeout,
                                           context=ssl.create_default_context(cafile=member.authority))
    return http.client.HTTPConnection("127.0.0.1", member.http_port, timeout=timeout)


def ask(member, path, body, timeout=1.0):
    """A request to the member's JSON gateway; None where it fails."""
    connection = connect(member, timeout)
    try:
        connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        content = response.read()
        return json.loads(content) if response.status == 200 else None
    except (OSError, http.client.HTTPException, ValueError):
        return None
    finally:
        connection.close()


def status(member):
    return ask(member, "/v3/maintenance/status", {}) or {}


class Cluster:
    """Looks to the load generator like one server: its leader, unless another `target` is set."""

    def __init__(self, kind, program, directory, certificate=None, authority=None, kvorum_flags=()):
        self.kind = kind
        self.directory = directory
        self.program = program
        self.certificate = certificate
        self.authority = authority
        self.kvorum_flags = list(kvorum_flags)
        self.members = [self.new_member(name) for name in ("m1", "m2", "m3")]
        self.target = ""
        initial = ",".join(f"{member.name}={member.peer_url}" for member in self.members)
        for member in self.members:
            member.cluster_flags = [f"--initial-cluster={initial}"]

    def new_member(self, name):
        member = Server(self.kind, self.program, os.path.join(self.directory, name), name)
        member.certificate, member.authority = self.certificate, self.authority
        member.kvorum_flags = self.kvorum_flags
        if self.certificate:  # etcd serves gRPC much more slowly on a port with TLS that also serves HTTP
            member.http_port = free_port()
        return member

    def start(self):
        for member in self.members:
            member.launch()
        for member in self.members:
            member.wait_ready()
        self.target = self.leader().target
        return self

    def stop(self):
        for member in self.members:
            if member.process.poll() is None:
                member.stop()

    def leader(self):
        """The member that those which are running agree on."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < deadline:
            states = [(member, status(member)) for member in self.members if member.process.poll() is None]
            leaders = {state.get("leader", "0") for _, state in states}
            for member, state in states:
                if leaders == {state.get("header", {}).get("member_id")}:
                    return member
            time.sleep(0.02)
        return fail(f"{self.kind} elected no leader")

    def followers(self):
        leader = self.leader()
        return [member for member in self.members if member is not leader]

    def cpu_seconds(self):
        return sum(member.cpu_seconds() for member in self.members)


def load(workload, connections, streams, every_member=False):
    def measure(cluster, seconds):
        kvorum_bench(cluster, "fill", keys=10_000)
        if every_member:
            cluster.target = ",".join(member.target for member in cluster.members)
        before = cluster.cpu_seconds()
        figures = kvorum_bench(cluster, "run", workload=workload, connections=connections, streams=streams, seconds=seconds)
        return {
            "per second": figures["per_second"],
            "p50 µs": figures["p50_us"],
            "p99 µs": figures["p99_us"],
            "CPU ms per 1,000": (cluster.cpu_seconds() - before) * 1e6 / figures["requests"],
        }

    return measure


class NoCluster:
    """Three processes that pass a request on and acknowledge it; writes they also sync."""

    kind = "nothing"

    def __init__(self, directory, writes):
        self.options = [f"--log={directory}/log"] if writes else []

    def start(self):
        return self

    def stop(self):
        pass

    def measure(self, seconds, rate=0):
        command = [os.path.join(BIN, "kvorum-bench"), "replicate", f"--seconds={seconds}", f"--rate={rate}",
                   *self.options]
        figures = json.loads(subprocess.run(command, capture_output=True, text=True, check=True).stdout)
        return {"per second": figures["per_second"], "p50 µs": figures["p50_us"], "p99 µs": figures["p99_us"],
                "CPU ms per 1,000": figures["cpu_us"]}


def nothing_for(name, directory):
    return NoCluster(directory, writes=": put" in name) if name in ONE_AT_A_TIME else None


def one_client(workload):
    def measure(cluster, seconds):
        return cluster.measure(seconds) if cluster.kind == "nothing" else load(workload, 1, 1)(cluster, seconds)

    return measure


def equal_rate(workload, rate):
    def measure(cluster, seconds):
        if cluster.kind == "nothing":
            return cluster.measure(seconds, rate)
        kvorum_bench(cluster, "fill", keys=10_000)
        figures = kvorum_bench(cluster, "run", workload=workload, connections=16, rate=rate, seconds=seconds)
        return {"p50 µs": figures["p50_us"], "p99 µs": figures["p99_us"]}

    return measure


def reads_beside_writes(cluster, seconds):
    cluster.target = ",".join(member.target for member in cluster.members)
    # About as many writes as 15 clients get done with slow disks.
    writes, _ = held(cluster, "hold-load", workload="put", connections=15, rate=100)
    figures = kvorum_bench(cluster, "run", workload="get-linearizable", connections=15, rate=500, seconds=seconds + 2)
    release(writes)
    return figures


def reads_with_slow_disks(cluster, seconds):
    """Linearizable reads of any member while others write, and each sync of a file takes 100 ms."""
    kvorum_bench(cluster, "fill", keys=10_000)
    quick = reads_beside_writes(cluster, seconds)
    cluster.stop()
    for member in cluster.members:
        member.sync_milliseconds = 100
    slow = reads_beside_writes(cluster.start(), seconds)
    return {"p50 µs": slow["p50_us"], "p99 µs": slow["p99_us"],
            "p50 µs with quick disks": quick["p50_us"], "p99 µs with quick disks": quick["p99_us"]}


def failover(cluster, _):
    """From the leader's death until another member answers a put that began after it."""
    leader = cluster.leader()
    followers = cluster.followers()
    leader.process.kill()
    leader.process.wait()
    begin = time.monotonic()
    answered = threading.Event()
    times = []

    def puts(member):
        while not answered.is_set() and time.monotonic() - begin < PATIENCE_SECONDS:
            if ask(member, "/v3/kv/put", {"key": "aw==", "value": "dg=="}, timeout=0.25) is not None:
                times.append(time.monotonic() - begin)
                answered.set()
            time.sleep(0.005)

    threads = [threading.Thread(target=puts, args=(member,)) for member in followers]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    if not times:
        fail(f"{cluster.kind} did not take a put after its leader's death")
    return {"seconds": min(times)}


def puts_under_way(cluster, _):
    """How long puts take that were given to followers before the leader died: until an answer, good or bad."""
    leader = cluster.leader()
    killed_at = []
    longest = []

    def puts(member):
        while True:
            begin = time.monotonic()
            ask(member, "/v3/kv/put", {"key": "aw==", "value": "dg=="}, timeout=30)
            end = time.monotonic()
            if killed_at and end > killed_at[0]:
                longest.append(end - max(begin, killed_at[0]))
                return

    threads = [threading.Thread(target=puts, args=(member,)) for member in cluster.followers() for _ in range(8)]
    for thread in threads:
        thread.start()
    time.sleep(0.5)
    killed_at.append(time.monotonic())
    leader.process.kill()
    for thread in threads:
        thread.join()
    leader.process.wait()
    return {"seconds": max(longest)}


def add(joiner, members, leader):
    """Whether the leader has accepted it."""
    initial = ",".join(f"{member.name}={member.peer_url}" for member in [*members, joiner])
    joiner.cluster_flags = [f"--initial-cluster={initial}", "--initial-cluster-state=existing"]
    return ask(leader, "/v3/cluster/member/add", {"peerURLs": [joiner.peer_url]}, timeout=10) is not None


def added(members, leader):
    """A new member of the cluster, which has not started."""
    name = f"m{len(members) + 1}"
    joiner = Server(leader.kind, leader.program, os.path.join(os.path.dirname(leader.directory), name), name)
    if not add(joiner, members, leader):
        fail(f"{leader.kind} did not add a member")
    return joiner


def join(joiner, index, patience=PATIENCE_SECONDS):
    """Starts it. Seconds until it has applied everything up to `index`."""
    begin = time.monotonic()
    joiner.launch()
    while int(status(joiner).get("raftAppliedIndex", 0)) < index:
        if time.monotonic() - begin > patience or joiner.process.poll() is not None:
            fail(f"{joiner.kind}: the new member did not catch up: {joiner.last_words()}")
        time.sleep(0.01)
    return time.monotonic() - begin


def join_with_a_million_keys(cluster, _):
    """A fourth member is added and gets everything by a snapshot, while clients go on putting."""
    kvorum_bench(cluster, "fill", keys=1_000_000, key_bytes=32, value_bytes=256, connections=16, streams=16)
    puts = {"workload": "put", "keys": 100_000, "connections": 8, "streams": 2}
    alone = kvorum_bench(cluster, "run", **puts, seconds=5)["per_second"]
    joiner = added(cluster.members, cluster.leader())
    absent = kvorum_bench(cluster, "run", **puts, seconds=3)["per_second"]
    process = subprocess.Popen(bench_command(cluster, "run", {**puts, "seconds": 60}), stdout=subprocess.PIPE, text=True)
    before = status(cluster.leader())
    cluster.members.append(joiner)
    took = join(joiner, int(before["raftIndex"]))
    joiner_cpu = joiner.cpu_seconds()
    revisions = [int(status(cluster.leader())["header"]["revision"]) - int(before["header"]["revision"])]
    process.kill()
    process.wait()
    with_four = kvorum_bench(cluster, "run", **puts, seconds=5)["per_second"]
    return {"seconds": took, "per second": revisions[0] / took, "share of usual rate": revisions[0] / took / alone,
            "share of usual rate before it starts": absent / alone, "share of usual rate afterwards": with_four / alone,
            "new member's CPU s": joiner_cpu}


ONE_AT_A_TIME = {
    "three members: put, 1 × 1": one_client("put"),
    "three members: get, linearizable, 1 × 1": one_client("get-linearizable"),
    "three members: get, linearizable, at 2,000 a second": equal_rate("get-linearizable", 2_000),
}

MEASUREMENTS = {
    **ONE_AT_A_TIME,
    "three members: put, 16 × 8": load("put", 16, 8),
    "three members: put, 16 × 64": load("put", 16, 64),
    "three members: get, linearizable, on any, 16 × 8": load("get-linearizable", 16, 8, every_member=True),
    "three members: get, serializable, at 2,000 a second": equal_rate("get", 2_000),
    "three members: put at 1,000 a second": equal_rate("put", 1_000),
    "three members: get, linearizable, each disk sync takes 100 ms": reads_with_slow_disks,
    "three members: without a leader after kill -9": failover,
    "three members: puts under way while the leader is killed": puts_under_way,
    "three members: a fourth joins, 1 M keys": join_with_a_million_keys,
}
