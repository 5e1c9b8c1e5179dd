"""`kvorumutl setup` on machines with the Debian package, systemd, sshd and a network of their own. The administrator is not root."""

import concurrent.futures
import re
import shutil
import tempfile
from pathlib import Path

import daemons
import documented_commands
import documented_output
import machine
import pytest
from installation import PRELUDE, ROOT, bare_system, packages

TIMEOUT_SECONDS = 540
pytestmark = [pytest.mark.part("containers-packages"), pytest.mark.no_tsan, pytest.mark.needs("bare_system"), pytest.mark.busy,
              pytest.mark.time_limit(TIMEOUT_SECONDS + 60)]

ADMINISTRATOR = 2
EVERY_MACHINE = """
echo "127.0.1.1 $HOSTNAME" >> /etc/hosts
for n in 11 12 13; do echo "10.0.0.$n m$n.example.test" >> /etc/hosts; done
useradd --create-home --shell /bin/bash admin
"""
MEMBER = """
for n in $(seq 11 $number); do useradd --system "other$n"; done  # so that the package chooses another UID on each machine
apt install ./kvorum_*.deb > /dev/null
echo 'admin ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/admin
until [ -e /shared/key.pub ] || [ -e /shared/done ]; do sleep 0.2; done
install -D -m 644 /shared/key.pub ~admin/.ssh/authorized_keys
systemctl start systemd-user-sessions ssh
touch "/shared/ready$number"
until [ -e /shared/done ]; do sleep 0.2; done
journalctl --unit kvorum --unit ssh --output cat | grep -v -e '"level":"info"' -e pam_ -e "user admin" -e publickey -e "Received disconnect" | tail
"""
WORKSTATION = """
dpkg-deb --extract kvorum_*.deb /opt/kvorum
ln -s /opt/kvorum/usr/bin/* /shared/prometheus /usr/local/bin
runuser -u admin -- sh -ec 'mkdir ~/.ssh; ssh-keygen -q -t ed25519 -N "" -f ~/.ssh/id_ed25519
                            printf "StrictHostKeyChecking accept-new\\nLogLevel ERROR\\n" > ~/.ssh/config'
cp ~admin/.ssh/id_ed25519.pub /shared/key
mv /shared/key /shared/key.pub
for n in $numbers; do until [ -e "/shared/ready$n" ]; do sleep 0.2; done; done
cd ~admin
runuser -u admin -- bash /shared/commands || { tail -n 15 .commands .answer; exit 1; }
"""
FUNCTIONS = """
set -euo pipefail
exec 9> .commands; BASH_XTRACEFD=9; set -x
trap 'kill $(jobs -p) 2> /dev/null || true' EXIT
eventually() { local end=$((SECONDS + 90)); until "$@" > .answer 2>&1; do ((SECONDS < end)) || return 1; sleep 0.3; done; cat .answer; }
fails() { if "$@" > .answer 2>&1; then return 1; fi; }
fails_with() { fails "${@:2}"; grep -F -- "$1" .answer; }
is_clean() { kvorumctl doctor | tee .doctor && grep -x 'No problems found.' .doctor && grep 'allows a point-in-time restore' .doctor; }
make_writes() { for n in 1 2 3 4 5 6; do kvorumctl put written "$n" > /dev/null; done; }
"""


def on_machines(commands, numbers=(11, 12, 13)):
    """Runs the administrator's commands, and returns their output. The members share /srv."""
    if reason := machine.refusal():
        machine.skip(f"services need a system of their own: {reason}")
    daemons.add_to_path()
    system, files = bare_system(), packages()
    with tempfile.TemporaryDirectory() as folder, machine.switched_network([ADMINISTRATOR, *numbers]) as networks, \
            concurrent.futures.ThreadPoolExecutor(len(networks)) as pool:
        shared = Path(folder, "shared")
        shared.mkdir()
        Path(folder, "srv").mkdir()
        shutil.copy(shutil.which("prometheus"), shared)
        (shared / "commands").write_text(FUNCTIONS + commands, encoding="utf-8")

        def boot(number, script, network, *flags):
            return machine.run_script(system, f"{PRELUDE}{EVERY_MACHINE}number={number}\n{script}", files, network,
                                      flags=[f"--bind={shared}:/shared", *flags], timeout_seconds=TIMEOUT_SECONDS)

        members = [pool.submit(boot, number, MEMBER, network, f"--bind={folder}/srv:/srv")
                   for number, network in zip(numbers, networks[1:], strict=True)]
        try:
            return boot(ADMINISTRATOR, f"numbers='{' '.join(map(str, numbers))}'\n{WORKSTATION}", networks[0])
        finally:
            (shared / "done").touch()
            for member in members:
                print(member.exception() or member.result())


