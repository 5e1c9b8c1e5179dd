"""Debian's Docker engine, with conda-forge's Compose. The engine changes nothing outside its namespaces and its folder."""

import contextlib
import os
import subprocess

import cgroups
import daemons
from conda_packages import conda_program

import cluster

# Later versions build only with Buildx, and reject conda-forge's, which reports no version.
COMPOSE = "docker-compose=2"
SLIRP_DNS = "10.0.2.3"
START = """
mount -t tmpfs tmpfs /run
for folder in /etc /opt /var/lib; do
  mkdir -p /run$folder/upper /run$folder/work
  mount -t overlay overlay -o lowerdir=$folder,upperdir=/run$folder/upper,workdir=/run$folder/work $folder
done
rm -rf /etc/docker
for part in fs kernel vm; do mount --bind -o ro /proc/sys/$part /proc/sys/$part; done
mount --make-rshared /
dockerd --host "$DOCKER_HOST" --data-root "$0/data" --dns "$1" &
wait
"""


class Engine:
    def __init__(self, folder, network_flag):
        """`network_flag` comes from machine.network or machine.switched_network."""
        self.folder = folder
        self.namespace = network_flag.partition("=")[2]
        self.enter = ["nsenter", f"--net={self.namespace}"]
        plugins = folder / "client/cli-plugins"
        plugins.mkdir(parents=True)
        (plugins / "docker-compose").symlink_to(conda_program(COMPOSE))
        programs = [str(daemons.FOLDER / name) for name in ("docker.io/usr/bin", "docker.io/usr/sbin", "containerd/usr/bin")]
        self.environment = {"PATH": os.pathsep.join([*programs, os.environ["PATH"]]), "HOME": str(folder), "DOCKER_BUILDKIT": "1",
                            "DOCKER_HOST": f"unix://{folder}/docker.sock", "DOCKER_CONFIG": str(plugins.parent)}

    def attempt(self, script, cwd=None):
        """Runs a shell script in the engine's network."""
        return subprocess.run([*self.enter, "sh", "-ec", script], cwd=cwd or self.folder, env=self.environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, errors="replace", check=False)

    def run(self, script, cwd=None):
        done = self.attempt(script, cwd)
        assert done.returncode == 0, f"{script}\n{done.stdout[-8000:]}{done.stderr[-8000:]}"
        return done.stdout

    def retry(self, script, cwd=None):
        """For a request to a member that may still be starting, or electing a leader."""
        def success():
            done = self.attempt(script, cwd)
            return done if done.returncode == 0 else None

        return cluster.wait_until(success, script).stdout

    @contextlib.contextmanager
    def online(self):
        """Lets containers reach the package repositories."""
        command = ["slirp4netns", "--configure", "--disable-host-loopback", "--netns-type=path", self.namespace, "tap0"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
            try:
                self.retry("ip route | grep ^default")
                yield
            finally:
                process.kill()


@contextlib.contextmanager
def running(folder, network_flag):
    engine = Engine(folder, network_flag)
    with cgroups.temporary(folder.name) as group, open(folder / "dockerd.log", "wb") as log, subprocess.Popen(
            [*engine.enter, *group.container_launcher(), "sh", "-ec", START, folder, SLIRP_DNS],
            env=engine.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log) as process:
        try:
            engine.retry("docker version")
            yield engine
        except BaseException:
            print((folder / "dockerd.log").read_text(errors="replace")[-3000:])
            raise
        finally:
            process.kill()
