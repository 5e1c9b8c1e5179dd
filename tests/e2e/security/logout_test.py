"""A logout revokes the token on every member."""

import pytest
from calls import login, refusal, request, secure

from cluster import text64, wait_until


@pytest.mark.part("features")
def test_a_logout_without_a_quorum_takes_effect_afterwards(new_cluster):
    running = new_cluster(["kvorum"] * 3, flags=["--bcrypt-cost=4"], proxied=True).start()
    leader, (isolated, other) = running.leader(), running.followers()
    secure(leader)
    token = login(isolated, "root")

    def is_accepted(member):
        return request(member.client_port, "POST", "/v3/kv/range", {"key": text64("k"), "serializable": True}, token)[0] == 200

    assert is_accepted(leader) and is_accepted(other)
    running.proxies.cut_off(isolated)
    refusal(isolated, "console/logout", token=token)
    assert is_accepted(leader) and not is_accepted(isolated)
    running.proxies.heal()
    wait_until(lambda: not is_accepted(leader) and not is_accepted(other), "the token is revoked everywhere")
