"""The mode `kubernetes` of kvorum-bench, with a small corpus on one member."""

import subprocess
import tempfile
import unittest
import uuid
from pathlib import Path

import kubernetes_corpus
from harness import BIN, Server, bench_command, held, release
from sick import wait_for

import cluster

POD = (b"/registry/pods/default/one", f"uid: {uuid.UUID(int=1)}".encode())
RECORDS = (POD, (b"/registry/secrets/default/one", kubernetes_corpus.ENCRYPTED + b"?" * 32), (POD[0], POD[1] + b", ready"))


class Load(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.corpus = Path(folder.name, "corpus")
        kubernetes_corpus.write(self.corpus, RECORDS)
        self.options = {"corpus": self.corpus, "connections": 1, "streams": 1}
        self.server = Server("kvorum", str(Path(BIN, "kvorum")), folder.name).start()
        self.addCleanup(self.server.stop)

    def test_later_passes_replace_the_objects_and_repeat_no_value(self) -> None:
        process, first = held(self.server, "kubernetes", **self.options, rate=1000)
        with process:
            print(file=process.stdin, flush=True)
            wait_for(lambda: int(cluster.status(self.server)["header"]["revision"]) > 50, "several passes")
            later = release(process)
        self.assertEqual((process.returncode, first["requests"]), (0, len(RECORDS)))
        puts = list(kubernetes_corpus.puts(self.server.target, 1 + first["requests"] + later["requests"]))
        self.assertEqual(tuple(puts[:len(RECORDS)]), RECORDS)
        self.assertEqual(len({value for _, value in puts}), len(puts))
        self.assertLessEqual(len(cluster.ask(self.server, "/v3/kv/range", {"key": "AA==", "range_end": "AA=="}, 60)["kvs"]), 2)

    def test_a_corpus_is_read_as_it_was_written(self) -> None:
        self.assertEqual(tuple(kubernetes_corpus.read(self.corpus)), RECORDS)

    def test_a_guard_that_does_not_hold_fails_the_run(self) -> None:
        command = bench_command(self.server, "kubernetes", self.options)
        first, second = (subprocess.run(command, input="", capture_output=True, text=True, check=False) for _ in range(2))
        self.assertEqual((first.returncode, second.returncode), (0, 1))
        self.assertIn("a key is not at the revision of its last write", second.stderr)


if __name__ == "__main__":
    unittest.main()
