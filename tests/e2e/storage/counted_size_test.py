"""The quota counts records: never more than etcd has in use, and with a separate limit on the file."""

import base64
import math
import random
from collections.abc import Sequence
from pathlib import Path

import pytest
from calls import call
from tool import alone

import cluster
from cluster import text64, wait_until

FAST = "--unsafe-no-fsync"
QUOTA = 16 << 20
MAX_REQUEST_BYTES = 1_100_000
MAX_TXN_OPERATIONS = 128


def put_all(member: cluster.Member, pairs: Sequence[tuple[str, bytes]]) -> None:
    per_request = min(MAX_TXN_OPERATIONS, MAX_REQUEST_BYTES // max(len(key) + len(value) for key, value in pairs))
    for at in range(0, len(pairs), per_request):
        call(member, "kv/txn", {"success": [{"request_put": {"key": text64(key), "value": base64.b64encode(value).decode()}}
                                            for key, value in pairs[at:at + per_request]]})


def compact(member: cluster.Member) -> None:
    """Also commits the database."""
    call(member, "kv/compaction", {"revision": member.client().put("tick", ""), "physical": True})


def in_use(member: cluster.Member) -> int:
    return int(member.status()["dbSizeInUse"])


def file_bytes(member: cluster.Member) -> int:
    return (Path(member.directory) / "member/backend/data.mdb").stat().st_size


def random_values(chance: random.Random, typical_bytes: int) -> list[tuple[str, bytes]]:
    """About 2 MB of new and rewritten keys, of one size or of mixed sizes."""
    spread, repeats = chance.choice((1, 1, 2, 30)), chance.choice((1, 1, 4, 100))
    count = max(2, min(600, 2_000_000 // typical_bytes))
    sizes = [max(10, chance.randint(typical_bytes // spread, typical_bytes)) for _ in range(count)]
    return [(f"{typical_bytes}/{key}", (chance.randbytes(size // repeats + 1) * repeats)[:size])
            for key, size in zip(chance.sample(range(2 * count), count), sizes, strict=True)]


@pytest.mark.etcd("3.7")
@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.part("features")) for seed in range(2, 6))],
                         ids=lambda seed: f"never_more_than_etcd_with_seed_{seed}")
def test_random_workloads(seed: int) -> None:
    chance = random.Random(seed)
    sizes = [10, 900, 2_100, 4_100, 1_000_000, *(round(math.exp(chance.uniform(math.log(10), math.log(1e6)))) for _ in range(4))]
    with alone("kvorum", FAST, f"--compression={'true' if seed % 4 else 'false'}") as ours, alone("etcd", FAST) as theirs:
        both = kvorum, etcd = ours.members[0], theirs.members[0]
        for size in sizes:
            for _ in range(3):
                pairs, defragments, compacts = random_values(chance, size), chance.random() < 0.4, chance.random() < 0.6
                for member in both:
                    put_all(member, pairs)
                    if compacts:
                        compact(member)
                    if defragments:
                        call(member, "maintenance/defragment")
                call(etcd, "maintenance/hash")  # commits the database
                wait_until(lambda: in_use(kvorum) <= in_use(etcd), f"the size is within etcd's, with values of {size} bytes")
            # Otherwise the earlier sizes could hide an excess.
            for member in both:
                call(member, "kv/deleterange", {"key": text64(f"{size}/"), "range_end": text64(f"{size}0")})
                compact(member)
                compact(member)
            wait_until(lambda: in_use(kvorum) < 10_000, "nothing is left in use")


def test_a_member_defragments_before_sparse_pages_fill_the_disk() -> None:
    """Only every third record stays, and then has a page of its own. etcd would merge such pages."""
    chance = random.Random(1)
    with alone("kvorum", FAST, f"--quota-backend-bytes={QUOTA}") as tool:
        (member,) = tool.members
        for batch in range(24):
            put_all(member, [(f"rewritten/{key}" if key % 3 else f"kept/{batch}/{key}", chance.randbytes(1100)) for key in range(1260)])
            compact(member)
            wait_until(lambda: file_bytes(member) < 1.7 * QUOTA, "the file has room")
        assert in_use(member) > 0.7 * QUOTA
        assert "approaching its limit" in cluster.tail(member.log_path, 10_000)
        assert not tool.run("alarm", "list")


def test_the_leader_compacts_the_deletions_that_its_last_compaction_has_kept() -> None:
    """The deletion of a key takes almost as much space as the key with an empty value."""
    quota, chance = 2 << 20, random.Random(1)
    with alone("kvorum", FAST, "--auto-maintenance", "--compression=false", f"--quota-backend-bytes={quota}") as tool:
        (member,) = tool.members

        def fill(prefix: str, share: float) -> None:
            put_all(member, [(prefix + chance.randbytes(200).hex(), b"") for _ in range(int(share * quota) // 450)])

        fill("gone/", 0.85)
        tool.run("del", "--prefix", "gone/")
        wait_until(lambda: in_use(member) < quota and "compacted" in tool.run("get", "k", "--rev=2", status=None), "the values are compacted")
        fill("live/", 0.5)
        wait_until(lambda: in_use(member) < 0.7 * quota, "the deletions are compacted")


def test_the_file_has_a_limit_of_its_own() -> None:
    chance = random.Random(1)
    with alone("kvorum", FAST, f"--quota-backend-bytes={QUOTA}") as tool:
        (member,) = tool.members
        # These records have overflow pages and large summaries, which no defragmentation reclaims.
        with pytest.raises(cluster.Refused, match="space exceeded"):
            for batch in range(100):
                put_all(member, [(f"{batch}/{key}/".ljust(450, "k"), chance.randbytes(1600)) for key in range(100)])
                compact(member)
        assert in_use(member) < QUOTA and 2 * QUOTA < file_bytes(member) < 2.1 * QUOTA
