"""Three members with TLS under the load of Kubernetes' API servers: docs/internals/benchmarks.md, "The Kubernetes load"."""

import concurrent.futures
import contextlib
import functools
import os
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import certificates
import kubernetes_corpus
import latency_plot
from harness import PATIENCE_SECONDS, Server, fail, free_port, held, release
from sick import wait_for

import cluster

Figures = dict[str, float]

API_SERVERS, WRITES_IN_FLIGHT = 2, 64  # the writes are per API server
MIN_SECONDS = 12  # two compactions, and several lists of each kind
SETTLE_SECONDS = 1.5  # until the last writes are in every database
WRITES_BEFORE_STEADY_RATE = 5000


def block_device(directory: str) -> Path:
    number = Path(directory).stat().st_dev
    device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}")
    if not device.exists():
        fail(f"{directory} is not on a block device: set TMPDIR")
    return device.resolve()


def require_journal(directory: str) -> None:
    """Without a file system journal, syncs are cheaper than in production."""
    name = block_device(directory).name
    if Path("/proc/fs/ext4", name).exists() and not any(Path("/proc/fs/jbd2").glob(f"{name}-*")):
        fail(f"{directory} is on a file system without a journal: set TMPDIR")


def tls_cluster(kind: str, program: str, directory: str, flags: Sequence[str] = ()) -> cluster.Cluster:
    authority = certificates.Authority(directory)
    authority.make("member", "IP:127.0.0.1")
    return cluster.Cluster(kind, program, directory, str(Path(directory, "member")), authority.file, list(flags))


def secure_cluster(kind: str, program: str, directory: str, flags: Sequence[str] = ()) -> cluster.Cluster:
    """Also prepares what the measurements need."""
    require_journal(directory)
    kubernetes_corpus.encrypted_corpus()
    return tls_cluster(kind, program, directory, flags)


def uncompressed_cluster(program: str, directory: str) -> cluster.Cluster:
    return secure_cluster("kvorum", program, directory, ["--compression=false"])


def without_compression(measurement: str) -> str | None:
    """The name of the measurement's rows with --compression=false, if there are any."""
    return {"Kubernetes' history": "uncompressed: history", "Kubernetes at full speed": "uncompressed: at full speed"}.get(measurement)


class Relay:
    """Forwards connections to a port, and counts the bytes sent to that port."""

    def __init__(self, port: int, target_port: int) -> None:
        self.sizes: list[int] = []
        self.listener = socket.create_server(("127.0.0.1", port))
        threading.Thread(target=self.accept, args=(target_port,), daemon=True).start()

    def accept(self, target_port: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0], target_port), daemon=True).start()

    def serve(self, caller: socket.socket, target_port: int) -> None:
        with caller, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", target_port)) as target:
            threading.Thread(target=self.copy, args=(target, caller, []), daemon=True).start()
            self.copy(caller, target, self.sizes)

    @staticmethod
    def copy(source: socket.socket, sink: socket.socket, sizes: list[int]) -> None:
        with contextlib.suppress(OSError):
            while piece := source.recv(1 << 20):
                sizes.append(len(piece))
                sink.sendall(piece)
            sink.shutdown(socket.SHUT_WR)

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def metric(member: Server, name: str) -> float:
    """The sum over all labels."""
    with contextlib.closing(cluster.connect(member, PATIENCE_SECONDS)) as connection:
        connection.request("GET", "/metrics")
        lines = connection.getresponse().read().decode().splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith((name + "{", name + " ")))


def disk_bytes(directory: str) -> int:
    """Bytes that all processes have written to the directory's device. Per-process counters include the whole of each touched large folio."""
    os.sync()
    return int((block_device(directory) / "stat").read_text(encoding="ascii").split()[6]) * 512


def totals(three: cluster.Cluster) -> Figures:
    """Cumulative counters. Each figure is one of these divided by the number of writes."""
    return {"CPU ms per 1,000": three.cpu_seconds() * 1e6,
            "disk bytes per write": disk_bytes(three.directory) / len(three.members),
            "peer bytes per write": sum(metric(member, "etcd_network_peer_sent_bytes_total") for member in three.members)}


def costs(three: cluster.Cluster, before: Figures, load: Figures) -> Figures:
    time.sleep(SETTLE_SECONDS)
    return {"value bytes per write": load["value_bytes"] / load["requests"]} | {
        name: (total - before[name]) / load["requests"] for name, total in totals(three).items()}


