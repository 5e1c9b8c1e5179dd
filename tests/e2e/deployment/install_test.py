"""The Debian packages on a bare system with systemd: the manual's procedures, and failures during them."""

import concurrent.futures
import glob
import json
import os
import re
import shutil
import subprocess
import tarfile
import tempfile

import documented_output
import machine
import pytest
from installation import BUILD, PRELUDE, ROOT, bare_system, packages, run_script
from migration import THREE_OF_ETCD
from tool import run

import cluster

pytestmark = [pytest.mark.part("containers-packages"), pytest.mark.no_tsan]


def run_page(name: str, *, before: dict[str, str] | None = None) -> None:
    """Runs a page's commands in order, and checks the documented output. `before` has commands
    that run before a named block, such as `<!-- run upgrade -->`."""
    with open(os.path.join(ROOT, "docs", "guide", name), encoding="utf-8") as file:
        page = file.read()
    script = ""
    for kind, block in re.findall(r"<!-- (run[a-z ]*) -->\n```\n(.*?)```", page, re.DOTALL):
        script += (before or {}).get(kind.removeprefix("run").strip(), "") + block
    # The page's machines become loopback addresses.
    script = script.replace("10.0.0.", "127.0.1.").replace("_VERSION_", "_*newer_")
    output = run_script(script)
    missing = documented_output.first_missing(documented_output.lines_of(page), output)
    assert not missing, f"not printed: {missing}\n{output}"


@pytest.mark.needs("bare_system")
def test_commands_of_the_page() -> None:
    if reason := machine.refusal():
        run_script(f"ports='{cluster.free_port()} {cluster.free_port()}'\n" + WITHOUT_SYSTEMD, systemd=False)
        machine.skip(f"{reason}: in place of the page, the packages alone were tried, in a chroot and without systemd")
    run_page("install.md", before={
        "upgrade": "cp /files/newer/*.deb .\n",
        # Hides the libraries that Debian's package needs, which the tarball must not need. Also clears the shell's
        # cache of program paths.
        "tarball": "cp /files/kvorum-*.tar.gz* . && rm /usr/lib/x86_64-linux-gnu/libabsl* && userdel kvorum && hash -r\n"})


@pytest.mark.parametrize("program", ["kvorum", "kvorumctl", "kvorumutl"])
def test_the_programs_share_nothing_with_the_libstdcxx_of_debian(program: str) -> None:
    """Debian's C++ libraries load that older copy into the same process."""
    path = os.path.join(BUILD, "bin", program)
    assert not re.search(r"libstdc\+\+|RPATH|RUNPATH", run("readelf", "--dynamic", path))
    exported = run("nm", "--dynamic", "--defined-only", "--demangle", path)
    assert not re.findall(r".*(?:std::once_flag|std::locale|std::ios_base|__cxa_).*", exported)


def test_every_user_can_read_what_the_tarball_installs() -> None:
    (path,) = glob.glob(os.path.join(packages(), "kvorum-*.tar.gz"))
    with tarfile.open(path) as tarball:
        assert {entry.mode for entry in tarball} == {0o644, 0o755}


@pytest.mark.needs("bare_system")
def test_the_package_and_the_tarball_have_the_manual(tmp_path) -> None:
    run("sh", "-ec", f"""cd {tmp_path}; python3 -B {ROOT}/packaging/manual.py expected
        dpkg-deb --extract {packages()}/kvorum_*.deb package; diff -r expected package/usr/share/doc/kvorum/manual
        tar -xzf {packages()}/kvorum-*.tar.gz; diff -r expected kvorum-*/share/doc/kvorum/manual""")
    (changelog,) = tmp_path.glob("kvorum-*/share/doc/kvorum/CHANGELOG.md")
    links = re.findall(r"\]\(([^#)]+)", changelog.read_text(encoding="utf-8"))
    assert links and all((changelog.parent / link).is_file() for link in links), links


# Runs the unit's command in the unit's directory, without systemd.
WITHOUT_SYSTEMD = """
serve() {
  sed -i "s/:2379/:${ports% *}/; s/:2380/:${ports#* }/" /etc/kvorum/kvorum.yaml
  install -d -m 700 -o kvorum -g kvorum /var/lib/kvorum
  setpriv --reuid kvorum --regid kvorum --clear-groups \\
    $(sed -n 's/^ExecStart=//p' /lib/systemd/system/kvorum.service) & server=$!
  until kvorumctl endpoint health; do kill -0 $server; sleep 0.1; done
}
trap 'kill $server || true' EXIT
export ETCDCTL_ENDPOINTS=127.0.0.1:${ports% *}
apt install ./kvorum_*.deb
serve
kvorumctl put greeting hello
apt install /files/newer/kvorum_*.deb
kill $server; wait $server || true
serve
[ "$(kvorumctl get greeting --print-value-only)" = hello ]
apt remove kvorum
kill $server; wait $server || true
[ -d /var/lib/kvorum/member ] && [ -e /etc/kvorum/kvorum.yaml ]
apt purge kvorum
[ ! -e /var/lib/kvorum ] && [ ! -e /etc/kvorum ]
"""


