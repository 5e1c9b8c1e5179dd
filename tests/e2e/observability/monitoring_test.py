"""The dashboard and the alerts of monitoring/, with a real Prometheus that watches a real cluster."""

import contextlib
import json
import math
import pathlib
import re
import subprocess
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator

import pytest

import cluster

pytestmark = pytest.mark.part("clients")

ROOT = pathlib.Path(__file__).resolve().parents[3]
MONITORING = ROOT / "monitoring"
# These alerts depend on latency, and a busy test machine may be slow.
LATENCY_ALERTS = {"KvorumDiskSlow", "KvorumNetworkSlow"}


def without_waiting(text: str) -> str:
    """The same rules, but each fires as soon as its condition holds."""
    return re.sub(r"(?m)^( +for:) \d+m$", r"\1 0s", text)


class Prometheus:
    """Scrapes a cluster once a second, with monitoring/prometheus.yml."""

    def __init__(self, members: cluster.Cluster) -> None:
        self.folder = pathlib.Path(members.folder)
        self.port = cluster.free_port()
        config = (MONITORING / "prometheus.yml").read_text()
        targets = json.dumps([member.endpoint for member in members.members])
        config = re.sub(r"- targets: .*", f"- targets: {targets}", config)
        config = config.replace("scrape_interval: 15s", "scrape_interval: 1s\n  evaluation_interval: 1s")
        assert targets in config and "1s" in config, config
        (self.folder / "prometheus.yml").write_text(config)
        (self.folder / "alerts.yml").write_text(without_waiting((MONITORING / "alerts.yml").read_text()))

    @contextlib.contextmanager
    def running(self) -> Iterator[Prometheus]:
        with (self.folder / "prometheus.log").open("w") as log, \
                subprocess.Popen(["prometheus", f"--config.file={self.folder}/prometheus.yml",
                                  f"--storage.tsdb.path={self.folder}/prometheus",
                                  f"--web.listen-address=127.0.0.1:{self.port}"], stdout=log, stderr=log) as process:
            try:
                yield self
            finally:
                process.kill()

    def values(self, expression: str) -> list[tuple[dict[str, str], float]]:
        """The current labels and values of an expression, without NaNs."""
        query = urllib.parse.urlencode({"query": expression})
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/api/v1/query?{query}", timeout=10) as answer:
                result = json.load(answer)["data"]["result"]
        except urllib.error.HTTPError as error:
            if error.code == 503:  # Prometheus is starting
                return []
            raise AssertionError(f"{expression}: {error.read().decode()}") from error
        except urllib.error.URLError:
            return []
        found = [(sample["metric"], float(sample["value"][1])) for sample in result]
        return [(labels, value) for labels, value in found if not math.isnan(value)]

    def alerts(self) -> set[str]:
        return {labels["alertname"] for labels, _ in self.values('ALERTS{alertstate="firing"}')} - LATENCY_ALERTS


def expressions() -> list[str]:
    """The expressions of the dashboard's panels, for every member of the first cluster."""
    panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
    found = [target["expr"] for panel in panels for target in panel.get("targets", [])]
    assert len(found) > 30, found
    return [text.replace("$job", "kvorum-etcd").replace("$instance", ".*").replace("$__rate_interval", "30s")
            for text in found]


def test_alerts_fire_when_they_should() -> None:
    for command in (["check", "config", "prometheus.yml"], ["test", "rules", "alerts_test.yml"]):
        done = subprocess.run(["promtool", *command], cwd=MONITORING, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr


def test_a_cluster_is_watched(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3)
    for member in members.members:
        member.flags.append(f"--archive={members.folder}/archive")
    members.start()
    with Prometheus(members).running() as prometheus:
        client = members.any_client()
        missing = expressions()

        def all_have_data() -> bool:
            client.put("a", "b")
            client.get("a")
            missing[:] = [expression for expression in missing if not prometheus.values(expression)]
            return not missing

        try:
            cluster.wait_until(all_have_data, "every panel shows something")
        except AssertionError as error:
            raise AssertionError(f"no data: {missing}") from error
        # Prometheus spreads the first scrapes over a second, and may evaluate the rules in between.
        cluster.wait_until(lambda: len(prometheus.values("up == 1")) == 3 and not prometheus.alerts(),
                           "all are scraped, and no alert fires")

        first, second, _ = members.members
        first.kill()
        cluster.wait_until(lambda: prometheus.alerts() == {"KvorumMemberDown", "KvorumNoFailureTolerated"},
                           "alerts for the member")
        second.kill()
        cluster.wait_until(lambda: prometheus.alerts() == {
            "KvorumMemberDown", "KvorumMajorityLost", "KvorumNoLeader"}, "alerts for the cluster")
