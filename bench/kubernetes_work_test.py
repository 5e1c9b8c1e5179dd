"""How often three members compress, decompress and copy a value of the Kubernetes load. More would cost CPU."""

import sys
import tempfile
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent / "tests/support"))

import kubernetes_corpus
from byte_counts import ByteCounts
from harness import BIN
from kubernetes_load import api_servers, tls_cluster

import cluster

PODS, VERSIONS = 300, 5
UPDATES = (VERSIONS - 1) / VERSIONS  # of all writes


class Work(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.corpus, self.counts = Path(folder.name, "corpus"), ByteCounts(folder.name)
        kubernetes_corpus.write(self.corpus, kubernetes_corpus.synthetic_pods(PODS, VERSIONS))
        # Values that wait for their commit are plain, and the scrub's work does not depend on the writes.
        flags = ["--backend-batch-interval=1ms", "--scrub-interval=0", "--unsafe-no-fsync"]
        self.three = tls_cluster("kvorum", str(Path(BIN, "kvorum")), folder.name, flags)
        for member in self.three.members:
            member.launcher = self.counts.launcher
        self.addCleanup(self.three.stop)
        self.three.start()

    def check(self, prev_kv: int, **bounds: tuple[float, float]) -> None:
        """Checks that the count of each operation per value is within the given bounds."""
        with api_servers(self.three, self.corpus, streams=2, prev_kv=prev_kv) as (_, written):
            value_bytes = written["value_bytes"]
        for member in self.three.members:  # a hash must decompress nothing
            self.assertIn("hash", cluster.ask(member, "/v3/maintenance/hashkv", {}, 60))
        self.three.stop()
        times = self.counts.per(value_bytes)
        for name, (least, most) in bounds.items():
            self.assertTrue(least <= times[name] <= most, f"{name}: {times}")

    def test_a_previous_value_is_decompressed_once_on_each_member_with_watchers(self) -> None:
        # The receiving member verifies a write's frame, and each hop decodes the frame: half of the values go to the leader first.
        self.check(1, compressed=(1, 1.2), decompressed=(4, 3.8 + 2 * UPDATES), copied=(10, 41), compressed_by_raft=(0, 0))

    def test_a_comparison_of_revisions_decompresses_nothing(self) -> None:
        self.check(0, compressed=(1, 1.2), decompressed=(3, 3.8))


if __name__ == "__main__":
    unittest.main()
