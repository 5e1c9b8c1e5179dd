"""The rules of the house, as far as a machine can hold them.

Each rule takes the path of a file below the repository and its text, and gives (line, message) pairs;
`check_repository` runs them all. Run as a program, prints `file:line: message` and exits 1 where a rule is broken.
"""

import functools
import pathlib
import re
import sys

import checkout
import layers
import references

CODE = (".cc", ".h")
MAX_SOURCE_LINES = 800
MAX_HEADER_LINES = 300
MAX_README_LINES = 40
MAX_COLUMNS = 110

# Know no thread, clock, file or socket: everything of that kind is given to them.
PURE_FOLDERS = ("consensus/raft", "consensus/replication", "store/mvcc", "store/lease", "store/auth", "store/cluster", "store/apply",
                "store/reads", "store/v2store", "node/health", "node/member", "node/recovery", "operations/maintenance",
                "operations/repair", "api/lock", "server/assembly")

# The edges to libraries that throw.
MAY_CATCH = ("src/base/config/config_file.cc", "src/net/http/")

# Programs speak on standard output; everything else logs.
MAY_PRINT = ("src/cmd/", "src/sim/explorer/main.cc", "src/base/check.cc")

# It stands before Abseil's waits.
MAY_WAIT_BY_WALL_CLOCK = ("src/base/tsan_mutex.cc",)

# What measures may let time pass.
MAY_SLEEP = ("bench/",)


def is_test(path):
    return (path.endswith(("_test.cc", "_fuzzer.cc", "_fuzz.cc", "_bench.cc", "/test_service.h")) or "/testing" in path
            or not path.startswith("src/"))


@functools.lru_cache(maxsize=1)  # every rule asks for the same text
def without_comments_and_strings(text):
    """The same lines with comments and the contents of literals blanked."""

    def blank(match):
        token = match.group(0)
        if token.startswith("/"):
            return "".join("\n" if c == "\n" else " " for c in token)
        if token.startswith("R"):
            return "".join("\n" if c == "\n" else "_" for c in token)
        return token[0] + "_" * (len(token) - 2) + token[-1]

    pattern = (
        r'R"([^(\s]*)\((?:.|\n)*?\)\1"'  # raw string
        r"|//[^\n]*|/\*(?:.|\n)*?\*/"  # comments
        r'|"(?:\\.|[^"\\\n])*"'  # string
        r"|(?<![0-9a-zA-Z])'(?:\\.|[^'\\\n])+'"  # character, not a digit separator
    )
    return re.sub(pattern, blank, text)


def banned(pattern, message, applies=lambda path: True, keep_literals=False):
    """A rule that a pattern does not occur in code."""
    compiled = re.compile(pattern, re.MULTILINE)

    def rule(path, text):
        if not path.endswith(CODE) or not applies(path):
            return
        code = text if keep_literals else without_comments_and_strings(text)
        if not compiled.search(code):
            return
        for number, line in enumerate(code.split("\n"), 1):
            if compiled.search(line):
                yield number, message

    return rule


def starts(path, prefixes):
    return any(path.startswith(prefix) for prefix in prefixes)


def production(path):
    return path.startswith("src/") and not is_test(path)


def pure(path):
    return production(path) and starts(path, tuple(f"src/{folder}/" for folder in PURE_FOLDERS))


