"""Given the same variables and profiles, Kvorum and botocore must choose the same keys, region and server.

One proxy on 127.0.0.1 stands in for every host, and forwards nothing.
"""

import json
import os
import re
import ssl
import subprocess
import tempfile
import threading
from pathlib import Path

import pytest
from archives import FOLDER
from bucket import Bucket, agents, keys
from certificates import Authority
from python_packages import python_with

pytestmark = [pytest.mark.part("clients"), pytest.mark.busy]

BOTOCORE = """
import json, os, sys, botocore.session
for line in sys.stdin:
    variables, bucket = json.loads(line)
    os.environ.clear()
    os.environ.update(variables)
    try:
        botocore.session.Session().create_client("s3").list_objects_v2(Bucket=bucket, Prefix="cluster-")
        print("ok", flush=True)
    except Exception as error:
        print(repr(error), flush=True)
"""


def pair(name):
    return f"aws_access_key_id = {name}\naws_secret_access_key = s\n"


KEYS = {"AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": "s"}
STATIC = f"[profile static]\n{pair('static')}"
ROLE = "role_arn = arn:aws:iam::123456789012:role/r\n"
WEB = {"AWS_WEB_IDENTITY_TOKEN_FILE": "{home}/token", "AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/r"}
REGIONS = ("us-east-1", "eu-west-1", "cn-north-1", "us-gov-west-1", "us-iso-east-1", "us-isob-east-1", "eu-isoe-west-1", "us-isof-south-1",
           "eusc-de-east-1")
FIPS, DUAL_STACK = {"AWS_USE_FIPS_ENDPOINT": "true"}, {"AWS_USE_DUALSTACK_ENDPOINT": "True"}
SERVICES = "[default]\nendpoint_url = https://all.test\nservices = mine\n[services mine]\ns3 =\n  endpoint_url = https://s3.test\n"

# Variables, ~/.aws/config, ~/.aws/credentials, and the bucket.
CASES = [
    *[(WEB | {"AWS_DEFAULT_REGION": region},) for region in REGIONS],
    *[(WEB | more | {"AWS_DEFAULT_REGION": region},) for region in ("us-west-2", "us-gov-west-1") for more in (FIPS, DUAL_STACK, FIPS | DUAL_STACK)],
    (WEB | DUAL_STACK | {"AWS_DEFAULT_REGION": "cn-north-1"},),
    *[(KEYS, f"[default]\nregion = eu-west-1\n{more}") for more in (
        "use_fips_endpoint = true", "s3 =\n  use_dualstack_endpoint = true", "s3 =\n  use_accelerate_endpoint = true",
        "s3 =\n  addressing_style = path", "endpoint_url = https://other.test:8443/below", "services = missing",
        "endpoint_url = https://other.test\ns3 =\n  addressing_style = virtual", "endpoint_url = https://other.test\nignore_configured_endpoint_urls = true")],
    *[(KEYS, "", "", bucket) for bucket in ("with.dot", "Old_Name")],
    (KEYS, SERVICES), (KEYS | {"AWS_ENDPOINT_URL": "https://variable.test"}, SERVICES), (WEB, SERVICES),
    (KEYS | {"AWS_ENDPOINT_URL": "https://all.test", "AWS_ENDPOINT_URL_S3": "https://s3.test"},),
    (KEYS | {"AWS_DEFAULT_REGION": "eu-west-2"}, "[default]\nregion = eu-west-1"),
    (KEYS | {"AWS_SESSION_TOKEN": "t"},), (KEYS | {"AWS_SECURITY_TOKEN": "t"},), ({"AWS_ACCESS_KEY_ID": "half"},), ({"AWS_SECRET_ACCESS_KEY": "half"},),
    (KEYS | {"AWS_PROFILE": "static"}, STATIC), ({"AWS_PROFILE": "static"}, STATIC), ({"AWS_DEFAULT_PROFILE": "static"}, STATIC),
    ({"AWS_PROFILE": "statik"}, STATIC), ({"AWS_PROFILE": "static"}, f"[static]\n{pair('static')}"), ({"AWS_PROFILE": "bare"}, "[profile bare]"),
    ({"AWS_PROFILE": "two words"}, f"[profile 'two words']\n{pair('static')}"),
    ({}, f"[default]\n{pair('config')}", f"[default]\n{pair('credentials')}aws_session_token = t\n"),
    ({}, "", "[default]\r\n  AWS_ACCESS_KEY_ID: colon\r\n  aws_secret_access_key: s\r\n"), ({}, "", "[default]\naws_access_key_id = half"),
    ({"AWS_SHARED_CREDENTIALS_FILE": "~/.aws/config"}, f"[default]\n{pair('tilde')}"),
    *[({}, f"{STATIC}[default]\n{more}") for more in (
        f"{ROLE}source_profile = static", f"{ROLE}source_profile = missing", f"{ROLE}source_profile = default\n{pair('static')}",
        f"{ROLE}source_profile = static\n{pair('own')}", f"{ROLE}credential_source = Ec2InstanceMetadata\n{pair('own')}",
        f"{ROLE}web_identity_token_file = {{home}}/token", ROLE, "credential_process = cat {home}/process", "credential_process = false",
        "sso_session = missing")],
    ({"AWS_CONTAINER_CREDENTIALS_FULL_URI": "{agent}/agent", "AWS_CONTAINER_AUTHORIZATION_TOKEN": "a+token"},),
    ({},), ({"AWS_EC2_METADATA_DISABLED": "true"},), ({"AWS_EC2_METADATA_SERVICE_ENDPOINT": "{agent}/v1/"},),
    ({"AWS_EC2_METADATA_SERVICE_ENDPOINT": "{agent}/v1/", "AWS_EC2_METADATA_V1_DISABLED": "true"},),
]


