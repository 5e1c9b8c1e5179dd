"""A bucket in memory on 127.0.0.1, which a test can make fail."""

import datetime
import http.server
import json
import os
import ssl
import threading
import urllib.parse
from types import SimpleNamespace


class Bucket:
    """`before(request)` may override the response with (status, body) and optional headers; status 0 disconnects. `requests` logs all requests."""

    def __init__(self, certificate=None):
        self.objects = {}
        self.requests = []
        self.page = 3  # objects per page of a listing
        self.before = lambda request: None
        bucket = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def serve(self):
                url = urllib.parse.urlsplit(self.path)
                path = urllib.parse.unquote(url.path)
                key = path[1:] if self.headers["Host"].startswith("b.") else path.removeprefix("/b/")
                request = SimpleNamespace(kind=self.command if key else "LIST", key=key, headers=self.headers,
                                          query=dict(urllib.parse.parse_qsl(url.query)),
                                          body=self.rfile.read(int(self.headers.get("Content-Length", 0))))
                bucket.requests.append(request)
                status, body, *headers = bucket.before(request) or bucket.answer(request)
                if status == 0:
                    self.close_connection = True
                    return
                body = body.encode() if isinstance(body, str) else body
                self.send_response(status)
                for name, value in ({"Content-Length": str(len(body))} | dict(*headers)).items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

            do_GET = do_PUT = do_POST = do_DELETE = serve

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*certificate)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.server.server_port}"

    def close(self):
        self.server.shutdown()
        self.server.socket.close()

    def variables(self, **more):
        """Environment variables that point only to this bucket, regardless of the machine's configuration."""
        cleared = {name: "" for name in os.environ if name.startswith("AWS_")}
        return cleared | {"AWS_ENDPOINT_URL": self.url, "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret",
                          "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "no_proxy": "*",
                          "AWS_EC2_METADATA_DISABLED": "true", "AWS_EC2_METADATA_SERVICE_ENDPOINT": self.url} | more

    def answer(self, request):
        if request.kind == "LIST":
            return 200, self.listing(request.query["prefix"], request.query.get("continuation-token", ""))
        if request.kind == "PUT":
            self.objects[request.key] = request.body
        elif request.kind == "DELETE":
            self.objects.pop(request.key, None)
        elif (content := self.objects.get(request.key)) is None:
            return error(404, "NoSuchKey")
        return 200, content if request.kind == "GET" else ""

    def listing(self, prefix, after):
        found = sorted(item for item in self.objects.copy().items() if item[0].startswith(prefix) and item[0] > after)
        xml = f"<EncodingType>url</EncodingType><IsTruncated>{str(len(found) > self.page).lower()}</IsTruncated>"
        if len(found) > self.page:
            xml += f"<NextContinuationToken>{found[self.page - 1][0]}</NextContinuationToken>"
        for key, content in found[:self.page]:
            xml += f"<Contents><Key>{urllib.parse.quote_plus(key)}</Key><Size>{len(content)}</Size></Contents>"
        return f"<ListBucketResult>{xml}</ListBucketResult>"


def error(status, code):
    return status, f"<Error><Code>{code}</Code><Message>{code}</Message></Error>"


def keys(name, seconds=3600):
    end = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=seconds)
    return {"AccessKeyId": name, "SecretAccessKey": "s:s", "SessionToken": "t", "Token": "t", "Expiration": end.isoformat()}


def signer(request):
    return request.headers.get("Authorization", "").partition("Credential=")[2].partition("/")[0]


def agents(request):
    """Mocks of STS, a container's agent and the metadata service, which validate their requests."""
    if request.key == "/sts/":
        form = dict(urllib.parse.parse_qsl(request.body.decode()))
        by_web = form["Action"] == "AssumeRoleWithWebIdentity" and form["WebIdentityToken"] == "a+token"
        if form["RoleArn"] != "arn:a/b" or not (by_web or signer(request) == "static"):
            return error(403, "AccessDenied")
        fields = "".join(f"<{name}>{value}</{name}>" for name, value in keys("web" if by_web else "role").items())
        return 200, f"<Response><Result><Credentials>{fields}</Credentials></Result></Response>"
    if request.key == "/agent" and request.headers["Authorization"] == "a+token":
        return 200, json.dumps(keys("container"))
    if request.key == "/latest/api/token" and request.kind == "PUT":
        return 200, "session"
    if request.key.startswith("/latest/meta-data/") and request.headers["X-aws-ec2-metadata-token"] == "session":
        return 200, json.dumps(keys("instance")) if request.key.endswith("/a-role") else "a-role"
    return None
