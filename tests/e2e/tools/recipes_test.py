"""`register`, `watch --debounce` and `lock --hold-for`, as docs/guide/recipes.md uses them."""

import collections
import contextlib
import os
import shlex
import signal
import subprocess
import sys
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import documented_commands
import nginx
import pytest
from calls import secure
from console_clients import put_many, repeating
from storage import restore
from tool import KVORUMCTL, Process, Tool

import cluster
from cluster import wait_until

pytestmark = pytest.mark.part("clients")

PAGE = Path(__file__).resolve().parents[3] / "docs/guide/recipes.md"
HELD = 75


def on_both(test):
    kinds = ["kvorum", pytest.param("etcd", marks=pytest.mark.etcd("3.7"))]
    return pytest.mark.parametrize("tool", kinds, indirect=True, ids=lambda kind: f"{test.__name__.removeprefix('test_')}_on_{kind}")(test)


@pytest.fixture(name="tool")
def single_member(new_cluster, request):
    members = new_cluster([request.param], ["--unsafe-no-fsync", "--bcrypt-cost=4"]).start()
    return Tool(members.members, members.folder)


def lines_of(path):
    return path.read_text().split() if path.exists() else []


def is_running(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    return False


class Site(contextlib.ExitStack):
    """nginx in front of web servers that register themselves."""

    def __init__(self, members):
        super().__init__()
        self.members, self.folder = members, Path(members.folder)
        self.tool = Tool(members.members, members.folder)
        self.ports = {name: cluster.free_port() for name in ("a", "b", "c", "nginx")}

    def start_service(self, name):
        (self.folder / name).mkdir(exist_ok=True)
        for file in ("name", "health"):
            (self.folder / name / file).write_text(name)
        address = f"127.0.0.1:{self.ports[name]}"
        server = f"echo $$ > {name}/pid; exec {sys.executable} -m http.server -b 127.0.0.1 -d {name} {self.ports[name]} 2> /dev/null"
        return self.enter_context(self.tool.running("register", f"services/web/{name}", address, "--ttl=3", "--check-interval=0.2",
                                                    f"--check=curl -fs {address}/health", "--", "sh", "-c", server))

    def start_nginx(self):
        (script,) = [block for _, name, block in documented_commands.blocks(PAGE.read_text()) if name == "reload"]
        script = script.replace("nginx -s", shlex.join([*nginx.command(self.folder), "-s"]))
        (self.folder / "reload").write_text(script.replace("kvorumctl", f"{KVORUMCTL} --endpoints {self.tool.endpoints}"))
        (self.folder / "reload").chmod(0o755)
        (self.folder / "upstream.conf").write_text("upstream web { server 127.0.0.1:1 down; }")
        port = self.ports["nginx"]
        self.enter_context(nginx.nginx(self.folder, f"include upstream.conf; server {{ listen 127.0.0.1:{port}; location / {{ proxy_pass http://web; }} }}", port))
        return self.enter_context(self.tool.running("watch", "--prefix", "services/web/", "--initial", "--debounce=100ms", "--", "./reload"))

    def serves(self, names):
        listed = (self.folder / "upstream.conf").read_text()
        if {name for name, port in self.ports.items() if f":{port};" in listed} != set(names):
            return False
        with contextlib.suppress(OSError):
            answers = set()
            for _ in range(6):
                with urllib.request.urlopen(f"http://127.0.0.1:{self.ports['nginx']}/name", timeout=5) as response:
                    answers.add(response.read().decode())
            return answers == set(names)
        return False

    def converge(self, names):
        wait_until(lambda: self.serves(names), f"nginx serves {names}")

    def revive(self, *members):
        for member in members:
            member.start(self.members.initial_cluster())
        self.members.wait_ready()


@pytest.mark.time_limit(400)
def test_nginx_follows_the_services_through_failures(new_cluster):
    members = new_cluster(["kvorum"] * 3, ["--unsafe-no-fsync"]).start()
    with Site(members) as site:
        services = {name: site.start_service(name) for name in "abc"}
        watch = site.start_nginx()
        site.converge("abc")

        os.kill(int((site.folder / "a/pid").read_text()), signal.SIGKILL)
        assert services["a"].wait() == 128 + signal.SIGKILL
        assert members.any_client().get("services/web/a") is None
        site.converge("bc")
        services["a"] = site.start_service("a")
        (site.folder / "b/health").unlink()
        site.converge("ac")
        (site.folder / "b/health").write_text("")
        services["c"].process.kill()
        services["c"] = site.start_service("c")
        services["c"].wait_for("services/web/c: registered")
        site.converge("abc")

        site.tool.run("snapshot", "save", "backup.db")
        leader = members.leader()
        leader.kill()
        site.tool.run("del", "services/web/a", status=None)
        site.revive(leader)
        site.converge("abc")

        # Longer than the TTL.
        lost = members.members[:2]
        for member in lost:
            member.kill()
        end = time.monotonic() + 9
        wait_until(lambda: not site.serves("abc") or time.monotonic() > end, "the outage is over")
        assert site.serves("abc")
        site.revive(*lost)
        end = time.monotonic() + 6
        wait_until(lambda: time.monotonic() > end, "leases that nobody renews have expired")
        site.converge("abc")

        watch.process.send_signal(signal.SIGSTOP)
        for member in members.members:
            member.kill()
        site.revive(*members.members)
        services["b"].process.terminate()
        services["b"].wait()
        site.tool.run("compaction", "--physical", str(members.any_client().put("later", "")))
        watch.process.send_signal(signal.SIGCONT)
        site.converge("ac")

        # The backup has b, and the lease of another registration of a.
        services["a"].process.terminate()
        services["a"].wait()
        services["a"] = site.start_service("a")
        for member in members.members:
            member.kill()
            member.directory += "-restored"
            restore(members, member, site.folder / "backup.db")
        site.revive(*members.members)
        wait_until(lambda: members.any_client().get("services/web/b") is None, "the old registrations have expired")
        wait_until(lambda: len(members.any_client().prefix("services/")) == 2, "a and c are registered")
        site.converge("ac")
        assert [process.process.poll() for process in (watch, services["a"], services["c"])] == [None] * 3


@on_both
def test_a_program_starts_without_the_cluster_and_gets_its_signals(tool):
    (member,) = tool.members
    secure(member)
    member.kill()
    program = "trap 'echo reloaded' HUP; trap 'exit 3' TERM; echo started; while :; do sleep 0.1; done"
    with tool.running("--user=root:root", "register", "service", "here", "--", "sh", "-c", program) as register:
        register.wait_for("started")
        member.start()
        register.wait_for("service: registered")
        with tool.running("--user=root:root", "register", "service", "other") as second:
            second.wait_for("another registration holds the key; waiting")
            register.process.send_signal(signal.SIGHUP)
            register.wait_for("reloaded")
            assert tool.run("--user=root:root", "get", "service").split() == ["service", "here"]
            register.process.terminate()
            assert register.wait() == 3
            second.wait_for("service: registered")
            second.process.terminate()
            assert second.wait() == 0
    assert tool.run("--user=root:root", "get", "service") == ""


@on_both
def test_a_check_that_hangs_has_failed_and_is_killed(tool):
    pids = Path(tool.folder, "pids")
    check = "test ! -e hang || { sleep 600 & echo $! >> pids; wait; }"
    with tool.running("register", "service", "here", "--check", check, "--check-timeout=0.5", "--check-interval=50ms") as register:
        register.wait_for("service: registered")
        Path(tool.folder, "hang").touch()
        register.wait_for("the check has failed: timed out")
        register.wait_for("deregistered")
        assert tool.run("get", "service") == ""
        Path(tool.folder, "hang").unlink()
        register.wait_for("service: registered", times=2)
        assert len(lines_of(pids)) >= 3
        assert not [pid for pid in lines_of(pids) if is_running(pid)]


@on_both
def test_a_burst_causes_one_run_and_a_failed_run_is_repeated(tool):
    client, runs = tool.members[0].client(), Path(tool.folder, "runs")
    script = "mkdir running || echo overlap >> runs; test ! -e fail && echo $ETCD_WATCH_REVISION >> runs; status=$?; rmdir running; exit $status"
    with tool.running("watch", "--prefix", "app/", "--initial", "--debounce=1s", "--", "sh", "-c", script) as watch:
        wait_until(lambda: lines_of(runs), "the first run")
        put_many(client, [(f"app/{number}", "") for number in range(300)])
        last = client.put("app/last", "")
        wait_until(lambda: str(last) in lines_of(runs), "a run for the burst")
        assert len(lines_of(runs)) == 2

        with repeating(lambda number: tool.members[0].client().put("app/busy", str(number)), per_second=20):
            wait_until(lambda: len(lines_of(runs)) > 2, "a run during a stream that never pauses")
        Path(tool.folder, "fail").touch()
        last = client.put("app/last", "")
        watch.wait_for("trying again in 2 s")
        Path(tool.folder, "fail").unlink()
        wait_until(lambda: lines_of(runs)[-1] == str(last), "the run is repeated")
    assert "overlap" not in lines_of(runs)


@pytest.mark.alone
@pytest.mark.time_limit(400)
def test_three_machines_run_each_job_once(new_cluster):
    members = new_cluster(["kvorum"] * 3, ["--unsafe-no-fsync", *cluster.STABLE_LEADER]).start()

    def cron(member, number):
        """The third machine's clock is late: it starts after the job has ended."""
        runs = Path(members.folder, "runs")
        if member is members.members[2]:
            wait_until(lambda: str(number) in lines_of(runs), "the job has run")
        return subprocess.run([KVORUMCTL, "--endpoints", member.endpoint, "lock", "nightly", "--timeout=0", "--hold-for=1s", "--",
                               "sh", "-c", f"echo {number} >> {runs}"], capture_output=True, text=True, check=False)

    with ThreadPoolExecutor(3) as machines:
        for number in range(100):
            done = list(machines.map(cron, members.members, [number] * 3))
            assert collections.Counter((one.returncode, one.stderr) for one in done) == {(0, ""): 1, (HELD, ""): 2}
    assert lines_of(Path(members.folder, "runs")) == [str(number) for number in range(100)]


@on_both
def test_a_lock_is_held_through_an_outage_after_the_job(tool):
    (member,) = tool.members
    with tool.running("lock", "job", "--ttl=3", "--hold-for=10m", "--", "echo", "ran") as holder:
        holder.wait_for("ran")
        for step in (lambda: None, member.kill, member.start):
            step()
            end = time.monotonic() + (8 if step == member.start else 4)
            wait_until(lambda end=end: time.monotonic() > end, "more than the TTL has passed")
        tool.run("lock", "job", "--timeout=0", "--", "true", status=HELD)
        holder.process.terminate()
        assert holder.wait() == 0
    tool.run("lock", "job", "--timeout=0", "--", "true")


@on_both
def test_a_plain_key_that_blocks_a_lock_is_named(tool):
    tool.run("put", "job/last-run", "today")
    assert "job/last-run has no lease" in tool.run("lock", "job", "--timeout=0", "--", "true", status=1)


@on_both
def test_an_unreachable_cluster_is_not_taken_for_a_held_lock(tool):
    with tool.running("lock", "job") as holder:
        holder.wait_for("job/")
        assert tool.run("lock", "job", "--timeout=100ms", "--", "true", status=HELD) == ""
        with tool.running("--command-timeout=1s", "lock", "job", "--timeout=3", "--", "true") as waiter:
            wait_until(lambda: len(tool.members[0].client().prefix("job/")) == 2, "the second client waits")
            tool.members[0].kill()
            assert waiter.wait() == 1
    tool.run("--command-timeout=1s", "lock", "job", "--timeout=0", "--", "true", status=1)


@pytest.mark.parametrize("kill", [os.kill, os.killpg], ids=["process", "group"])
@pytest.mark.parametrize("command", [["lock", "job"], ["register", "job", ""]], ids=["lock", "register"])
@on_both
def test_a_program_and_its_children_do_not_outlive_a_killed_command(tool, command, kill):
    pids = Path(tool.folder, "pids")
    program = "(setsid sleep 600 & echo $! >> pids); sleep 600 & echo $! $$ >> pids; wait"
    with Process([KVORUMCTL, "--endpoints", tool.endpoints, *command, "--", "sh", "-c", program], tool.folder) as holder:
        wait_until(lambda: len(lines_of(pids)) == 3, "the program has started its children")
        kill(holder.process.pid, signal.SIGKILL)
        wait_until(lambda: not [pid for pid in lines_of(pids) if is_running(pid)], "all processes have ended")
