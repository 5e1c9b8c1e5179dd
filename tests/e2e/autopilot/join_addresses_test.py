"""How machines started with --join detect their own addresses. Each machine has its own network namespace."""

import subprocess
from pathlib import Path

import dnsmasq
import pytest
from containers import Network, isolated, run
from fleet import Fleet, logs

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("containers-packages"), pytest.mark.no_tsan]


def boot(network, folder, join):
    with open(folder / f"{network.name}.log", "ab") as log:
        subprocess.Popen([*network.enter, cluster.KVORUM, "--data-dir", folder / network.name, "--join", join, "--join-trust-network",
                          "--listen-client-urls=http://0.0.0.0:2379", "--promote-after=500ms"], stdout=log, stderr=log)


def ctl(network, *words):
    return run(Path(cluster.KVORUM).with_name("kvorumctl"), "--endpoints", f"{network.address}:2379", *words, check=False) or ""


def has_members(network, hosts):
    wait_until(lambda: all(f"http://{host}:2380" in ctl(network, "member", "list") for host in hosts), f"the members are at {hosts}")


def test_a_second_network_comes_up_late():
    def test(folder):
        networks = [Network() for _ in range(4)]
        for network in networks:
            boot(network, folder, "fd00::1,fd00::2,fd00::3")
        for number, network in enumerate(networks, 1):
            wait_until(lambda network=network: "waiting for" in (folder / f"{network.name}.log").read_text(), "it waits")
            run(*network.enter, "ip", "address", "add", f"fd00::{number}/64", "dev", "eth0", "nodad")
        has_members(networks[3], [f"[fd00::{number}]" for number in range(1, 5)])

    isolated(test)


def test_debian_gives_the_own_name_to_the_loopback():
    def test(folder):
        networks = [Network() for _ in range(3)]
        for network in networks:
            hosts = Path("/etc/netns", network.name, "hosts")
            hosts.parent.mkdir(parents=True)
            hosts.write_text("".join(f"{'127.0.1.1' if one is network else one.address} {one.name}\n" for one in networks), encoding="ascii")
            hosts.with_name("resolv.conf").write_text("nameserver 127.0.0.1\n", encoding="ascii")
            boot(network, folder, ",".join(one.name for one in networks))
        wait_until(lambda: "cluster" in ctl(networks[0], "init"), "it is founded")
        has_members(networks[0], [network.address for network in networks])

    isolated(test)


def test_a_name_with_both_kinds_of_addresses_gives_each_machine_once():
    def test(_):
        with Fleet(1) as fleet, dnsmasq.Dns(["host-record=kv.test,127.0.0.1,::1"]) as dns:
            (member,) = fleet.members
            member.start(found_by=["--join", "kv.test", "--dns-server", dns.address])
            logs(member, "kvorumctl init")
            assert fleet.tool().run("init") == "The cluster is running\n"
            other = fleet.new_member("kvorum", flags=[f"--{flag}-peer-urls=http://[::1]:{member.listen_port}" for flag in ("listen", "initial-advertise")])
            other.start(found_by=["--join", "kv.test", "--dns-server", dns.address])
            fleet.settles(m2="standby")

    isolated(test)
