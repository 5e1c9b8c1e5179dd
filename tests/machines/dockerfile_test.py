"""The Dockerfile, compose.yaml and the install page's commands under a Docker engine, and the syntax of the GitHub workflows.

No registry is used: the Dockerfile's base images are made here, and get the names of the public ones.
"""

import contextlib
import re
import secrets
import shutil

import bare_debian
import docker_engine
import machine
import pytest
from bare_debian import ROOT, timed
from conda_packages import conda_program
from containers import run

pytestmark = [pytest.mark.part("machines-docker"), pytest.mark.busy, pytest.mark.time_limit(5400)]

GREETING = "greeting\nhello\n"


def import_base_images(engine):
    names = dict(re.findall(r"(?m)^ARG (\w+)=(.*)", (ROOT / "Dockerfile").read_text(encoding="utf-8")))
    bare_debian.create(13, engine.folder / "base.tar")
    (engine.folder / "bin").mkdir()
    shutil.copy(shutil.which("micromamba"), engine.folder / "bin")
    engine.run(f"docker import base.tar {names['BASE']}; tar -c bin | docker import - {names['MICROMAMBA']}")


def commands_of_the_page():
    """The commands of each code block in the section about containers."""
    section = (ROOT / "docs/guide/install.md").read_text(encoding="utf-8").partition("## In a container")[2].partition("\n## ")[0]
    return [block.replace("\\\n", "").splitlines() for block in re.findall(r"(?s)```\n(.*?)```", section)]


def expect_a_single_member(engine, start, put):
    engine.run(start)
    assert engine.retry(put) == "OK\n"
    assert '"true"' in engine.run("curl -fsS http://127.0.0.1:2379/health")
    engine.retry("docker inspect --format '{{.State.Health.Status}}' kvorum | grep -x healthy")
    assert engine.run("docker stop kvorum > /dev/null; docker wait kvorum") != "137\n", "the member has ignored SIGTERM"
    engine.run(f"docker rm kvorum; {start}")
    assert engine.retry("docker exec kvorum kvorumctl get greeting") == GREETING
    engine.run("docker rm --force kvorum; docker volume rm kvorum")


def expect_a_compose_cluster(engine):
    up, put, failover, down = re.findall(r"(?m)^#   (docker .*)", (ROOT / "compose.yaml").read_text(encoding="utf-8"))
    engine.run(up, ROOT)
    assert engine.run(put, ROOT) == "OK\n"
    for port in (2379, 22379, 32379):
        assert '"true"' in engine.run(f"curl -fsS http://127.0.0.1:{port}/health")
    assert "<html" in engine.run("curl -fsSL http://127.0.0.1:2379/console")
    engine.retry("docker compose exec m1 kvorumctl endpoint health --cluster", ROOT)  # at the advertised addresses
    assert engine.retry(failover, ROOT) == GREETING
    engine.run(f"docker compose down; {up}", ROOT)  # the new containers may get other addresses
    assert engine.retry("docker compose exec m1 kvorumctl get greeting", ROOT) == GREETING
    engine.run(down, ROOT)
    assert engine.run("docker ps --all --quiet; docker volume ls --quiet") == ""


def expect_a_cluster_of_three_machines(folder, image, start):
    secret = secrets.token_hex()
    with contextlib.ExitStack() as stack:
        flags = stack.enter_context(machine.switched_network([1, 2, 3]))
        engines = [stack.enter_context(docker_engine.running(folder / f"machine{i}", flag)) for i, flag in enumerate(flags, 1)]
        for engine in engines:
            engine.run(f"docker load --input {image}; umask 077; echo {secret} > secret; {start}")
        kvorumctl = "docker exec $(docker ps --quiet) kvorumctl"
        engines[0].retry(f"{kvorumctl} endpoint health --cluster 2>&1 | grep -c 'is healthy' | grep -x 3")
        assert engines[0].retry(f"{kvorumctl} put greeting hello") == "OK\n"
        engines[0].run("docker kill $(docker ps --quiet)")
        assert engines[1].retry(f"{kvorumctl} get greeting") == GREETING


def test_the_image_builds_and_runs_clusters():
    (build, start, put), (start_on_each_machine,) = commands_of_the_page()
    with bare_debian.workspace() as folder:
        with machine.network() as network, docker_engine.running(folder / "machine", network) as engine:
            import_base_images(engine)
            with timed("building the image"), engine.online():
                engine.run(build, ROOT)
            expect_a_single_member(engine, start, put)
            expect_a_compose_cluster(engine)
            engine.run(f"docker save --output {folder}/image.tar kvorum")
        expect_a_cluster_of_three_machines(folder, folder / "image.tar", start_on_each_machine)


def test_both_images_have_the_same_contents_and_settings():
    def last_stage(path):
        text = (ROOT / path).read_text(encoding="utf-8")
        return text[text.index("FROM scratch"):].replace("--from=build ", "").replace("/files/", "")

    assert last_stage("Dockerfile") == last_stage("packaging/Containerfile")


def test_the_workflows_are_valid():
    run(conda_program("actionlint"), *ROOT.glob(".github/workflows/*.yaml"))
