"""Times a folder's import and export, the client library's Mirror, and `kvorumctl register`, each at two sizes.

usage: python3 bench/recipes.py
"""

import contextlib
import json
import pathlib
import random
import subprocess
import tempfile
import time
from collections.abc import Callable

from harness import BIN, Running, Server, fail, kvorum_bench
from undo import command, kvorumctl


def seconds_of(operation: Callable[[], object]) -> str:
    begin = time.monotonic()
    operation()
    return f"{time.monotonic() - begin:.3f} s"


def folders(server: Server, files: int) -> str:
    """The files are pieces of this repository's manual, of 100 bytes to 4 KB."""
    text = b"".join(path.read_bytes() for path in sorted(pathlib.Path(__file__).parent.parent.glob("docs/**/*.md")))
    chance, source = random.Random(files), pathlib.Path(server.directory, "source")
    for number in range(files):
        path = source / f"{number % 7}/{number % 31}/{number}.conf"
        path.parent.mkdir(parents=True, exist_ok=True)
        start = chance.randrange(len(text))
        path.write_bytes(text[start:start + chance.randrange(100, 4000)])

    def import_folder() -> None:
        kvorumctl(server, "import", f"{source}/", "--prefix=app/", "--delete")

    return (f"import {seconds_of(import_folder)}, unchanged {seconds_of(import_folder)}, "
            f"export {seconds_of(lambda: kvorumctl(server, 'export', 'app/', f'--to={server.directory}/copy/'))}")


def mirror(server: Server, keys: int) -> str:
    """Reads `keys` values of 256 bytes, and then follows one change of each."""
    kvorum_bench(server, "fill", keys=keys, connections=4, streams=32)
    client = Running()
    begin = time.monotonic()
    with subprocess.Popen([f"{BIN}/client_mirror", server.target, ""], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        client.process, revisions = process, map(int, process.stdout or ())
        first = next(revisions)
        loaded, memory, cpu = time.monotonic() - begin, client.memory_bytes(), client.cpu_seconds()
        with subprocess.Popen([f"{BIN}/kvorum-bench", "fill", f"--target={server.target}", f"--keys={keys}"], stdout=subprocess.DEVNULL):
            if next(revision for revision in revisions if revision >= first + keys) != first + keys:
                fail("the mirror has failed")
        return f"first read {loaded:.3f} s, {memory / 2**20:.0f} MiB, {(client.cpu_seconds() - cpu) / keys * 1e6:.1f} µs of CPU time per change"


def register(server: Server, services: int) -> str:
    """Starts all services at once, and ends their programs at once."""
    def await_count(count: int) -> None:
        while json.loads(kvorumctl(server, "get", "--prefix", "services/", "-w", "json")).get("count", 0) != count:
            time.sleep(0.002)

    with contextlib.ExitStack() as stack:
        processes: list[subprocess.Popen[bytes]] = []

        def start() -> None:
            for number in range(services):
                words = command(server, "register", f"services/{number}", "10.0.0.5:80", "--", "cat")
                processes.append(stack.enter_context(subprocess.Popen(words, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL)))
            await_count(services)

        def stop() -> None:
            for process in processes:
                if process.stdin:
                    process.stdin.close()
            await_count(0)

        return f"all present after {seconds_of(start)}, all gone after {seconds_of(stop)}"


if __name__ == "__main__":
    for measure, size in ((folders, 1000), (mirror, 100_000), (register, 20)):
        for scaled in (size, 10 * size):
            with tempfile.TemporaryDirectory() as folder:
                member = Server("kvorum", f"{BIN}/kvorum", folder).start()
                try:
                    print(f"{measure.__name__}, {scaled:,}: {measure(member, scaled)}", flush=True)
                finally:
                    member.stop()
