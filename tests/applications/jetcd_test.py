"""A Java program with jetcd keeps its lock, its writes and its watch."""

import subprocess
from pathlib import Path

import pytest
from disruptions import disruptions
from tool import Process

from cluster import wait_until

pytestmark = [pytest.mark.part("applications"), pytest.mark.time_limit(600), pytest.mark.busy]

SOURCES = Path(__file__).with_name("jetcd")


def class_path(folder):
    output = Path(folder, "class-path")
    subprocess.run(["mvn", "--batch-mode", "--quiet", "--file", SOURCES / "pom.xml",
                    "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath", f"-Dmdep.outputFile={output}"], check=True)
    return output.read_text()


def test_a_leader_kill_and_a_rolling_restart(new_cluster):
    members = new_cluster(["kvorum"] * 3).start()
    endpoints = [f"http://{member.endpoint}" for member in members.members]
    with Process(["java", "--class-path", class_path(members.folder), SOURCES / "Counter.java", *endpoints], members.folder) as program:
        program.wait_for("watched", 10)
        lock = members.any_client().prefix("lock/")
        assert len(lock) == 1
        for event in disruptions(members):
            program.wait_for("watched", program.output().count("watched") + 10)
            program.wait_for("renewed", program.output().count("renewed") + 1)
            assert members.any_client().prefix("lock/") == lock, event
    wait_until(lambda: not members.any_client().prefix("lock/"), "the lock expires")
