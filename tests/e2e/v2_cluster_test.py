"""The v2 API of clusters of three processes under faults. usage: v2_cluster_test.py TEST

Some tests are run by clusters that etcd 3.4 is a part of, too: what they ask for is the same of all.
"""

import os
import random
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "support"))
from cluster import *  # pylint: disable=wildcard-import,unused-wildcard-import,wrong-import-position
from v2 import *  # pylint: disable=wildcard-import,unused-wildcard-import,wrong-import-position

# Snapshots and short logs, so that faults meet them too.
SMALL = {"kvorum": ["--snapshot-count=200", "--snapshot-catchup-entries=50"], "etcd": ["--snapshot-count=200"]}
KVORUM3 = ("kvorum", "kvorum", "kvorum")
MIXED = ("etcd", "kvorum", "etcd")


def cluster_of(kinds=KVORUM3, proxied=False):
    cluster = Cluster([], (), proxied)
    for kind in kinds:
        flags = SMALL[kind] + ["--enable-v2"]
        if kind == "kvorum" and "etcd" in kinds:
            flags.append("--cluster-version-limit=3.4")
        cluster.new_member(kind, flags=flags)
    return cluster


def insist(cluster, act, members=None):
    """What `act(client)` answers once some member has an answer that is not a failure of the server's."""
    def attempt():
        alive = [m for m in members or cluster.members if m.alive()]
        client = v2(random.choice(alive), 3)
        try:
            answer = act(client)
            return answer if answer.status < 500 else None
        except LOST:
            return None
        finally:
            client.close()
    return wait_until(attempt, "a member answers")


def tree_of(member):
    answer = v2(member, 30).get("/", recursive=True, sorted=True)
    assert answer.status == 200, answer
    return answer.index, re.sub(r',"ttl":-?\d+', "", answer.text)


def check_same_tree(cluster):
    """All members that run come to the same store: index, keys, values, indexes of keys, expirations."""
    def same():
        trees = [tree_of(m) for m in cluster.members if m.alive()]
        return trees[0] if all(tree == trees[0] for tree in trees) else None
    try:
        return wait_until(same, "the same tree on all members", 20)
    except AssertionError:
        for member in cluster.members:
            if member.alive():
                sys.stderr.write(f"{member.name}: {tree_of(member)}\n"[:2000])
        raise


def history_of(member):
    """Every event that the member can replay, below the root, and where its history begins."""
    client = v2(member, 30)
    last = client.put("/end-of-history", "x").index  # what the last replay finds
    wait_until(lambda: client.get("/").index >= last, "the member has what was written through it")
    first = 1
    answer = client.get("/", wait=True, waitIndex=first, recursive=True)
    if answer.code == 401:
        first = int(re.search(r"\[(\d+)/", answer.body["cause"]).group(1))
    events = []
    at = first
    while at <= last:
        answer = client.get("/", wait=True, waitIndex=at, recursive=True)
        assert answer.status == 200 and answer.node, answer
        events.append(re.sub(r',"ttl":-?\d+', "", answer.text))
        at = answer.node["modifiedIndex"] + 1
    return first, [event for event in events if "/end-of-history" not in event]


def check_same_history(cluster, members=None):
    """Every member replays the same events."""
    check_same_tree(cluster)
    members = members or [m for m in cluster.members if m.alive()]
    histories = [history_of(m) for m in members]
    begin = max(first for first, _ in histories)
    replayed = []
    for _, events in histories:
        replayed.append([event for event in events if json.loads(event)["node"]["modifiedIndex"] >= begin])
    for member, events in zip(members, replayed):
        different = [(a, b) for a, b in zip(events, replayed[0]) if a != b]
        assert not different, f"{member.name} and {members[0].name}: {different[:2]}"
    length = min(len(events) for events in replayed)  # each reader's own marks lie behind
    assert length > 0 and all(len(events) - length <= 3 for events in replayed), [len(e) for e in replayed]
    print(f"{length} events from index {begin} on, the same on {len(members)} members")


