"""Debian's nginx, with a configuration of the test's."""

import contextlib
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

from tool import Process

from cluster import wait_until


def command(folder: Path) -> list[str]:
    return ["nginx", "-p", str(folder), "-e", "stderr", "-c", "nginx.conf"]


@contextlib.contextmanager
def nginx(folder: Path, http: str, port: int) -> Iterator[Process]:
    """`http` is the content of the block of that name, which listens on `port`."""
    paths = "".join(f"{kind}_temp_path {folder}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (folder / "nginx.conf").write_text(f"daemon off; user root; pid nginx.pid; events {{}}\nhttp {{ access_log off; {paths}\n{http}\n}}\n")
    subprocess.run([*command(folder), "-tq"], check=True)

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with Process(command(folder), str(folder)) as process:
        wait_until(listens, "nginx listens")
        yield process