ETCD_AS_A_SERVICE = """
apt install etcd-server etcd-client
etcdctl put greeting hello
"""


@pytest.mark.needs("bare_system")
def test_commands_of_the_way_from_etcd() -> None:
    run_page("migration.md", before={"etcd": ETCD_AS_A_SERVICE, "cluster": THREE_OF_ETCD})


@pytest.mark.needs("bare_system")
def test_a_cluster_is_replaced_in_place_and_back() -> None:
    """Three services of Debian's etcd, each with a member of one cluster, under writes."""
    run_script("""
systemctl mask --quiet etcd
apt install ./kvorum_*.deb etcd-server etcd-client
members=m1=http://127.0.1.1:2380,m2=http://127.0.1.2:2380,m3=http://127.0.1.3:2380
for i in 1 2 3; do
  cp /lib/systemd/system/etcd.service "/etc/systemd/system/etcd-$i.service"
  sed -i /Alias/d "/etc/systemd/system/etcd-$i.service"
  cat > "/etc/default/etcd-$i" <<TEXT
ETCD_NAME=m$i
ETCD_DATA_DIR="/var/lib/etcd/$i"
ETCD_LISTEN_CLIENT_URLS=http://127.0.1.$i:2379
DAEMON_ARGS="--advertise-client-urls http://127.0.1.$i:2379 --initial-cluster $members"
ETCD_LISTEN_PEER_URLS=http://127.0.1.$i:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.1.$i:2380
TEXT
done
# As in Red Hat's unit.
sed -i 's|^ExecStart=.*|ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd $DAEMON_ARGS"|' \
  /etc/systemd/system/etcd-3.service
systemctl daemon-reload
systemctl start etcd-1 etcd-2 etcd-3
export ETCDCTL_ENDPOINTS=127.0.1.1:2379,127.0.1.2:2379,127.0.1.3:2379
(for i in $(seq 100000); do ! kvorumctl put "key$i" "$i" > /dev/null 2>&1 || echo "key$i"; done > written) & writer=$!
versions() { etcdctl endpoint status | cut -d, -f3 | sort -u; }
for way in --yes --back; do
  for i in 1 2 3; do
    until etcdctl endpoint health > /dev/null 2>&1; do sleep 0.1; done
    kvorum adopt --service "etcd-$i" $way
  done
  until etcdctl endpoint health > /dev/null 2>&1; do sleep 0.1; done
  versions
  [ $way = --yes ] || continue
  if apt remove kvorum; then exit 1; fi  # the services need it
  { printf 'GET /v2/keys HTTP/1.0\\r\\n\\r\\n' >&0; read -r _ code _; } <> /dev/tcp/127.0.1.1/2379
  [ "$code" = 404 ]  # etcd had the v2 API off
  process=$(systemctl show etcd-1 --property MainPID --value)
  apt install /files/newer/kvorum_*.deb
  [ "$(systemctl show etcd-1 --property MainPID --value)" != "$process" ]
done > said
grep -q "kvorum adopt --service etcd-1 --back" said
[ "$(versions)" = " 3.4.23" ]
grep -q " 3.7" said
kill $writer; wait $writer || true
kvorumctl get key --prefix --keys-only | grep . | sort > kept
sort written | comm -23 - kept > lost
[ ! -s lost ] && [ "$(wc -l < written)" -gt 100 ]
""")


@pytest.mark.needs("bare_system")
def test_going_back_between_two_restarts_starts_etcd() -> None:
    run_script("""
apt install etcd-server etcd-client
apt install ./kvorum_*.deb
kvorum adopt --yes
printf '[Service]\\nRestart=always\\nRestartSec=1h\\n' > /etc/systemd/system/etcd.service.d/slow.conf
systemctl daemon-reload
systemctl restart etcd  # commits the database, which going back requires
kill -KILL "$(systemctl show etcd --property MainPID --value)"
until [ "$(systemctl show etcd --property SubState --value)" = auto-restart ]; do sleep 0.05; done
kvorum adopt --back
systemctl is-active etcd
etcdctl put greeting hello
""")