def some_writes(cluster, tag, count=100):
    """Of every kind; each through some member."""
    for i in range(count):
        key = f"/{tag}/{i % 17}"
        kind = i % 6
        if kind == 0:
            insist(cluster, lambda client: client.put(key, f"value {i}"))
        elif kind == 1:
            insist(cluster, lambda client: client.put(key, f"value {i}", ttl=1000))
        elif kind == 2:
            insist(cluster, lambda client: client.post(f"/{tag}/queue", str(i)))
        elif kind == 3:
            insist(cluster, lambda client: client.delete(key))
        elif kind == 4:
            insist(cluster, lambda client: client.put(f"/{tag}/dir{i % 5}/file", str(i)))
        else:
            insist(cluster, lambda client: client.delete(f"/{tag}/dir{i % 5}", recursive=True))


def serves_the_keys(kinds):
    with cluster_of(kinds) as cluster:
        cluster.start()
        for number, member in enumerate(cluster.members):
            made = v2(member).put(f"/from/{member.name}", member.name)
            assert made.status == 201, made
            for other in cluster.members:  # at once, by a quorum
                found = v2(other).get(f"/from/{member.name}", quorum=True)
                assert found.node.get("value") == member.name and found.index >= made.index, found
            for other in cluster.members:  # and in the end on its own
                wait_until(lambda other=other: v2(other).get(f"/from/{member.name}").status == 200, "a local read")
            assert v2(member).put("/one", str(number), prevExist=number > 0).status == (200 if number else 201)
        queue = [v2(cluster.members[i % 3]).post("/queue", str(i)).node["key"] for i in range(9)]
        assert queue == sorted(queue) and len(set(queue)) == 9, queue
        lists = [v2(member).call("GET", "/v2/members").body["members"] for member in cluster.members]
        assert len(lists[0]) == 3 and all(found == lists[0] for found in lists), lists
        machines = {v2(member).call("GET", "/v2/machines").text for member in cluster.members}
        assert machines == {", ".join(sorted(f"http://{m.endpoint}" for m in cluster.members))}, machines
        leader = cluster.leader()
        for member in cluster.members:
            assert v2(member).call("GET", "/v2/members/leader").body["name"] == leader.name
            statistics = v2(member).call("GET", "/v2/stats/leader")
            assert statistics.status == (200 if member is leader else 403), statistics
        followers = v2(leader).call("GET", "/v2/stats/leader").body["followers"]
        assert len(followers) == 2 and all(f["counts"]["success"] > 0 for f in followers.values()), followers
        check_same_tree(cluster)


def every_member_serves_the_keys():
    serves_the_keys(KVORUM3)


def every_member_serves_the_keys_beside_etcd():
    serves_the_keys(MIXED)


class Counter:
    """Clients that count one key up by comparison, each through members of its own choice."""

    def __init__(self, cluster, clients=6):
        self.cluster = cluster
        self.lock = threading.Lock()
        self.done = 0
        self.unknown = 0
        self.stopping = False
        self.bad = []
        self.threads = [threading.Thread(target=self._guard, daemon=True) for _ in range(clients)]
        for thread in self.threads:
            thread.start()

    def _guard(self):
        try:
            while not self.stopping:
                self._count_on(v2(random.choice(self.cluster.members), 3))
        except Exception as error:  # pylint: disable=broad-except
            self.bad.append(repr(error))

    def _count_on(self, client):
        """With one client until it fails."""
        while not self.stopping:
            try:
                seen = client.get("/counter", quorum=True)
            except LOST:
                break
            if seen.status != 200:
                assert seen.status >= 500, seen
                break
            try:
                answer = client.put("/counter", str(int(seen.node["value"]) + 1),
                                    prevIndex=seen.node["modifiedIndex"])
            except LOST:
                answer = None
            with self.lock:
                if answer is not None and answer.status == 200:
                    self.done += 1
                elif answer is None or answer.status >= 500:
                    self.unknown += 1
            if answer is None or answer.status >= 500:
                break
            assert answer.status == 200 or answer.code == 101, answer
        client.close()

    def wait_for(self, more):
        target = self.done + more
        wait_until(lambda: self.done >= target or self.bad, f"{more} more increments")
        assert not self.bad, self.bad

    def stop(self):
        self.stopping = True
        for thread in self.threads:
            thread.join(PATIENCE)
            assert not thread.is_alive()
        assert not self.bad, self.bad


