"""Patroni does not notice a shadow in etcd's member list, whether the shadow runs, hangs or is gone."""

import signal

import pytest
from patroni_node import DEBIAN_PYTHON, IS_LEADER, configured_patroni, started_patroni
from shadows import Shadow

import cluster

pytestmark = [pytest.mark.part("applications"), pytest.mark.time_limit(600)]


def test_patroni_does_not_notice_a_shadow(new_cluster):
    members = new_cluster(["etcd"], cluster.STABLE_LEADER).start()
    with Shadow(members) as shadow, configured_patroni("etcd3", members.members) as (folder, _):
        with started_patroni(DEBIAN_PYTHON, folder) as patroni:
            patroni.wait_for(IS_LEADER, 2)
            assert shadow.await_comparisons()["passed"]
            for mishap in (signal.SIGSTOP, signal.SIGKILL):
                shadow.member.signal(mishap)
                patroni.wait_for(IS_LEADER, patroni.output().count(IS_LEADER) + 4)
            output = patroni.output()
        assert "demot" not in output.lower() and "ERROR" not in output and str(shadow.member.client_port) not in output
