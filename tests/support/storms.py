"""Storms of requests against three members with limited resources, for bench/overload.py and tests/e2e/overload.

docs/internals/benchmarks.md, "Overload" describes the method. The clients are in storm_clients.go.
"""

import contextlib
import dataclasses
import json
import math
import os
import pathlib
import re
import select
import subprocess
import time
from collections.abc import Iterator
from typing import NamedTuple

import go_client
from resource_limits import Limits, enforced
from secure import SecureClient, SecureCluster, SecureMember

from cluster import PATIENCE, free_port

SAMPLE_SECONDS = 0.02
SETUP_SECONDS = 180


class Storm(NamedTuple):
    name: str
    usual_size: int
    targets_follower: bool = False  # instead of the leader
    needs_v2: bool = False


# The large puts come last, because they leave a large database file.
STORMS = (
    Storm("lists", 15),
    Storm("slow-lists", 15),
    Storm("json-lists", 15),
    Storm("v2-lists", 15, needs_v2=True),
    Storm("watchers", 60),
    Storm("transactions", 100),
    Storm("lock-waiters", 200),
    Storm("renewals", 300, targets_follower=True),
    Storm("logins", 30),
    Storm("reconnects", 50),
    Storm("idle-connections", 200),
    Storm("large-puts", 20),
)


@dataclasses.dataclass(frozen=True)
class Settings:
    limits: Limits = dataclasses.field(default_factory=Limits)
    data_megabytes: int = 100  # at least 20
    storm_seconds: float = 15
    extension_seconds: float = 0  # how much longer a storm may run to make progress
    recovery_seconds: float = 15  # how long the cleanup after a storm may take
    request_seconds: float = 5  # the time limit for the well-behaved client's requests and probes
    lease_seconds: int = 5
    flags: tuple[str, ...] = ()  # for all members


class StormReport(NamedTuple):
    completed: int
    refused: int  # errors after which a client retries: ResourceExhausted, Unavailable or a broken connection
    failed: int  # all other errors
    received_bytes: int  # of large responses
    has_progressed: bool
    refusals: list[str]  # the first few messages
    failures: list[str]


class ClientReport(NamedTuple):
    """What the well-behaved client has seen."""

    requests: int
    p99_seconds: float
    failed_requests: int
    failed_probes: int
    lost_leases: int
    failures: list[str]  # the first few messages


class Outcome(NamedTuple):
    storm: StormReport
    client: ClientReport
    peak_memory_bytes: int  # anonymous memory of the largest member
    elections: int | None  # how far the Raft term has advanced; None if no member reports its term
    deaths: list[str]  # the name and exit status of each member that has exited
    recovery_error: str  # why the cleanup after the storm has failed, although all members run


class ClientError(Exception):
    """A client program has failed or timed out."""


class StormMember(SecureMember):
    """Has separate ports for gRPC, which is the faster configuration for etcd, for HTTP, and for probes."""

    def __init__(self, *arguments) -> None:
        super().__init__(*arguments)
        self.http_port = free_port()
        self.probe_port = free_port()
        self.flags += [f"--listen-client-http-urls=https://127.0.0.1:{self.http_port}",
                       f"--listen-metrics-urls=http://127.0.0.1:{self.probe_port}"]

    def client(self) -> SecureClient:
        return SecureClient(self.http_port, self.context)

    def anonymous_bytes(self) -> int:
        """0 after the process has exited."""
        if not self.alive():
            return 0
        found = re.search(r"RssAnon:\s+(\d+) kB", pathlib.Path(f"/proc/{self.process.pid}/status").read_text(encoding="ascii"))
        return int(found[1]) << 10 if found else 0


def client_program() -> str:
    return go_client.built(*(str(pathlib.Path(__file__).with_name(name)) for name in ("storm_clients.go", "storm_observer.go")))


