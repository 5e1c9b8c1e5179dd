"""A bug in applying entries makes a shadow's report fail."""

import pytest
from shadows import Shadow

import cluster
from cluster import text64

pytestmark = pytest.mark.part("planted")


@pytest.mark.parametrize("bug", ["", "txn-half"], ids=["no_bug", "txn_half"])
def test_the_report_finds_the_bug(new_cluster, bug):
    members = new_cluster(["etcd"], cluster.STABLE_LEADER).start()
    with Shadow(members, before_start=lambda member: member.environment.update({"KVORUM_PLANTED_BUG": bug} if bug else {})) as shadow:
        members.any_client().call("kv/txn", {"success": [{"request_put": {"key": text64(key), "value": text64("v")}} for key in ("first", "second")]})
        report = shadow.await_comparisons(2)
        assert report["passed"] == (not bug)
        if bug:
            assert shadow.differing_keys() == "+ second: v\n"
        else:
            assert shadow.run("diff", "--with", members.endpoints()).returncode == 0
