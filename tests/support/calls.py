"""Single requests to a member, with a caller's credentials: plain HTTP, the JSON gateway and gRPC."""

import base64
import http.client
import json
import re
import subprocess
import urllib.parse

from cluster import PATIENCE, Refused, text64


def request(port, method, path, body=None, authorization=None, timeout=PATIENCE):
    """The status and the body, or the first line of a stream."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)
    try:
        headers = {"Content-Type": "application/json"} | ({"Authorization": authorization} if authorization else {})
        connection.request(method, path, json.dumps(body) if isinstance(body, dict) else body, headers)
        response = connection.getresponse()
        text = response.readline() if response.chunked else response.read()
        return response.status, text.decode(errors="replace")
    finally:
        connection.close()


def call(member, path, body=None, token=None, timeout=PATIENCE):
    """The gateway's response, or the first response of a stream. Raises Refused for an error."""
    status, text = request(member.client_port, "POST", "/v3/" + path, body or {}, token, timeout)
    answer = json.loads(text)
    error = answer.get("error") if status == 200 else answer
    if error:
        error = error["error"] if isinstance(error.get("error"), dict) else error
        raise Refused(error.get("code"), error.get("message"))
    return answer.get("result", answer)


def refusal(member, path, body=None, token=None, timeout=PATIENCE):
    """The message of the error that a call must end with."""
    try:
        answer = call(member, path, body, token, timeout)
    except Refused as error:
        return error.message
    raise AssertionError(f"{path} {body} was answered: {answer}")


def basic(user, password):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def login(member, user, password=None):
    return call(member, "auth/authenticate", {"name": user, "password": user if password is None else password})["token"]


def secure(member):
    """Turns authentication on, with the users root and ann, who may use the keys below ann/. Their passwords are
    their names."""
    for name in ("root", "ann"):
        call(member, "auth/user/add", {"name": name, "password": name})
        call(member, "auth/role/add", {"name": name})
        call(member, "auth/user/grant", {"user": name, "role": name})
    call(member, "auth/role/grant",
         {"name": "ann", "perm": {"permType": "READWRITE", "key": text64("ann/"), "range_end": text64("ann0")}})
    call(member, "auth/enable")


def metric(member, name):
    """The metric's value, or None."""
    is_secure = getattr(member, "client_scheme", "http") == "https"
    connection = member.client().connect(PATIENCE) if is_secure else http.client.HTTPConnection("127.0.0.1", member.client_port, timeout=PATIENCE)
    try:
        connection.request("GET", "/metrics")
        found = re.search(rf"^{re.escape(name)} (\S+)$", connection.getresponse().read().decode(), re.MULTILINE)
        return float(found[1]) if found else None
    finally:
        connection.close()


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def fields(*values):
    """A protocol buffer of the fields 1, 2, …: numbers, and texts below 128 bytes."""
    message = b""
    for number, value in enumerate(values, 1):
        if isinstance(value, int):
            message += bytes([number << 3]) + varint(value)
        else:
            data = value.encode() if isinstance(value, str) else value
            message += bytes([number << 3 | 2, len(data)]) + data
    return message


def start_grpc(port, method, message, token=None, tls=()):
    """A gRPC call with one request, as a process whose output is the headers, the responses and the trailers.
    `tls`: curl's arguments for a port with TLS."""
    process = subprocess.Popen(
        ["curl", "-siN", "--noproxy", "*", "--http2-prior-knowledge", "-H", "content-type: application/grpc", "-H",
         "te: trailers", *(["-H", f"token: {token}"] if token else []), "--data-binary", "@-",
         *tls, f"{'https' if tls else 'http'}://127.0.0.1:{port}{method}"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    process.stdin.write(len(message).to_bytes(5, "big") + message)
    process.stdin.close()
    return process


def grpc(port, method, message, token=None, endless=False, tls=()):
    """The output of a gRPC call, as text. An `endless` call is read up to the first response."""
    with start_grpc(port, method, message, token, tls) as process:
        output = b""
        while piece := process.stdout.read1():
            output += piece
            if endless and b"\r\n\r\n\0" in output:
                process.kill()
        return urllib.parse.unquote(output.decode(errors="replace"))