def sections(page, *headings):
    """The text under each of these headings, up to the next heading."""
    text = Path(ROOT, "docs/guide", page).read_text(encoding="utf-8")
    found = [re.search(rf"^#+ {re.escape(heading)}\n.*?(?=^#+ [A-Z]|\Z)", text, re.DOTALL | re.MULTILINE) for heading in headings]
    assert all(found), (page, headings)
    return "".join(section[0] for section in found).replace("<!-- run on machines -->", "<!-- run -->")


def as_read(text):
    """Without the scenario that the page prepares for a test without machines."""
    return re.sub(r"<!-- prepare\n.*?^-->", "", text, flags=re.DOTALL | re.MULTILINE)


def check(commands):
    """Commands of the test, in the form of a page."""
    return f"<!-- prepare\n{commands}-->\n"


def follow(text, numbers):
    output = on_machines(documented_commands.commands(text), numbers)
    # ssh forwards stdout and stderr independently, so a log line can follow a value that has no newline.
    missing = documented_output.first_missing(documented_output.lines_of(text), output.replace('{"level":', '\n{"level":'))
    assert not missing, f"not printed: {missing}\n{output}"
    return output


RESULT = """
make_writes
eventually is_clean
fails curl -sf http://10.0.0.11:2379/health
fails curl -sf --cacert site/ca.pem https://10.0.0.11:2379/health
[ "$(curl -so /dev/null -w '%{http_code}' http://10.0.0.11:2380/version)" = 401 ]
fails curl -sfk --cert site/root.pem --key site/root.key https://10.0.0.11:2380/version
kvorumctl auth status | grep -x 'Authentication Status: true'
ETCDCTL_PASSWORD=$(< site/root.password) kvorumctl --user root user list
ETCDCTL_PASSWORD=wrong fails_with 'authentication failed' kvorumctl --user root user list
fails_with 'permission denied' kvorumctl --cert site/machines/10.0.0.11.pem --key site/machines/10.0.0.11.key get written

is_archived() { [ "$(ssh "$1" sudo kvorumutl get /srv/archive leader)" = "$1" ]; }
for m in 10.0.0.11 10.0.0.12 10.0.0.13; do
  eventually kvorumctl move-leader "$m"
  kvorumctl put leader "$m"
  eventually is_archived "$m"
  ssh "$m" sudo kvorumctl status | grep 'tolerates 1 failure'
  ssh "$m" sudo find /etc/kvorum /root/.config/kvorum -type f -perm /o=rwx ! -name '*.before-setup' > public
  [ ! -s public ]
  fails ssh "$m" sudo grep -rqF -e "$(sed -n 3p site/ca.key)" -e "$(sed -n 3p site/root.key)" /etc/kvorum
done
ssh 10.0.0.11 sudo kvorumutl verify /srv/archive
fails_with 'sudo kvorumctl' ssh 10.0.0.11 kvorumctl status

has_answer() { curl -sf "http://127.0.0.1:9090/api/v1/$1" "${@:3}" | grep -F -- "$2" > /dev/null; }
eventually has_answer query '"3"]' --data-urlencode 'query=sum(etcd_server_has_leader{job=~".*etcd.*"})'
has_answer rules '"type":"alerting"'
"""
# Each kvorumctl opens new connections, and so meets the certificates of every moment. The watch keeps one connection.
START_LOAD = """
write() { for ((n = 0; ; n++)); do [ ! -e stop ] || break; kvorumctl "${@:2}" put "shop/$1" "$n" || echo failed; done; }
kvorumctl watch shop/root > watched 2>&1 &
write root > by-root 2>&1 & writers=$!
write web --cert site/clients/web.pem --key site/clients/web.key > by-web 2>&1 & writers="$writers $!"
eventually grep -q PUT watched
eventually test -s by-web
cp -r site before
processes() { for m in 10.0.0.11 10.0.0.12 10.0.0.13; do ssh "$m" sudo systemctl show --property MainPID kvorum; done; }
processes > processes
"""
END_LOAD = """
for file in root.pem clients/web.pem machines/10.0.0.1{1,2,3}.pem; do fails_with differ cmp "before/$file" "site/$file"; done
for m in 10.0.0.11 10.0.0.12 10.0.0.13; do
  openssl s_client -connect "$m:2379" -cert site/root.pem -key site/root.key < /dev/null 2> /dev/null > presented
  openssl x509 -in presented | cmp - "site/machines/$m.pem"
done
touch stop; wait $writers
[ "$(sort -u by-root by-web)" = OK ]
[ "$(wc -l < by-root)" -gt 10 ]
eventually grep -qx "$(($(wc -l < by-root) - 1))" watched
processes | cmp - processes
"""