def counts(kinds):
    with cluster_of(kinds) as cluster:
        cluster.start()
        insist(cluster, lambda client: client.put("/counter", "0"))
        counter = Counter(cluster)
        counter.wait_for(100)
        for _ in range(3):
            leader = cluster.leader()
            leader.kill()
            counter.wait_for(100)
            leader.start(cluster.initial_cluster())
            cluster.wait_ready([leader])
            counter.wait_for(100)
        counter.stop()
        value = int(insist(cluster, lambda client: client.get("/counter", quorum=True)).node["value"])
        print(f"counted to {value}: {counter.done} acknowledged, {counter.unknown} unknown")
        assert counter.done <= value <= counter.done + counter.unknown
        check_same_history(cluster)


def a_counter_misses_no_increment_while_leaders_are_killed():
    counts(KVORUM3)


def a_counter_misses_no_increment_beside_etcd():
    counts(MIXED)


def check_watchers(cluster, watchers, written):
    """All of them have got all that was acknowledged, in one order and with the same indexes."""
    last = max(written.values())
    for watcher in watchers:
        wait_until(lambda: watcher.errors or (watcher.events and watcher.indexes()[-1] >= last),
                   f"the watcher of {watcher.member.name} gets everything")
        assert not watcher.errors, watcher.errors
        watcher.stopping = True
    seen = [[(e["action"], e["node"]["key"], e["node"].get("value"), e["node"]["modifiedIndex"])
             for e in watcher.events if e["node"]["modifiedIndex"] <= last] for watcher in watchers]
    assert all(events == seen[0] for events in seen), [len(events) for events in seen]
    values = {value: index for _, _, value, index in seen[0]}
    missing = [value for value, index in written.items() if values.get(value) != index]
    assert not missing, f"{len(missing)} of {len(written)} were not seen: {missing[:5]}"
    print(f"{len(watchers)} watchers saw {len(seen[0])} events, {len(written)} of them acknowledged")
    check_same_tree(cluster)


def watchers_follow_through_kills_and_snapshots():
    with cluster_of() as cluster:
        cluster.start()
        watchers = [Stream(member, "/watched", recursive=True, follow=True) for member in cluster.members]
        for watcher in watchers:
            assert watcher.open.wait(PATIENCE)
        written = {}

        def write(count):
            for _ in range(count):
                value = str(len(written))
                # By name: a write that was given up may have been done, and is not done twice.
                answer = insist(cluster, lambda client: client.put(f"/watched/{value}", value, prevExist=False))
                if answer.code == 105:
                    answer = insist(cluster, lambda client: client.get(f"/watched/{value}", quorum=True))
                written[value] = answer.node["modifiedIndex"]

        write(150)
        leader = cluster.leader()
        leader.kill()
        write(150)
        leader.start(cluster.initial_cluster())
        cluster.wait_ready([leader])
        write(100)
        cluster.move_leader(cluster.followers()[0])
        write(100)
        for member in cluster.members:
            assert member.terminate() == -signal.SIGTERM
            write(50)
            member.start(cluster.initial_cluster())
            cluster.wait_ready([member])
        write(100)
        check_watchers(cluster, watchers, written)


