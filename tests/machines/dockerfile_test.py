"""The Dockerfile, compose.yaml and the GitHub workflows, as far as they can be tried without a Docker engine or GitHub.

buildah builds the image, on a base image that is made here. Docker Compose resolves compose.yaml, and the resulting
members run in namespaces.
"""

import json
import os
import subprocess

import bare_debian
import containers
import pytest
from bare_debian import ROOT, timed
from conda_packages import conda_program
from containers import Container, Image, Network, run

import cluster

pytestmark = [pytest.mark.part("machines-docker"), pytest.mark.busy, pytest.mark.time_limit(5400)]


def build_image(folder):
    """A file for `docker load`."""
    buildah = ["buildah", "--root", folder / "storage", "--runroot", folder / "run"]
    bare_debian.create(13, folder / "base.tar")
    (folder / "Containerfile").write_text("FROM scratch\nADD base.tar /\n", encoding="ascii")
    build = [*buildah, "build", "--isolation", "chroot", "--format", "docker", "--pull-never"]
    subprocess.run([*build, "--tag", "base", folder], check=True)
    subprocess.run([*build, "--tag", "kvorum", "--build-arg", "BASE=localhost/base", ROOT], check=True)
    subprocess.run([*buildah, "push", "kvorum", f"docker-archive:{folder}/image.tar:kvorum"], check=True)
    return folder / "image.tar"


def start_cluster(folder, image, hosts, settings):
    """`settings` maps each member's name to the arguments and variables."""
    def start(name):
        (folder / name).mkdir(exist_ok=True)
        arguments, variables = settings[name]
        mounts = {"/var/lib/kvorum": (folder / name, False), "/etc/hosts": (folder / "hosts", True), "/secret": (folder / "secret", True)}
        return Container(image, {"args": arguments}, hosts[name], mounts, folder / f"{name}.log", variables)

    (folder / "hosts").write_text("".join(f"{host.address} {name}\n" for name, host in hosts.items()), encoding="ascii")
    (folder / "secret").write_text(os.urandom(32).hex(), encoding="ascii")
    return [start(name) for name in hosts]


def expect_a_failover(image, members):
    health_check = image.config["Healthcheck"]["Test"][1:]
    for member in members:
        cluster.wait_until(lambda member=member: member.first_process() and member.run(*health_check, check=False) is not None,
                           "the health check passes")
    members[0].run("/usr/bin/kvorumctl", "endpoint", "health", "--cluster")  # at the advertised addresses
    assert members[0].run("/usr/bin/kvorumctl", "put", "greeting", "hello") == "OK\n"
    members[0].stop(9)
    cluster.wait_until(lambda: members[1].run("/usr/bin/kvorumctl", "get", "greeting", check=False) == "greeting\nhello\n",
                       "the others serve the value")
    for member in members[1:]:
        member.stop(9)


def test_the_image_builds_and_runs_clusters():
    def run_clusters(folder):
        image = Image.load(os.environ["KVORUM_TEST_IMAGE"], folder)

        services = json.loads(run(conda_program("docker-compose"), "--file", ROOT / "compose.yaml", "config", "--format", "json"))["services"]
        assert [service["build"]["context"] for service in services.values()] == [str(ROOT)] * 3
        settings = {name: ([], service["environment"]) for name, service in services.items()}
        hosts = {name: Network() for name in services}
        members = start_cluster(folder, image, hosts, settings)
        console = ["curl", "-fsL", "--connect-to", f"127.0.0.1:2379:{hosts['m1'].address}:2379", "http://127.0.0.1:2379/console"]
        cluster.wait_until(lambda: "<html" in (run(*console, check=False) or ""), "the console answers as at the published port")
        expect_a_failover(image, members)

        hosts = {name: Network() for name in ("a", "b", "c")}
        readme_command = ["--join", ",".join(host.address for host in hosts.values()), "--join-secret-file", "secret",
                          "--listen-client-urls", "http://0.0.0.0:2379"]
        expect_a_failover(image, start_cluster(folder, image, hosts, dict.fromkeys(hosts, (readme_command, {}))))

    if "KVORUM_TEST_IMAGE" in os.environ:  # the isolated process, which has no network to build with
        containers.isolated(run_clusters)
        return
    conda_program("docker-compose")
    with bare_debian.workspace() as folder:
        with timed("building the image"):
            os.environ["KVORUM_TEST_IMAGE"] = str(build_image(folder))
        containers.isolated(run_clusters)


def test_both_images_have_the_same_contents_and_settings():
    def last_stage(path):
        text = (ROOT / path).read_text(encoding="utf-8")
        return text[text.index("FROM scratch"):].replace("--from=build ", "").replace("/files/", "")

    assert last_stage("Dockerfile") == last_stage("packaging/Containerfile")


def test_the_workflows_are_valid():
    run(conda_program("actionlint"), *ROOT.glob(".github/workflows/*.yaml"))
