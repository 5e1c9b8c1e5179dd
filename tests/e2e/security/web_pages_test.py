"""A page of another site can neither read nor write, whether by its own origin or under a host name that resolves to the member."""

import contextlib
import http.client
import http.server
import json
import re
import ssl
import threading
from pathlib import Path

import pytest
import websocket
from browser import browser
from calls import request
from certificates import Authority
from nginx import nginx
from tool import run

import cluster
from cluster import text64
from proxy import Proxy

BROWSER = {"User-Agent": "Mozilla/5.0"}
ALL_KEYS = json.dumps({"key": "AA==", "range_end": "AA=="})

# Tries each request at the base URL, and returns all that the page could read.
REQUESTS = """
  const [base, body, done] = arguments;
  const read = (path, options) => fetch(base + path, options).then((response) => response.text(), () => '');
  const socket = (path) => new Promise((resolve) => {
    const connection = new WebSocket(base.replace('http', 'ws') + path);
    connection.onopen = () => connection.send(body);
    connection.onmessage = (event) => resolve(event.data);
    connection.onclose = () => resolve('');
  });
  (async () => {
    const seen = [await read('/v2/keys/secret'), await read('/v3/kv/range', {method: 'POST', body}), await socket('/v3/kv/range')];
    // Each header that a page may set, and that a program might send.
    for (const headers of [{'Accept-Language': '*'}, {'Accept-Language': ''}, {'User-Agent': 'node', 'Accept-Language': '*', Accept: '*/*'}]) {
      const hidden = {headers, referrerPolicy: 'no-referrer', cache: 'no-store'};
      seen[0] += await read('/v2/keys/secret', hidden) + await read('/%76%32/keys/secret', hidden);
      seen[1] += await read('/v3/kv/range', {method: 'POST', body, ...hidden});
      await read('/v2/keys/hidden', {method: 'PUT', body: new URLSearchParams({value: 'x'}), ...hidden});
    }
    for (const mode of ['cors', 'no-cors']) {
      await read('/v3/kv/deleterange', {method: 'POST', body, mode});
      await read('/v2/keys/added', {method: 'POST', body: new URLSearchParams({value: 'x'}), mode});
    }
    await read('/v2/keys/secret', {method: 'DELETE'});
    await socket('/v3/kv/deleterange');
    done(seen);
  })();"""


class EmptyPage(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()


@contextlib.contextmanager
def other_site():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), EmptyPage) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


def status(port, path="/version", method="GET", **headers):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=cluster.PATIENCE)) as connection:
        connection.request(method, path, headers={name.replace("_", "-"): value for name, value in headers.items()})
        return connection.getresponse().status


@pytest.mark.part("clients")
def test_chromium_serves_only_the_pages_that_were_allowed(new_cluster):
    with other_site() as site:
        members = new_cluster(["kvorum"], flags=[f"--cors=http://friend.test:{site}"]).start()
        (member,) = members.members
        own = f"http://{member.endpoint}"
        with browser(member, "--host-resolver-rules=MAP *.test 127.0.0.1", "--no-proxy-server") as page:
            def attempt(origin, base):
                """How many of the three reads showed the secret, and whether a key has changed."""
                member.client().put("secret", "hunter2")
                request(member.client_port, "PUT", "/v2/keys/secret?value=hunter2")
                before = request(member.client_port, "GET", "/v2/keys/?recursive=true")
                page.driver.get(origin + "/version")
                seen = page.driver.execute_async_script(REQUESTS, base, ALL_KEYS)
                has_changed = member.client().get("secret") is None or request(member.client_port, "GET", "/v2/keys/?recursive=true") != before
                return sum("hunter2" in text or text64("hunter2") in text for text in seen), has_changed

            rebound = f"http://news.test:{member.client_port}"
            assert attempt(f"http://news.test:{site}", own) == (0, False)
            assert attempt(f"http://127.0.0.1:{site}", own) == (0, False)
            assert attempt(rebound, rebound) == (0, False)
            assert attempt(own, own) == (3, True)
            assert attempt(f"http://friend.test:{site}", own) == (3, True)
            page.driver.get(f"http://news.test:{member.listen_port}/members")
            assert "does not serve web browsers" in page.text()


