"""Every command of kvorumctl and kvorumutl, with a password prompt, with redirected input and output, with one word too many, and with an
interruption. A new command needs a row in COMMANDS."""

import contextlib
import dataclasses
import fcntl
import hashlib
import os
import pty
import select
import shlex
import signal
import subprocess
import termios
from pathlib import Path

import pytest
from tool import KVORUMCTL

import cluster

pytestmark = pytest.mark.part("features")

PROGRAMS = {"ctl": KVORUMCTL, "utl": cluster.KVORUM + "utl"}
PASSWORD = b"correct horse"
PROMPT = b"Password: "
EXTRA = "surplus"


@dataclasses.dataclass
class Row:
    arguments: str = ""  # as many as the command takes; {lease}, {endpoint}, {peer} and {port} are filled in
    prints: bytes = b""  # a part of the result on standard output
    data: bytes | None = None  # what the command reads from standard input
    status: int | None = 0
    logs_in: bool = True
    until: str | None = None  # the command runs until it is interrupted, once a key has this prefix
    extra: str = ""  # for a command that takes any number of words: a part of the output that shows the use of the last one
    creates: str = ""  # the file or directory that the command names as its output
    needs_pod: bool = False  # the command calls fixed ports or Kubernetes, so only the chart's tests let it run


def local(*values, **options):
    return Row(*values, logs_in=False, **options)


