"""`kvorum adopt` reads units and environment files as a real systemd does, or refuses."""

import pathlib
import random
import re
import shutil

import machine
import pytest
from installation import PRELUDE, bare_system, packages, run_script

pytestmark = [pytest.mark.part("containers-packages"), pytest.mark.no_tsan, pytest.mark.needs("bare_system")]

# Stands in for etcd, and records the name that systemd has passed.
FAKE_ETCD = """#!/bin/sh
[ "${1:-}" != --version ] || exec echo "etcd Version: 3.7.1"
name=${ETCD_NAME:-}
for word; do name=${word#--name=}; done
printf %s "$name" > /tmp/seen
"""
RUN_CASES = """
apt install ./kvorum_*.deb > /dev/null
cp -a /cases/. /
systemctl daemon-reload
hex() { od -An -v -tx1 | tr -d ' \\n'; }
for unit in $(cat /units); do
  : > /tmp/seen
  systemctl start "$unit" 2> /dev/null || continue
  echo "CASE $unit|$(hex < /tmp/seen)|$(kvorum adopt --service "$unit" 2> /dev/null | hex)|$(
    kvorum adopt --root / --service "$unit" 2> /dev/null | hex)"
done
"""
PIECES = ["a", "b", " ", "\t", '"', "'", "\\", "\\\n", "\\\\", "\\x41", "\\s", "\\q", "#", ";", "=", "$", "$$", "$A", "${A}", "${A:-b}",
          "%%", "%p", "é", "\r\n", "\n", '"c d"', "'e f'", '\\"', "\n# g\n", "\n# h\\\n"]
START = "ExecStart=/opt/etcd"
# Each case is a unit's [Service] section, and further files. All must be understood.
KNOWN = {
    "wildcard": (f"EnvironmentFile=-/etc/w?ld/*.conf\n{START}",
                 {"/etc/wild/b.conf": "ETCD_NAME=b", "/etc/wild/a.conf": "ETCD_NAME=a", "/etc/wild/.c.conf": "ETCD_NAME=c"}),
    "export": (f"EnvironmentFile=/etc/export\n{START}", {"/etc/export": "ETCD_NAME=a\nexport ETCD_NAME=b\n"}),
    "windows": (f"EnvironmentFile=/etc/windows\r\n{START} \\\r\n --name=${{A}}\r", {"/etc/windows": "\ufeffA=a\r\nA = b  c \r\n"}),
    "comment": (f"EnvironmentFile=/etc/comment\n{START}", {"/etc/comment": "ETCD_NAME=a # b"}),
    "unset": (f"Environment=A=a B=b C=c\nUnsetEnvironment=A B=x C=c\n{START} --name=${{A}}${{B}}${{C}}", {}),
    "verbatim": ("Environment=A=a\nExecStart=:/opt/etcd --name=${A}", {}),
    "shell": ("Environment=\"A=a 'b\"\nExecStart=/bin/sh -c 'B=$(echo c d) exec /opt/etcd --name=\"$$A\"\\'$$A\\''", {}),
    "my-etcd@a-b": (f"{START} --name=%I%l${{A}}${{B}}${{C}}${{D}}",
                    {"/etc/systemd/system/my-.service.d/a.conf": "[Service]\nEnvironment=A=prefix",
                     "/usr/lib/systemd/system/my-etcd@a-b.service.d/a.conf": "[Service]\nEnvironment=B=hidden",
                     "/usr/lib/systemd/system/service.d/b.conf": "[Service]\nEnvironment=D=all",
                     "/etc/systemd/system/my-etcd@.service.d/c.conf": "[Service]\nEnvironment=C=template"}),
}


def random_cases(seed, count):
    generator = random.Random(seed)
    for i in range(count):
        text = "x" * generator.randint(0, 1) + "".join(generator.choices(PIECES, k=generator.randint(1, 5)))
        yield f"random{i}", generator.choice([
            (f"EnvironmentFile=/etc/random{i}\n{START}", {f"/etc/random{i}": f"ETCD_NAME={text}\nA=a\n"}),
            (f"{START} $W\nEnvironmentFile=/etc/random{i}", {f"/etc/random{i}": f"W=--name={text}"}),
            (f"{START}\nEnvironment=ETCD_NAME={text}", {}),
            (f"Environment='A=1 2'\n{START} --name={text}", {}),
            (f"Environment='A=1 2'\nExecStart=/bin/sh -c '/opt/etcd --name={text}'", {}),
        ])


