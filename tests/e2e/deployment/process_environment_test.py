"""How the programs handle their environment: standard streams, file descriptors, directories, input text and CPU limits."""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import tempfile

from control_group import limited

from cluster import (
    KVORUM,
    PATIENCE,
    Cluster,
    free_port,
    skip_unless,
    text64,
    wait_until,
)

KVORUMUTL = KVORUM + "utl"


def shell(command: str, *arguments: str) -> subprocess.CompletedProcess[bytes]:
    """Runs a shell command, with the arguments in $@."""
    line = ["sh", "-c", command, "sh", *arguments]
    return subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, timeout=PATIENCE, check=False)


def new_member(directory: str) -> list[str]:
    """The command line of a single-member cluster."""
    client, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
    return [
        *(KVORUM, "--name=a", f"--data-dir={directory}", f"--initial-cluster=a={peer}"),
        *(f"--listen-client-urls={client}", f"--advertise-client-urls={client}"),
        *(f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}"),
    ]


def test_no_data_file_gets_a_log_line(new_cluster) -> None:
    """When the standard streams are closed, the next opened files could get their descriptors."""
    cluster = new_cluster(["kvorum"])
    member = cluster.members[0]
    member.preexec = lambda: os.closerange(0, 3)
    cluster.start()
    cluster.etcdctl("put", "k", "v")
    member.terminate()
    migrated = shell('exec "$@" <&- >&- 2>&-', KVORUMUTL, "migrate", "--data-dir", member.directory, "--to=etcd-3.7")
    assert migrated.returncode == 0, migrated
    for file in pathlib.Path(member.directory).rglob("*"):
        assert not file.is_file() or b'"level":' not in file.read_bytes(), file
    member.preexec = None
    member.start()
    cluster.wait_ready()
    assert cluster.etcdctl("get", "k") == "k\nv\n"


def test_an_error_stands_whole_in_the_last_line() -> None:
    with tempfile.TemporaryDirectory() as folder:
        file = os.path.join(folder, "file")
        pathlib.Path(file).write_bytes(b"name: a\nname: caf\xe9\n")
        os.mkfifo(f"{folder}/pipe")
        cases: list[tuple[list[str], int, str]] = [
            ([KVORUM, "--nope"], 2, "flag provided but not defined: -nope"),
            ([KVORUM, "--listen-client-urls=127.0.0.1:1"], 2, "a URL begins with http:// or https://"),
            ([KVORUM, f"--config-file={file}"], 1, f"{file}: line 2: the file is not UTF-8 text"),
            ([KVORUM, f"--log-outputs={folder}"], 1, f"open {folder}: Is a directory"),
            ([KVORUM, "gateway", "start", "--endpoints=x"], 1, 'error parsing endpoint "x"'),
            ([KVORUM, "grpc-proxy", "start", "--nope"], 1, "unknown flag: --nope"),
            ([KVORUMUTL, "snapshot", "status", file], 1, "Error: "),
            ([KVORUMUTL, "snapshot", "save", f"{folder}/pipe"], 128, "is a device, a pipe or a socket"),
            ([KVORUMUTL, "nope"], 1, 'Error: unknown command "nope"'),
            *([([KVORUMUTL, "snapshot", "restore", file, f"--data-dir={folder}/d"], 1, "the file is not a snapshot")] * 10),
        ]
        for arguments, status, words in cases:
            done = shell('exec "$@" 2>&1', *arguments)
            last = done.stdout.decode().splitlines()[-1]
            assert done.returncode == status and words in last, (arguments, done)


def test_what_a_process_lacks_is_said_in_one_line() -> None:
    with tempfile.TemporaryDirectory() as folder:
        for files in (4, 10, 20, 100):
            done = shell(f'ulimit -n {files}; exec "$@"', *new_member(folder + "/few"))
            fatal = [line for line in done.stderr.splitlines() if b'"level":"info"' not in line]
            assert done.returncode == 1 and len(fatal) == 1, done
            assert b"file descriptor limit of etcd process is too low" in fatal[0], fatal
        assert not os.path.exists(folder + "/few")


def test_a_directory_that_others_may_read_gets_a_warning(new_cluster) -> None:
    cluster = new_cluster(["kvorum"])
    member = cluster.members[0]
    os.mkdir(member.directory, mode=0o755)
    cluster.start()
    (line,) = [line for line in member.log().splitlines() if "check file permission" in line]
    assert '\\"drwxr-xr-x\\"' in line and member.directory in line, line


def thread_names(command: list[str], ready: str, first: str) -> list[str]:
    """The names of a program's threads, once the program has logged `ready` and the thread `first` has named itself."""
    with tempfile.NamedTemporaryFile() as log, subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=log) as process:
        def names() -> list[str]:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # a thread has ended
                return [file.read_text().strip() for file in pathlib.Path(f"/proc/{process.pid}/task").glob("*/comm")]
            return []

        try:
            wait_until(lambda: ready in pathlib.Path(log.name).read_text() and first in names(), f"{command} is ready")
            return wait_until(names, "the threads are listed")
        finally:
            process.kill()


def check_pools_for_one_cpu(folder: str, program: list[str]) -> None:
    skip_unless(len(os.sched_getaffinity(0)) > 1, "there is only one CPU")
    nobody = f"127.0.0.1:{free_port()}"
    cases = [
        (new_member(folder + "/member")[1:], "ready to serve client requests", "io"),
        (["--proxy=on", f"--data-dir={folder}/proxy", f"--initial-cluster=a=http://{nobody}",
          f"--listen-client-urls=http://127.0.0.1:{free_port()}"], "started listening", "io"),
        (["gateway", "start", f"--endpoints={nobody}", f"--listen-addr=127.0.0.1:{free_port()}"], "ready to proxy", "gateway"),
        (["grpc-proxy", "start", f"--endpoints={nobody}", f"--listen-addr=127.0.0.1:{free_port()}",
          f"--data-dir={folder}/grpc"], "started gRPC proxy", "client"),
    ]
    for arguments, ready, pool in cases:
        names = thread_names(program + arguments, ready, f"{pool}0")
        assert f"{pool}1" not in names and "bulk-read-1" not in names, (arguments, names)


def test_threads_follow_the_cpu_set() -> None:
    with tempfile.TemporaryDirectory() as folder:
        check_pools_for_one_cpu(folder, ["taskset", "-c", str(min(os.sched_getaffinity(0))), KVORUM])


def test_threads_follow_the_cpu_quota() -> None:
    with tempfile.TemporaryDirectory() as folder:
        check_pools_for_one_cpu(folder, [limited(folder, [KVORUM], cpus=1)])


def test_no_duration_makes_a_timer_spin() -> None:
    """A timer that is always due would leave the one I/O thread no time for the put."""
    usage = shell('"$@" 2>&1', KVORUM, "--help").stdout.decode()
    flags = set(re.findall(r"^  --([a-z-]+) '\d\w*s'$", usage, re.MULTILINE))
    flags -= {"raft-read-timeout", "raft-write-timeout", "replace-after"}  # the last needs --join
    assert "watch-progress-notify-interval" in flags and len(flags) > 10, flags
    for given in ([f"--{flag}=2562047h47m16s" for flag in flags],
                  ["--watch-progress-notify-interval=-1s", "--backend-batch-interval=-1s"]):
        with Cluster(["kvorum"], flags=["--io-threads=1", *given]) as cluster:
            (member,) = cluster.start().members
            watch = member.client().connect(PATIENCE)
            watch.request("POST", "/v3/watch", json.dumps({"create_request": {"key": text64("k"), "progress_notify": True}}))
            answers = watch.getresponse()
            assert b'"created"' in answers.readline()
            cluster.etcdctl("put", "k", "v")
            assert b'"events"' in answers.readline(), "progress was reported"
            member.terminate()


def test_another_version_of_lmdb_is_refused(tmp_path) -> None:
    source = b"char* mdb_version(int* major, int* minor, int* patch) { *major = 1; *minor = *patch = 0; return 0; }"
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", tmp_path / "lmdb.so"], input=source, check=True)
    for command in (new_member(f"{tmp_path}/data"), [KVORUMUTL, "defrag", f"--data-dir={tmp_path}/data"]):
        done = shell('exec "$@"', "env", f"LD_PRELOAD={tmp_path}/lmdb.so", *command)
        assert done.returncode == 1 and b"needs LMDB 0.9, but has loaded LMDB 1.0.0" in done.stderr, done
    assert not (tmp_path / "data").exists()
