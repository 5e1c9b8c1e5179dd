"""A log means the same to etcd and to Kvorum: both apply the same entries, of every kind and with arbitrary
content, and reach the same keys, leases, alarms, users and roles."""

import os
import shutil
import subprocess
import tempfile
from typing import Any

import pytest

import cluster

pytestmark = [pytest.mark.etcd("3.7"), pytest.mark.ctest_prefix("etcd_3.7_entries")]

PROGRAMS = os.path.dirname(cluster.KVORUM)
ENTRIES = 1500
ALL = {"key": "AA==", "range_end": "AA=="}


def state_of(member: cluster.Member) -> dict[str, Any]:
    """All state that clients can read."""
    client = member.client()

    def ask(path: str, body: dict[str, Any] | None = None) -> Any:
        answer = client.call(path, body or {})
        answer.pop("header", None)
        return answer

    users = ask("auth/user/list").get("users", [])
    roles = ask("auth/role/list").get("roles", [])
    leases = sorted(int(lease["ID"]) for lease in ask("lease/leases").get("leases", []))
    state = {
        "keys": ask("kv/range", ALL),
        "hash": ask("maintenance/hashkv"),
        "leases": {lease: sorted(ask("lease/timetolive", {"ID": str(lease), "keys": True}).get("keys", []))
                   for lease in leases},
        "alarms": sorted(map(str, ask("maintenance/alarm").get("alarms", []))),
        "auth": ask("auth/status"),
        "users": {name: ask("auth/user/get", {"name": name}) for name in users},
        "roles": {name: ask("auth/role/get", {"role": name}) for name in roles},
    }
    client.close()
    return state


def serve(member: cluster.Member) -> None:
    member.start()
    cluster.wait_until(member.serves, f"{member.name} serves")


def apply_both(seed: int) -> None:
    with tempfile.TemporaryDirectory() as folder:
        etcd = cluster.Member("etcd", "m1", os.path.join(folder, "etcd"))
        serve(etcd)
        etcd.terminate()
        subprocess.run([os.path.join(PROGRAMS, "odd_log"), os.path.join(etcd.directory, "member", "wal"), str(seed),
                        str(ENTRIES)], check=True)
        ours = cluster.Member("kvorum", "m1", os.path.join(folder, "kvorum"))
        shutil.copytree(etcd.directory, ours.directory)
        try:
            serve(etcd)
            expected = state_of(etcd)
            etcd.terminate()
            serve(ours)
            ours.terminate()
            # etcd also serves Kvorum's result, so that both states are read in the same way.
            subprocess.run([os.path.join(PROGRAMS, "kvorumutl"), "migrate", "--data-dir", ours.directory, "--to",
                            "etcd-3.7"], check=True, capture_output=True)
            back = cluster.Member("etcd", "m1", ours.directory)
            serve(back)
            try:
                found = state_of(back)
            finally:
                back.terminate()
        finally:
            for member in (etcd, ours):
                if member.process is not None and member.alive():
                    member.kill()
        for part, value in expected.items():
            assert found[part] == value, f"seed {seed}: {part}\netcd:   {value}\nkvorum: {found[part]}"
        assert int(expected["hash"]["hash_revision"]) > 20, "the log did little"


def test_every_kind_of_entry_is_applied_alike():
    for seed in (1, 2):
        apply_both(seed)