def test_only_browsers_need_a_known_host_name(new_cluster):
    metrics_port = cluster.free_port()
    members = new_cluster(["kvorum"], flags=[f"--listen-metrics-urls=http://127.0.0.1:{metrics_port}"]).start()
    (member,) = members.members
    with Proxy("kvorum", members) as proxy:
        for port in (member.client_port, proxy.client_port, metrics_port):
            for path in ("/health", "/livez", "/readyz", "/readyz/serializable_read", "/metrics"):
                assert status(port, path, Host="news.test", **BROWSER) == 200, path
            for host in ("localhost:1", "10.0.0.1", "[::1]:1"):
                assert status(port, "/health", Host=host, Origin=f"http://{host}", **BROWSER) == 200, host
            assert status(port, "/health", Host="news.test") == 200
            for origin in ("null", "https://news.test", "http://127.0.0.1:1"):
                assert status(port, "/health", Origin=origin) == 403, origin
        for port in (member.client_port, proxy.client_port):
            for headers in (BROWSER, {"Origin": "http://news.test"}, {"Accept-Language": "en"}, {"Sec-Fetch-Site": "same-origin", **BROWSER}):
                for path in ("/v2/keys", "/livez/../v2/keys"):
                    assert status(port, path, Host="news.test", **headers) == 421, (path, headers)
            assert status(port, Host="news.test") == 200
            assert status(port, "/v2/keys", Host="news.test", User_Agent="Mozilla/5.0 (Windows NT 10.0; en-US) PowerShell/7.4.1") == 200
            assert status(port, "/v2/keys/k", "PUT", Host="news.test", Accept_Language="en", **BROWSER) in (200, 201), "a browser would send an Origin"
            behind_nginx = [status(port, Origin="https://kv.test", Sec_Fetch_Site=site, **BROWSER) for site in ("same-origin", "same-site")]
            assert behind_nginx == [200, 403]
    assert (status(member.listen_port), status(member.listen_port, **BROWSER)) == (200, 403)


def test_refusals_do_not_flood_the_log(new_cluster):
    (member,) = new_cluster(["kvorum"]).start().members
    for _ in range(100):
        assert (status(member.client_port, Origin="http://news.test"), status(member.client_port, "/v2/keys", Host="news.test", **BROWSER)) == (403, 421)
    cluster.wait_until(lambda: member.log().count("rejecting HTTP request") >= 2, "both refusals are logged")
    assert member.log().count("rejecting HTTP request") < 20


def test_the_settings_add_origins_and_names(new_cluster):
    flags = ["--cors=https://a.test,https://b.test:443", "--host-whitelist=console.test", "--serve-discovery"]
    port = new_cluster(["kvorum"], flags=flags).start().members[0].client_port
    origins = ("https://a.test", "https://b.test", "http://a.test", "https://a.test:444")
    assert [status(port, Origin=origin) for origin in origins] == [200, 200, 403, 403]
    assert [status(port, Host=host, **BROWSER) for host in ("console.test", "localhost", "news.test")] == [200, 200, 421]
    assert [status(port, "/new", Sec_Fetch_Site=site) for site in ("cross-site", "none")] == [403, 200]


NODE = """
const [base, key] = process.argv.slice(1);
const post = (path, body) => fetch(`http://${base}/v3/${path}`, {method: 'POST', body: JSON.stringify(body)});
const socket = new WebSocket(`ws://${base}/v3/watch`);
socket.onopen = () => socket.send(JSON.stringify({create_request: {key}}));
socket.onmessage = async ({data}) => {
  if (JSON.parse(data).result.events) return socket.close();
  console.log((await post('kv/put', {key})).status, (await fetch(`http://${base}/version`)).status, (await fetch(`http://${base}/v2/keys/k`, {method: 'PUT'})).status);
};"""


@pytest.mark.part("clients")
def test_node_is_served_under_any_name(new_cluster, tmp_path):
    (member,) = new_cluster(["kvorum"]).start().members
    (tmp_path / "hosts").write_text("127.0.0.1 localhost store\n")
    with_name = ["unshare", "--mount", "sh", "-c", f'mount --bind {tmp_path}/hosts /etc/hosts && exec "$@"', "sh"]
    assert run(*with_name, "node", "-e", NODE, f"store:{member.client_port}", text64("k")).split() == ["200", "200", "201"]


def guides_nginx():
    guide = Path(__file__).parents[3] / "docs/guide/console.md"
    return re.search(r"```nginx\n(.*?)```", guide.read_text(), re.DOTALL)[1]


@pytest.mark.part("clients")
@pytest.mark.parametrize("passes_websockets", [True, False], ids=["watches_work_behind_the_guides_nginx", "watches_work_behind_a_bare_nginx"])
def test_watches_work_behind_nginx(new_cluster, tmp_path, passes_websockets):
    (member,) = new_cluster(["kvorum"]).start().members
    port, authority = cluster.free_port(), Authority(str(tmp_path))
    authority.make("kv", "DNS:localhost,DNS:kv.test")
    server = guides_nginx().replace("443", str(port)).replace("2379", str(member.client_port)).replace("/etc/nginx", str(tmp_path))
    if not passes_websockets:
        server = re.sub(r"proxy_(?!pass).*;", "", server)
    with nginx(tmp_path, server, port), browser(member, "--host-resolver-rules=MAP *.test 127.0.0.1", "--no-proxy-server", "--ignore-certificate-errors") as page:
        page.driver.get(f"https://kv.test:{port}/console/#/keys/")
        page.wait_for_requests("console/level", 1)
        for key in ("first", "second"):
            member.client().put(key, "v")
            page.wait(key, "[role=tree]")
        if passes_websockets:
            context = ssl.create_default_context(cafile=authority.file)
            with contextlib.closing(websocket.create_connection(f"wss://localhost:{port}/v3/watch", sslopt={"context": context}, timeout=cluster.PATIENCE,
                                                                http_no_proxy=["localhost"])) as watch:
                watch.send(json.dumps({"create_request": {"key": text64("first"), "start_revision": 1}}))
                assert '"created":true' in watch.recv() and text64("first") in watch.recv()