def a_stream_sees_a_change_of_the_leader():
    with cluster_of() as cluster:
        cluster.start()
        follower = cluster.followers()[0]
        stream = Stream(follower, "/s", recursive=True)
        assert stream.open.wait(PATIENCE)
        indexes = [insist(cluster, lambda client: client.put("/s/a", str(i))).index for i in range(20)]
        cluster.move_leader(next(m for m in cluster.followers() if m is not follower))
        indexes += [insist(cluster, lambda client: client.put("/s/b", str(i))).index for i in range(20)]
        cluster.move_leader(follower)
        indexes += [insist(cluster, lambda client: client.put("/s/c", str(i))).index for i in range(20)]
        wait_until(lambda: len(stream.events) >= 60, "60 events")
        assert stream.indexes() == indexes and not stream.errors, stream.errors
        # One that begins in the history has it all and goes on.
        late = Stream(cluster.leader(), "/s", since=indexes[0], recursive=True)
        wait_until(lambda: len(late.events) >= 60, "60 events of the history")
        indexes.append(insist(cluster, lambda client: client.put("/s/d", "x")).index)
        wait_until(lambda: len(late.events) > 60, "an event after the history")
        assert late.indexes() == indexes and not late.errors, late.errors


def keeps_its_history(kinds):
    with cluster_of(kinds) as cluster:
        cluster.start()
        for turn in range(4):
            some_writes(cluster, f"turn{turn}")
            leader = cluster.leader()
            leader.kill()
            some_writes(cluster, f"killed{turn}")
            leader.start(cluster.initial_cluster())
            cluster.wait_ready([leader])
        check_same_history(cluster)
        for member in cluster.members:
            member.kill()
        for member in cluster.members:
            member.start(cluster.initial_cluster())
        cluster.wait_ready()
        check_same_history(cluster)


def history_is_the_same_after_kills():
    keeps_its_history(KVORUM3)


def history_is_the_same_after_kills_beside_etcd():
    keeps_its_history(MIXED)


def history_is_the_same_after_partitions():
    with cluster_of(proxied=True) as cluster:
        cluster.start()
        some_writes(cluster, "before")
        for turn in range(2):
            leader = cluster.leader()
            others = [m for m in cluster.members if m is not leader]
            old = v2(leader).get("/before/0").node
            cluster.proxies.cut_off(leader)
            # Alone it promises nothing, and reads what it has.
            lost = threading.Thread(target=lambda: refused_alone(leader))
            lost.start()
            wait_until(lambda: any((m.status() or {}).get("leader") not in ("0", None, f"{leader.id()}")
                                   for m in others), "the others have a leader")
            for i in range(100):
                insist(cluster, lambda client: client.put(f"/apart{turn}/{i}", str(i)), members=others)
            assert v2(leader).get("/before/0").node["modifiedIndex"] == old["modifiedIndex"]
            assert v2(leader).get(f"/apart{turn}/0").code == 100
            lost.join()
            cluster.proxies.heal()
            cluster.wait_ready()
            some_writes(cluster, f"healed{turn}", 50)
        check_same_history(cluster)


def refused_alone(member):
    answer = v2(member, 30).put("/alone", "x")
    assert answer.status == 500 and answer.code == 300, answer
    assert v2(member, 30).get("/alone", quorum=True).status == 500