@contextlib.contextmanager
def api_servers(three: cluster.Cluster, corpus: Path | None = None, **options: int) -> Iterator[tuple[subprocess.Popen[str], Figures]]:
    """The load generator and the figures of the initial writes, once those are done. The generator uses the leader and the first follower."""
    three.target = f"{three.leader().target},{three.followers()[0].target}"
    process, figures = held(three, "kubernetes", corpus=corpus or kubernetes_corpus.corpus(), cacert=three.authority,
                            **{"connections": API_SERVERS, "streams": WRITES_IN_FLIGHT} | options)
    with process:
        try:
            yield process, figures
        finally:
            process.kill()


def go_on(process: subprocess.Popen[str]) -> None:
    print(file=process.stdin, flush=True)


def finish(process: subprocess.Popen[str], three: cluster.Cluster) -> Figures:
    figures: Figures = release(process)
    if process.returncode != 0:
        fail(f"the Kubernetes load failed against {three.kind}")
    return figures


def add(three: cluster.Cluster, joiner: Server, leader: Server) -> None:
    # Members refuse to change the cluster until they have been connected for some seconds.
    wait_for(lambda: cluster.add(joiner, three.members, leader), f"{three.kind} adds a member")
    three.members.append(joiner)


def remove(three: cluster.Cluster, member: Server, leader: Server) -> float:
    """Returns the CPU seconds that the removed member has used."""
    listed = cluster.ask(leader, "/v3/cluster/member/list", {}, PATIENCE_SECONDS)["members"]
    (own,) = (one["ID"] for one in listed if one["peerURLs"] == [member.peer_url])
    wait_for(lambda: cluster.ask(leader, "/v3/cluster/member/remove", {"ID": own}, 10), f"{three.kind} removes a member")
    cpu = float(member.cpu_seconds())
    member.process.kill()
    member.process.wait()
    three.members.remove(member)
    return cpu


def snapshot_bytes(three: cluster.Cluster, leader: Server) -> int:
    """Adds a fourth member, counts the bytes to its peer port until the snapshot has arrived, and removes the member."""
    joiner = three.new_member("m4")
    joiner.peer_listen_port = free_port()
    with contextlib.closing(Relay(joiner.peer_port, joiner.peer_listen_port)) as relay:
        add(three, joiner, leader)
        joiner.launch()
        wait_for(lambda: metric(leader, "etcd_network_snapshot_send_success"), f"{three.kind} sends a snapshot")
        received = sum(relay.sizes)
        remove(three, joiner, leader)
    return received


def write_a_byte(leader: Server) -> None:
    cluster.ask(leader, "/v3/kv/put", {"key": "AQ=="}, PATIENCE_SECONDS)


def join(three: cluster.Cluster, leader: Server) -> float:
    """The seconds until a new member has caught up."""
    add(three, three.new_member("m5"), leader)
    index = int(cluster.ask(leader, "/v3/maintenance/status", {}, PATIENCE_SECONDS)["raftIndex"])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        seconds = pool.submit(cluster.join, three.members[-1], index)
        # An etcd member serves only after applying an entry that follows the snapshot.
        while concurrent.futures.wait([seconds], timeout=0.1).not_done:
            write_a_byte(leader)
    return float(seconds.result())


def bytes_after_compaction(leader: Server) -> int:
    """The size of the pages in use after all history is compacted."""
    revision = cluster.status(leader)["header"]["revision"]
    if not cluster.ask(leader, "/v3/kv/compaction", {"revision": revision, "physical": True}, PATIENCE_SECONDS):
        fail(f"{leader.kind} did not compact")
    # Pages count as free only after later commits.
    for _ in range(3):
        write_a_byte(leader)
        time.sleep(SETTLE_SECONDS)
    return int(cluster.status(leader)["dbSizeInUse"])


def list_pods(three: cluster.Cluster, process: subprocess.Popen[str], seconds: float) -> Figures:
    cpu = -three.cpu_seconds()
    go_on(process)
    time.sleep(max(seconds, MIN_SECONDS / 2))
    lists = finish(process, three)
    cpu += three.cpu_seconds()
    return {"paged list µs": lists["paged_list_us"], "streamed list µs": lists["streamed_list_us"], "CPU ms per list": cpu * 1e3 / lists["lists"]}