def test_the_guide_gives_a_secure_monitored_cluster_with_a_backup():
    guide = as_read(sections("cluster.md", "Make a cluster"))
    commands = [line for _, _, block in documented_commands.blocks(guide) for line in block.splitlines()]
    assert guide.count("```\n") == 2 * len(documented_commands.blocks(guide)) + guide.count("```output"), "a block is not run"
    assert len(commands) <= 10
    output = follow(guide + check(RESULT) + as_read(sections("security.md", "Add an application")) + check(START_LOAD)
                    + sections("security.md", "Renew certificates") + check(END_LOAD)
                    + sections("security.md", "Rotate a CA", "Revoke a certificate")
                    + sections("cluster.md", "Reboot a machine", "Change a setting", "Replace a dead member", "Retire a machine")
                    + check("eventually kvorumctl status 10.0.0.14\nmake_writes\neventually is_clean\n"), (11, 12, 13, 14))
    assert re.findall(r"^  (.*)", output.partition("10.0.0.11: started")[0], re.MULTILINE) == commands[1:]


def recover_from_quorum_loss():
    """Runs the page's commands on their machines. The survivor is 10.0.0.11."""
    page = Path(ROOT, "docs/guide/disaster-recovery.md").read_text(encoding="utf-8")
    copy, move, force = re.findall(r"^```\n((?:sudo|printf) .*?)\n```", page, re.DOTALL | re.MULTILINE)[:3]
    return check(f"""
for m in 10.0.0.11 10.0.0.12 10.0.0.13; do ssh "$m" sudo systemctl stop kvorum; done
ssh 10.0.0.11 bash -e <<'END'
{copy}
{force}
END
ssh 10.0.0.11 'sudo sed -i /force-new-cluster/d /etc/kvorum/kvorum.yaml && sudo systemctl restart kvorum'
for m in 10.0.0.12 10.0.0.13; do ssh "$m" '{move} && sudo systemctl start --no-block kvorum'; done
""") + as_read(sections("disaster-recovery.md", "4. Check the result"))


def test_the_other_pages_work_in_the_same_shell():
    def archived(revision):
        return check(f"eventually ssh 10.0.0.11 sudo kvorumutl get /srv/archive shop/7 --to-revision {revision}\n")

    follow(as_read(sections("cluster.md", "Make a cluster") + sections("incidents.md", "Find a change", "Undo a mistake")
                   + sections("backup.md", "Take snapshots"))
           + archived(5) + as_read(sections("backup.md", "Keep an archive")) + check("kvorumctl put shop/7 garbage\n") + archived(6)
           + as_read(sections("backup.md", "Point-in-time restore", "Restore at startup", "Rehearse a restore"))
           + check("kvorumctl put shop/7 garbage\n") + as_read(sections("backup.md", "Recover individual keys"))
           + check("eventually kvorumctl status 10.0.0.11\nmake_writes\neventually is_clean\n"
                   "for key in pods/default/web pods/default/db minions/node1; do kvorumctl put /registry/$key v; done\n")
           + as_read(sections("space.md", "Set a quota") + sections("upgrade.md", "Rolling upgrade")
                     + sections("monitoring.md", "Health", "Server log") + sections("clients.md", "TLS and passwords"))
           + recover_from_quorum_loss() + check("kvorumctl get shop/7 | grep apple\n"), (11, 12, 13))


