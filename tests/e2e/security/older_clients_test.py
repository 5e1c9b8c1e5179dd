"""--older-clients opens the member list and nothing else, adds fields to JSON errors, and shows who depends on it."""

import json

import pytest
from calls import call, grpc, login, metric, refusal, request, secure
from methods import ANYBODY, METHODS
from tool import Tool

import cluster
from cluster import wait_until

NO_LOGIN = "etcdserver: user name is empty"
CALLS, IDLE = "kvorum_older_clients_calls_total", "kvorum_older_clients_idle_seconds"


@pytest.fixture
def secured(new_cluster):
    def start(*flags):
        (member,) = new_cluster(["kvorum"], flags=["--bcrypt-cost=4", "--enable-v2=false", *flags]).start().members
        secure(member)
        return member

    return start


def error_of(member, path):
    return json.loads(request(member.client_port, "POST", "/v3/" + path, {"key": "YQ=="})[1])


def test_the_setting_is_off_by_default(secured):
    member = secured()
    assert refusal(member, "cluster/member/list") == NO_LOGIN
    assert error_of(member, "kv/range") == {"code": 3, "message": NO_LOGIN}
    assert error_of(member, "maintenance/snapshot") == {"error": {"code": 3, "message": NO_LOGIN}}
    assert metric(member, CALLS) is None


def test_only_the_member_list_is_opened(secured):
    member = secured("--older-clients")
    for token in (None, "expired.1"):
        assert call(member, "cluster/member/list", {}, token)["members"][0]["name"] == member.name
        assert member.peer_url in grpc(member.client_port, "/etcdserverpb.Cluster/MemberList", b"", token)
    for method, (callers, paths, body, _) in METHODS.items():
        if paths and callers != ANYBODY and not method.endswith("/MemberList"):
            assert NO_LOGIN in request(member.client_port, "POST", "/v3/" + paths.split()[0], body)[1], method
    assert metric(member, CALLS) == 4


def test_errors_have_the_older_fields_too(secured):
    member = secured("--older-clients")
    assert error_of(member, "kv/range") == {"code": 3, "message": NO_LOGIN, "error": NO_LOGIN}
    assert error_of(member, "kv/nothing")["error"] == "Not Found"
    assert error_of(member, "maintenance/snapshot") == {
        "error": {"code": 3, "message": NO_LOGIN, "grpc_code": 3, "http_code": 400, "http_status": "Bad Request"}}


def test_the_error_field_alone_leaves_the_member_list_closed(secured):
    member = secured("--json-error-field")
    assert error_of(member, "cluster/member/list") == {"code": 3, "message": NO_LOGIN, "error": NO_LOGIN}


def test_a_member_that_waits_for_a_quorum_sends_the_older_field(new_cluster):
    members = new_cluster(["kvorum"] * 2, flags=["--older-clients"]).start()
    for member in members.members:
        member.terminate()
    members.members[0].start()

    def error():
        try:
            return error_of(members.members[0], "kv/range")
        except cluster.LOST:
            return None

    found = wait_until(error, "the member responds")
    assert (found["code"], found["error"]) == (14, found["message"])


def test_doctor_shows_the_callers_only_to_root(secured, tmp_path):
    member = secured("--older-clients")

    def note(user):
        output = Tool([member], str(tmp_path)).run(f"--user={user}:{user}", "doctor", "-w", "json", status=None)
        (found,) = (finding for finding in json.loads(output)["findings"] if finding["code"] == "older-clients")
        assert found["severity"] == "note"
        return found["what"]

    call(member, "cluster/member/list", {}, login(member, "ann"))
    assert "no client has needed the member list without a login" in note("root")
    assert metric(member, CALLS) == 0
    idle = wait_until(lambda: (seconds := metric(member, IDLE)) > 1 and seconds, "the member has been idle")

    def resets_idle_time():
        call(member, "cluster/member/list")
        return metric(member, IDLE) < idle

    wait_until(resets_idle_time, "a call resets the idle time")
    assert "latest addresses: 127.0.0.1)" in note("root")
    assert "only a user with the root role sees the addresses" in note("ann")
    assert "127.0.0.1" not in note("ann")