STYLE_RULES = [
    banned(r"\bsleep_(for|until)\b|\b(u|nano)?sleep\s*\(", "sleep is banned, use a wait for a condition with a bound",
           lambda path: not starts(path, MAY_SLEEP)),
    banned(r"\b(TODO|FIXME|XXX)\b", "TODO is banned, use working code or docs/reference/limits.md", keep_literals=True),
    banned(r"^\s*#\s*if\s+0\b", "#if 0 is banned, use git to keep old code"),
    banned(r"\bstd::(cout|cerr|clog)\b|(?<![\w:.>])f?printf\s*\(", "printing is banned, use KVORUM_LOG",
           lambda path: production(path) and not starts(path, MAY_PRINT)),
    banned(r"\bthrow\b(?!\(\))", "throw is banned, use absl::Status or KVORUM_CHECK", production),
    banned(r"\b(try\s*\{|catch\s*\()", "catch is banned but at the edge to a library that throws, use absl::Status",
           lambda path: production(path) and not starts(path, MAY_CATCH)),
    banned(r"(?<![\w_])assert\s*\(", "assert is banned, use KVORUM_CHECK"),
    banned(r"\bstd::(recursive_|shared_)?mutex\b", "std::mutex is banned, use absl::Mutex with ABSL_GUARDED_BY"),
    banned(r"\bhardware_concurrency\b", "the machine's number of cores is banned, use CpuLimit", production),
    banned(r"\bstd::condition_variable\b", "std::condition_variable is banned, use absl::CondVar"),
    banned(r"\b(Lock|Await|Wait)\w*With(Timeout|Deadline)\b",
           "a wait by the wall clock is banned, use kvorum::CondVar or a timer of an Executor",
           lambda path: production(path) and not starts(path, MAY_WAIT_BY_WALL_CLOCK)),
    banned(r"\b(s?rand|random)\s*\(\s*\)|\bstd::(mt19937|random_device|default_random_engine)\b",
           "unseeded randomness is banned, use kvorum::Random"),
    banned(r"^\s*using\s+namespace\b", "using namespace is banned in headers, use names in full",
           lambda path: path.endswith(".h")),
    banned(r"\bDISABLED_\w|\bGTEST_SKIP\b", "a skipped test is banned, use one that runs or none"),
    banned(r'"/tmp/', "a fixed path under /tmp is banned, use a temporary directory", is_test, keep_literals=True),
    banned(r'#include\s+"[^"]*(_test\.|/testing/)', "test code in production is banned, use a seam",
           lambda path: production(path) and not path.startswith("src/sim/"), keep_literals=True),
    banned(r'#include\s+"node/member/inspect\.h"', "the store past its gate is banned, use Reads::Open",
           lambda path: production(path) and not path.startswith("src/sim/"), keep_literals=True),
    banned(r'#include\s+"base/compression/', "compression in Raft is banned, use base/entry_attachment.h",
           lambda path: starts(path, ("src/consensus/raft/", "src/consensus/replication/")), keep_literals=True),
    banned(r"\bstrcpy\s*\(|\bstrcat\s*\(|\bsprintf\s*\(|\bgets\s*\(", "an unbounded copy is banned, use std::string",
           production),
]

PURE_RULES = [
    banned(r"#include\s+<(thread|fstream|iostream|filesystem|random|future|ctime|time\.h|unistd\.h|fcntl\.h|sys/\S+|"
           r"netinet/\S+|pthread\.h)>", "this header is banned in a pure folder, use what the owner gives",
           pure, keep_literals=True),
    banned(r"\b(steady_clock|system_clock|high_resolution_clock)::now\b|\bSystemClock\s*\(|\bclock_gettime\s*\(|"
           r"\bgettimeofday\s*\(|\babsl::Now\b", "a system clock is banned in a pure folder, use the Clock given", pure),
    banned(r"\bstd::(thread|jthread|async)\b|\bThreadExecutor\b",
           "a thread is banned in a pure folder, use the Executor given", pure),
    banned(r"\bPosixEnv\s*\(|\bSystemEntropy\s*\(|\bopen\s*\(|\bfopen\s*\(|\bgetenv\s*\(",
           "a system call is banned in a pure folder, use what the owner gives", pure),
]


def length_rule(path, text):
    if not path.endswith(CODE):
        return
    lines = text.count("\n")
    limit = MAX_HEADER_LINES if path.endswith(".h") and not is_test(path) else MAX_SOURCE_LINES
    if lines > limit:
        yield lines, f"{lines} lines are banned, use files of at most {limit}"


def layout_rule(path, text):
    if not path.endswith(CODE + (".py", ".md", ".cmake", ".txt", ".sh")):
        return
    if text and not text.endswith("\n"):
        yield text.count("\n") + 1, "a last line without newline is banned, use one newline at the end"
    for number, line in enumerate(text.split("\n"), 1):
        if line.rstrip() != line:
            yield number, "trailing blanks are banned, use none"
        if path.endswith(CODE) and "\t" in line:
            yield number, "a tab is banned, use two blanks"


