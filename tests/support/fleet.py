"""Clusters that start with --join and are run by autopilot, and what tests do to their members."""

import contextlib
import json
import shutil
import threading
from pathlib import Path

from calls import request
from tool import Tool

import cluster
from cluster import wait_until

# The election timeout is the default, because autopilot waits for multiples of that timeout.
QUICK = ["--promote-after=500ms"]
SECRET = "0123456789abcdef0123456789abcdef"


class Fleet(cluster.Cluster):
    """Every machine has the same --join, which names the initial members."""

    def __init__(self, size=3, flags=()):
        super().__init__(["kvorum"] * size, [*QUICK, *flags])
        self.join = ",".join(member.peer_url for member in self.members)

    def boot(self, *members, wait=True):
        for member in members or self.members:
            member.start(found_by=["--join", self.join])
        if wait:
            self.wait_ready(members)
        return self

    def grow(self, *flags):
        self.boot(self.new_member("kvorum", flags=flags))
        return self.members[-1]

    def tool(self, *members):
        return Tool(list(members) or [member for member in self.members if member.alive()], self.folder)

    def status(self):
        said = self.tool().run("status", "-w", "json", status=None)
        return json.loads(said.splitlines()[0]) if said.startswith("{") else {"members": [], "summary": said}

    def roles(self):
        return sorted((one["name"], one["role"].replace("leader", "voter")) for one in self.status()["members"])

    def settles(self, **roles):
        wanted = sorted(({member.name: "voter" for member in self.members} | roles).items())
        wait_until(lambda: self.roles() == wanted, f"the members are {wanted}")

    def says(self, text):
        wait_until(lambda: text in self.status()["summary"], f"the status says {text!r}")


def wipe(member):
    member.kill()
    shutil.rmtree(member.directory)
    Path(member.log_path).unlink()


def logs(member, text):
    wait_until(lambda: text in member.log(), f"{member.name} logs {text!r}")


@contextlib.contextmanager
def writing(member, written):
    """Writes are not retried."""
    stop, errors = threading.Event(), []

    def write():
        client = member.client()
        try:
            while not stop.is_set():
                key = f"k/{member.name}/{len(written)}"
                client.put(key, "v", timeout=30)
                written.append(key)
                assert client.get(key, timeout=30) == "v"
        except (AssertionError, cluster.Refused, *cluster.LOST) as error:
            errors.append(error)

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
    assert not errors, errors


def with_secret(fleet, *lines):
    Path(fleet.folder, "secret").write_text("\n".join(lines or [SECRET]), encoding="ascii")
    if "--join-secret-file" not in fleet.flags:
        for flags in (fleet.flags, *(member.flags for member in fleet.members)):
            flags += ["--join-secret-file", f"{fleet.folder}/secret"]
    return fleet


def plain_status(member):
    try:
        return request(member.listen_port, "GET", "/members")[0]
    except ConnectionResetError:  # a member closes its plain connections when it begins to require TLS
        return None