def history(three: cluster.Cluster, seconds: float) -> Figures:
    """Writes the corpus, and then measures one operation at a time."""
    before, leader = totals(three), three.leader()
    with api_servers(three, lists=1) as (process, written):
        figures = costs(three, before, written) | {"per second": written["requests"] / written["seconds"],
                                                   "database MiB": int(cluster.status(leader)["dbSize"]) / 2**20}
        figures |= list_pods(three, process, seconds)
    return figures | {"snapshot MiB": snapshot_bytes(three, leader) / 2**20, "new member's seconds": join(three, leader),
                      "MiB in use after a compaction": bytes_after_compaction(leader) / 2**20}


def lists_on_own_cores(three: cluster.Cluster, seconds: float) -> Figures:
    """After the writes, the members get one core and the load generator another, like a client on another machine."""
    ours, theirs, *_ = os.sched_getaffinity(0)
    with api_servers(three, lists=1) as (process, _):
        time.sleep(SETTLE_SECONDS)
        for core, pid in [(theirs, process.pid), *((ours, member.process.pid) for member in three.members)]:
            subprocess.run(["taskset", "--all-tasks", "--cpu-list", "--pid", str(core), str(pid)], stdout=subprocess.DEVNULL, check=True)
        return list_pods(three, process, seconds)


def replace_under_load(three: cluster.Cluster, seconds: float, *, rate: int = 0) -> Figures:
    """A follower is replaced. Without a rate, the writes run at full speed, with lists and compactions."""
    leader = three.leader()
    with api_servers(three, rate=rate) as (process, _):
        (spare,) = (member for member in three.members if member.target not in three.target.split(","))
        end, cpu = time.monotonic() + max(seconds, MIN_SECONDS), -three.cpu_seconds()
        go_on(process)
        time.sleep(MIN_SECONDS / 4)
        cpu += remove(three, spare, leader)
        joined = join(three, leader)
        time.sleep(max(0, end - time.monotonic()))
        memory = max(member.memory_bytes() for member in three.members)
        load = finish(process, three)
        cpu += three.cpu_seconds()
    if not rate and not (load["paged_list_us"] and load["streamed_list_us"] and load["compactions"]):
        fail(f"{three.kind} did not finish a list of each kind and a compaction")
    lists = {} if rate else {"paged list µs": load["paged_list_us"], "streamed list µs": load["streamed_list_us"]}
    return {"per second": load["requests"] / load["seconds"], "p50 µs": load["p50_us"], "p99 µs": load["p99_us"],
            "new member's seconds": joined, "CPU ms per 1,000": cpu * 1e6 / load["requests"], "MiB": memory / 2**20} | lists


def steady_rate(three: cluster.Cluster, seconds: float, *, rate: int, corpus: Callable[[], Path] = kubernetes_corpus.corpus,
                prev_kv: int = 1) -> Figures:
    with api_servers(three, corpus(), writes=WRITES_BEFORE_STEADY_RATE, rate=rate, prev_kv=prev_kv) as (process, _):
        time.sleep(SETTLE_SECONDS)
        before = totals(three)
        go_on(process)
        time.sleep(max(seconds, MIN_SECONDS / 2))
        load = finish(process, three)
    return costs(three, before, load) | {"per second": load["requests"] / load["seconds"], "p50 µs": load["p50_us"], "p99 µs": load["p99_us"]}


MEASUREMENTS = {
    **{latency_plot.measurement(rate): functools.partial(steady_rate, rate=rate) for rate in latency_plot.RATES},
    "Kubernetes at 150 writes a second, encrypted": functools.partial(steady_rate, rate=150, corpus=kubernetes_corpus.encrypted_corpus),
    "Kubernetes at 1,000 writes a second, encrypted": functools.partial(steady_rate, rate=1000, corpus=kubernetes_corpus.encrypted_corpus),
    "Kubernetes at 1,000 writes a second, without prev_kv": functools.partial(steady_rate, rate=1000, prev_kv=0),
    "Kubernetes' history": history,
    "Kubernetes at full speed": replace_under_load,
    "Kubernetes at equal load": functools.partial(replace_under_load, rate=500),
}
# These do not depend on the file system.
LIST_MEASUREMENTS = {"Kubernetes' lists, a core each": lists_on_own_cores}
