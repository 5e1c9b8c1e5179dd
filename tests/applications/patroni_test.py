"""Patroni keeps its PostgreSQL primary while members fail or restart, with the v3 and the v2 API, and during a migration from etcd."""

import contextlib
import json
import os
import signal
from urllib.parse import urlencode

import pytest
from calls import request
from disruptions import disruptions
from migration import Migration
from patroni_node import (
    DEBIAN_PYTHON,
    IS_LEADER,
    TTL_SECONDS,
    configured_patroni,
    started_patroni,
)
from python_packages import python_with
from storage import ctl, restore_all
from tool import run

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("applications"), pytest.mark.time_limit(600)]

PATRONI = "patroni[etcd3,psycopg2-binary]==4.1.6"


@contextlib.contextmanager
def running_patroni(api, members):
    python = python_with(PATRONI)
    with configured_patroni(api, members) as (folder, _), started_patroni([python], folder) as patroni:
        yield patroni


def restart_blocked(members, member, patroni):
    if members.leader() is member:
        members.move_leader(members.followers()[0])
    # Patroni must not notice the restart itself, as when a restart falls between two of its requests.
    os.killpg(patroni.process.pid, signal.SIGSTOP)
    member.kill()
    members.proxies.close_port(member)
    member.start()

    def waits_for_leader():
        with contextlib.suppress(*cluster.LOST):
            return request(member.client_port, "GET", "/readyz")[0] == 503

    wait_until(waits_for_leader, f"{member.name} waits for a leader")
    os.killpg(patroni.process.pid, signal.SIGCONT)


def with_both_apis(name):
    return pytest.mark.parametrize("api", ["etcd3", "etcd"], ids=[f"{name}_v3", f"{name}_v2"])


@with_both_apis("blocked_peer_port")
def test_a_member_restarts_behind_a_blocked_peer_port(api):
    with cluster.Cluster(["kvorum"] * 3, proxied=True) as members, running_patroni(api, members.start().members) as patroni:
        patroni.wait_for(IS_LEADER, 2)
        for member in members.members:  # one of them is Patroni's choice
            restart_blocked(members, member, patroni)
            patroni.wait_for(IS_LEADER, patroni.output().count(IS_LEADER) + 3)
            members.proxies.heal()
            members.wait_ready()
        assert "demot" not in patroni.output().lower()


@with_both_apis("disruptions")
def test_a_leader_kill_and_a_rolling_restart(new_cluster, api):
    members = new_cluster(["kvorum"] * 3).start()
    with running_patroni(api, members.members) as patroni:
        patroni.wait_for(IS_LEADER, 2)
        for _ in disruptions(members):
            patroni.wait_for(IS_LEADER, patroni.output().count(IS_LEADER) + 3)
        assert "demot" not in patroni.output().lower()


@with_both_apis("restore")
def test_a_default_restore_needs_no_restart(new_cluster, api):
    """The restored cluster has the same ID, under which Patroni rejects a lower term."""
    members = new_cluster(["kvorum"] * 3).start()
    snapshot = f"{members.folder}/backup.db"
    with running_patroni(api, members.members) as patroni:
        patroni.wait_for(IS_LEADER, 2)
        assert ctl(members.leader(), "snapshot", "save", snapshot, *cluster.LONG_TIMEOUTS).returncode == 0
        for _ in range(3):
            members.move_leader(members.followers()[0])
        patroni.wait_for(IS_LEADER, patroni.output().count(IS_LEADER) + 2)
        for _ in range(2):
            restore_all(members, snapshot)
            patroni.wait_for(IS_LEADER, patroni.output().count(IS_LEADER) + 3)
            members.move_leader(members.followers()[0])
        # Patroni must also see the changes of the restored cluster.
        config = "/service/shop/config"
        paused = json.dumps({"ttl": TTL_SECONDS, "loop_wait": 2, "retry_timeout": 9, "pause": True})
        if api == "etcd3":
            members.leader().client().put(config, paused)
        else:
            assert request(members.leader().client_port, "PUT", f"/v2/keys{config}?{urlencode({'value': paused})}")[0] == 200
        patroni.wait_for(f"PAUSE: no action. I am (primary), {IS_LEADER}")


def test_debians_patroni_survives_a_migration_and_restarts(new_cluster):
    """This release asks for the member list before it logs in, and reads only the field `error` of a JSON error."""
    members = new_cluster(cluster_class=Migration).bootstrap()
    members.etcdctl("role", "grant-permission", "ann", "--prefix", "readwrite", "/service/")
    access = {"protocol": "https", "cacert": members.authority.file, "username": "ann", "password": "ann"}
    with configured_patroni("etcd3", members.members, **access) as (folder, port):
        def sql(statement):
            return run(f"{folder}/psql", "-h", folder, "-p", str(port), "-U", "superuser", "-d", "postgres", "-Atc", statement).strip()

        with started_patroni(DEBIAN_PYTHON, folder) as patroni:
            patroni.wait_for(IS_LEADER, 2)
            sql("create table orders (number serial)")
            for _ in members.in_place("kvorum"):
                patroni.wait_for(IS_LEADER, patroni.output().count(IS_LEADER) + 3)
                sql("insert into orders default values")
            assert "demot" not in patroni.output().lower()
            os.killpg(patroni.process.pid, signal.SIGTERM)
            patroni.wait()
        with started_patroni(DEBIAN_PYTHON, folder) as patroni:
            patroni.wait_for(IS_LEADER, 2)
            sql("insert into orders default values")
            assert sql("select count(*) from orders") == "4"