def expires_in_order(kinds):
    with cluster_of(kinds) as cluster:
        cluster.start()
        watchers = [Stream(member, "/ttl", recursive=True, follow=True) for member in cluster.members]
        for watcher in watchers:
            assert watcher.open.wait(PATIENCE)
        order = list(range(40))
        random.shuffle(order)
        for i in order:
            answer = insist(cluster, lambda client: client.put(f"/ttl/{i:02}", str(i), ttl=3 + i % 3))
            assert answer.status in (200, 201), answer
        insist(cluster, lambda client: client.put("/ttl/dir", dir=True, ttl=4))
        insist(cluster, lambda client: client.put("/ttl/dir/file", "x"))
        insist(cluster, lambda client: client.put("/ttl/kept", "x"))
        cluster.leader().kill()
        dead = next(m for m in cluster.members if not m.alive())
        alive = [w for w in watchers if w.member is not dead]
        for watcher in alive:
            wait_until(lambda: sum(e["action"] == "expire" for e in watcher.events) >= 41, "41 expiries")
        dead.start(cluster.initial_cluster())
        cluster.wait_ready([dead])
        late = next(w for w in watchers if w.member is dead)
        wait_until(lambda: sum(e["action"] == "expire" for e in late.events) >= 41, "41 expiries after the start")
        expired = [[(e["node"]["key"], e["node"]["modifiedIndex"]) for e in w.events if e["action"] == "expire"]
                   for w in watchers]
        assert expired[0] == expired[1] == expired[2], expired
        assert len(expired[0]) == 41 and ("/ttl/dir/file" not in dict(expired[0])), expired[0]
        due = {e["prevNode"]["key"]: e["prevNode"]["expiration"]
               for e in watchers[0].events if e["action"] == "expire"}
        times = [due[key].rstrip("Z").ljust(29, "0") for key, _ in expired[0]]
        assert times == sorted(times), times
        for watcher in watchers:
            watcher.stopping = True
        nodes = v2(dead).get("/ttl", sorted=True).node["nodes"]
        assert [node["key"] for node in nodes] == ["/ttl/kept"], nodes
        check_same_tree(cluster)


def keys_expire_in_one_order():
    expires_in_order(KVORUM3)


def keys_expire_in_one_order_beside_etcd():
    expires_in_order(MIXED)


def write_many(member, count, threads=10):
    bad = []

    def write(number):
        client = v2(member, 30)
        for i in range(number, count, threads):
            answer = client.put(f"/many/{i % 300}", str(i))
            if answer.status not in (200, 201):
                bad.append(answer)
    writers = [threading.Thread(target=write, args=(number,)) for number in range(threads)]
    for writer in writers:
        writer.start()
    for writer in writers:
        writer.join()
    assert not bad, bad[:3]


def gets_a_snapshot(kinds):
    """Of each kind one member misses more than the log keeps."""
    with cluster_of(kinds) as cluster:
        cluster.start()
        some_writes(cluster, "before")
        for kind in sorted(set(kinds), reverse=True):
            cluster.move_leader(cluster.members[0])  # an etcd, where there is one
            away = next(m for m in cluster.followers() if m.kind == kind)
            away.kill()
            # etcd keeps 5,000 entries behind its snapshots.
            write_many(next(m for m in cluster.members if m.alive()), 5500 if "etcd" in kinds else 600)
            away.start(cluster.initial_cluster())
            cluster.wait_ready([away])
            # An etcd that gets a snapshot reads its events into the places of those that it has, and of theirs keeps
            # what the new ones lack: an expiration, say.
            check_same_history(cluster, [m for m in cluster.members if m is not away or m.kind != "etcd"])
            stream = Stream(away, "/after")
            assert stream.open.wait(PATIENCE)
            insist(cluster, lambda client: client.put("/after", kind))
            wait_until(lambda: stream.events, "an event after the snapshot")


def a_member_that_was_away_gets_a_snapshot():
    gets_a_snapshot(KVORUM3)


def a_member_that_was_away_gets_a_snapshot_beside_etcd():
    gets_a_snapshot(MIXED)