class StormCluster(SecureCluster):
    """Three members with TLS, and the client programs that use them."""

    member_class = StormMember

    def __init__(self, kind: str, settings: Settings) -> None:
        flags = ["--quota-backend-bytes=17179869184", *settings.flags]
        if kind == "kvorum" and not settings.limits.uses_control_groups:
            # What a member would derive from its control group.
            flags += [f"--memory-budget-bytes={settings.limits.memory_bytes // 2}", f"--io-threads={math.ceil(settings.limits.cpus)}"]
        super().__init__([kind] * 3, flags=flags)
        for name in ("root", "storm", "observer"):
            self.authority.make(name)
        self.settings = settings
        self.peak_memory_bytes = 0

    @contextlib.contextmanager
    def client_process(self, command: str, target: StormMember, **options: object) -> Iterator[subprocess.Popen[bytes]]:
        members = [target, *(member for member in self.members if member is not target)]
        options |= {"certificates": self.folder, "grpc": ",".join(member.endpoint for member in members),
                    "http": f"127.0.0.1:{target.http_port}", "probes": ",".join(f"127.0.0.1:{member.probe_port}" for member in members)}
        arguments = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
        # The clients share the machine with the members, so each program gets at most one core.
        with subprocess.Popen([client_program(), *arguments, command], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, bufsize=0, env=os.environ | {"GOMAXPROCS": "1"}) as process:
            try:
                yield process
            finally:
                process.kill()

    def next_line(self, process: subprocess.Popen[bytes], seconds: float) -> str:
        """Waits for a line from a client, or for its exit, and meanwhile samples the members' memory."""
        deadline = time.monotonic() + seconds
        while True:
            self.peak_memory_bytes = max(self.peak_memory_bytes, *(member.anonymous_bytes() for member in self.members))
            if select.select([process.stdout], [], [], SAMPLE_SECONDS)[0]:
                return process.stdout.readline().decode().strip()
            if time.monotonic() > deadline:
                raise ClientError(f"the client command `{process.args[-1]}` has not answered within {seconds:g} s")

    def expect(self, process: subprocess.Popen[bytes], pattern: str, seconds: float) -> str:
        line = self.next_line(process, seconds)
        if not re.fullmatch(pattern, line):
            raise ClientError(f"the client command `{process.args[-1]}` has failed: {line or 'no output'}")
        return line

    def run_client(self, command: str, target: StormMember, seconds: float, **options: object) -> None:
        with self.client_process(command, target, **options) as process:
            self.expect(process, "", seconds)
            if (status := process.wait(PATIENCE)) != 0:
                raise ClientError(f"the client command `{command}` has exited with status {status}")

    def term(self) -> int | None:
        statuses = [member.status() for member in self.members if member.alive()]
        return max((int(status["raftTerm"]) for status in statuses if status), default=None)

    def deaths(self) -> list[str]:
        return [f"{member.name} (exit status {member.process.returncode})" for member in self.members if not member.alive()]

    def run_storm(self, storm: Storm, size: int) -> Outcome:
        settings = self.settings
        target = self.followers()[0] if storm.targets_follower else self.leader()
        first_term = self.term()
        with self.client_process("storm", target, storm=storm.name, size=size, duration=f"{settings.storm_seconds}s",
                                 extension=f"{settings.extension_seconds}s") as generator:
            self.expect(generator, "ready", SETUP_SECONDS)
            with self.client_process("observe", target, timeout=f"{settings.request_seconds}s",
                                     lease_seconds=settings.lease_seconds) as observer:
                self.expect(observer, "ready", PATIENCE)
                self.peak_memory_bytes = 0
                generator.stdin.write(b"start\n")
                storm_report = self.expect(generator, "{.*}", settings.storm_seconds + settings.extension_seconds + PATIENCE)
                observer.stdin.close()
                client_report = self.expect(observer, "{.*}", settings.request_seconds + PATIENCE)
        peak_memory_bytes = self.peak_memory_bytes
        recovery_error = ""
        if not self.deaths():
            try:
                self.run_client("clean", target, settings.recovery_seconds, storm=storm.name)
            except ClientError as error:
                recovery_error = str(error)
        last_term = self.term()
        return Outcome(StormReport(**json.loads(storm_report)), ClientReport(**json.loads(client_report)), peak_memory_bytes,
                       None if first_term is None or last_term is None else last_term - first_term, self.deaths(), recovery_error)


@contextlib.contextmanager
def filled_cluster(kind: str, program: str, settings: Settings) -> Iterator[StormCluster]:
    # The members must exit before their control groups are removed.
    with contextlib.ExitStack() as groups, StormCluster(kind, settings) as members:
        for member in members.members:
            member.program = program
            member.preexec = groups.enter_context(enforced(settings.limits, member.name))
        members.start()
        members.run_client("fill", members.leader(), SETUP_SECONDS, megabytes=settings.data_megabytes)
        yield members


def run_storms(kind: str, program: str, settings: Settings, runs: list[tuple[Storm, int]]) -> Iterator[tuple[Storm, int, Outcome]]:
    """Runs each storm at the given size. The storms share a cluster, until a member dies or the cluster does not recover.

    `kind` is "kvorum" or "etcd". Errors: ClientError if the data or a storm cannot be prepared.
    """
    client_program()  # the build must not compete with the members
    remaining = list(runs)
    while remaining:
        with filled_cluster(kind, program, settings) as members:
            while remaining:
                storm, size = remaining.pop(0)
                outcome = members.run_storm(storm, size)
                yield storm, size, outcome
                if outcome.deaths or outcome.recovery_error:
                    break
