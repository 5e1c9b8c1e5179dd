"""kvorumctl says that a change may have been made only if the outcome is unknown, and never after a refusal."""

from tool import Tool

import cluster

UNCERTAIN = "may have been made"
REFUSALS = {
    "put k --lease 7 v": "lease not found",
    "put k --ignore-value": "key not found",
    "compaction 1000": "future revision",
    "lease revoke 7": "lease not found",
    "member remove 7": "member not found",
    "member promote 7": "member not found",
    "move-leader 7": "bad leader transferee",
    "auth enable": "root user does not exist",
    "user delete nobody": "user name not found",
    f"user add ann:{'x' * 73}": "password length",
    "role delete nothing": "role name not found",
    "downgrade enable 3.1": "invalid downgrade target version",
    "settings set voters 3": "needs --join",
}


def test_a_refusal_is_certain(new_cluster):
    members = new_cluster(["kvorum"], flags=["--max-request-bytes=10000", *cluster.STABLE_LEADER]).start()
    tool = Tool(members.members, members.folder)
    for command, reason in REFUSALS.items():
        output = tool.run(*cluster.LONG_TIMEOUTS, *command.split(), status=1)
        assert reason in output and UNCERTAIN not in output, command
    # gRPC refuses the larger request before the member sees that request.
    for size, reason in ((20_000, "request is too large"), (1_000_000, "received message larger than max")):
        output = tool.run(*cluster.LONG_TIMEOUTS, "put", "k", text="v" * size, status=1)
        assert reason in output and UNCERTAIN not in output, size


def test_a_write_without_a_usable_response_is_uncertain(new_cluster):
    members = new_cluster(["kvorum"]).start()
    tool = Tool(members.members, members.folder)
    members.members[0].client().put("k", "v" * 2000)
    assert UNCERTAIN in tool.run(*cluster.LONG_TIMEOUTS, "--max-recv-bytes=1000", "put", "k", "new", "--prev-kv", status=1)
    assert members.members[0].client().get("k") == "new"
