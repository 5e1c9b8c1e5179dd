"""Runs the commands of a page of the documentation, as a reader would, and checks the documented output.

A comment before a block of the page marks the block's purpose:

  <!-- run -->                    runs the block; all blocks of a page share one shell
  <!-- run until it works -->     retries the block until success, as a reader does after a start
  <!-- run again on "TEXT" -->    retries the block after each failure with this text, as the page tells the reader to
  <!-- run until it prints "TEXT" -->  runs a single command that does not end, and stops it once it has printed this text
  <!-- file NAME -->              writes the block to a file
  <!-- prints -->                 the preceding commands print these lines: see tests/support/documented_output.py

Commands in a comment of their own, `<!-- prepare` to `-->`, are run and not shown: they set up the page's scenario.

FILE may also be a shell script of examples/. A comment `# prints: TEXT` in the script names a part of a line of the expected output.
Pages and scripts run beside copies of those scripts and of scripts/run. SUPPORT names the folder tests/support.

Loopback addresses and 10.0.0.x become addresses of this run's own, and /var/lib/kvorum a temporary directory.

With KVORUM_PACKAGED=1, the members have a configuration file, TLS and a password: see tests/support/packaged_functions.sh.

usage: documentation_test.py FILE [TIMEOUT_SECONDS]
"""

import contextlib
import os
import pathlib
import random
import re
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

import documented_output
from documented_commands import commands

TIMEOUT_SECONDS = 150
ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = pathlib.Path(os.environ.get("KVORUM_PROGRAM") or ROOT / "build/release/bin/kvorum").parent
MEMBER_IN_THE_BACKGROUND = re.compile(r"^((?:member|kvorum)(?:[^\n>]|\\\n)*)&$", re.MULTILINE)


def ends(folder: pathlib.Path) -> str:
    """The last lines of every log, and the last commands."""
    files = [folder / ".commands", folder / ".answer", *sorted(folder.rglob("*.log"))]
    lines = {file: file.read_text(errors="replace").splitlines()[-8:] for file in files if file.is_file()}
    return "\n".join(f"== {file.relative_to(folder)}\n" + "\n".join(last) for file, last in lines.items())


def in_network(file: pathlib.Path, network: str) -> str:
    """The file's text, with the addresses of this run."""
    return file.read_text(encoding="utf-8").replace("10.0.0.", network).replace("127.0.0.", network)


def copy_scripts(folder: pathlib.Path, network: str) -> None:
    for script in (ROOT / "scripts/run", *ROOT.glob("examples/*.sh")):
        copy = folder / script.relative_to(ROOT)
        copy.parent.mkdir(exist_ok=True)
        copy.write_text(in_network(script, network), encoding="utf-8")
        copy.chmod(script.stat().st_mode)


def main() -> None:
    source = pathlib.Path(sys.argv[1])
    with tempfile.TemporaryDirectory(prefix="kvorum-page-") as name:
        folder = pathlib.Path(name)
        chosen = random.SystemRandom()
        network = f"127.{chosen.randrange(1, 255)}.{chosen.randrange(1, 255)}."
        copy_scripts(folder, network)
        page = in_network(source, network)
        if os.environ.get("KVORUM_PACKAGED"):
            with (folder / "examples/functions.sh").open("a") as functions:
                functions.write(in_network(ROOT / "tests/support/packaged_functions.sh", network))
            page = page.replace(f"http://{network}", f"https://{network}")
        if source.suffix == ".sh":
            wanted = [documented_output.Line(f"…{text}…") for text in re.findall(r"^# prints: +(.*)", page, re.MULTILINE)]
            script = f"export SHELLOPTS BASH_XTRACEFD TMPDIR={name}; examples/{source.name}"
        else:
            wanted = documented_output.lines_of(page)
            # site_functions.sh gives each machine a data directory of its own.
            script = commands(page) if "site_functions.sh" in page else commands(page).replace("/var/lib/kvorum", name)
        script = MEMBER_IN_THE_BACKGROUND.sub(rf"\1>>{name}/members.log 2>&1 &", script)
        # In a file, so that pgrep -f finds no command but the members'.
        (folder / ".script").write_text(f"exec 9> {name}/.commands; BASH_XTRACEFD=9; set -x\n{script}", encoding="utf-8")
        environment = dict(os.environ, PATH=f"{PROGRAMS}:{os.environ['PATH']}", SUPPORT=f"{ROOT}/tests/support")
        # Into a file: members that go on running would hold a pipe open.
        with (folder / ".output").open("w") as file, \
                subprocess.Popen(["bash", folder / ".script"], cwd=folder, env=environment, stdin=subprocess.DEVNULL,
                                 stdout=file, stderr=subprocess.STDOUT, start_new_session=True) as process:
            try:
                process.wait(int(sys.argv[2]) if len(sys.argv) > 2 else TIMEOUT_SECONDS)
            except subprocess.TimeoutExpired:
                file.write("\n(too long)")
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, 9)
        output = (folder / ".output").read_text(encoding="utf-8", errors="replace")
        missing = documented_output.first_missing(wanted, output)
        if process.returncode != 0 or missing:
            sys.exit(f"exit status {process.returncode}, not printed: {missing}\n{output}\n{ends(folder)}")


if __name__ == "__main__":
    main()
