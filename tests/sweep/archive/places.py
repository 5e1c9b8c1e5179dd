"""The location of an archive during a run, a bucket or a directory, and the faults of each location."""

import os
import shutil
import threading
from pathlib import Path

import disks
from bucket import Bucket, error

import cluster

PROGRAMS = Path(cluster.KVORUM).parent


class InBucket:
    """Each HTTP request counts as one request."""

    # "errors" and "forbidden" last until heal(). "closed" and "cut" execute the request, and then lose the response.
    FAULTS = ("error", "errors", "403", "forbidden", "404", "page", "silent", "closed", "cut", "kill")
    url = "s3://b/a"
    launcher = ()

    def __init__(self, _folder):
        self.bucket = Bucket()
        self.bucket.page = 8
        self.bucket.server.handle_error = lambda *_: None  # clients are killed on purpose
        self.bucket.before = self.before
        self.victim = None  # the process that "kill" ends
        self.closed = ()  # prefixes of the names that cannot be read
        self.ended = threading.Event()
        self.arm()

    def close(self):
        self.ended.set()
        self.bucket.close()

    def environment(self):
        return self.bucket.variables()

    def load(self, objects):
        self.bucket.objects = {f"a/{name}": content for name, content in objects.items()}

    def objects(self):
        return {key.removeprefix("a/"): content for key, content in self.bucket.objects.copy().items()}

    def make_unreadable(self, name):
        self.closed = (f"a/{name}",)

    def arm(self, fault=None, number=0):
        """`fault` may also be a function, which is called before that request. Without one, requests are counted."""
        self.fault, self.number, self.met = fault, number, ""
        self.bucket.requests.clear()

    def heal(self):
        self.fault = None

    def count(self, _fault):
        return len(self.bucket.requests)

    def hit(self):
        return self.met

    def before(self, request):
        fault, now = self.fault, len(self.bucket.requests)
        if request.key.startswith(self.closed):
            return error(403, "InvalidObjectState")
        if not fault or now < self.number or (self.met and fault not in ("errors", "forbidden")):
            return None
        self.met = self.met or f"{request.kind} {request.key or request.query['prefix']}"
        if callable(fault):
            return fault()
        if fault == "kill":
            cluster.wait_until(lambda: self.victim, "the process is known").kill()
        if fault == "silent":
            self.ended.wait()
        if fault in ("closed", "cut"):
            status, body = self.bucket.answer(request)
            return (0, "") if fault == "closed" else (status, body[:len(body) // 2], {"Content-Length": str(len(body) + 1), "Connection": "close"})
        refusals = {"error": error(500, "InternalError"), "403": error(403, "AccessDenied"), "404": (404, "404 page not found"),
                    "page": (200, "<html>maintenance</html>", {"Content-Type": "text/html"})}
        return refusals.get({"errors": "error", "forbidden": "403"}.get(fault, fault), (0, ""))


class InDirectory:
    """A request is an operation on a file, which the fault shim fails."""

    FAULTS = ("error", "errors", "full", "kill")
    # Root would otherwise ignore file modes.
    launcher = ("setpriv", "--bounding-set=-dac_override,-dac_read_search") if os.geteuid() == 0 else ()

    def __init__(self, folder):
        self.disks = disks.Disks(folder, PROGRAMS)
        self.path = self.disks.root / "a"
        self.url = str(self.path)
        self.victim = self.closed = None

    def close(self):
        if self.closed:
            self.closed.chmod(0o700)

    def environment(self):
        return self.disks.environment("", may_lose_power=False)

    def load(self, objects):
        shutil.rmtree(self.path, ignore_errors=True)
        for name, content in objects.items():
            (self.path / name).parent.mkdir(parents=True, exist_ok=True)
            (self.path / name).write_bytes(content)

    def objects(self):
        """The objects, without their content."""
        return {os.path.relpath(f"{folder}/{name}", self.path): None for folder, _, names in os.walk(self.path) for name in names}

    def make_unreadable(self, name):
        self.closed = self.path / name
        self.closed.chmod(0)

    def arm(self, fault=None, number=0):
        self.disks.arm(*((*disks.FAULTS[fault], number) if fault else (disks.COUNT,)))

    def heal(self):
        self.disks.heal()

    def count(self, fault):
        return sum(effect >= disks.FAULTS[fault][1] for effect, _ in self.disks.trace())

    def hit(self):
        return "".join(what for _, what in self.disks.trace()) if self.disks.hits() else ""


PLACES = {"bucket": InBucket, "directory": InDirectory}
