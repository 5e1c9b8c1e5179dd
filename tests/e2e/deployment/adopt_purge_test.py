"""Other programs do not delete the data that Kvorum has taken over from etcd."""

import subprocess
from pathlib import Path

import pytest
from installation import run_script

import cluster

ETCD_WITH_A_KEY = """
apt install etcd-server etcd-client
etcdctl put greeting hello
apt install ./kvorum_*.deb
"""


def with_systemd(test):
    return pytest.mark.part("containers-packages")(pytest.mark.no_tsan(pytest.mark.needs("bare_system")(test)))


@with_systemd
def test_a_purge_of_etcd_spares_the_adopted_data():
    run_script(ETCD_WITH_A_KEY + """
mkdir /etc/systemd/system/etcd.service.d
printf '[Service]\\nProtectSystem=strict\\nStateDirectory=etcd\\n' > /etc/systemd/system/etcd.service.d/sandbox.conf
kvorum adopt --yes | grep "The data is in /var/lib/kvorum-etcd"
kvorum adopt --back
[ ! -L /var/lib/etcd/default ]
[ -z "$(ls -d /var/lib/kvorum-* /etc/systemd/system/etcd.service.d/zz-* 2> /dev/null)" ]
kvorum adopt --yes
etcdctl put greeting adopted
apt purge etcd-server
[ ! -e /var/lib/etcd ]
kvorumutl get /var/lib/kvorum-etcd greeting | grep adopted
apt install etcd-server
if systemctl start etcd; then exit 1; fi  # the member would be empty
ln -s ../kvorum-etcd /var/lib/etcd/default
chown -R etcd:etcd /var/lib/kvorum-etcd
systemctl start etcd
etcdctl get greeting | grep adopted
""")


@with_systemd
def test_apt_keeps_etcd_while_the_adopted_data_is_on_a_volume():
    run_script("""
mkdir /var/lib/etcd
mount -t tmpfs volume /var/lib/etcd
apt install etcd-server etcd-client
chown etcd /var/lib/etcd
systemctl restart etcd
etcdctl put greeting hello
apt install ./kvorum_*.deb
kvorum adopt --yes | grep "keeps apt from removing etcd-server"
if apt purge etcd-server > said; then exit 1; fi
grep "the service etcd needs the package" said
apt purge etcd-client
kvorumctl get greeting | grep hello
kvorum adopt --back
apt purge etcd-server
""")


@with_systemd
def test_an_earlier_adoption_gets_the_protection():
    run_script(ETCD_WITH_A_KEY + """
mv /var/lib/dpkg/info/etcd-server.postrm .
kvorum adopt --yes
[ ! -L /var/lib/etcd/default ]
mv etcd-server.postrm /var/lib/dpkg/info
sed -i /VERSION_LIMIT/d /etc/systemd/system/etcd.service.d/zz-kvorum.conf
kvorum adopt | grep "renames the data directory"
kvorum adopt --yes
[ -L /var/lib/etcd/default ]
if grep VERSION_LIMIT /etc/systemd/system/etcd.service.d/*; then exit 1; fi
etcdctl get greeting | grep hello
""")


def test_a_volume_of_gardener_is_not_taken_over(new_cluster):
    members = new_cluster(["etcd"])
    member = members.start().members[0]
    member.client().put("key", "value")
    member.terminate()
    marker = Path(member.directory).with_name("safe_guard")
    marker.write_text("shoot--demo", encoding="ascii")
    before = sorted(Path(member.directory).rglob("*"))
    member.kind, member.program = "kvorum", cluster.KVORUM
    member.start()
    assert member.wait() == 1 and "etcd-backup-restore manages this volume" in member.log()
    assert sorted(Path(member.directory).rglob("*")) == before
    checked = subprocess.run([cluster.KVORUM, "--check-config", f"--data-dir={marker.parent}/new/"], capture_output=True, text=True, check=False)
    assert checked.returncode == 1 and str(marker) in checked.stdout + checked.stderr

    marker.unlink()
    assert members.start().any_client().get("key") == "value"
    member.terminate()
    marker.touch()
    assert members.start().any_client().get("key") == "value", "a converted member restarts"
