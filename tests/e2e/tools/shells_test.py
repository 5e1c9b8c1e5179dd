"""Completion, and the commands that are printed to be pasted, in real shells."""

import os
import pty
import select
import subprocess
import termios
from pathlib import Path

import pytest
from conda_packages import conda_program
from tool import KVORUMCTL, alone

import cluster

pytestmark = pytest.mark.part("clients")

# The text typed before Tab, and the expected completion.
KEYS = [("docs/an", "docs/annual report"), ("q1", "q1 it's"), ("q2", 'q2 "x" \\y'), ("run", "run$(touch ran)`touch ran`"),
        ("sem", "semi;colon&|<>#!x"), ("glo", "glob*?[a]{b,c}~"), ("host:8", "host:8080=a b"), ("uml", "umlaut ä ‘x’"),
        ("'sp", "sp ace's"), ('"dq', 'dq "$HOME" x')]
OTHERS = ["--prefix", "docs/b", "orders/1", "report"]


def environment(tool):
    return dict(os.environ, PATH=f"{os.path.dirname(KVORUMCTL)}:{os.environ['PATH']}", HOME=tool.folder, TERM="xterm",
                XDG_CONFIG_HOME=tool.folder, LC_ALL="C.UTF-8", INPUTRC="/dev/null", POWERSHELL_TELEMETRY_OPTOUT="1",
                POWERSHELL_UPDATECHECK="Off")


def each_key_is_deleted_alone(tool, delete):
    """`delete(line)` completes and runs the line."""
    client = tool.members[0].client()
    for key in OTHERS:
        client.put(key, "")
    for typed, key in KEYS:
        client.put(key, "")
        delete(f"kvorumctl --endpoints {tool.endpoints} del {typed}")
        assert tool.run("ls", "--depth=0").splitlines() == OTHERS, (typed, key)
    assert not Path(tool.folder, "ran").exists()


def in_terminal(shell, setup):
    with alone() as tool:
        keyboard, terminal = pty.openpty()
        termios.tcsetwinsize(terminal, (24, 200))
        process = subprocess.Popen(["setsid", "--ctty", *shell], stdin=terminal, stdout=terminal, stderr=terminal,
                                   env=environment(tool), cwd=tool.folder)
        seen = bytearray()
        done = Path(tool.folder, "done")

        def is_done():
            while select.select([keyboard], [], [], 0)[0]:
                seen.extend(os.read(keyboard, 65536))
            return done.exists()

        def type_in(line):
            os.write(keyboard, f"{line}\n".encode())
            os.write(keyboard, b"touch done\n")
            cluster.wait_until(is_done, f"{shell[0]} has run {line}", 20)
            done.unlink()

        try:
            type_in(setup)
            each_key_is_deleted_alone(tool, lambda line: type_in(line + "\t"))
            type_in("kvorumutl vers\t > version")
            assert "etcdutl version" in Path(tool.folder, "version").read_text(encoding="utf-8")
        except AssertionError as error:
            raise AssertionError(f"{error}\n{seen[-1500:]!r}") from error
        finally:
            process.kill()
            process.wait()


def test_the_server_completes_commands_flags_and_choices():
    def complete(*words):
        return subprocess.check_output([cluster.KVORUM, "__complete", "@words", *words], text=True).split()

    assert complete("g") == ["gateway", "grpc-proxy"] and complete("gateway", "") == ["start"]
    assert complete("--name", "a", "--data-d") == ["--data-dir"] and complete("--data-dir", "") == []
    assert complete("--role", "sh") == ["shadow"] and complete("--role=sh") == ["--role=shadow"]


def test_bash_completes_any_key():
    in_terminal(["bash", "--norc"], "source <(kvorumctl completion bash); source <(kvorumutl completion bash)")


def test_zsh_completes_any_key():
    in_terminal(["zsh", "-f"],
                "autoload compinit; compinit -u; source <(kvorumctl completion zsh); source <(kvorumutl completion zsh)")


def test_fish_completes_any_key():
    in_terminal(["fish", "--no-config"], "kvorumctl completion fish | source; kvorumutl completion fish | source")


def test_powershell_completes_any_key():
    program = conda_program("powershell", "pwsh")
    script = """
      kvorumctl completion powershell | Out-String | Invoke-Expression
      while ($null -ne ($line = [Console]::In.ReadLine())) {
        $found = TabExpansion2 $line $line.Length
        Invoke-Expression ($line.Substring(0, $found.ReplacementIndex) + $found.CompletionMatches[0].CompletionText) | Out-Null
        [Console]::Out.WriteLine('done')
      }"""
    with alone() as tool, subprocess.Popen([program, "-NoProfile", "-Command", script], stdin=subprocess.PIPE, text=True,
                                           stdout=subprocess.PIPE, env=environment(tool), cwd=tool.folder) as shell:
        def delete(line):
            print(line, file=shell.stdin, flush=True)
            assert shell.stdout.readline() == "done\n"

        each_key_is_deleted_alone(tool, delete)


def test_candidates_are_what_the_command_takes():
    with alone() as tool:
        for key in ("config/color", "config/deep/er", "config/two words", "config/new\nline", "--prefix"):
            tool.run("put", "--", key, "1")
        tool.run("import", "-", text="".join(f'{{"key":"a/{i:04}","value":""}}' for i in range(1000)))

        def complete(*words):
            return tool.run("__complete", "@words", *words).splitlines()

        assert complete("mem") == ["member"] and "promote" in complete("member", "")
        assert "--keys-only" in complete("get", "--k")
        assert complete("del", "") == ["a/", "config/"] and "--prefix" in complete("del", "--", "")
        assert complete("cp", "a", "config/") == ["config/color", "config/deep/", "config/two words"]
        assert complete("del", "a", "") == [], "that would be the end of a range"
        assert os.path.commonprefix(complete("get", "a/")) == "a/", "not all of them are listed"
        assert complete("member", "remove", "") == ["m1"]


def test_the_settings_of_a_new_member_can_be_pasted():
    with alone() as tool:
        for name in ("a$(touch ran)`touch ran`", "it's \"\\!", "ä\t\x1b"):
            said = tool.run("member", "add", name, "--learner", "--peer-urls", f"http://127.0.0.1:{cluster.free_port()}")
            script = said[said.index("ETCD_NAME"):] + 'printf %s "$ETCD_NAME"'
            for shell in ("bash", "zsh"):
                assert subprocess.check_output([shell, "-c", script], text=True, cwd=tool.folder) == name
            tool.run("member", "remove", said.split()[1])
