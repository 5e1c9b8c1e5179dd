"""Containers from real images, on a network of the test's own. Nothing outside the test's namespaces is changed."""

import contextlib
import itertools
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import machine
import rerun

import cluster

HOST = "10.244.0.1"
_numbers = itertools.count(2)


def run(*words, text=None, check=True, **variables):
    done = subprocess.run([str(word) for word in words], input=text, text=True, capture_output=True, check=False,
                          env=dict(os.environ, **variables), timeout=5 * cluster.PATIENCE)
    assert done.returncode == 0 or not check, f"{words}: {done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout if done.returncode == 0 else None


def isolated(test):
    """Runs `test(folder)` in a new process with temporary network, PID and mount namespaces. Writes
    to /etc, /var/lib and /run stay in memory."""
    if "KVORUM_TEST_FOLDER" not in os.environ:
        cluster.skip_unless(os.geteuid() == 0 and not machine.refusal(), "containers need root and namespaces")
        with tempfile.TemporaryDirectory(prefix="kvorum-containers-") as folder:
            environment = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
            subprocess.run(["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", *rerun.current_command()],
                           env=environment | {"KVORUM_TEST_FOLDER": folder}, check=True)
        return
    run("sh", "-ec", f"""
        mount -t tmpfs tmpfs /run
        for folder in /etc /var/lib; do
          mkdir -p /run$folder/upper /run$folder/work
          mount -t overlay overlay -o lowerdir=$folder,upperdir=/run$folder/upper,workdir=/run$folder/work $folder
        done
        ip link set lo up
        ip link add bridge0 type bridge
        ip address add {HOST}/16 dev bridge0
        ip link set bridge0 up""")
    folder = Path(os.environ["KVORUM_TEST_FOLDER"])
    folder.chmod(0o755)
    try:
        test(folder)
    except BaseException:
        for log in sorted(folder.glob("*.log"), key=os.path.getmtime)[-12:]:
            print(f"---- {log.name}\n{log.read_text(errors='replace')[-2500:]}", file=sys.stderr)
        raise


class Network:
    """A network namespace with an address of its own."""

    def __init__(self):
        number = next(_numbers)
        self.name, self.address = f"net{number}", f"10.244.{number // 250}.{number % 250}"
        self.enter = ["ip", "netns", "exec", self.name]
        run("sh", "-ec", f"""
            ip netns add {self.name}
            ip link add {self.name} master bridge0 up type veth peer name eth0 netns {self.name}
            ip -n {self.name} address add {self.address}/16 dev eth0
            ip -n {self.name} link set lo up
            ip -n {self.name} link set eth0 up
            ip -n {self.name} route add default via {HOST}""")

    def close(self):
        run("ip", "link", "delete", self.name)

    def passes(self, probe, spec):
        """Whether an HTTP probe of a container succeeds."""
        get = probe["httpGet"]
        port = next((one["containerPort"] for one in spec.get("ports", []) if one.get("name") == get["port"]), get["port"])
        url = f"{get.get('scheme', 'HTTP').lower()}://{get.get('host', self.address)}:{port}{get['path']}"
        return run(*self.enter, "curl", "-ksf", "--max-time", probe.get("timeoutSeconds", 1), url, check=False) is not None


class Image:
    def __init__(self, root, config):
        self.root, self.config = root, config

    @classmethod
    def load(cls, path, folder):
        """From a file for `docker load`."""
        root = Path(tempfile.mkdtemp(dir=folder))
        with tarfile.open(path) as archive:
            (manifest,) = json.load(archive.extractfile("manifest.json"))
            for layer in manifest["Layers"]:
                with tarfile.open(fileobj=archive.extractfile(layer)) as files:
                    files.extractall(root)
            image = cls(root, json.load(archive.extractfile(manifest["Config"]))["config"])
        image.tags = manifest["RepoTags"]
        return image

    @classmethod
    def around(cls, *programs):
        """This machine's files, with these programs on the path."""
        return cls("/", {"Env": ["PATH=" + ":".join(os.path.dirname(program) for program in programs)]})


class Container:
    """`spec` is as in a pod. `mounts` maps each container path to a host path and a read-only flag. The root is always read-only."""

    def __init__(self, image, spec, network, mounts, log, variables=None, user=0):
        self.variables = dict(one.split("=", 1) for one in image.config["Env"]) | (variables or {})
        words = spec.get("command") or image.config.get("Entrypoint") or []
        words = words + (spec.get("args") or ([] if spec.get("command") else image.config.get("Cmd") or []))
        words = [re.sub(r"\$\((\w+)\)", lambda found: self.variables.get(found[1], found[0]), word) for word in words]
        work = tempfile.mkdtemp(dir="/run")
        self.start = ["unshare", f"--root={work}/root", f"--wd={image.config.get('WorkingDir') or '/'}", f"--setuid={user}",
                      f"--setgid={user}"]
        script = f"""cd {work}; mkdir upper work root
            mount -t overlay overlay -o lowerdir={image.root},upperdir=upper,workdir=work root
            mkdir -p root/proc root/dev root{image.config.get('WorkingDir', '')}
            mount -t proc proc root/proc; mount --rbind /dev root/dev\n"""
        Path(work, "hosts").write_text("127.0.0.1 localhost\n", encoding="ascii")
        for inside, (outside, is_read_only) in ({"/etc/hosts": ("hosts", True)} | mounts).items():
            script += f"mkdir -p root{inside}\n" if os.path.isdir(outside) else f"install -D /dev/null root{inside}\n"
            script += f"mount --bind {'-o ro' * bool(is_read_only)} {outside} root{inside}\n"
        script += "mount -o remount,bind,ro root\nexec " + shlex.join(self.command(words))
        with open(log, "ab") as output:
            self.process = subprocess.Popen([*network.enter, "unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-ec", script],
                                            stdin=subprocess.DEVNULL, stdout=output, stderr=output)

    def command(self, words):
        return ["env", "-i", *(f"{name}={value}" for name, value in self.variables.items()), "/usr/bin/" + self.start[0],
                *self.start[1:], *words]

    def is_running(self):
        return self.process.poll() is None

    def first_process(self):
        with contextlib.suppress(OSError, ValueError):
            return int(Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text(encoding="ascii"))
        return None

    def run(self, *words, check=True):
        """As `kubectl exec`."""
        return run("nsenter", "--target", self.first_process(), "--mount", "--net", *self.command(words), check=check)

    def stop(self, number=signal.SIGTERM):
        with contextlib.suppress(ProcessLookupError, TypeError):
            os.kill(self.first_process(), number)
        return self.process.wait(cluster.PATIENCE)