def test_names_and_ipv6_and_machines_that_are_not_new():
    on_machines("""
deliver() { ssh "$1" sudo sh < "my site/machines/$1.sh"; }
machines='m11.example.test fd00::12 10.0.0.13'
ssh 10.0.0.11 sudo sed -i 's/^10.0.0.11/127.0.1.1/' /etc/hosts  # as Debian's installer does
kvorumutl setup --out 'my site' M11.Example.Test '[FD00:0::12]' 10.0.0.13 > printed

ssh 10.0.0.13 kvorumctl put precious data
fails_with 'not the setup.id' deliver 10.0.0.13
ssh 10.0.0.13 kvorumctl get precious | grep data
ssh 10.0.0.13 sudo systemctl stop kvorum
fails_with 'not the setup.id' deliver 10.0.0.13
ssh 10.0.0.13 sudo rm -r /var/lib/kvorum/member
ssh fd00::12 sudo systemctl stop kvorum
ssh fd00::12 sudo systemctl mask kvorum
head -c -3 'my site/machines/fd00::12.sh' | fails ssh fd00::12 sudo sh
ssh fd00::12 test ! -e /etc/kvorum/join.secret

eval "$(grep -E '^  (for|kvorumctl context)' printed)"
eventually kvorumctl status fd00::12
for m in $machines; do eventually kvorumctl status "$m"; ssh "$m" sudo kvorumctl put written "$m"; done

fails_with 'was set up as 10.0.0.13' ssh 10.0.0.13 sudo sh < 'my site/machines/fd00::12.sh'
kvorumutl setup --out other 10.0.0.13
fails_with 'not the setup.id' ssh 10.0.0.13 sudo sh < other/machines/10.0.0.13.sh

archive='/srv/50% of it'
kvorumutl setup --out 'my site' --archive "$archive"
fails_with 'stop the service' deliver 10.0.0.13
for m in $machines; do
  eventually kvorumctl status "$m"
  ssh "$m" sudo systemctl stop kvorum
  deliver "$m"
  ssh "$m" sudo systemctl start kvorum
done
make_writes
eventually is_clean
eventually ssh 10.0.0.13 "sudo kvorumutl get '$archive' written"

ssh 10.0.0.13 'sudo dpkg --purge kvorum && sudo dpkg --install /tmp/kvorum_*.deb'
deliver 10.0.0.13 | grep -x '10.0.0.13: started'
eventually kvorumctl status fd00::12

echo 'log-levle: warn' >> 'my site/kvorum.yaml'
fails_with 'did you mean log-level' kvorumutl setup --out 'my site'
sed 's/^enable-v2: false/log-levle: warn/' 'my site/machines/10.0.0.13.sh' > misspelled.sh
fails_with 'did you mean log-level' ssh 10.0.0.13 sudo sh < misspelled.sh
fails ssh 10.0.0.13 sudo grep levle /etc/kvorum/kvorum.yaml
sed -i /levle/d 'my site/kvorum.yaml'
kvorumutl setup --out 'my site'

ssh 10.0.0.13 "echo 'zone: b' | sudo tee -a /etc/kvorum/kvorum.yaml"
[ "$(deliver 10.0.0.13)" = '10.0.0.13: updated' ]
echo 'log-level: warn' >> 'my site/kvorum.yaml'
echo 'AWS_REGION=mars-1' > 'my site/archive.env'
kvorumutl setup --out 'my site'
for attempt in 1 2; do deliver 10.0.0.13 | grep 'was edited on this machine'; done
ssh 10.0.0.13 sudo grep zone /etc/kvorum/kvorum.yaml
ssh 10.0.0.13 "sudo mv '$archive' /srv/away && sudo systemctl restart kvorum"
ssh 10.0.0.13 'sudo grep -a AWS_REGION=mars-1 /proc/$(sudo systemctl show --property MainPID --value kvorum)/environ' > /dev/null
fails_with 'is missing. Mount its volume' deliver 10.0.0.13
""")


