"""A release of the Helm chart in a real Kubernetes, made by Helm or from rendered manifests, and a client that writes continuously."""

import base64
import collections
import contextlib
import http.client
import itertools
import json
import os
import re
import ssl
import subprocess
import threading
import urllib.error
import urllib.request
from pathlib import Path

from containers import run
from installation import packages
from kubernetes import FOLDER, Kubernetes, program

import cluster

TIMEOUT_SECONDS = 5 * cluster.PATIENCE
SERVICE = "kvorum.default.svc"
_job_numbers = itertools.count(1)


def wait_until(condition, what):
    """Polls slowly, to limit the load on the API server."""
    return cluster.wait_until(lambda: condition() or threading.Event().wait(0.3), what, TIMEOUT_SECONDS)


def kubectl(*words, check=True):
    return run(program("kubectl"), *words, check=check)


def helm(*words):
    """Returns Helm's error message, or nothing on success."""
    done = subprocess.run([program("helm"), *map(str, words)], capture_output=True, text=True, check=False)
    assert "PodSecurity" not in done.stderr, done.stderr
    print("helm", *words, done.stderr, flush=True)
    return done.stderr if done.returncode != 0 else ""


class Release:
    """A release that Helm installs and upgrades."""

    def __init__(self, kubernetes, chart, *values):
        self.kubernetes, self.chart, self.values = kubernetes, chart, values
        kubectl("label", "namespace", "default", "pod-security.kubernetes.io/warn=" + ("privileged" if "hostPath" in str(values) else "restricted"))

    def upgrade(self, *values):
        """Forgets the values of earlier calls. Returns the refusal, if there is one."""
        return helm("upgrade", "--install", "kvorum", self.chart, *(f"--set={value}" for value in (*self.values, *values)))

    def change(self, *values):
        """Keeps the values of earlier calls, except `tls.authorities`: a rollback may have brought back a step that is past."""
        return helm("upgrade", "kvorum", self.chart, "--reuse-values", "--set-json=tls.authorities=[]", *(f"--set={value}" for value in values))

    def revisions(self):
        """The values of each revision, as one text."""
        history = json.loads(run(program("helm"), "history", "kvorum", "-o", "json"))
        return {one["revision"]: run(program("helm"), "get", "values", "kvorum", "--revision", one["revision"]) for one in history}

    def roll_back(self, *revision):
        assert not helm("rollback", "kvorum", *revision)

    def remove(self):
        assert not helm("uninstall", "kvorum")

    def uninstall(self):
        self.remove()
        cluster.wait_until(lambda: not self.pods(), "the pods are gone, long before their time is over", 2 * cluster.PATIENCE)

    def secrets_job(self, name=None, namespace="default"):
        """Waits for the end of a job, by default the present revision's. Returns the log of a failed job."""
        def ended():
            jobs = self.kubernetes.call("GET", f"/apis/batch/v1/namespaces/{namespace}/jobs")["items"]
            (job,) = [job for job in jobs if job["metadata"]["name"] == name] if name else [
                job for job in jobs if job["metadata"]["name"].startswith("kvorum-secrets-") and "ownerReferences" not in job["metadata"]]
            return [(job["metadata"]["name"], one["type"]) for one in job["status"].get("conditions", []) if one["type"] in ("Complete", "Failed")]

        ((job, outcome),) = wait_until(ended, "the secrets job ends")
        return kubectl("logs", f"--namespace={namespace}", f"job/{job}") if outcome == "Failed" else ""

    def start_secrets_job(self, namespace="default"):
        """As the CronJob does. Returns the job's name."""
        name = f"secrets-{next(_job_numbers)}"
        kubectl("create", "job", f"--namespace={namespace}", name, "--from=cronjob/kvorum-secrets")
        return name

    def secret(self, name):
        data = (self.kubernetes.call("GET", f"/api/v1/namespaces/default/secrets/{name}") or {}).get("data", {})
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def set_password(self, password):
        kubectl("patch", "secret", "kvorum-root", "--patch", json.dumps({"stringData": {"password": password}}))

    def group(self):
        return self.kubernetes.call("GET", "/apis/apps/v1/namespaces/default/statefulsets/kvorum")

    def pods(self):
        return {pod["metadata"]["name"]: pod for pod in self.kubernetes.items("namespaces/default/pods?labelSelector=app.kubernetes.io/name=kvorum")}

    def uids(self):
        return {name: pod["metadata"]["uid"] for name, pod in self.pods().items()}

    def ctl(self, *words, pod="kvorum-0"):
        """Returns None if the command fails."""
        return kubectl("exec", pod, "--", "kvorumctl", *words, check=False)

    def metrics(self):
        """The metrics of each pod that runs a member."""
        found = {}
        for name, pod in self.pods().items():
            with contextlib.suppress(OSError, KeyError, http.client.HTTPException):
                address = pod["status"]["podIP"]
                # The timeout ends before a retransmission to an address that has just disappeared.
                connection = http.client.HTTPConnection(address, 2381, timeout=0.9)
                with contextlib.closing(connection):
                    connection.connect()
                    connection.sock.settimeout(cluster.PATIENCE / 6)
                    connection.request("GET", "/metrics")
                    values = {key: float(value) for key, value in re.findall(r"^(\w+) (\S+)$", connection.getresponse().read().decode(), re.MULTILINE)}
                if "etcd_server_is_learner" in values:
                    found[name] = values
        return found

    def settles(self):
        """Waits until all pods have the current revision and are voters. Returns the number of pods."""
        def count():
            group, pods = self.group(), self.pods()
            members, status = group["spec"]["replicas"], group["status"]
            is_rolled_out = status.get("observedGeneration") == group["metadata"]["generation"] and all(
                status.get(name) == members for name in ("replicas", "updatedReplicas", "availableReplicas"))
            if not is_rolled_out or any("deletionTimestamp" in pod["metadata"] for pod in pods.values()):
                return None
            views = [(one["kvorum_cluster_voters"], one["kvorum_cluster_failure_tolerance"]) for one in self.metrics().values()]
            return views == [(members, members // 2)] * members and members

        try:
            return wait_until(count, "all pods are replaced, and vote")
        except AssertionError:
            print(kubectl("get", "pods", "--label-columns=controller-revision-hash"))
            for pod in self.pods():
                print(f"---- {pod}\n{self.kubernetes.logs(pod)[-2500:]}")
            raise

    def replace_pods(self, pods, *more_to_delete):
        """kubectl's own wait can miss a deletion if a new pod takes the name at once."""
        before = self.uids()
        kubectl("delete", "--wait=false", *more_to_delete, *(f"pod/{pod}" for pod in pods))
        wait_until(lambda: all(self.uids().get(pod, before[pod]) != before[pod] for pod in pods), "there are new pods")

    def lose_volumes(self, *pods):
        """Simulates the loss of volumes together with their machines."""
        self.replace_pods(pods, "--now", *(f"pvc/data-{pod}" for pod in pods))

    @contextlib.contextmanager
    def pending(self, pod):
        """Keeps the pod Pending, by making the pod's volume unavailable on every node."""
        volume = kubectl("get", "pvc", f"data-{pod}", "-o", "jsonpath={.spec.volumeName}")
        kubectl("label", "nodes", "--all", f"{volume}=out-of-reach")
        kubectl("delete", "--now", "pod", pod)
        wait_until(lambda: pod in self.pods() and all(one["kvorum_cluster_failure_tolerance"] < one["kvorum_cluster_voters"] // 2
                                                      for one in self.metrics().values()), "the others miss it")
        yield
        kubectl("label", "nodes", "--all", f"{volume}-")

    def describe(self):
        logs = "".join(f"---- {pod}\n{self.kubernetes.logs(pod)[-2500:]}" for pod in self.pods())
        return logs + kubectl("get", "pods,pvc,jobs,statefulsets", "-o", "wide")


class RenderedRelease(Release):
    """As with Argo CD, the chart is rendered without access to the cluster, then applied and pruned."""

    def __init__(self, kubernetes, chart, *values):
        super().__init__(kubernetes, chart, *values)
        self.history, self.manifests = [], ""

    def sync(self, values):
        print("sync", *values, flush=True)
        self.manifests = run(program("helm"), "template", "kvorum", self.chart, *(f"--set={value}" for value in values), KUBECONFIG="/dev/null")
        manual = (Path(__file__).resolve().parents[2] / "docs/guide/helm.md").read_text(encoding="utf-8")
        flags = manual.split("kubectl apply --namespace NAMESPACE")[1].split("```")[0]
        run("bash", "-c", f"{program('kubectl')} apply {flags}", text=self.manifests)
        self.history.append(values)
        return ""

    def upgrade(self, *values):
        return self.sync([*self.values, *values])

    def change(self, *values):
        return self.sync([*(value for value in self.history[-1] if not value.startswith("tls.authorities=")), *values])

    def revisions(self):
        return {number: " ".join(values) for number, values in enumerate(self.history, 1)}

    def roll_back(self, *revision):
        self.sync(self.history[revision[0] - 1 if revision else -2])

    def remove(self):
        run(program("kubectl"), "delete", "--filename=-", text=self.manifests)
        self.history = []


class Client:
    """Python's own HTTP and OpenSSL, with the secrets as they are now."""

    def __init__(self, release):
        self.release, self.token, self.tls = release, None, None

    def post(self, path, body, token=""):
        request = urllib.request.Request(f"https://{SERVICE}:2379/v3/{path}", json.dumps(body).encode(), {"Authorization": token} if token else {})
        with urllib.request.urlopen(request, context=self.tls, timeout=5) as response:
            return json.load(response)

    def log_in(self, password=None):
        self.tls = ssl.create_default_context(cadata=self.release.secret("kvorum-tls")["ca.crt"])
        self.tls.verify_flags |= ssl.VERIFY_X509_STRICT
        # OpenSSL refuses the certificate of version 0.2.0, which has the same name as the CA.
        if any(authority["subject"] == ((("commonName", "kvorum"),),) for authority in self.tls.get_ca_certs()):
            self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
        self.token = self.post("auth/authenticate", {"name": "root", "password": password or self.release.secret("kvorum-root")["password"]})["token"]

    def call(self, path, **body):
        """Returns None if the request fails."""
        try:
            if not self.token:
                self.log_in()
            return self.post(path, body, self.token)
        except (OSError, KeyError, http.client.HTTPException):
            self.token = None
            return None


class Witness:
    """Writes keys and monitors the quorum while the test changes the release."""

    def __init__(self, release):
        self.release, self.stopped = release, threading.Event()
        self.acknowledged, self.clusters, self.outages = [], collections.Counter(), []
        self.expects_majority = True
        self.threads = [threading.Thread(target=work, daemon=True) for work in (self.write, self.watch)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        self.goes_on()
        return self

    def __exit__(self, error, *_):
        if error:
            print(self.release.describe())
        else:
            self.check()
        self.stopped.set()

    def write(self):
        client = Client(self.release)
        for number in itertools.count():
            if self.stopped.wait(0.2):
                return
            key = cluster.text64(f"witness/{number}")
            if answer := client.call("kv/put", key=key):
                self.acknowledged.append(key)
                self.clusters[answer["header"]["cluster_id"]] += 1

    def watch(self):
        """The pods are not polled at the same instant, so a quorum loss must show in three polls in a row."""
        misses = 0
        while not self.stopped.wait(0.3):
            voters = {pod: one["kvorum_cluster_voters"] for pod, one in self.release.metrics().items() if not one["etcd_server_is_learner"]}
            misses = misses + 1 if self.expects_majority and 2 * len(voters) <= max(voters.values(), default=0) else 0
            if misses >= 3:
                self.outages.append(voters)

    def goes_on(self, writes=1):
        enough = len(self.acknowledged) + writes
        wait_until(lambda: self.outages or len(self.acknowledged) >= enough, "writes work")
        assert not self.outages, f"the majority was lost: {self.outages[0]}"

    def check(self):
        self.goes_on()
        assert all(thread.is_alive() for thread in self.threads)
        assert len(self.clusters) == 1, f"there is a second cluster: {self.clusters}"
        client, acknowledged = Client(self.release), set(self.acknowledged)
        answer = wait_until(lambda: client.call("kv/range", key=cluster.text64("witness/"), range_end=cluster.text64("witness0")), "a read works")
        assert not (lost := acknowledged - {one["key"] for one in answer.get("kvs", [])}), f"{len(lost)} writes are lost"


def chart():
    return next(Path(packages()).glob("kvorum-*.tgz"))


def release_on(folder, *values, more_images=(), kind=Release):
    images = [next(Path(packages()).glob("kvorum-etcd-*.image.tar")), *more_images]
    return kind(Kubernetes(folder, 3, images), chart(), *values)


def shell(commands):
    return run("bash", "-ec", "cd $KVORUM_TEST_FOLDER\n" + commands, PATH=f"{FOLDER}/bin:{os.environ['PATH']}")
