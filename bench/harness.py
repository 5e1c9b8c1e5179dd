"""What the measurements stand on: servers and the load generator."""

import ctypes
import json
import os
import re
import resource
import signal
import socket
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
BIN = os.environ.get("KVORUM_BIN") or os.path.join(ROOT, "build/release/bin")
PATIENCE_SECONDS = 300
READY = {"kvorum": b"ready to serve client requests", "etcd": b"serving client traffic"}


def fail(message):
    sys.exit(f"scripts/bench: {message}")


given_ports = set()


def free_port():
    """One that was not given before: the system may offer it again."""
    while True:
        with socket.socket() as s:
            s.bind(("127.0.0.1", 0))
            port = s.getsockname()[1]
        if port not in given_ports:
            given_ports.add(port)
            return port


def slow_disk(milliseconds):
    """What to write before a command, so that each sync of a file takes so much longer."""
    inject = f"inject=fdatasync,fsync:delay_exit={milliseconds * 1000}"
    return ["strace", "-D", "-f", "--seccomp-bpf", "-o", "/dev/null", "-e", "trace=fdatasync,fsync", "-e", inject]


def children_cpu_seconds():
    """The CPU time of the child processes that have exited."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


class Running:
    """A process that is measured."""

    process = None

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        try:
            self.process.wait(PATIENCE_SECONDS)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()

    def memory_bytes(self):
        """Anonymous resident memory: without the pages of mapped files, which the system takes back at will."""
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as status:
            return int(re.search(r"RssAnon:\s+(\d+) kB", status.read()).group(1)) * 1024

    def cpu_seconds(self):
        clock = ctypes.c_int()
        if ctypes.CDLL(None).clock_getcpuclockid(self.process.pid, ctypes.byref(clock)) != 0:
            fail("a measured process has exited")
        return time.clock_gettime(clock.value)


class Server(Running):
    """One member over one data directory; of a cluster of its own unless told otherwise."""

    def __init__(self, kind, program, directory, name="default"):
        self.kind = kind
        self.program = program
        self.directory = directory
        self.name = name
        self.port = free_port()
        self.http_port = self.port  # of the JSON gateway and the metrics
        self.peer_port = free_port()  # as the others know it
        self.peer_listen_port = self.peer_port
        self.start_seconds = 0.0
        self.certificate = None  # with it (and a key beside it) the server speaks TLS
        self.authority = None  # the file of the one that signed the certificate; with it the peers speak TLS, too
        self.cluster_flags = [f"--initial-cluster={name}={self.peer_url}"]
        self.kvorum_flags = []  # which etcd does not know
        self.sync_milliseconds = 0  # what each sync of a file takes longer
        self.launcher = []  # what to write before the command
        self._begin = 0.0
        self._log_offset = 0

    @property
    def target(self):
        return f"127.0.0.1:{self.port}"

    @property
    def peer_url(self):
        return self._peer_url(self.peer_port)

    def _peer_url(self, port):
        return f"{'https' if self.authority else 'http'}://127.0.0.1:{port}"

    @property
    def client_url(self):
        return f"{'https' if self.certificate else 'http'}://{self.target}"

    @property
    def _log(self):
        return os.path.join(self.directory, "log")

    def start(self):
        self.launch()
        self.wait_ready()
        # Ready is what the first answered read says, not a line of the log.
        kvorum_bench(self, "run", seconds=0.01, connections=1, streams=1, keys=1)
        self.start_seconds = time.monotonic() - self._begin
        return self

    def launch(self):
        os.makedirs(self.directory, exist_ok=True)
        client = self.client_url
        self._log_offset = os.path.getsize(self._log) if os.path.exists(self._log) else 0
        command = [
            self.program, f"--name={self.name}", f"--data-dir={self.directory}/data", f"--listen-client-urls={client}",
            f"--advertise-client-urls={client}", f"--listen-peer-urls={self._peer_url(self.peer_listen_port)}",
            f"--initial-advertise-peer-urls={self.peer_url}", "--quota-backend-bytes=8589934592", *self.cluster_flags,
        ]
        command += ["--logger=zap"] if self.kind == "etcd" else self.kvorum_flags
        if self.certificate:
            command += [f"--cert-file={self.certificate}.pem", f"--key-file={self.certificate}.key"]
        if self.http_port != self.port:
            command.append(f"--listen-client-http-urls={client.rsplit(':', 1)[0]}:{self.http_port}")
        if self.authority:
            command += [f"--peer-cert-file={self.certificate}.pem", f"--peer-key-file={self.certificate}.key",
                        f"--peer-trusted-ca-file={self.authority}", "--peer-client-cert-auth"]
        if self.sync_milliseconds:
            command = slow_disk(self.sync_milliseconds) + command
        self._begin = time.monotonic()
        with open(self._log, "ab") as out:
            self.process = subprocess.Popen(self.launcher + command, stdout=out, stderr=subprocess.STDOUT)

    def last_words(self):
        with open(self._log, encoding="utf-8", errors="replace") as lines:
            return "".join(lines.readlines()[-5:])

    def wait_ready(self):
        while True:
            with open(self._log, "rb") as lines:
                lines.seek(self._log_offset)
                if READY[self.kind] in lines.read():
                    return
            if self.process.poll() is not None or time.monotonic() - self._begin > PATIENCE_SECONDS:
                fail(f"{self.kind} did not start, see {self._log}")
            time.sleep(0.002)


def bench_command(server, mode, options):
    arguments = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
    return [os.path.join(BIN, "kvorum-bench"), mode, f"--target={server.target}", *arguments]


def kvorum_bench(server, mode, **options):
    """Runs the load generator to its end; its figures."""
    command = bench_command(server, mode, options)
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
    if done.returncode != 0:
        fail(f"kvorum-bench {mode} {options} against {server.kind}: {done.stderr.strip()}")
    figures = json.loads(done.stdout.splitlines()[-1])
    if figures.get("errors"):
        fail(f"{server.kind} answered {figures['errors']} times with {figures['first_error']}")
    return figures


def held(server, mode, **options):
    """Starts the load generator and returns it once it holds what it was asked to open, with its figures."""
    command = bench_command(server, mode, options)
    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    figures = {}
    for line in process.stdout:
        if line.strip() == "ready":
            return process, figures
        figures = json.loads(line)
    return fail(f"kvorum-bench {mode} ended early against {server.kind}")


def release(process):
    """Ends it; its last figures, if it has any."""
    process.stdin.close()
    lines = process.stdout.readlines()
    process.wait()
    return json.loads(lines[-1]) if lines else None
