"""An archive in a bucket: credentials of each kind, and a server that fails."""

import base64
import contextlib
import hashlib
import json
import os
import re
import shutil
import tempfile
import threading
from pathlib import Path

from archives import archived, run, start
from bucket import Bucket, agents, error, keys, signer
from certificates import Authority

import cluster

PLACE = "s3://b/of us+"
NO_KEYS = {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}


@contextlib.contextmanager
def archiving(bucket, *flags, **variables):
    with cluster.Cluster(["kvorum"], flags=[f"--archive={PLACE}", *flags]) as members:
        member = members.members[0]
        member.environment = bucket.variables(**variables)
        members.start()
        yield member


def put(bucket, member):
    """Returns once the write is archived, without sending a request to the bucket."""
    revision = member.client().put("k", "v")
    name = re.compile(rf"-{revision:016x}-[0-9a-f]{{16}}(/info)?$")
    cluster.wait_until(lambda: any(map(name.search, bucket.objects.copy())), f"the bucket has revision {revision}")
    return revision


def test_credentials_come_from_each_source():
    bucket = Bucket()
    bucket.before = agents
    with tempfile.TemporaryDirectory() as folder:
        token, config, output = (Path(folder, name) for name in ("token", "config", "output"))
        token.write_text("a+token\n")
        output.write_text(json.dumps(keys("process")))
        config.write_text("[profile static]\naws_access_key_id=static\naws_secret_access_key=s\n"
                          f"[profile process]\ncredential_process=cat '{output}'\n"
                          "[profile role]\nrole_arn=arn:a/b\nsource_profile=static\n"
                          "[profile failing]\ncredential_process=exit 3\n"
                          "[profile circle]\nrole_arn=arn:a/b\nsource_profile=circle\n")

        def ask(**variables):
            return run("kvorumutl", "list", PLACE, status=1, **bucket.variables(
                AWS_CONFIG_FILE=str(config), AWS_ENDPOINT_URL_STS=f"{bucket.url}/sts", **NO_KEYS, **variables))

        sources = {name: {"AWS_PROFILE": name} for name in ("static", "process", "role")} | {
            "web": {"AWS_WEB_IDENTITY_TOKEN_FILE": str(token), "AWS_ROLE_ARN": "arn:a/b"},
            "container": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{bucket.url}/agent",
                          "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(token)},
            "instance": {"AWS_EC2_METADATA_DISABLED": "false"}}
        for name, variables in sources.items():
            assert "there is no archive" in ask(**variables), name
            assert signer(bucket.requests[-1]) == name
        bucket.requests.clear()
        assert "no credentials for s3" in ask()
        assert "exited with status 3" in ask(AWS_PROFILE="failing", AWS_EC2_METADATA_DISABLED="false")
        assert "needs a source_profile" in ask(AWS_PROFILE="circle")
        assert "neither https nor" in ask(AWS_CONTAINER_CREDENTIALS_FULL_URI=bucket.url.replace("//", "//localhost@"))
        assert not bucket.requests


def test_credentials_are_renewed_before_they_end_and_when_refused():
    bucket = Bucket()
    agent = {"gives": ("short", 4), "refused": None}

    def before(request):
        if request.key == "/agent":
            return 200, json.dumps(keys(*agent["gives"]))
        return error(400, "ExpiredToken") if signer(request) == agent["refused"] else None

    bucket.before = before
    with archiving(bucket, AWS_CONTAINER_CREDENTIALS_FULL_URI=f"{bucket.url}/agent", **NO_KEYS) as member:
        put(bucket, member)
        agent["gives"] = ("long", 3600)
        cluster.wait_until(lambda: put(bucket, member) and signer(bucket.requests[-1]) == "long", "new keys are used")
        agent.update(gives=("third", 3600), refused="long")
        put(bucket, member)
        assert signer(bucket.requests[-1]) == "third" and "cannot write to the archive" not in member.log()


def test_a_private_authority_and_a_bucket_in_the_host_name():
    with tempfile.TemporaryDirectory() as folder:
        authority = Authority(folder)
        authority.make("bucket", "DNS:b.localhost")
        bucket = Bucket((authority.path("bucket.pem"), authority.path("bucket.key")))
        variables = bucket.variables(AWS_ENDPOINT_URL=bucket.url.replace("127.0.0.1", "localhost"),
                                     AWS_S3_ADDRESSING_STYLE="virtual")
        assert "AWS_CA_BUNDLE" in run("kvorumutl", "list", PLACE, status=1, **variables)
        assert "there is no archive" in run("kvorumutl", "list", PLACE, status=1,
                                            **variables | {"AWS_CA_BUNDLE": authority.path("ca.pem")})


