"""A disk with a volatile write cache, served to QEMU over the NBD protocol.

With an image file, every write that has left the guest would survive in the host's page cache, even without a flush.
"""

import contextlib
import os
import random
import socket
import struct
import threading
import time
from pathlib import Path

SIZE_BYTES = 2 << 30
SECTOR_BYTES = 4096  # a power cut does not tear a sector

# The NBD protocol, with fixed newstyle negotiation and simple replies.
GREETING = b"NBDMAGICIHAVEOPT" + struct.pack(">H", 1)
OPTION = struct.Struct(">8sII")  # magic, option, length
OPTION_REPLY = struct.Struct(">QIII")  # magic, option, type, length
OPTION_REPLY_MAGIC = 0x3E889045565A9
OPTION_GO = 7
ACKNOWLEDGEMENT, INFORMATION, UNSUPPORTED = 1, 3, 1 << 31 | 1
EXPORT = struct.pack(">HQH", 0, SIZE_BYTES, 0b101)  # the only capability is the flush
REQUEST = struct.Struct(">IHHQQI")  # magic, flags, command, cookie, offset, length
REPLY = struct.Struct(">IIQ")  # magic, error, cookie
REPLY_MAGIC = 0x67446698
READ, WRITE, DISCONNECT, FLUSH = range(4)


class VolatileDisk:
    """Writes go to a file at once. Until the next flush, the disk remembers what they have replaced."""

    def __init__(self, folder: Path) -> None:
        self.socket_path = folder / "disk.socket"
        self.flush_seconds = 0.0
        self.flushes = 0
        self.is_stalled = False
        self._path = folder / "disk.raw"
        self._replaced: list[tuple[int, bytes]] = []  # offsets and old contents
        self._stall_at = 0  # the number of a flush
        self._resumed = threading.Event()
        self._has_power = False
        self._thread: threading.Thread | None = None
        with self._path.open("wb") as file:
            file.truncate(SIZE_BYTES)

    def power_on(self) -> None:
        """Accepts one connection."""
        self.socket_path.unlink(missing_ok=True)
        listener = socket.create_server(str(self.socket_path), family=socket.AF_UNIX)
        listener.settimeout(60)
        self._has_power = True
        self._thread = threading.Thread(target=self._serve, args=(listener,), daemon=True)
        self._thread.start()

    def stall_at_flush(self, count: int) -> None:
        """The disk stops before the `count`th flush from now, until `resume` or `cut_power`."""
        self._resumed.clear()
        self._stall_at = self.flushes + count

    def resume(self) -> None:
        self._stall_at = 0
        self.is_stalled = False
        self._resumed.set()

    def cut_power(self, lost_share: float) -> int:
        """Takes back each unflushed write of a sector with this probability, and returns their number. REQUIRES: QEMU has exited."""
        self._has_power = False
        self.resume()
        self._thread.join()
        self.is_stalled = False
        lost = [sector for sector in reversed(self._replaced) if random.random() < lost_share]
        with self._path.open("r+b", buffering=0) as file:
            for offset, old in lost:
                os.pwrite(file.fileno(), old, offset)
        self._replaced.clear()
        return len(lost)

    def _serve(self, listener: socket.socket) -> None:
        with listener, listener.accept()[0] as connection, connection.makefile("rb") as incoming, self._path.open("r+b", buffering=0) as file:
            def receive(length: int) -> bytes:
                if len(data := incoming.read(length)) < length:
                    raise ConnectionResetError
                return data

            with contextlib.suppress(ConnectionError):
                self._negotiate(connection, receive)
                while self._has_power:
                    _, _, command, cookie, offset, length = REQUEST.unpack(receive(REQUEST.size))
                    data = b""
                    if command == READ:
                        data = os.pread(file.fileno(), length, offset)
                    elif command == WRITE:
                        self._write(file.fileno(), offset, receive(length))
                    elif command == FLUSH:
                        self._flush()
                    else:
                        assert command == DISCONNECT, command
                        return
                    connection.sendall(REPLY.pack(REPLY_MAGIC, 0, cookie) + data)

    @staticmethod
    def _negotiate(connection: socket.socket, receive) -> None:
        connection.sendall(GREETING)
        receive(4)  # the client's flags
        option = 0
        while option != OPTION_GO:
            _, option, length = OPTION.unpack(receive(OPTION.size))
            receive(length)
            for kind, body in [(INFORMATION, EXPORT), (ACKNOWLEDGEMENT, b"")] if option == OPTION_GO else [(UNSUPPORTED, b"")]:
                connection.sendall(OPTION_REPLY.pack(OPTION_REPLY_MAGIC, option, kind, len(body)) + body)

    def _write(self, descriptor: int, offset: int, data: bytes) -> None:
        for sector in range(offset - offset % SECTOR_BYTES, offset + len(data), SECTOR_BYTES):
            self._replaced.append((sector, os.pread(descriptor, SECTOR_BYTES, sector)))
        os.pwrite(descriptor, data, offset)

    def _flush(self) -> None:
        self.flushes += 1
        if self.flushes == self._stall_at:
            self.is_stalled = True
            self._resumed.wait()
            self.is_stalled = False
        time.sleep(self.flush_seconds)
        if self._has_power:
            self._replaced.clear()