COMMANDS = {
    "ctl alarm disarm": Row(),
    "ctl alarm list": Row(),
    "ctl auth disable": Row("", b"Disabled"),
    "ctl auth enable": Row("", b"Enabled"),
    "ctl auth status": Row("", b"true"),
    "ctl check datascale": Row("--load=xl --prefix=load/", until="load/", status=5),
    "ctl check perf": Row("--prefix=load/", until="load/", status=5),
    "ctl compaction": Row("2", b"compacted"),
    "ctl completion": local("bash", b"complete"),
    "ctl context delete": local("saved", b"deleted"),
    "ctl context list": local("", b"saved"),
    "ctl context set": local("saved --dial-timeout=9s", b"saved"),
    "ctl context use": local("saved", b"in use"),
    "ctl cp": Row("a b", b"copied 1"),
    "ctl defrag": Row("", b"Finished"),
    "ctl del": Row("--range a b", b"1"),
    "ctl diff": Row("a --from=1", b"+ a", status=1),
    "ctl doctor": Row("-w json", b"{", status=None),  # may report the test machine's slow disk
    "ctl downgrade cancel": Row("", b"success"),
    "ctl downgrade enable": Row("3.6", b"success"),
    "ctl downgrade validate": Row("3.6", b"success"),
    "ctl du": Row("a", b"(total)"),
    "ctl edit": Row("a", b"OK"),
    "ctl elect": Row("chief me", until="chief/"),
    "ctl endpoint hashkv": Row("", b"127.0.0.1"),
    "ctl endpoint health": Row("", b"is healthy"),
    "ctl endpoint status": Row("", b"127.0.0.1"),
    "ctl export": Row("a", b'{"key":"a","value":"one"}\n'),
    "ctl get": Row("a b", b"a\none\n"),
    "ctl changes": Row("a", b"put a"),
    "ctl history": Row("a", b"created"),
    "ctl import": Row("-", b"wrote 2 keys", data=b'{"key":"b","value":""}\n{"key":"c","value":""}\n'),
    "ctl init": Row("", b"already exists"),
    "ctl lease grant": Row("60", b"granted"),
    "ctl lease keep-alive": Row("{lease}", b"keepalived", until="", status=-signal.SIGINT),
    "ctl lease list": Row("", b"found 1"),
    "ctl lease revoke": Row("{lease}", b"revoked"),
    "ctl lease timetolive": Row("{lease}", b"remaining"),
    "ctl lock": Row("job", b"job/", until="job/", extra="executable file not found"),
    "ctl ls": Row("a", b"a\n"),
    "ctl make-mirror": Row("--prefix=a --dest-prefix=copy --dest-user='root:correct horse' {endpoint}", until="copy", status=-signal.SIGINT),
    "ctl member add": Row("new --learner --peer-urls=http://127.0.0.1:{port}", b"ETCD_NAME"),
    "ctl member list": Row("", b"started"),
    "ctl member promote": Row("m1", status=1),
    "ctl member remove": Row("7", status=1),
    "ctl member update": Row("m1 --peer-urls={peer}", b"updated"),
    "ctl move-leader": Row("m1", b"transferred"),
    "ctl mv": Row("a b", b"moved 1"),
    "ctl options": local("", b"--endpoints"),
    "ctl pause": Row("", b"paused"),
    "ctl pod await-stop": local("service", needs_pod=True),
    "ctl pod make-secrets": local("set service", needs_pod=True),
    "ctl pod note-founding": local("set map", needs_pod=True),
    "ctl put": Row("b", b"OK", data=b"first line\nsecond line\n"),
    "ctl quota delete": Row("limited/"),
    "ctl quota list": Row("", b"limited/"),
    "ctl quota set": Row("other/ --keys=5", b"other/"),
    "ctl register": Row("service here", until="service"),
    "ctl resume": Row("", b"resumed"),
    "ctl role add": Row("writer", b"created"),
    "ctl role delete": Row("reader", b"deleted"),
    "ctl role get": Row("reader", b"[a, b)"),
    "ctl role grant-permission": Row("reader read c d", b"updated"),
    "ctl role list": Row("", b"reader"),
    "ctl role revoke-permission": Row("reader a b", b"revoked"),
    "ctl rollback": Row("a --to=1 --yes", b"1 key was"),
    "ctl settings": Row("reset compression", b"compression"),
    "ctl shadow report": Row(status=1),
    "ctl snapshot save": Row("-", b"one"),
    "ctl status": Row("m1 -w json", b"may_stop", status=1),
    "ctl top": Row("--count=1 --interval=1", b"PUTS/S"),
    "ctl txn": Row("--interactive", b"FAILURE\n", data=b'value("a") = "two"\n\nput b 1\n\n\n'),
    "ctl user add": Row("bob --interactive=false", b"created", data=b"new\n"),
    "ctl user delete": Row("ann", b"deleted"),
    "ctl user get": Row("ann", b"reader"),
    "ctl user grant-role": Row("root reader", b"granted"),
    "ctl user list": Row("", b"ann"),
    "ctl user passwd": Row("ann --interactive=false", b"updated", data=b"new\n"),
    "ctl user revoke-role": Row("ann reader", b"revoked"),
    "ctl version": local("", b"API version"),
    "ctl watch": Row("a b --rev=1", b"PUT\na\none\n", until="", status=-signal.SIGINT),
    "utl changes": local("archive a --from-revision=1", b"put a"),
    "utl completion": local("bash", b"complete"),
    "utl defrag": local("--data-dir=data", creates="data"),
    "utl export": local("backup.db a", b'{"key":"a","value":"one"}\n'),
    "utl get": local("backup.db a", b"one"),
    "utl hashkv": local("backup.db", b", "),
    "utl list": local("archive", b"base backup"),
    "utl migrate": local("--data-dir=data --to=etcd-3.7", creates="data"),
    "utl restore": local("archive --data-dir=new", creates="new"),
    "utl salvage": local("data --data-dir=new", b"All current keys", creates="new"),
    "utl setup": local("--out=site m1", b"m1", extra=EXTRA, creates="site"),
    "utl snapshot restore": local("backup.db --data-dir=new", creates="new"),
    "utl snapshot save": Row("-", b"one"),
    "utl snapshot status": local("backup.db", b", "),
    "utl verify": local("archive", b"can be restored"),
    "utl version": local("", b"API version"),
}


