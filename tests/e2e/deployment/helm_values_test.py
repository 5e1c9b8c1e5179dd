"""What the Helm chart renders without a cluster."""

import json
import re
import tempfile
from pathlib import Path

import daemons
import pytest
from containers import run
from kubernetes import program

pytestmark = [pytest.mark.part("containers-helm"), pytest.mark.needs("kubernetes"), pytest.mark.no_tsan]

CHART = Path(__file__).resolve().parents[3] / "packaging/helm/kvorum"


def render(*flags, chart=CHART, check=True):
    return run(program("helm"), "template", "x", chart, "--namespace=space", *flags, check=check)


def objects_in(manifests):
    text = run(program("kubectl"), "annotate", "--local", "--filename=-", "--output=json", "absent-", text=manifests, KUBECONFIG="/dev/null")
    return json.loads("[" + text.replace("\n}\n{", "},{") + "]")


def pods_in(objects):
    specs = [one["spec"].get("jobTemplate", one)["spec"] for one in objects if one["kind"] in ("StatefulSet", "Job", "CronJob")]
    assert len(specs) >= 4
    return [spec["template"] for spec in specs]


def test_values_are_checked():
    for value in ("members=2", "member=3", "archive.url=/archive/a", "archive.url=bucket", "quota=2Gi", "quota=20GiB", "fullnameOverride=A.b",
                  "storage.size=10GB", "archive.url=s3://", "restore.to=5", "openShift=maybe", "tls.existingSecret=a,tls.extraNames={b}",
                  "archive.keep=30d", "archive.url=s3://b,archive.keep=30", "monitoring.prometheusRule=true"):
        assert render(f"--set={value}", check=False) is None, value
    text = render("--set=enabled=true,monitoring.podMonitor=true,tls.existingSecret=own,auth.existingSecret=own,restore.from=s3://b",
                  "--set-json=restore.to=12345678")
    assert "kind: PodMonitor" in text and "make-secrets" not in text and "--restore-to=12345678" in text
    values = ["commonLabels.a", "commonAnnotations.a", "podLabels.b", "service.annotations.b", "extraEnv[0].name", "tls.existingPeerSecret",
              "extraEnvFrom[0].secretRef.name", "extraVolumes[0].name", "extraVolumeMounts[0].name", "affinity.nodeAffinity.a"]
    text = render("--set=podAnnotations=null,serviceAccount.annotations=null", *(f"--set={name}=value{number}" for number, name in enumerate(values)))
    assert all(f"value{number}" in text for number in range(len(values)))
    assert "kind: Role" not in render("--set=foundOnce=false,tls.existingSecret=own,auth.enabled=false")


def test_the_archive_can_be_limited():
    assert '"--archive-keep=30d"' in render("--set=archive.url=s3://b,archive.keep=30d")


def test_the_alerts_fire_for_the_job_of_the_pod_monitor(tmp_path):
    text = render("--set=monitoring.podMonitor=true,monitoring.prometheusRule=true,fullnameOverride=store")
    (rule,) = [one for one in objects_in(text) if one["kind"] == "PrometheusRule"]
    (tmp_path / "rules.json").write_text(json.dumps(rule["spec"]))
    series = [{"series": f'up{{job="{job}", instance="a"}}', "values": "0x20"} for job in ("space/store", "other/kvorum")]
    fired = 'ALERTS{alertname="KvorumMemberDown", alertstate="firing"}'
    check = {"expr": f"count by (job) ({fired})", "eval_time": "15m", "exp_samples": [{"labels": '{job="space/store"}', "value": 1}]}
    test = {"rule_files": ["rules.json"], "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": [check]}]}
    (tmp_path / "test.json").write_text(json.dumps(test))
    daemons.add_to_path()
    assert "SUCCESS" in run("promtool", "test", "rules", tmp_path / "test.json")


def test_rendering_is_deterministic_and_has_no_key_and_no_hook():
    for flags in ([], ["--set=tls.authorities={2,1},tls.extraNames={a.example.com},members=5"]):
        text = render(*flags)
        assert text == render(*flags) == render(*flags, "--is-upgrade") and "helm.sh/hook" not in text
        objects = objects_in(text)
        assert [one["metadata"]["name"] for one in objects if one["kind"] == "Secret"] == ["x-kvorum-members"]
        rules = [rule for one in objects if one["kind"] == "Role" for rule in one["rules"]]
        assert all(rule.get("resourceNames") or rule["verbs"] == ["create"] for rule in rules), "a job reads only the chart's own objects"