def name_in(preview):
    """None if adopt has refused."""
    if not preview:
        return None
    found = re.search(r"\n  name {12}(.*?)\n  data directory", bytes.fromhex(preview).decode(), re.DOTALL)
    return found[1] if found and found[1] != "default" else ""


def test_adopt_finds_the_settings_that_systemd_passes(tmp_path):
    cases = {**KNOWN, **dict(random_cases(seed=1, count=300))}
    files = {"/opt/etcd": FAKE_ETCD, "/units": "\n".join(cases)}
    for unit, (service, others) in cases.items():
        files[f"/etc/systemd/system/{re.sub('@.*', '@', unit)}.service"] = f"[Service]\nType=oneshot\n{service}\n"
        files.update(others)
    for path, text in files.items():
        file = tmp_path / "cases" / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(text.encode())
    (tmp_path / "cases/opt/etcd").chmod(0o755)
    for package in pathlib.Path(packages()).glob("*.deb"):
        shutil.copy(package, tmp_path)

    output = machine.run_script(bare_system(), PRELUDE + RUN_CASES.replace("/cases", "/files/cases"), str(tmp_path))
    understood = set()
    for unit, seen, *previews in re.findall(r"^CASE (.*)\|(.*)\|(.*)\|(.*)$", output, re.MULTILINE):
        asked, searched = map(name_in, previews)
        assert asked == searched, (cases[unit], asked, searched)
        if asked is not None:
            assert asked == bytes.fromhex(seen).decode(), cases[unit]
            understood.add(unit)
    assert understood >= set(KNOWN), set(KNOWN) - understood
    assert len(understood) > len(cases) // 2, len(understood)


def test_a_doubtful_line_needs_the_running_service_and_never_blocks_the_way_back():
    run_script("""
apt install etcd-server etcd-client
apt install ./kvorum_*.deb
mkdir /etc/systemd/system/etcd.service.d
printf '[Service]\\nPassEnvironment=HTTP_PROXY\\n' > /etc/systemd/system/etcd.service.d/proxy.conf
systemctl stop etcd
if kvorum adopt --yes 2> said; then exit 1; fi
grep "proxy.conf cannot be interpreted" said
systemctl start etcd
kvorum adopt --yes
etcdctl put greeting hello
systemctl stop etcd
kvorum adopt --back
systemctl start etcd
etcdctl get greeting | grep hello
""")


def test_the_service_keeps_a_link_to_the_folder_of_the_program():
    run_script("""
apt install etcd-server
tar -xzf /files/kvorum-*-linux-*.tar.gz -C /opt
ln -s /opt/kvorum-* /opt/current
PATH=/opt/current/bin:$PATH kvorum adopt | grep ExecStart=/opt/current/bin/kvorum
""")


def test_adopt_reports_only_a_service_that_runs():
    """As with kubespray, root runs etcd on a directory of the user etcd."""
    run_script("""
apt install etcd-server etcd-client
apt install ./kvorum_*.deb
mkdir /etc/systemd/system/etcd.service.d
printf '[Service]\\nType=simple\\n' > /etc/systemd/system/etcd.service.d/local.conf
chmod 700 /root
cp /usr/bin/kvorum /root
if /root/kvorum adopt --yes > said; then exit 1; fi
grep "Kvorum did not start" said
until etcdctl put greeting hello; do sleep 0.1; done

echo User=root >> /etc/systemd/system/etcd.service.d/local.conf
kvorum adopt --yes | grep "runs Kvorum"
echo DAEMON_ARGS=--older-clients=false >> /etc/default/etcd
if kvorum adopt --back 2> said; then exit 1; fi
grep "not defined: -older-clients" said
echo DAEMON_ARGS= >> /etc/default/etcd
kvorum adopt --back
until etcdctl get greeting | grep hello; do sleep 0.1; done
""")


def test_adopt_refuses_files_that_differ_from_the_running_service():
    run_script("""
apt install etcd-server etcd-client
apt install ./kvorum_*.deb
kvorum adopt --yes --service etcd.service | grep "turns on older-clients"
etcdctl put greeting hello
cp /etc/default/etcd original
echo ETCD_DATA_DIR=/elsewhere >> /etc/default/etcd
if kvorum adopt --back 2> said; then exit 1; fi
grep "is running on /var/lib/etcd/default" said
systemctl stop etcd
if kvorum adopt --back 2> said; then exit 1; fi
grep "there is no database in /elsewhere" said
install -m 600 original /etc/default/etcd
if setpriv --reuid nobody kvorum adopt 2> said; then exit 1; fi
grep -i "permission denied" said
kvorum adopt --back
systemctl start etcd
etcdctl get greeting | grep hello
""")