@pytest.mark.needs("bare_system")
def test_nothing_is_lost_by_an_upgrade() -> None:
    output = run_script("""
apt install ./kvorum_*.deb
echo "# mine" >> /etc/kvorum/kvorum.yaml
(for i in $(seq 100000); do ! kvorumctl put "key$i" "$i" > /dev/null 2>&1 || echo "key$i"; done > written) & writer=$!
until [ "$(wc -l < written)" -gt 20 ]; do sleep 0.05; done
first=$(systemctl show kvorum --property MainPID --value)
apt install /files/newer/kvorum_*.deb
[ "$(systemctl show kvorum --property MainPID --value)" != "$first" ]
before=$(wc -l < written)
until [ "$(wc -l < written)" -gt $((before + 20)) ]; do sleep 0.05; done
kill $writer; wait $writer || true
kvorumctl get key --prefix --keys-only | grep . | sort > kept
sort written | comm -23 - kept > lost
[ ! -s lost ] && tail -n 1 /etc/kvorum/kvorum.yaml
""")
    assert output.endswith("# mine\n"), output


@pytest.mark.needs("bare_system")
def test_an_edited_conffile_of_an_earlier_release_is_kept_without_a_question() -> None:
    """Up to 1.0.0, kvorum.yaml was a conffile, with other content."""
    run_script("""
dpkg-deb --raw-extract kvorum_*.deb earlier
{ cat earlier/usr/share/kvorum/kvorum.yaml; echo "# earlier"; } > earlier/etc/kvorum/kvorum.yaml
echo /etc/kvorum/kvorum.yaml > earlier/DEBIAN/conffiles
dpkg-deb -Znone --build earlier earlier.deb
apt install ./earlier.deb
echo "# mine" >> /etc/kvorum/kvorum.yaml
apt install /files/newer/kvorum_*.deb < /dev/null
dpkg-query --show kvorum | grep newer
grep "# mine" /etc/kvorum/kvorum.yaml
systemctl is-active kvorum
apt purge kvorum
[ ! -e /etc/kvorum ]
""")


@pytest.mark.needs("bare_system")
def test_a_cluster_is_upgraded_without_an_error() -> None:
    """One machine after another, while clients write."""
    if reason := machine.refusal():
        machine.skip(f"services need a system of their own: {reason}")
    script = """
members=m1=http://127.0.1.1:2380,m2=http://127.0.1.2:2380,m3=http://127.0.1.3:2380
systemctl mask --quiet kvorum  # their network is one
apt install ./kvorum_*.deb
sed -i "s/^name: .*/name: m$i/; s|^initial-cluster: .*|initial-cluster: $members|; s/^\\([a-z-]*-urls: .*\\)0.1:/\\11.$i:/" \\
  /etc/kvorum/kvorum.yaml
systemctl unmask --quiet kvorum
systemctl start kvorum

export ETCDCTL_ENDPOINTS=127.0.1.1:2379,127.0.1.2:2379,127.0.1.3:2379
turn() { ETCDCTL_ENDPOINTS=127.0.1.$1:2379 kvorumctl get turn --consistency s --print-value-only; }
if [ $i = 1 ]; then
  (for n in $(seq 100000); do kvorumctl put "key$n" "$n" > /dev/null 2>> failed || echo "key$n" >> failed; done) & writer=$!
  kvorumctl put turn 1
fi
until [ "$(turn $i)" = $i ]; do sleep 0.1; done
apt install /files/newer/kvorum_*.deb
until kvorumctl endpoint health --cluster; do sleep 0.1; done
kvorumctl put turn $((i + 1))
if [ $i = 1 ]; then
  until [ "$(turn 1)" = 4 ]; do sleep 0.1; done
  kill $writer; wait $writer || true
  written=$(kvorumctl get key --prefix --keys-only | grep -c .)
  kvorumctl put turn over
  for other in 2 3; do  # a machine that has seen the end shuts down
    while seen=$(turn $other 2> /dev/null) && [ "$seen" != over ]; do sleep 0.1; done
  done
  echo "$written written"
  [ ! -e failed ] || cat failed
else
  until [ "$(turn $i)" = over ]; do sleep 0.1; done
fi
"""
    system, files = bare_system(), packages()
    with machine.network() as network, concurrent.futures.ThreadPoolExecutor() as machines:
        outputs = list(machines.map(lambda i: machine.run_script(system, f"{PRELUDE}i={i}\n{script}", files, network),
                                    (1, 2, 3)))
    assert re.search(r"\n[1-9]\d\d+ written\n$", outputs[0]), outputs[0]