def test_the_chart_follows_the_conventions_for_subcharts():
    common = {"commonLabels": {"a": "1"}, "commonAnnotations": {"a": "2"}, "podLabels": {"b": "3"}, "podAnnotations": {"b": "4"},
              "monitoring": {"podMonitor": True}, "imagePullSecrets": [{"name": "own"}]}
    values = {"global": {"imageRegistry": "registry.example.com", "imagePullSecrets": ["shared"]},
              "first": common | {"nameOverride": "store"},
              "second": common | {"nameOverride": "locks", "fullnameOverride": "etcd", "image": {"repository": "other.example.com/kvorum-etcd"}}}
    with tempfile.TemporaryDirectory() as folder:
        dependencies = [{"name": "kvorum", "version": ">=0.0.0-0", "alias": alias} for alias in ("first", "second")]
        Path(folder, "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "app", "version": "1.0.0", "dependencies": dependencies}))
        Path(folder, "values.yaml").write_text(json.dumps(values))
        Path(folder, "charts").mkdir()
        run("cp", "-r", CHART, Path(folder, "charts"))
        objects = objects_in(render(chart=folder))
    assert len({(one["kind"], one["metadata"]["name"]) for one in objects}) == len(objects)
    groups = {one["metadata"]["name"]: one["spec"]["selector"]["matchLabels"] for one in objects if one["kind"] == "StatefulSet"}
    assert {name: labels["app.kubernetes.io/name"] for name, labels in groups.items()} == {"x-store": "store", "etcd": "locks"}
    for about in (one["metadata"] for one in objects):
        assert re.match("x-store|etcd", about["name"]) and about["namespace"] == "space", about
        assert (about["labels"]["a"], about["annotations"]["a"], about["labels"]["app.kubernetes.io/managed-by"]) == ("1", "2", "Helm"), about
    for pod in pods_in(objects):
        labels, annotations = pod["metadata"]["labels"], pod["metadata"]["annotations"]
        assert (labels["a"], annotations["a"], labels["b"], annotations["b"]) == ("1", "2", "3", "4")
        registry = "registry" if labels["app.kubernetes.io/name"].startswith("store") else "other"
        assert pod["spec"]["containers"][0]["image"].startswith(f"{registry}.example.com/kvorum-etcd:")
        assert pod["spec"]["imagePullSecrets"] == [{"name": "shared"}, {"name": "own"}]


def test_instances_with_long_names_share_no_name_and_no_selector():
    first, second = (objects_in(render(f"--set=fullnameOverride={'a' * 48}-{end}")) for end in ("one", "two"))
    assert not {one["metadata"]["name"] for one in first} & {one["metadata"]["name"] for one in second}
    assert all(len(one["metadata"]["name"]) <= 52 for one in first if one["kind"] == "CronJob")
    assert all(one["metadata"]["labels"] != other["metadata"]["labels"] for one in pods_in(first) for other in pods_in(second))


def test_only_jobs_get_the_labels_for_jobs():
    for pod in pods_in(objects_in(render("--set-string=podLabels.a=all,jobPodLabels.a=job,podAnnotations.a=all,jobPodAnnotations.a=job"))):
        expected = "job" if pod["spec"]["containers"][0]["name"] == "kvorumctl" else "all"
        assert pod["metadata"]["labels"]["a"] == pod["metadata"]["annotations"]["a"] == expected


def test_openshift_can_fill_in_the_ids():
    def ids(*flags):
        contexts = [pod["spec"]["securityContext"] for pod in pods_in(objects_in(render(*flags)))]
        assert all(context["runAsNonRoot"] for context in contexts)
        return {tuple(context.get(key) for key in ("runAsUser", "runAsGroup", "fsGroup")) for context in contexts}

    openshift = "--api-versions=security.openshift.io/v1"
    assert ids() == ids(openshift, "--set=openShift=false") == {(65532, 65532, 65532)}
    assert ids(openshift) == ids("--set=openShift=true") == {(None, None, None)}
    assert ids(openshift, "--set=podSecurityContext.runAsUser=7") == {(7, None, None)}
