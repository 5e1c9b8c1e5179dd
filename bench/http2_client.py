"""A blocking gRPC client whose flow-control window can be chosen. The client counts the bytes of responses, and does not decode them."""

import socket
import struct

DATA, HEADERS, RESET, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 3, 4, 6, 8
END_STREAM = ACK = 1
END_HEADERS = INITIAL_WINDOW_SIZE = 4
CANCEL = 8
DEFAULT_WINDOW, FRAME_BYTES = 65_535, 16_384


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def message(fields: dict[int, int | bytes]) -> bytes:
    """A protocol buffer."""
    return b"".join(varint(number << 3) + varint(value) if isinstance(value, int) else varint(number << 3 | 2) + varint(len(value)) + value
                    for number, value in fields.items())


class Client:
    def __init__(self, port: int, window: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=120)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb", 1 << 20)
        self.window, self.their_window, self.last_stream = window, DEFAULT_WINDOW, -1
        # By stream; 0 is the connection.
        self.credit, self.unacknowledged = {0: DEFAULT_WINDOW}, {0: 0}
        self.received = 0
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, window))
        if window > DEFAULT_WINDOW:
            self.send(WINDOW_UPDATE, 0, 0, struct.pack(">I", window - DEFAULT_WINDOW))
        self.receive()

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def call(self, method: str, request: bytes, min_bytes: int = 1, count: int = 1) -> None:
        """Makes `count` calls at once. A failed call has no response bytes. A watch is cancelled after `min_bytes`."""
        self.received = 0
        is_watch = method == "Watch/Watch"
        for _ in range(count):
            self.begin(method, request, ends=not is_watch)
        while len(self.credit) > 1:
            self.receive()
            if is_watch and self.received >= min_bytes:
                self.send(RESET, 0, self.last_stream, struct.pack(">I", CANCEL))
                del self.credit[self.last_stream]
        if self.received < count * min_bytes:
            raise RuntimeError(f"{method} returned only {self.received} bytes")

    def begin(self, method: str, request: bytes, ends: bool) -> None:
        stream = self.last_stream = self.last_stream + 2
        self.credit[stream], self.unacknowledged[stream] = self.their_window, 0
        head = {":method": "POST", ":scheme": "http", ":path": f"/etcdserverpb.{method}", ":authority": "localhost",
                "content-type": "application/grpc", "te": "trailers"}
        self.send(HEADERS, END_HEADERS, stream, "".join(f"\0{len(name):c}{name}{len(text):c}{text}" for name, text in head.items()).encode())
        rest = memoryview(len(request).to_bytes(5, "big") + request)
        while rest:
            while (size := min(self.credit[0], self.credit[stream], FRAME_BYTES, len(rest))) <= 0:
                self.receive()
            self.credit[0] -= size
            self.credit[stream] -= size
            self.send(DATA, END_STREAM if ends and size == len(rest) else 0, stream, bytes(rest[:size]))
            rest = rest[size:]

    def send(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        self.socket.sendall(len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload)

    def receive(self) -> None:
        size, kind, flags, stream = struct.unpack(">IBBI", b"\0" + self.input.read(9))
        payload = self.input.read(size)
        if kind == DATA:
            self.received += size if stream in self.credit else 0
            for one in self.credit.keys() & {0, stream}:
                self.unacknowledged[one] += size
                if self.unacknowledged[one] >= self.window // 4:
                    self.send(WINDOW_UPDATE, 0, one, struct.pack(">I", self.unacknowledged[one]))
                    self.unacknowledged[one] = 0
        elif kind == SETTINGS and not flags:
            settings = {setting[0]: setting[1] for setting in struct.iter_unpack(">HI", payload)}
            change = settings.get(INITIAL_WINDOW_SIZE, self.their_window) - self.their_window
            self.their_window += change
            self.credit = {one: credit + (change if one else 0) for one, credit in self.credit.items()}
            self.send(SETTINGS, ACK, 0, b"")
        elif kind == PING and not flags:
            self.send(PING, ACK, 0, payload)
        elif kind == WINDOW_UPDATE and stream in self.credit:
            self.credit[stream] += int.from_bytes(payload, "big")
        if kind == RESET or (kind == HEADERS and flags & END_STREAM):
            self.credit.pop(stream, 0)
