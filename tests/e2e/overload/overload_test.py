"""No storm of requests exhausts a member or starves another client. bench/overload.py measures the same storms."""


import pytest
from resource_limits import Limits
from storms import STORMS, Outcome, Settings, run_storms

import cluster

pytestmark = [pytest.mark.part("overload"), pytest.mark.alone, pytest.mark.no_tsan]

SCALE = 10


def violations(outcome: Outcome, limits: Limits) -> list[str]:
    client, storm = outcome.client, outcome.storm
    checks = (
        (not outcome.deaths, f"members have exited: {', '.join(outcome.deaths)}"),
        (outcome.peak_memory_bytes <= limits.memory_bytes, f"a member has used {outcome.peak_memory_bytes >> 20} MiB"),
        (outcome.elections is not None, "no member reports its Raft term"),
        (not outcome.elections, f"the Raft term has advanced by {outcome.elections}"),
        (not client.lost_leases, f"the well-behaved client has lost {client.lost_leases} of its leases"),
        (not client.failed_probes, f"{client.failed_probes} liveness probes have failed: {client.failures}"),
        (not client.failed_requests, f"{client.failed_requests} requests of the well-behaved client have failed: {client.failures}"),
        (storm.has_progressed, f"the storm has made no progress: {storm}"),
        (not outcome.recovery_error, f"the cluster has not recovered: {outcome.recovery_error}"),
    )
    return [message for holds, message in checks if not holds]


def check_all_storms(settings: Settings) -> None:
    """One test runs all storms, because starting and filling a cluster takes longer than a short storm."""
    found = []
    for storm, size, outcome in run_storms("kvorum", cluster.KVORUM, settings, [(storm, storm.usual_size * SCALE) for storm in STORMS]):
        print(f"{storm.name}, size {size}: {outcome}", flush=True)
        found += [f"{storm.name}: {message}" for message in violations(outcome, settings.limits)]
    assert not found, "\n" + "\n".join(found)


@pytest.mark.time_limit(900)
def test_short_storms_harm_nobody() -> None:
    """The members have the memory budget of a 512 MiB container. The time limits leave room for a slow machine."""
    check_all_storms(Settings(Limits(uses_control_groups=False), data_megabytes=20, storm_seconds=2, extension_seconds=cluster.PATIENCE,
                              recovery_seconds=cluster.PATIENCE, request_seconds=30, lease_seconds=20,
                              flags=("--election-timeout=5000", "--bcrypt-cost=4")))


@pytest.mark.time_limit(1800)
def test_members_survive_storms_in_512_mib() -> None:
    """The kernel enforces the limits. The members have the default election timeout, and the leases have a TTL of 5 s."""
    check_all_storms(Settings(extension_seconds=cluster.PATIENCE, recovery_seconds=cluster.PATIENCE))
