"""Two kinds of call on one connection, of which the first stays unread, with a compaction in between. pairs.go is the client."""

import subprocess
from pathlib import Path

import go_client
import pytest
from calls import metric
from memory_limit import limited_member, measured

import cluster

pytestmark = [pytest.mark.part("overload"), pytest.mark.time_limit(900)]

UNREAD = ["streamed-lists", "lists", "transactions", "delete", "past-watches", "watched-delete", "snapshots"]


def pairs(member, kind):
    return [go_client.built(str(Path(__file__).with_name("pairs.go"))), member.endpoint, kind]


@pytest.mark.parametrize("kind", UNREAD)
def test_unread_responses_delay_no_other_call(kind):
    with limited_member() as member:
        command = pairs(member, kind)
        with measured(member, kind):
            subprocess.run(command, check=True)
        assert metric(member, "kvorum_requests_refused_total") == 0


def test_a_list_that_loses_its_revision_ends_with_the_real_error():
    with (limited_member(limit=64 << 20) as member,
          subprocess.Popen(pairs(member, "lost"), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client):
        assert client.stdout.readline() == "begun\n"
        cluster.wait_until(lambda: metric(member, "etcd_mvcc_range_total") > 0 and metric(member, "etcd_mvcc_db_open_read_transactions") == 0,
                           "the member holds only a cursor for the list")
        client.communicate("\n")
        assert client.returncode == 0