def test_failures_are_outlasted_and_never_hide_a_piece():
    bucket = Bucket()
    with archiving(bucket) as member:
        revision = [put(bucket, member) for _ in range(5)][-1]
        member.terminate()
        for request in bucket.requests:  # as Object Lock demands
            md5 = base64.b64encode(hashlib.md5(request.body).digest()).decode()
            assert request.kind != "PUT" or request.headers["Content-MD5"] == md5
        answers = [error(503, "SlowDown"), (200, "<ListBucketResult><IsTruncated>false</IsTruncated><Conte"),
                   (200, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"), (500, "")]
        bucket.before = lambda request: answers.pop() if answers and "continuation-token" in request.query else None
        told = run("kvorumutl", "restore", PLACE, "--data-dir", member.directory + ".new", **bucket.variables())
        assert not answers and f'"revision":{revision},' in told, told


def test_a_stop_does_not_wait_for_a_silent_bucket():
    bucket = Bucket()
    asked = threading.Event()
    with archiving(bucket) as member:
        put(bucket, member)
        bucket.before = lambda _: asked.set() or threading.Event().wait()
        revision = member.client().put("k", "last")
        cluster.wait_until(asked.is_set, "it writes")
        member.terminate()
        assert "aborted" in member.log()  # and not timed out
        bucket.before = lambda _: None
        member.start()
        archived(PLACE, revision, **bucket.variables())


def test_two_pieces_that_stay_unreadable_are_replaced():
    bucket = Bucket()
    with archiving(bucket, "--archive-base-interval=150s") as member:
        for _ in range(3):
            put(bucket, member)
        hidden = sorted(key for key in bucket.objects.copy() if "/log/" in key)[-2:]
        bucket.before = lambda request: error(403, "AccessDenied") if request.kind == "GET" and request.key in hidden else None
        cluster.wait_until(lambda: "writing to the archive has resumed" in member.log(), "it goes on without them", 2 * cluster.PATIENCE)
        put(bucket, member)


def test_a_copy_spares_a_timeline_whose_head_it_cannot_read():
    bucket = Bucket()
    with cluster.Cluster(["kvorum"], flags=[f"--archive={PLACE}"]) as members:
        old = members.members[0]
        old.environment = bucket.variables()
        members.start()
        put(bucket, old)
        old.terminate()
        drill = members.new_member("kvorum", flags=[*old.flags, "--force-new-cluster", "--archive-base-interval=1s", "--archive-keep-bytes=1"])
        drill.environment = bucket.variables(AWS_ACCESS_KEY_ID="drill")
        shutil.copytree(old.directory, drill.directory)
        start(old)
        put(bucket, old)
        start(drill, f"--abandon-revision={old.client().revision()}")
        cluster.wait_until(lambda: any("timeline-" in key for key in bucket.objects.copy()), "the copy has a timeline")
        (head,) = (key for key in bucket.objects.copy() if key.endswith("/head") and "timeline-" not in key)
        bucket.before = lambda request: error(403, "AccessDenied") if request.key == head and signer(request) == "drill" else None
        before = drill.log().count("removed the oldest part")
        cluster.wait_until(lambda: drill.client().put("k", "drill") and drill.log().count("removed the oldest part") > before + 5, "the copy prunes")
        assert not [one.key for one in bucket.requests if one.kind == "DELETE" and signer(one) == "drill" and "timeline-" not in one.key]


def test_failed_copies_leave_nothing():
    bucket = Bucket()
    failures = [error(409, "OperationAborted")] * 3
    bucket.before = lambda request: (failures.pop() if failures and request.kind == "PUT"
                                     and request.key.endswith("/info") else None)
    with archiving(bucket) as member:
        put(bucket, member)
        assert not failures and sum("/part-" in key for key in bucket.objects) == 1, list(bucket.objects)


def test_pieces_may_be_joined_while_they_are_read():
    bucket = Bucket()
    with archiving(bucket, "--archive-base-interval=6s") as member:
        revision = [put(bucket, member) for _ in range(4)][-1]
        member.terminate()
        small = bucket.objects.copy()
        member.start()
        cluster.wait_until(lambda: any(key not in bucket.objects for key in small), "pieces are joined")
        member.terminate()
        joined = bucket.objects

        def join(request):
            if "/part-" in request.key:
                bucket.objects = joined

        bucket.before = join
        restore = ("restore", PLACE, "--to-revision", str(revision), "--data-dir", member.directory + ".new")
        for command in (("verify", PLACE), restore):
            bucket.objects = small
            run("kvorumutl", *command, **bucket.variables())


def test_a_member_serves_while_it_has_no_credentials():
    bucket = Bucket()
    bucket.before = lambda request: (503, "") if request.key.startswith("/latest/") else None
    with archiving(bucket) as member:
        member.terminate()
        member.environment = bucket.variables(AWS_EC2_METADATA_DISABLED="false", **NO_KEYS)
        member.start()
        cluster.wait_until(member.serves, "it serves")
        cluster.wait_until(lambda: "no credentials for s3" in member.log(), "it says what it lacks")
        bucket.before = agents
        put(bucket, member)


def test_the_server_may_name_another_region_and_forbid_what_is_missing():
    def before(request):
        if "/eu-west-1/" not in request.headers["Authorization"]:
            return *error(301, "PermanentRedirect"), {"x-amz-bucket-region": "eu-west-1"}
        return error(403, "AccessDenied") if request.kind == "GET" and request.key not in bucket.objects else None

    bucket = Bucket()
    bucket.before = before
    with archiving(bucket) as member:
        put(bucket, member)
        member.terminate()
        assert "cannot write to the archive" not in member.log()
        run("kvorumutl", "verify", PLACE.replace("/b/", "/b/./"), **bucket.variables())


def test_a_join_does_not_hold_up_the_log_or_a_stop():
    bucket = Bucket()
    with archiving(bucket, "--archive-base-interval=8s") as member:
        removals = []
        # Time passes for the member, too.
        bucket.before = lambda request: removals.append(threading.Event().wait(1.5)) if request.kind == "DELETE" else None
        cluster.wait_until(lambda: member.client().put("k", "v") and removals, "it joins pieces")
        before = len(removals)
        put(bucket, member)
        assert len(removals) <= before + 3
        member.client().put("k", "last")
        member.terminate()
        assert run("kvorumutl", "get", PLACE, "k", **bucket.variables()).startswith("last") and "may not be archived" not in member.log()


def test_a_write_during_a_slow_cleanup_counts_for_the_size_limit():
    bucket, limit, has_written = Bucket(), 2_700_000, threading.Event()
    with archiving(bucket, f"--archive-keep-bytes={limit}") as member:
        def grow_log(size):
            """The branch is not taken, so the base backups stay small. Each MiB of log causes another one."""
            unused = {"request_put": {"key": cluster.text64("large"), "value": base64.b64encode(os.urandom(size)).decode()}}
            member.client().call("kv/txn", {"failure": [unused]})

        def write_during_the_merge(request):
            if request.kind == "DELETE" and "/log/" in request.key and not has_written.is_set():
                grow_log(800_000)
                has_written.set()
                threading.Event().wait(1.5)  # the member archives its log between slow requests

        put(bucket, member)
        grow_log(1_100_000)
        cluster.wait_until(lambda: sum(name.endswith("/info") for name in bucket.objects.copy()) == 2, "the second base backup")
        put(bucket, member)
        put(bucket, member)
        bucket.before = write_during_the_merge
        grow_log(1_100_000)
        assert has_written.wait(cluster.PATIENCE), "no cleanup has followed the third base backup"
        put(bucket, member)
        cluster.wait_until(lambda: sum(map(len, bucket.objects.copy().values())) <= limit, "the archive is within its limit")


def test_what_is_not_supported_is_named():
    bucket = Bucket()
    with tempfile.NamedTemporaryFile("w") as config:
        print("[default]\nrole_arn=arn:a/b\nsource_profile=other\nmfa_serial=1", file=config, flush=True)
        assert "mfa_serial is not supported" in run("kvorumutl", "list", PLACE, status=1, **bucket.variables(AWS_CONFIG_FILE=config.name, **NO_KEYS))
    assert "not supported" in run("kvorumutl", "list", "s3://b--usw2-az1--x-s3", status=1, **bucket.variables())
    assert not bucket.requests
