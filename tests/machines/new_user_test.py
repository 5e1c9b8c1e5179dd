"""A new user on a bare Debian: an ordinary account with sudo and micromamba, a shallow clone of the last commit, the README's commands."""

import shutil
import subprocess

import bare_debian
import pytest
from bare_debian import ROOT, timed

import cluster

pytestmark = [pytest.mark.part("machines-debian-12"), pytest.mark.busy, pytest.mark.time_limit(5400)]

USER = "newcomer"


def as_user(system, script):
    return bare_debian.run(system, "cd kvorum\nPATH=~/.cache/kvorum/toolchain/bin:$PATH\n" + script, USER)


def new_system(release, folder):
    system = bare_debian.create(release, folder / "root", ["ca-certificates", "git", "passwd", "sudo"])
    shutil.copy(shutil.which("micromamba"), system / "usr/local/bin")
    subprocess.run(["git", "clone", "--quiet", "--depth=1", f"file://{ROOT}", system / "clone"], check=True)
    bare_debian.run(system, f"""update-ca-certificates
                                useradd --create-home {USER}
                                mv /clone /home/{USER}/kvorum
                                chown -R {USER}: /home/{USER}
                                echo '{USER} ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/{USER}""")
    return system


def install_the_toolchain(system):
    """Follows the advice of scripts/run."""
    refusal = as_user(system, "! scripts/run")
    assert all(f"{tool} is missing" in refusal for tool in ("c++", "cmake", "python3")), refusal
    advice = next(line for line in refusal.splitlines() if "export PATH" in line)
    assert as_user(system, f"{advice}; c++ -dumpversion").splitlines()[-1].startswith("16.")


def interrupt_the_installation(system):
    """Ctrl-C on a terminal, while dpkg is at work."""
    output = as_user(system, """
        touch ../run.log
        press() { until grep -q '^Unpacking\\|COMMAND_EXIT_CODE' ../run.log; do sleep 0.1; done; printf '\\003'; sleep infinity; }
        status=0
        timeout 1200 script --quiet --flush --return --command 'exec scripts/run' ../run.log < <(press) > /dev/null || status=$?
        head -n 40 ../run.log
        test $status = 130 -a -z "$(dpkg --audit)" -a -z "$(git status --porcelain --ignored)" -a ! -e /usr/sbin/policy-rc.d""")
    assert "libabsl-dev" in output.partition("Ctrl-C takes effect")[0], f"the packages were not listed first:\n{output}"


def run_and_put(system):
    client, peer = (f"http://127.0.0.1:{cluster.free_port()}" for _ in range(2))
    output = as_user(system, f"""
        scripts/run --listen-client-urls {client} --advertise-client-urls {client} --listen-peer-urls {peer} > ../run.log 2>&1 &
        until curl -fs -o /dev/null {client}/health; do kill -0 $! || {{ tail -n 60 ../run.log; exit 1; }}; sleep 0.5; done
        export ETCDCTL_ENDPOINTS={client}
        etcdctl put greeting hello
        etcdctl get greeting
        until grep -q 'kvorumctl is ready' ../run.log; do ! grep 'kvorumctl was not built' ../run.log || exit 1; sleep 0.5; done
        ! grep -A8 ': warning:' ../run.log""")
    assert output == "OK\ngreeting\nhello\n", output


def run_the_tests(system):
    objects = list((system / "home" / USER / "kvorum/build/release/src").glob("**/CMakeFiles/kvorum_*/**/*.o"))
    built = [path.stat().st_mtime_ns for path in objects]
    output = as_user(system, "scripts/test")
    print(output[output.rindex("The slowest tests"):])
    assert " 0 failed, 0 skipped\n\nNot run:\n  scripts/test --ci " in output
    assert objects, "scripts/run has left no build"
    assert built == [path.stat().st_mtime_ns for path in objects], "scripts/test has compiled the server again"
    refusal = as_user(system, "! scripts/test --ci")
    assert all(need in refusal for need in ("nothing was installed", "root", "Go", "history")), refusal


def install_the_packages(system):
    output = as_user(system, """scripts/package > /dev/null 2> ../package.log || { tail -n 60 ../package.log; exit 1; }
                                sudo apt-get install -y -qq ./build/packages/*.deb > /dev/null 2>&1
                                /usr/bin/kvorum --version; /usr/bin/kvorumctl version; /usr/bin/kvorumutl version""")
    assert output.lower().count("kvorum version") == 3, output


def try_as_a_new_user(release, *, keeps_git):
    with bare_debian.workspace() as folder:
        system = new_system(release, folder)
        with timed("installing"):
            install_the_toolchain(system)
            interrupt_the_installation(system)
        if not keeps_git:
            as_user(system, "rm -rf .git")
        with timed("scripts/run, until the first put"):
            run_and_put(system)
        with timed("scripts/test"):
            run_the_tests(system)
        with timed("scripts/package"):
            install_the_packages(system)


def test_on_debian_12():
    """Removes .git before the first build, to imitate a source archive."""
    try_as_a_new_user(12, keeps_git=False)


@pytest.mark.part("machines-debian-13")
def test_on_debian_13():
    try_as_a_new_user(13, keeps_git=True)