def test_a_script_leaves_a_member_able_to_start_on_its_own_data():
    on_machines("""
on() { ssh 10.0.0.11 "sudo sh -ec '$*'"; }
deliver() { kvorumutl setup --out site "$@" > /dev/null; ssh 10.0.0.11 sudo sh < site/machines/10.0.0.11.sh; }
files() { on 'cd /etc/kvorum; ls -A; sha256sum *'; }
refused() { files > before; fails_with "$1" deliver "${@:2}"; files | cmp - before; }
has_key() { eventually kvorumctl get precious | grep -x data; }
kvorumutl setup --out site 10.0.0.11
kvorumctl context use site

on 'install -m 755 /bin/false /usr/local/bin/kvorum'  # like 1.0.0, this program lacks --check-config
refused 'too old'
on 'rm /usr/local/bin/kvorum; systemctl is-active kvorum'

on 'install -d -o kvorum -m 700 /srv/wal; mkdir -p /etc/systemd/system/kvorum.service.d'
printf '[Service]\\nReadWritePaths=/srv/wal\\n' | on 'cat > /etc/systemd/system/kvorum.service.d/wal.conf; systemctl daemon-reload'
echo 'wal-dir: /srv/wal/member' >> site/kvorum.yaml
aside=$(deliver | sed -n 's/.*single member to //p')
on "test -d $aside/member"
eventually kvorumctl put precious data

# Without the ID, this member is like one that was made by hand with the same CA.
on 'rm /etc/kvorum/setup.id'
refused 'copy setup.id to /etc/kvorum'
on 'cat > /etc/kvorum/setup.id' < site/setup.id

cp site/join.secret good.secret
echo short >> site/join.secret
fails_with 'site/join.secret: secret 2' kvorumutl setup --out site
sed "s/$(cat good.secret)/short/" site/machines/10.0.0.11.sh > short.sh
files > before
fails_with '/etc/kvorum/join.secret: secret 1' ssh 10.0.0.11 sudo sh < short.sh
files | cmp - before
{ cat good.secret; openssl rand -hex 32; } > site/join.secret
openssl req -x509 -newkey rsa:2048 -nodes -keyout new.key -subj /CN=ca -days 3650 >> site/ca.pem
openssl rand -hex 16 > site/root.password
deliver | grep 'sudo kvorumctl. fails here until'
on 'cat /etc/kvorum/join.secret' | cmp - site/join.secret

uid=$(on id -u kvorum)
on 'systemctl stop kvorum'
refused "keeps the UID $uid" --archive /srv/archive
on 'systemctl start kvorum'
has_key
eventually on 'kvorumctl get precious'
on "systemctl stop kvorum; chown -R --from=$uid 61079 /srv/wal"
deliver
on 'systemctl start kvorum'
eventually on 'kvorumutl get /srv/archive precious | grep data'

on 'echo "zone: a" >> /etc/kvorum/kvorum.yaml; systemctl stop kvorum; rm -r /var/lib/kvorum/member /srv/wal/member'
echo 'restore-from: /srv/archive' >> site/kvorum.yaml
for attempt in 1 2; do fails_with 'could bootstrap an empty cluster' deliver --archive /srv/archive/restored; done
fails on 'systemctl is-active kvorum'
on 'test ! -e /var/lib/kvorum/member; cd /etc/kvorum; echo "zone: a" >> kvorum.yaml.new; mv kvorum.yaml.new kvorum.yaml'
deliver | grep started
has_key
""", (11,))