@pytest.mark.needs("bare_system")
def test_systemd_ends_a_process_that_hangs() -> None:
    run_script("""
apt install ./kvorum_*.deb
mkdir /etc/systemd/system/kvorum.service.d
printf '[Service]\\nWatchdogSec=2s\\nRestartSec=100ms\\n' > /etc/systemd/system/kvorum.service.d/soon.conf
systemctl daemon-reload && systemctl restart kvorum
kvorumctl put greeting hello
process=$(systemctl show kvorum --property MainPID --value)
kill -STOP "$process"
until [ "$(systemctl show kvorum --property NRestarts --value)" != 0 ]; do sleep 0.1; done
until systemctl is-active --quiet kvorum; do sleep 0.1; done
journalctl --unit kvorum | grep 'Watchdog timeout' > /dev/null
[ "$(kvorumctl get greeting --print-value-only)" = hello ]
""")


@pytest.mark.needs("bare_system")
def test_a_container_serves_and_is_healthy() -> None:
    if reason := "buildah is missing" if shutil.which("buildah") is None else machine.refusal():
        machine.skip(f"no container can be built: {reason}")
    with tempfile.TemporaryDirectory(prefix="kvorum-container-") as folder:
        output = run("unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "timeout", "60", "bash", "-euc", """
cd "$0"
mkdir kvorum && tar -xzf "$1"/kvorum-*.tar.gz -C kvorum --strip-components 1
ip link set lo up
tool() { buildah --storage-driver vfs --root "$PWD/storage" --runroot "$PWD/run" "$@"; }
tool build --isolation chroot --format docker --tag kvorum --file kvorum/share/doc/kvorum/Containerfile kvorum > log 2>&1
container=$(tool from --pull-never localhost/kvorum)
run() { tool run --isolation chroot --network host "$container" -- "$@"; }
words() { tool inspect --format "{{range .Docker.Config.$1}}{{.}} {{end}}" "$container"; }
run $(words Entrypoint) --name m1 2> log &
check=$(words Healthcheck.Test)
until run ${check#CMD }; do sleep 0.1; done
run kvorumctl put greeting hello
""", folder, packages())
    assert output.endswith("OK\n"), output


@pytest.mark.needs("bare_system")
def test_a_release_has_checksums_and_bills_of_materials() -> None:
    folder = packages()
    checked = run("env", "--chdir", folder, "sha256sum", "--check", "SHA256SUMS")
    assert sorted(re.findall("(.*): OK", checked)) == sorted(set(os.listdir(folder)) - {"SHA256SUMS", "newer"})
    bills = [run("sh", "-c", f"cd {folder}; {command} --wildcards '*/sbom.cdx.json'") for command in (
        "dpkg-deb --fsys-tarfile kvorum_*.deb | tar -xO", "dpkg-deb --fsys-tarfile libkvorum-dev_*.deb | tar -xO",
        "tar -xzOf kvorum-*.tar.gz")]
    installed = run("dpkg-query", "--show", "--showformat=${Version}", "libssl3:amd64")
    for bill, package in zip(bills, ("libssl3", "libssl3", "libssl-dev"), strict=True):
        versions = {one["name"]: one["version"] for one in json.loads(bill)["components"]}
        assert versions[package] == installed
        assert versions["gcc-runtime"] == run("c++", "-dumpfullversion").strip()


@pytest.mark.busy
@pytest.mark.time_limit(600)
@pytest.mark.needs("bare_system")
def test_a_release_is_signed_with_the_given_key() -> None:
    with tempfile.TemporaryDirectory() as home:  # GnuPG's agent ends when this folder is removed
        release = [os.path.join(ROOT, "scripts", "release"), "--as-built", "--arch", "amd64", "--output", f"{home}/files", "--sign", "second"]
        variables = {"GNUPGHOME": home, "GZIP": "-1", "DPKG_DEB_COMPRESSOR_TYPE": "none"}
        refused = subprocess.run(release, env=os.environ | variables, capture_output=True, text=True, check=False)
        assert "no secret key for second" in refused.stderr and not os.path.exists(f"{home}/files")
        for name in ("first", "second"):
            run("gpg", "--batch", "--passphrase=", "--quick-generate-key", name, "ed25519", **variables)
        run(*release, **variables)
        verified = run("env", "--chdir", f"{home}/files", "gpg", "--status-fd=1", "--verify", "SHA256SUMS.asc", "SHA256SUMS", **variables)
        assert re.search(r"GOODSIG \w+ second", verified)


@pytest.mark.busy
@pytest.mark.time_limit(600)
@pytest.mark.provides("bare_system")
def test_packages_and_a_bare_system_are_made() -> None:
    """The other tests depend on this test."""
    assert os.listdir(bare_system())
