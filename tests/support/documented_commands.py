"""Turns the marked blocks of a page of the manual into a shell script. tests/e2e/documentation_test.py lists the markers."""

import re

BLOCK = re.compile(r"<!-- (prepare)\n()(.*?)^-->|"
                   r"<!-- (run|run until it works|(?:run again on|run until it prints) \"([^\"]*)\"|file (\S+)) -->\n```\w*\n(.*?)^```",
                   re.DOTALL | re.MULTILINE)


def blocks(page: str) -> list[tuple[str, str, str]]:
    """For each block: the kind, the text or file that the marker names, and the content."""
    return [(one[0] or one[3], one[1] or one[4] or one[5], one[2] or one[6]) for one in BLOCK.findall(page)]


def commands(page: str) -> str:
    """The page's commands, for a shell."""
    parts = ["set -euo pipefail"]
    for kind, text, block in blocks(page):
        if kind in ("run", "prepare"):
            parts.append(f"{block}echo")  # the output may lack its last newline
        elif kind.startswith("file"):
            parts.append(f"cat > {text} <<'END OF THE FILE'\n{block}END OF THE FILE")
        elif kind.startswith("run until it prints"):
            parts.append(f": > .answer; (exec {block}) >> .answer 2>&1 &")
            parts.append(f"until grep -qF -- '{text}' .answer; do kill -0 $!; sleep 0.1; done; kill $!; cat .answer; echo")
        else:
            give_up = f"grep -qF -- '{text}' .answer || {{ cat .answer; exit 1; }}" if text else ":"
            parts.append(f"until {{ {block}}} > .answer 2>&1; do {give_up}; sleep 0.2; done; cat .answer")
    assert len(parts) > 1, "nothing to run"
    return "\n".join(parts)
