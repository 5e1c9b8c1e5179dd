"""Counts the bytes that servers compress, decompress, copy and checksum."""

import struct
from pathlib import Path

from harness import BIN

# As in tests/support/byte_counter.cc.
NAMES = ("compressed", "decompressed", "copied", "compressed_by_raft", "checksummed")
LAYOUT = struct.Struct(f"={len(NAMES)}Q")


class ByteCounts:
    def __init__(self, folder: str) -> None:
        self.file = Path(folder, "counts")
        self.file.write_bytes(bytes(LAYOUT.size))
        self.launcher = ["env", f"LD_PRELOAD={BIN}/libkvorum_byte_counter.so", f"KVORUM_BYTE_COUNTS={self.file}"]

    def per(self, value_bytes: float) -> dict[str, float]:
        """The totals of all servers that were started with `launcher`, divided by `value_bytes`."""
        return {name: count / value_bytes for name, count in zip(NAMES, LAYOUT.unpack(self.file.read_bytes()), strict=True)}