class Scene:
    """A member with authentication and something for each command to work on, and one command."""

    def __init__(self, name, new_cluster):
        self.row = COMMANDS[name]
        members = new_cluster(["kvorum"], ["--bcrypt-cost=4"])
        self.member = members.members[0]
        self.folder = Path(members.folder, "work")
        (self.folder / "tmp").mkdir(parents=True)
        works_on_files = name.startswith("utl") and not self.row.logs_in
        if works_on_files:
            self.member.directory = str(self.folder / "data")
            self.member.flags.append(f"--archive={self.folder}/archive")
        members.start()
        self.environment = {"PATH": os.environ["PATH"], "XDG_CONFIG_HOME": members.folder, "TMPDIR": str(self.folder / "tmp"), "EDITOR": "sed -i s/one/two/",
                            "ETCDCTL_ENDPOINTS": self.member.endpoint, "ETCDCTL_DIAL_TIMEOUT": "30s", "ETCDCTL_COMMAND_TIMEOUT": "30s"}
        lease = self.as_root("lease grant 600").split()[1]
        for command in ("put a one", "role add reader", "role grant-permission reader read a b", "user add ann:ann", "user grant-role ann reader",
                        f"user add 'root:{PASSWORD.decode()}'", "quota set limited/ --keys=5", "auth enable",
                        f"context set saved --endpoints={self.member.endpoint}"):
            self.as_root(command)
        if works_on_files:
            self.as_root("snapshot save backup.db")
            cluster.wait_until(lambda: list(self.folder.glob("archive/**/info")), "the archive has a base backup")
            self.member.terminate()
        arguments = self.row.arguments.format(lease=lease, endpoint=self.member.endpoint, peer=self.member.peer_url, port=cluster.free_port())
        program, *command = name.split()
        self.words = [PROGRAMS[program], *command, *shlex.split(arguments), *["--user=root"] * self.row.logs_in]
        self.output = Path(members.folder, "output")

    def as_root(self, command):
        return subprocess.run([KVORUMCTL, *shlex.split(command), f"--user=root:{PASSWORD.decode()}"], env=self.environment, cwd=self.folder,
                              capture_output=True, text=True, errors="replace", check=True).stdout

    def files(self):
        return {path for path in self.folder.rglob("*") if path.relative_to(self.folder).parts[0] != self.row.creates}

    def state(self):
        """The files, and what the cluster stores."""
        if not self.member.alive():
            return self.files()
        return self.files(), [self.as_root(command) for command in ("export", "lease list", "auth status", "member list", "quota list")]

    @contextlib.contextmanager
    def running(self, *extra, piped, terminal=None):
        """Without `piped`, standard input is the terminal. Without `terminal`, the command has none."""
        with self.output.open("wb") as output, subprocess.Popen(
                [*self.words, *extra], stdin=terminal if piped is None else subprocess.PIPE, stdout=output, stderr=subprocess.PIPE, cwd=self.folder,
                env=self.environment, start_new_session=True,
                preexec_fn=None if terminal is None else lambda: fcntl.ioctl(terminal, termios.TIOCSCTTY, 0)) as process:  # noqa: PLW1509
            try:
                if piped is not None:
                    with contextlib.suppress(BrokenPipeError), process.stdin:
                        process.stdin.write(piped)
                yield process
            finally:
                process.kill()

    def finish(self, process):
        """Checks the result. A command that would go on is interrupted, and must leave nothing but its result behind."""
        row = self.row
        if row.until is not None:
            cluster.wait_until(lambda: row.prints in self.output.read_bytes() and self.as_root(f"get --prefix '{row.until}' --limit=1 --keys-only"),
                               "the command is at work")
            process.send_signal(signal.SIGINT)
        assert row.status in (None, process.wait(cluster.PATIENCE)), process.stderr.read()
        process.wait(cluster.PATIENCE)
        printed = self.output.read_bytes()
        assert row.prints in printed and b"Password:" not in printed and b"compares:" not in printed, printed[:500]
        if self.words[1:3] == ["snapshot", "save"]:
            assert hashlib.sha256(printed[:-32]).digest() == printed[-32:]
        if self.words[1] == "put":
            assert self.as_root("get b -o raw").encode() == row.data


@contextlib.contextmanager
def new_terminal():
    keyboard, terminal = pty.openpty()
    try:
        yield keyboard, terminal
    finally:
        os.close(keyboard)
        os.close(terminal)