def members_come_and_go_by_the_v2_api():
    with cluster_of() as cluster:
        cluster.start()
        insist(cluster, lambda client: client.put("/kept", "x"))
        joiner = cluster.new_member("kvorum", flags=SMALL["kvorum"])
        first = cluster.members[0]

        def added():
            client = v2(first)
            answer = client.call("POST", "/v2/members", headers={"Content-Type": "application/json"},
                                 body=json.dumps({"peerURLs": [joiner.peer_url]}))
            assert answer.status in (201, 409, 500), answer  # not healthy for long enough yet
            return answer.status in (201, 409)
        wait_until(added, "a member is added")
        listed = v2(first).call("GET", "/v2/members").body["members"]
        unstarted = next(m for m in listed if not m["name"])
        assert unstarted["peerURLs"] == [joiner.peer_url] and unstarted["clientURLs"] == [], unstarted
        joiner.start(cluster.initial_cluster(), state="existing")
        cluster.wait_ready([joiner])
        wait_until(lambda: len([m for m in v2(first).call("GET", "/v2/members").body["members"] if m["name"]]) == 4,
                   "the new member tells its name")
        wait_until(lambda: v2(joiner).get("/kept").status == 200, "the new member has the keys")
        check_same_tree(cluster)
        old = cluster.members[1]
        number = f"{old.id():x}"
        wait_until(lambda: v2(first).call("DELETE", f"/v2/members/{number}").status in (204, 410),
                   "a member is removed")
        old.wait()
        cluster.members.remove(old)
        gone = v2(first).call("GET", "/v2/members").body["members"]
        assert len(gone) == 3 and all(m["name"] != old.name for m in gone), gone
        # It may have led, and what is proposed to it is lost until another member leads.
        wait_until(lambda: v2(first).call("DELETE", f"/v2/members/{number}").status == 410, "it stays removed")
        assert insist(cluster, lambda client: client.get("/kept", quorum=True)).node["value"] == "x"


def become(member, kind, flags):
    """The same member over the same directory with the other program."""
    member.kind = kind
    member.program = KVORUM if kind == "kvorum" else ETCD
    member.flags = flags


def data_directories_change_hands():
    """From etcd to Kvorum by a start, back by kvorumutl; keys, indexes and events stay."""
    etcd_flags = ["--enable-v2", "--snapshot-count=50"]
    with Cluster([]) as cluster:
        member = cluster.new_member("etcd", flags=etcd_flags)
        cluster.start()
        some_writes(cluster, "etcd", 130)
        last = history_of(member)[1][-1]
        tree = tree_of(member)
        member.kill()
        become(member, "kvorum", etcd_flags)
        cluster.start()
        check_in_history(member, last)
        assert tree_of(member)[1] == tree[1]
        for _ in range(2):
            some_writes(cluster, "kvorum", 130)
            last = history_of(member)[1][-1]
            tree = tree_of(member)
            assert member.terminate() == -signal.SIGTERM
            cluster.start()
            assert tree_of(member)[1] == tree[1]
            check_in_history(member, last)
        assert len(history_of(member)[1]) > 250
        tree = tree_of(member)
        member.terminate()
        subprocess.run([KVORUM + "utl", "migrate", "--to", "etcd-3.4", "--data-dir", member.directory], check=True,
                       stdout=subprocess.DEVNULL)
        become(member, "etcd", etcd_flags)
        cluster.start()
        assert tree_of(member)[1] == tree[1]
        some_writes(cluster, "etcd", 30)


def check_in_history(member, event):
    """The member replays this event as it was."""
    index = json.loads(event)["node"]["modifiedIndex"]
    answer = v2(member).get("/", wait=True, waitIndex=index, recursive=True)
    assert re.sub(r',"ttl":-?\d+', "", answer.text) == event, (answer, event)


TESTS = [
    every_member_serves_the_keys, every_member_serves_the_keys_beside_etcd,
    a_counter_misses_no_increment_while_leaders_are_killed, a_counter_misses_no_increment_beside_etcd,
    watchers_follow_through_kills_and_snapshots, a_stream_sees_a_change_of_the_leader,
    history_is_the_same_after_kills, history_is_the_same_after_kills_beside_etcd,
    history_is_the_same_after_partitions, keys_expire_in_one_order, keys_expire_in_one_order_beside_etcd,
    a_member_that_was_away_gets_a_snapshot, a_member_that_was_away_gets_a_snapshot_beside_etcd,
    members_come_and_go_by_the_v2_api, data_directories_change_hands
]

if __name__ == "__main__":
    run_tests(TESTS)
