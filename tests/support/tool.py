"""Runs programs, and kvorumctl on real members."""

import contextlib
import os
import pty
import signal
import subprocess
import tempfile
import termios
from collections.abc import Iterator
from typing import Self

import cluster

KVORUMCTL = os.path.join(os.path.dirname(cluster.KVORUM), "kvorumctl")


def run(*words: str, **variables: str) -> str:
    done = subprocess.run(words, text=True, capture_output=True, env=dict(os.environ, **variables), check=False)
    assert done.returncode == 0, f"{words}: {done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout


class Process:
    """A program that runs until the test ends, with the output redirected to a file."""

    def __init__(self, words: list[str], folder: str) -> None:
        self.words = words
        descriptor, self.path = tempfile.mkstemp(dir=folder)
        self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=descriptor, stderr=descriptor, cwd=folder,
                                        start_new_session=True)
        os.close(descriptor)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        if failure:
            print(f"---- {self.words[0]}\n{self.output()[-2000:]}")

    def output(self) -> str:
        with open(self.path, encoding="utf-8", errors="replace") as file:
            return file.read()

    def wait_for(self, text: str, times: int = 1) -> None:
        def has_printed() -> bool:
            has_ended = self.process.poll() is not None
            found = self.output().count(text) >= times
            assert found or not has_ended, f"{self.words} has ended before {text!r}: {self.output()[-2000:]}"
            return found

        cluster.wait_until(has_printed, f"{self.words} says {text!r}")

    def wait(self) -> int:
        return self.process.wait(cluster.PATIENCE)


class Tool:
    """kvorumctl, with the given members as endpoints."""

    def __init__(self, members: list[cluster.Member], folder: str) -> None:
        self.endpoints = ",".join(member.endpoint for member in members)
        self.members = members
        self.folder = folder

    def run(self, *arguments: str, text: str = "", status: int | None = 0, **variables: str) -> str:
        environment = dict(os.environ, ETCDCTL_ENDPOINTS=self.endpoints, **variables)
        if status is not None and any(argument.startswith("--user") for argument in arguments):
            environment["ETCDCTL_DIAL_TIMEOUT"] = "30s"  # see cluster.LONG_TIMEOUTS
        done = subprocess.run([KVORUMCTL, *arguments], input=text, text=True, env=environment, cwd=self.folder,
                              capture_output=True, timeout=60, check=False)
        assert status in (None, done.returncode), f"{arguments} ends with {done.returncode}: {done.stdout}{done.stderr}"
        return done.stdout + done.stderr

    @contextlib.contextmanager
    def running(self, *arguments: str) -> Iterator[Process]:
        with Process([KVORUMCTL, "--endpoints", self.endpoints, *arguments], self.folder) as process:
            yield process

    def at_terminal(self, *arguments: str, rows: int = 0, status: int | None = 0, **variables: str) -> str:
        """The command's output on a terminal of the given height."""
        reader, terminal = pty.openpty()
        termios.tcsetwinsize(terminal, (rows, 80))
        environment = dict(os.environ, ETCDCTL_ENDPOINTS=self.endpoints, **variables)
        with subprocess.Popen([KVORUMCTL, *arguments], stdin=terminal, stdout=terminal, stderr=terminal,
                              env=environment) as process:
            os.close(terminal)
            seen = b""
            with contextlib.suppress(OSError):
                while piece := os.read(reader, 65536):
                    seen += piece
            assert status in (None, process.wait(60)), seen
        os.close(reader)
        return seen.decode().replace("\r\n", "\n")


@contextlib.contextmanager
def alone(kind: str = "kvorum", *flags: str) -> Iterator[Tool]:
    with tempfile.TemporaryDirectory() as folder:
        member = cluster.Member(kind, "m1", os.path.join(folder, "data"), flags)
        member.start()
        try:
            cluster.wait_until(member.serves, "it serves")
            yield Tool([member], folder)
        finally:
            member.kill()