def await_prompt(keyboard):
    seen = b""
    while not seen.endswith(PROMPT):
        assert select.select([keyboard], [], [], cluster.PATIENCE)[0], f"no prompt at the terminal, only {seen!r}"
        seen += os.read(keyboard, 100)


def check_one_word_too_many(scene):
    scene.environment["ETCDCTL_PASSWORD"] = PASSWORD.decode()
    # `put` takes its value from either place.
    with scene.running(*[EXTRA] * (2 if scene.words[1] == "put" else 1), piped=scene.row.data or b"") as process:
        status = process.wait(cluster.PATIENCE)
        if scene.row.extra:
            assert scene.row.extra.encode() in scene.output.read_bytes() + process.stderr.read()
        else:
            assert status in {1, 128} - {scene.row.status} and b"Error: " in process.stderr.read() and not scene.output.read_bytes()
    del scene.environment["ETCDCTL_PASSWORD"]


def check_interruption_at_the_prompt(scene):
    with new_terminal() as (keyboard, terminal), scene.running(piped=scene.row.data, terminal=terminal) as process:
        await_prompt(keyboard)
        assert not termios.tcgetattr(terminal)[3] & termios.ECHO
        os.write(keyboard, b"\x03")
        assert process.wait(cluster.PATIENCE) == -signal.SIGINT and termios.tcgetattr(terminal)[3] & termios.ECHO


def check_interruption_of_work_on_files(scene):
    def contents():
        with contextlib.suppress(FileNotFoundError):
            return set(scene.folder.rglob("*"))

    before, others = contents(), scene.files()
    with scene.running(piped=b"") as process:
        cluster.wait_until(lambda: process.poll() is not None or contents() != before, "the command has created a file, or has ended")
        process.send_signal(signal.SIGINT)
        assert process.wait(cluster.PATIENCE) in (scene.row.status, -signal.SIGINT)
    cluster.wait_until(lambda: not list((scene.folder / "tmp").iterdir()), "the temporary files are removed")
    assert scene.files() == others


@pytest.mark.parametrize("name", COMMANDS, ids=[name.replace(" ", "_") for name in COMMANDS])
def test_a_command_does_what_was_asked_or_fails(name, new_cluster):
    scene = Scene(name, new_cluster)
    row, before = scene.row, scene.state()
    if row.needs_pod:
        if row.extra:
            del scene.words[-1]  # further words would be called as hosts, so this checks one word too few
        with scene.running(*[EXTRA] * (not row.extra), piped=b"") as process:
            assert process.wait(cluster.PATIENCE) == 128
        return
    check_one_word_too_many(scene)
    if row.logs_in:
        check_interruption_at_the_prompt(scene)
    if row.data is not None:
        with scene.running(piped=PASSWORD + b"\n" + row.data) as process:
            assert process.wait(cluster.PATIENCE) != 0, "without a terminal, no line of the data may serve as the password"
    assert scene.state() == before

    with new_terminal() as (keyboard, terminal), scene.running(piped=row.data, terminal=terminal) as process:
        if row.logs_in:
            await_prompt(keyboard)
            os.write(keyboard, PASSWORD + b"\n")
        scene.finish(process)
    if row.until is not None and name != "ctl make-mirror":
        assert scene.state() == before

    if not row.logs_in:
        check_interruption_of_work_on_files(Scene(name, new_cluster))
    elif row.data is None:
        scene = Scene(name, new_cluster)
        with scene.running(piped=PASSWORD + b"\n") as process:
            scene.finish(process)


def test_every_command_has_a_row():
    def completions(program, *words):
        return subprocess.check_output([PROGRAMS[program], "__complete", "@words", *words, ""], stdin=subprocess.DEVNULL, text=True).split()

    names = set()
    for program in PROGRAMS:
        for first in completions(program):
            # Completing the arguments of a command would call a cluster.
            is_group = f"{program} {first}" not in COMMANDS
            names |= {f"{program} {first} {second}".strip() for second in (is_group and completions(program, first)) or [""]}
    assert names == set(COMMANDS)
