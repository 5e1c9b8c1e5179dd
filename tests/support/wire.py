"""A TCP relay that a test can cut. A cut relay drops all traffic without notifying either side."""

import socket
import threading

from cluster import free_port


class Wire:
    """Forwards bytes to `target`, a local port, until cut."""

    def __init__(self, target: int) -> None:
        self.target = target
        self.port = free_port()
        self.whole = threading.Event()
        self.whole.set()
        self.listener = socket.create_server(("127.0.0.1", self.port), backlog=64)
        threading.Thread(target=self._accept, daemon=True).start()

    def cut(self) -> None:
        self.whole.clear()

    def repair(self) -> None:
        """Forwards new connections again. Connections that have lost bytes stay unresponsive, as after a real outage."""
        self.whole.set()

    def close(self) -> None:
        self.listener.close()
        self.whole.set()

    def _accept(self) -> None:
        while True:
            try:
                near, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self._connect, args=(near,), daemon=True).start()

    def _connect(self, near: socket.socket) -> None:
        if not self.whole.is_set():
            return self._hold(near)
        try:
            far = socket.create_connection(("127.0.0.1", self.target), timeout=5)
        except OSError:
            return near.close()
        far.settimeout(None)
        for one, other in ((near, far), (far, near)):
            one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self._copy, args=(one, other), daemon=True).start()

    def _copy(self, source: socket.socket, sink: socket.socket) -> None:
        try:
            while data := source.recv(65536):
                if not self.whole.is_set():
                    return self._hold(source)
                sink.sendall(data)
        except OSError:
            pass
        for end in (source, sink):
            end.close()

    @staticmethod
    def _hold(end: socket.socket) -> None:
        """Discards incoming bytes until the other side disconnects."""
        try:
            while end.recv(65536):
                pass
        except OSError:
            pass
        end.close()