class FakeAws(Bucket):
    """Records each request to S3 and STS: the host, the bucket's path, the key, the region and the token."""

    def __init__(self, folder):
        super().__init__()
        self.authority, self.contexts, self.seen, self.lock = Authority(folder), {}, [], threading.Lock()
        self.before = self.play
        self.server.RequestHandlerClass.do_CONNECT = lambda handler: self.tunnel(handler)  # a function becomes a method

    def tunnel(self, handler):
        host = handler.path.rpartition(":")[0]
        with self.lock:
            if host not in self.contexts:
                self.contexts[host] = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                self.contexts[host].load_cert_chain(*self.authority.make(f"host{len(self.contexts)}", f"DNS:{host}"))
        handler.send_response(200)
        handler.end_headers()
        handler.request = self.contexts[host].wrap_socket(handler.connection, server_side=True)
        handler.setup()
        handler.close_connection = False

    def play(self, request):
        if request.key.startswith("/v1/"):
            if request.kind == "PUT":
                return 405, ""
            return 200, json.dumps(keys("version 1") | {"Token": "t"}) if request.key.endswith("/a-role") else "a-role"
        if request.key.startswith(("/agent", "/latest/")):
            return agents(request)
        signature = re.search(r"Credential=([^/]+)/\d+/([^/]+)/", request.headers.get("Authorization", ""))
        self.seen.append((request.headers["Host"], request.key.strip("/"), signature and signature.groups(), request.headers["x-amz-security-token"]))
        if request.kind != "POST":
            return 200, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"
        action = re.search(r"Action=(\w+)", request.body.decode())[1]
        fields = "".join(f"<{name}>{value}</{name}>" for name, value in keys(action).items())
        return 200, f"<{action}Response><{action}Result><Credentials>{fields}</Credentials></{action}Result></{action}Response>"

    def take(self):
        seen, self.seen = self.seen, []
        return seen


def test_settings_mean_what_they_mean_to_botocore():
    differences, refusals = [], 0
    with tempfile.TemporaryDirectory() as home, subprocess.Popen([python_with("botocore==1.45.9"), "-c", BOTOCORE], stdin=subprocess.PIPE,
                                                                 stdout=subprocess.PIPE, text=True) as botocore:
        world = FakeAws(home)
        Path(home, ".aws").mkdir()
        Path(home, "token").write_text("a+token")
        Path(home, "process").write_text(json.dumps(keys("process") | {"Version": 1}))
        usual = {"HOME": home, "PATH": os.environ["PATH"], "https_proxy": world.url, "AWS_CA_BUNDLE": world.authority.file,
                 "AWS_EC2_METADATA_SERVICE_ENDPOINT": world.url, "AWS_S3_US_EAST_1_REGIONAL_ENDPOINT": "regional"}
        for case in CASES:
            variables, config, credentials, bucket = (*case, *({}, "", "", "backups")[len(case):])
            variables = usual | {name: value.format(home=home, agent=world.url) for name, value in variables.items()}
            if "region =" not in config:  # without a region, botocore uses the global STS endpoint
                variables.setdefault("AWS_DEFAULT_REGION", "us-east-1")
            Path(home, ".aws/config").write_text(config.format(home=home))
            Path(home, ".aws/credentials").write_text(credentials)
            print(json.dumps([variables, bucket]), file=botocore.stdin, flush=True)
            theirs = botocore.stdout.readline().strip(), world.take()
            ours = subprocess.run([f"{FOLDER}/kvorumutl", "list", f"s3://{bucket}"], env=variables, capture_output=True, text=True,
                                  check=False).stderr, world.take()
            refusals += theirs[0] != "ok"
            if (theirs[0] == "ok", theirs[1]) != ("there is no archive" in ours[0], ours[1]):
                differences.append(f"{case}\n  botocore: {theirs}\n  kvorum:   {ours}")
    assert not differences, "\n".join(differences)
    assert 0 < refusals < len(CASES) / 4, refusals
