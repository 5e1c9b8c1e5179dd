"""Switching back from a Kvorum server that is installed under the name etcd to real etcd."""

import os
import subprocess

import pytest

import cluster

pytestmark = [pytest.mark.part("etcd"), pytest.mark.busy, pytest.mark.time_limit(300)]

CONVERTED = "etcd can start from this data directory"
DEBIAN_RELEASE = "3.4"
RELEASES = [pytest.param(release, marks=[pytest.mark.etcd(release), pytest.mark.ctest_prefix(f"return_to_etcd_{release}")])
            for release in ("3.5", "3.6", "3.7")]


@pytest.mark.parametrize("release", [pytest.param(DEBIAN_RELEASE, marks=pytest.mark.ctest_prefix("return_to_etcd")), *RELEASES])
def test_a_large_database_is_converted_only_for_etcd(release):
    with cluster.Cluster(["etcd"], flags=["--snapshot-count=50"]) as members:
        member = members.start().members[0]
        ours = os.path.join(members.folder, "etcd")
        os.symlink(cluster.KVORUM, ours)
        written = []

        def run_as(program, *flags):
            member.program = program
            member.start(extra=flags)
            cluster.wait_until(member.serves, f"{program} serves")
            assert all(member.client().get(key) == "v" for key in written)
            for _ in range(60):  # up to the next snapshot
                written.append(f"k{len(written)}")
                member.client().put(written[-1], "v")

        def stop():
            """Returns whether the member has converted the data directory."""
            before = member.log().count(CONVERTED)
            member.terminate()
            return member.log().count(CONVERTED) > before

        def migrate():
            subprocess.run([cluster.KVORUM + "utl", "migrate", "--data-dir", member.directory, "--to", release, "--if-needed"], check=True)

        stop()
        migrate()
        run_as(ours)
        assert stop()
        run_as(ours)
        assert member.log().count("importing a database") == 1, "its own copy is not imported"
        value = cluster.noise(1 << 20)
        for number in range(260):
            member.client().put(f"large{number}", value)
        assert not stop()

        member.program = cluster.ETCD
        member.start()
        assert member.process.wait(cluster.PATIENCE) != 0
        run_as(ours)
        assert stop(), "etcd was tried"
        run_as(ours)
        assert not stop()
        run_as(ours, "--leave-for-etcd")
        assert stop()

        run_as(ours)
        member.kill()
        for _ in range(2):
            migrate()
            run_as(cluster.ETCD)
            member.kill()
        run_as(ours)
        assert member.client().get("large259") == value