def header_rule(path, text):
    if path.endswith(".h") and not re.search(r"^#pragma once$", text, re.MULTILINE):
        yield 1, "a header without a guard is banned, use #pragma once"


def import_rule(path, text):
    if not path.endswith(".py"):
        return
    for number, line in enumerate(text.split("\n"), 1):
        if re.match(r"\s*(from [\w.]+_test import\b|import ([\w. ]+, *)*[\w.]+_test\b(?!\.))", line):
            yield number, "an import from a test file is banned, use a module of tests/support"


TEXT_RULES = STYLE_RULES + PURE_RULES + [length_rule, layout_rule, header_rule, import_rule]


def check_layers(root):
    inside = {str(path.relative_to(root / "src")): path for path in sources(root) if root / "src" in path.parents}
    texts = {name: path.read_text(errors="replace") for name, path in inside.items() if name.endswith(CODE)}
    libraries = {name.removesuffix("/CMakeLists.txt") for name in inside if name.endswith("/CMakeLists.txt")}
    source_map = inside["README.md"].read_text() if "README.md" in inside else ""
    return layers.check_includes(layers.read_groups(source_map), libraries, texts)


def check_readmes(root):
    """Every folder with a target says what it is."""
    files = set(checkout.files(root))
    for target in sorted(files.intersection(root.glob("src/**/CMakeLists.txt"))):
        folder = target.parent.relative_to(root)
        if str(folder) == "src":
            continue
        readme = target.parent / "README.md"
        if readme not in files:
            yield f"{folder}:1: a folder without README.md is banned, use one of up to {MAX_README_LINES} lines"
        elif readme.read_text().count("\n") > MAX_README_LINES:
            yield f"{folder}/README.md:{MAX_README_LINES}: a README over {MAX_README_LINES} lines is banned, use docs/"


def check_registered(root):
    """A file of tests that no CMakeLists.txt names, or lets pytest collect, would never run."""
    named = set()
    for target in (path for path in sources(root) if path.name == "CMakeLists.txt"):
        for name in re.findall(r"[\w./]+\.(?:cc|py)\b", re.sub(r"#.*", "", target.read_text())):
            named.add((target.parent / name.lstrip("/")).resolve())
        if re.search(r"^kvorum_pytest_tests\(\)", target.read_text(), re.MULTILINE):
            named.update(path.resolve() for path in target.parent.rglob("[!.]*_test.py") if b"\ndef test_" in path.read_bytes())
    for path in sources(root):
        if re.search(r"_(test|fuzz|fuzzer)\.(cc|py)$", path.name) and path.resolve() not in named:
            yield f"{path.relative_to(root)}:1: tests that never run are banned, use a line in CMakeLists.txt"


def check_portable_names(root):
    """Git cannot check such a file out on Windows."""
    for path in checkout.files(root):
        if re.search(r'[<>:"|?*\\]|[. ](/|$)', str(path.relative_to(root))):
            yield f"{path.relative_to(root)}:1: a name that Windows refuses is banned, use letters, digits and -_."


def sources(root):
    folders = ("src", "include", "tests", "bench", "examples", "cmake", "proto", "docs", "scripts")
    for path in checkout.files(root):
        inside = path.relative_to(root)
        known = path.suffix in (".cc", ".h", ".proto", ".py", ".md", ".cmake", ".txt", ".sh", "")
        is_top_page = path.parent == root and path.suffix == ".md"
        if is_top_page or (known and inside.parts[0] in folders and "corpus" not in str(inside.parent)):
            yield path


def check_text(path, text, rules):
    return [f"{path}:{line}: {message}" for rule in rules for line, message in rule(path, text)]


def check_repository(root):
    rules = TEXT_RULES + [references.reference_rule(references.Tree(root))]
    problems = []
    for path in sources(root):
        problems += check_text(str(path.relative_to(root)), path.read_text(errors="replace"), rules)
    problems += check_layers(root)
    return problems + list(check_readmes(root)) + list(check_registered(root)) + list(check_portable_names(root))


if __name__ == "__main__":
    found = check_repository(pathlib.Path(sys.argv[1]))
    print("\n".join(found))
    sys.exit(1 if found else 0)
