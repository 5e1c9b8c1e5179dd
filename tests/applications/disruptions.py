"""The events that every application must survive."""


def disruptions(members):
    """Kills the leader, and then restarts each member. Yields while the leader is down, and after each restart."""
    leader = members.leader()
    leader.kill()
    members.wait_ready([member for member in members.members if member is not leader])
    yield "the leader is killed"
    leader.start()
    members.wait_ready()
    for member in members.members:
        member.terminate()
        member.start()
        members.wait_ready()
        yield f"{member.name} has restarted"
