"""A request of the matrix reads a value only if the response contains the value, and then only once."""

import sys
import tempfile
import time
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent / "tests/support"))

import matrix
from byte_counts import ByteCounts
from harness import BIN, Server
from http2_client import DEFAULT_WINDOW, Client

NO_VALUES = ("compare a revision", "compare a prefix", "list, keys only")
ONE_VALUE = ("get", "get, JSON gateway", "oldest key")
ALL_VALUES = ("list", "list, 64 KiB window", "list, streamed", "list in a transaction", "watch from the start", "snapshot save")


class Work(unittest.TestCase):
    def connect(self, window: int) -> Client:
        client = Client(self.server.port, window)
        self.addCleanup(client.close)
        return client

    def fill(self, content: str, size: int) -> dict[str, float]:
        """Returns the count of each operation per written value."""
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.size, self.counts, values = size, ByteCounts(folder.name), matrix.values_of(content, size)
        self.server = Server("kvorum", str(Path(BIN, "kvorum")), folder.name)
        self.server.launcher, self.server.kvorum_flags = self.counts.launcher, ["--scrub-interval=0", "--unsafe-no-fsync"]
        self.addCleanup(self.server.start().stop)
        matrix.write(self.connect(16 << 20), values)
        self.server.stop()  # commits the last values
        written: dict[str, float] = self.counts.per(matrix.DATA_BYTES)
        self.server.start()
        self.requests = matrix.reads(self.server, self.connect(16 << 20), self.connect(DEFAULT_WINDOW), list(values))
        return written

    def check(self, requests: tuple[str, ...], work: str, values: int, responses: int = 1) -> None:
        """Checks that each request does `work` for `values` values."""
        for request in requests:
            with self.subTest(request):
                before, start = self.counts.per(self.size)[work], time.monotonic()
                self.requests[request]()
                done = self.counts.per(self.size)[work] - before
                # Once a second, each unfinished response drops its current value.
                dropped = responses * int(time.monotonic() - start)
                self.assertTrue(0.9 * values <= done <= 1.1 * (values + dropped) + 0.1, done)

    def test_compressible_values(self) -> None:
        self.assertTrue(1 <= self.fill("JSON", 1_000_000)["compressed"] < 1.2)
        self.check((*NO_VALUES, "hashkv"), "decompressed", 0)
        self.check((*ONE_VALUE, "watch one key from the start"), "decompressed", 1)
        self.check(("keys changed since",), "decompressed", 1)
        self.check(ALL_VALUES, "decompressed", 24)
        self.check(("200 gets of one key", "200 gets of one key, 64 KiB window"), "decompressed", 200, responses=200)

    def test_incompressible_values(self) -> None:
        self.assertEqual(self.fill("random", 200_000)["compressed"], 0)
        self.check(NO_VALUES, "checksummed", 0)
        self.check((*ONE_VALUE, "watch one key from the start"), "checksummed", 1)
        self.check(("watch 2 % of the keys from the start",), "checksummed", 2)
        self.check(("keys changed since",), "checksummed", 2)
        self.check(("list", "list, streamed", "list in a transaction", "hashkv"), "checksummed", 120)

    def test_base64_is_rarely_tried(self) -> None:
        self.assertLess(self.fill("base64", 2000)["compressed"], 0.2)


if __name__ == "__main__":
    unittest.main()
