"""The Debian package replaces the last release only if the services would start again."""

import shutil

import kvorum_release
import machine
import pytest
from installation import PRELUDE, bare_system, packages

pytestmark = [pytest.mark.part("containers-packages"), pytest.mark.no_tsan, pytest.mark.needs("bare_system"),
              pytest.mark.time_limit(1800)]  # the first run builds the release

# The last release's package has the same service and scripts.
FUNCTIONS = """
dpkg-deb --raw-extract kvorum_*.deb old
rm old/DEBIAN/md5sums
cp /released/kvorum old/usr/bin/kvorum
cp /released/kvorum old/DEBIAN/server
dpkg-deb -Znone --build old old.deb
process() { systemctl show "$service" --property MainPID --value; }
runs() { cmp "$1" /usr/bin/kvorum && cmp "$1" "/proc/$(process)/exe" && kvorumctl get greeting | grep hello; }
is_refused() {
  local before
  before=$(process)
  if apt install /files/newer/kvorum_*.deb > said; then cat said; exit 1; fi
  cat said
  grep -F -- "$1" said
  [ "$(process)" = "$before" ]
  [ "$(dpkg-query --show --showformat '${Status}' kvorum)" = "install ok installed" ]
  cmp /released/kvorum /usr/bin/kvorum
  while [ -e /run/systemd/system/kvorum.service.d/failed-upgrade.conf ] ||
    [ "$(systemctl show kvorum --property RefuseManualStop --value)" = yes ]; do sleep 0.1; done
}
is_upgraded() {
  apt install /files/newer/kvorum_*.deb | tee said
  dpkg-deb --extract /files/newer/kvorum_*.deb new
  runs new/usr/bin/kvorum
  [ ! -e /var/lib/dpkg/info/kvorum.server ]
}
"""


@pytest.fixture
def run_script(tmp_path):
    if reason := machine.refusal():
        machine.skip(f"services need a system of their own: {reason}")
    shutil.copy(kvorum_release.program(), tmp_path)
    return lambda script: machine.run_script(bare_system(), PRELUDE + FUNCTIONS + script, packages(), flags=[f"--bind-ro={tmp_path}:/released"],
                                             timeout_seconds=400)


def test_the_last_release_stays_until_the_member_would_start(run_script):
    run_script("""
service=kvorum
apt install ./old.deb
kvorumctl put greeting hello
printf 'snapshot-cuont: 5\\nclient-cert-auth: true\\n' >> /etc/kvorum/kvorum.yaml
is_refused 'unknown key "client-cert-auth"'
runs /released/kvorum

install -m 600 <(echo secret) /etc/kvorum/root.password
sed -i 's|^client-cert-auth.*|root-password-file: /etc/kvorum/root.password|' /etc/kvorum/kvorum.yaml
is_refused 'Permission denied'
sed -i /^root-password-file/d /etc/kvorum/kvorum.yaml
is_upgraded
grep 'warning: unknown key "snapshot-cuont"' said
apt install --allow-downgrades ./old.deb
runs /released/kvorum

echo 'client-cert-auth: true' >> /etc/kvorum/kvorum.yaml
systemctl disable --now kvorum
apt install /files/newer/kvorum_*.deb
""")


def test_an_adopted_service_is_checked_with_its_own_variables_and_groups(run_script):
    run_script("""
service=etcd
apt install etcd-server etcd-client
etcdctl put greeting hello
apt install ./old.deb
groupadd secrets
install -d -m 770 -g secrets /var/log/etcd
echo ETCD_LOG_OUTPUTS=/var/log/etcd/log >> /etc/default/etcd
chmod 600 /etc/default/etcd
mkdir /etc/systemd/system/etcd.service.d
printf '[Service]\\nSupplementaryGroups=secrets\\n' > /etc/systemd/system/etcd.service.d/groups.conf
kvorum adopt --yes
echo ETCD_CLIENT_CERT_AUTH=true >> /etc/default/etcd
is_refused 'error: --client-cert-auth'
runs /released/kvorum
sed -i /^ETCD_CLIENT_CERT_AUTH/d /etc/default/etcd
is_upgraded
apt install --allow-downgrades ./old.deb
runs /released/kvorum
""")
