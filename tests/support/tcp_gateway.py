"""A process of `kvorum gateway start`."""

import json
import os
import shutil
import subprocess
import sys
import tempfile

from cluster import KVORUM, PATIENCE, Client, free_port, tail, wait_until


class Gateway:
    """One gateway process."""

    def __init__(self, *flags, port=None):
        self.client_port = port or free_port()
        self.folder = tempfile.mkdtemp(prefix="kvorum-gateway-")
        self.log_path = os.path.join(self.folder, "log")
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(
                [KVORUM, "gateway", "start", f"--listen-addr=127.0.0.1:{self.client_port}", *flags],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_until(lambda: "ready to proxy client requests" in self.log() or self.process.poll() is not None, "ready")
        assert self.process.poll() is None, self.log()

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        if error is not None:
            sys.stderr.write(f"---- gateway\n{tail(self.log_path)}")
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    @property
    def endpoint(self):
        return f"127.0.0.1:{self.client_port}"

    def log(self):
        with open(self.log_path, errors="replace") as log:
            return log.read()

    def lines(self, message):
        """Log lines with this message."""
        found = [json.loads(line) for line in self.log().splitlines() if line.startswith("{")]
        return [line for line in found if line["msg"] == message]

    def client(self):
        return Client(self.client_port)

    def etcdctl(self, *arguments, version="3"):
        endpoints = self.endpoint if version == "3" else f"http://{self.endpoint}"
        result = subprocess.run(["etcdctl", "--endpoints", endpoints, *arguments],
                                env=dict(os.environ, ETCDCTL_API=version), capture_output=True, text=True,
                                timeout=PATIENCE, check=False)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout
