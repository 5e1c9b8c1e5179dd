"""Kvorum and etcd 3.7 give the same responses to the random requests of the program in differential/."""

import os
import random
import re
import subprocess
from pathlib import Path

import go_module
import pytest
from calls import call
from secure import SecureCluster

import cluster

pytestmark = [pytest.mark.etcd("3.7"), pytest.mark.busy, pytest.mark.time_limit(900)]
needs_program = pytest.mark.needs("differential")

HERE = Path(__file__).resolve().parent
FLAGS = [*cluster.STABLE_LEADER, "--unsafe-no-fsync", "--bcrypt-cost=4", "--auth-token-ttl=86400"]
USERS_AND_GATEWAY = ("-users", "-gateway")
# A run must have counted each of these, or the run has not compared what it should.
EXPECTED_COUNTS = {
    "-seed": ("keys compared", "events compared", "watch responses compared", "slow reads", "fragments",
              "same error: etcdserver: key is not provided"),
    "-users": ("successful calls by other users than root", "same error: etcdserver: permission denied"),
    "-gateway": ("calls through the gateway",),
}


@pytest.fixture(scope="module", name="program")
def built_program(tmp_path_factory):
    return go_module.built(HERE / "differential", tmp_path_factory.mktemp("differential"))


@pytest.fixture(name="start_members")
def members_to_compare(new_cluster):
    """Starts Kvorum and etcd, and returns the member of each that gets the requests."""
    def start(as_follower=False, kvorum_flags=()):
        members = []
        for kind, flags in (("kvorum", [*FLAGS, *kvorum_flags]), ("etcd", FLAGS)):
            if as_follower:
                three = new_cluster([kind] * 3, flags=flags, cluster_class=SecureCluster).start()
                members.append(three.followers()[0])
            else:
                members.append(new_cluster([kind], flags).start().members[0])
        return members

    return start


def compare(program, members, *arguments):
    command = [str(program), *arguments]
    for member in members:
        command.append(f"-{member.kind}={member.endpoint}")
        if member.client_scheme == "https":
            command.append(f"-{member.kind}-tls={Path(member.directory).parent}")
    print(*command, flush=True)
    done = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
    print(done.stdout, done.stderr, flush=True)
    return done


def check_seeds(program, members, seeds, *arguments):
    """The seeds continue on the same data, and Kvorum restarts between them."""
    kvorum, outputs = members[0], ""
    for seed in seeds:
        if outputs:
            kvorum.terminate()
            kvorum.start()
            cluster.wait_until(kvorum.serves, "Kvorum has restarted")
        done = compare(program, members, "-seed", str(seed), *arguments)
        assert done.returncode == 0, f"seeds {seeds}: {done.stdout[:3000]}"
        outputs += done.stdout
    for flag in {"-seed", *arguments} & EXPECTED_COUNTS.keys():
        for count in EXPECTED_COUNTS[flag]:
            assert re.search(rf"^ *[1-9]\d* {count}$", outputs, re.MULTILINE), count


@pytest.mark.provides("differential")  # fills Go's build cache
def test_every_tolerated_difference_has_a_row(program):
    page = (HERE.parents[1] / "docs/reference/etcd-differences.md").read_text(encoding="utf-8")
    first_cells = set(re.findall(r"^\| (.+?) \|", page, re.MULTILINE))
    rows = subprocess.check_output([program, "-rows"], text=True).splitlines()
    assert rows
    assert [row for row in rows if row not in first_cells] == []


@needs_program
@pytest.mark.parametrize(("as_follower", "arguments"), [
    pytest.param(False, ("-profile=medium", "-steps=800"), id="keys"),
    pytest.param(False, (*USERS_AND_GATEWAY, "-steps=2500"), id="users_and_gateway"),
    pytest.param(True, (*USERS_AND_GATEWAY, "-steps=800"), id="follower_over_tls"),
])
def test_fixed_seeds(program, start_members, as_follower, arguments):
    check_seeds(program, start_members(as_follower), (1, 2), *arguments)


@needs_program
@pytest.mark.part("judges-etcd")
@pytest.mark.parametrize(("as_follower", "arguments"), [
    pytest.param(False, ("-gateway", "-steps=6000"), id="new_seeds_dense"),
    *(pytest.param(False, (f"-profile={profile}", f"-steps={steps}"), id=f"new_seeds_{profile}")
      for profile, steps in (("medium", 1500), ("wide", 700), ("large", 300), ("long", 150))),
    pytest.param(False, (*USERS_AND_GATEWAY, "-steps=10000"), id="new_seeds_users_and_gateway"),
    pytest.param(True, (*USERS_AND_GATEWAY, "-steps=4000"), id="new_seeds_follower_over_tls"),
])
def test_new_seeds(program, start_members, as_follower, arguments):
    seed = int(os.environ.get("KVORUM_DIFFERENTIAL_SEED") or random.SystemRandom().randrange(1 << 32))
    print(f"to repeat this run: KVORUM_DIFFERENTIAL_SEED={seed}")
    check_seeds(program, start_members(as_follower), (seed, seed + 1), *arguments)


@needs_program
def test_a_member_with_other_behaviour_is_detected(program, start_members):
    done = compare(program, start_members(kvorum_flags=["--max-txn-ops=100"]))
    assert done.returncode == 1
    assert "Txn: Kvorum: rpc error: code = InvalidArgument desc = etcdserver: too many operations" in done.stdout


@needs_program
def test_a_member_with_other_watch_responses_is_detected(program, start_members):
    done = compare(program, start_members(kvorum_flags=["--max-request-bytes=4000000"]), "-steps=0")
    assert (done.returncode, "watch: a fragment of " in done.stdout) == (1, True)


@needs_program
def test_a_member_with_other_data_is_detected(program, start_members):
    members = start_members()
    for member in members:
        call(member, "auth/role/add", {"name": f"role of {member.kind}"})
    done = compare(program, members, "-users")
    assert (done.returncode, "RoleList: " in done.stdout) == (1, True)
    for member in members:
        member.client().put("key", f"value of {member.kind}")
    done = compare(program, members)
    assert (done.returncode, "Range: " in done.stdout, "value of kvorum" in done.stdout) == (1, True, True)
