"""The folder that `kvorumutl setup` writes. The pages and deployment/setup_guide_test.py run clusters from such folders."""

import os
import re
import shutil
import ssl
import subprocess

import pytest
import yaml
from tool import KVORUMCTL, run

import cluster

SECRETS = ("ca.pem", "ca.key", "join.secret", "root.password")


class Administrator:
    def __init__(self, home):
        self.home, self.site = home, home / "site"
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(home)}

    def run(self, *words, fails=False):
        done = subprocess.run(words, cwd=self.home, env=self.environment, umask=0, capture_output=True, text=True,
                              timeout=cluster.PATIENCE, check=False)
        assert (done.returncode != 0) == fails, done
        return done.stdout + done.stderr

    def setup(self, *words, out="site", fails=False):
        return self.run(cluster.KVORUM + "utl", "setup", "--out", out, *words, fails=fails)

    def refused(self, *words, out="site"):
        """The message of a run that fails and changes nothing."""
        before = self.files(self.home)
        message = self.setup(*words, out=out, fails=True)
        assert self.files(self.home) == before
        return message

    def files(self, folder=None):
        folder = folder or self.site
        return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file() and path.name != ".lock"}

    def settings(self):
        return yaml.safe_load((self.site / "kvorum.yaml").read_text())

    def make_ca(self, age_days):
        """A CA for 20 days."""
        self.site.mkdir(exist_ok=True)
        run("faketime", f"{age_days} days ago", "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
            "-keyout", f"{self.site}/ca.key", "-out", f"{self.site}/ca.pem", "-subj", "/CN=own", "-days", "20")

    def verify(self, name, *flags, fails=False):
        self.run("openssl", "verify", "-CAfile", "site/ca.pem", *flags, f"site/{name}.pem", fails=fails)


@pytest.fixture
def admin(tmp_path):
    return Administrator(tmp_path)


def test_secrets_are_private_and_reach_only_their_owners(admin):
    output = admin.setup("--client", "web", "10.0.0.1,10.0.0.2")
    files = admin.files()
    public = {name for name in files if (admin.site / name).stat().st_mode & 0o077}
    assert public == {name for name in files if name.endswith((".pem", ".yml"))}
    assert admin.site.stat().st_mode & 0o077 == 0
    secrets = {name: text.strip() for name, text in files.items() if name.endswith((".key", ".secret", ".password"))}
    assert not [name for name, text in secrets.items() if text.decode() in output]
    assert {name for name, text in secrets.items() if text in files["machines/10.0.0.1.sh"]} == \
        {"join.secret", "root.password", "machines/10.0.0.1.key"}
    admin.verify("clients/web", "-x509_strict", "-purpose", "sslclient")
    admin.verify("clients/web", "-purpose", "sslserver", fails=True)
    assert "has no backup" in output and "tolerate no failure" in output


def test_names_and_addresses_are_taken_as_people_write_them(admin):
    admin.setup("M1.Example.COM.", "[FD00:0::2]", "::ffff:10.0.0.3")
    assert admin.settings()["join"] == "http://m1.example.com:2380,fd00::2,10.0.0.3"
    admin.verify("machines/m1.example.com", "-x509_strict", "-purpose", "sslserver", "-verify_hostname", "m1.example.com")
    admin.verify("machines/fd00::2", "-verify_ip", "fd00::2")
    admin.verify("machines/fd00::2", "-verify_ip", "10.0.0.3", fails=True)
    assert "https://m1.example.com:2379,https://[fd00::2]:2379,https://10.0.0.3:2379" in admin.run(KVORUMCTL, "context", "list")
    assert yaml.safe_load(admin.files()["prometheus/targets.yml"]) == [{"targets": ["m1.example.com:2381", "[fd00::2]:2381", "10.0.0.3:2381"]}]


def test_a_mistake_is_named_and_creates_nothing(admin):
    for words, message in {
        "": "has no cluster yet", "--client web": "has no cluster yet", "fd00::1 [FD00::1]": "listed twice",
        "10.0.0.256": "neither an IP address", "10.0.0.1:2380": "leave out any scheme, user and port", "0.0.0.0": "not the address of one",
        "a --client root": "full control", "a --client ../root": "letters, digits", "a --client=": "needs the name",
        "a --archive archive": "absolute path", "a --archive /": "absolute path", "a --archive /home/me": "cannot see",
        "a --archive s3:/b": "neither a directory", "a --remove a": "both added and removed", "a --remove b": "the machines are a",
    }.items():
        assert message in admin.refused(*words.split()), words
    assert not admin.site.exists()
    admin.site.mkdir()
    (admin.site / "root.key").write_text("mine")
    assert "already contains root.key" in admin.refused("a")


def test_later_runs_renew_add_and_remove_and_keep_everything_else(admin):
    admin.setup("--client", "web", "a", "b")
    for name in ("kvorum.yaml", "prometheus/prometheus.yml"):
        with (admin.site / name).open("a") as file:
            file.write("# it's mine\r\n")
    admin.run(KVORUMCTL, "context", "set", "site", "--command-timeout", "9s")

    def changes(*words):
        before = admin.files()
        admin.setup(*words)
        return {name for name, _ in before.items() ^ admin.files().items() if not name.startswith("issued/")}

    renewed = {"root.pem", "clients/web.pem", "machines/a.pem", "machines/a.sh", "machines/b.pem", "machines/b.sh"}
    assert changes() == changes("a", "b") == changes("b") == renewed
    assert changes("--client", "web") == {"clients/web.pem"}
    assert changes("--remove", "a", "c") == renewed | {"machines/a.key", "machines/c.key", "machines/c.pem", "machines/c.sh",
                                                       "kvorum.yaml", "prometheus/targets.yml"}
    assert admin.settings()["join"] == "http://b:2380,http://c:2380" and "# it's mine" in (admin.site / "kvorum.yaml").read_text()
    context = yaml.safe_load((admin.home / ".config/kvorum/contexts/site.yaml").read_text())
    assert (context["endpoints"], context["command-timeout"]) == ("https://b:2379,https://c:2379", "9s")
    assert "no machine" in admin.refused("--remove", "b,c")
    (admin.site / "prometheus/prometheus.yml").unlink()
    assert admin.setup("--client", "web", "b", "d").startswith("Updated site, and renewed all certificates.\nAdded the machine d.\nThe new")
    assert "site/archive.env" in admin.setup("--archive", "s3://bucket/a #b")
    assert admin.settings()["archive"] == "s3://bucket/a #b"


def test_a_damaged_folder_is_completed_or_refused(admin):
    admin.setup("a")
    before = admin.files()
    for name in (*SECRETS, "setup.id", "kvorum.yaml"):
        (admin.site / name).unlink()
        assert f"site/{name} is missing" in admin.refused("a")
        (admin.site / name).write_text("")
        assert f"site/{name}" in admin.refused("a")
        (admin.site / name).write_bytes(before[name])
    shutil.rmtree(admin.site / "prometheus")
    (admin.site / "machines/a.pem").unlink()
    (admin.site / "root.key").write_bytes(before["machines/a.key"])
    admin.setup()
    after = admin.files()
    assert {name for name in after.keys() ^ before.keys() if not name.startswith("issued/")} == set() and all(after[name] == before[name] for name in SECRETS)
    for name in ("root", "machines/a"):
        ssl.create_default_context().load_cert_chain(admin.site / f"{name}.pem", admin.site / f"{name}.key")


def test_an_own_ca_is_used_until_it_expires(admin):
    admin.make_ca(age_days=0)
    key = (admin.site / "ca.key").read_text()
    with (admin.site / "ca.pem").open("a") as file:
        file.write(key)
    assert "the CA expires then" in admin.setup("a")
    admin.verify("machines/a")
    assert key.splitlines()[1] not in (admin.site / "machines/a.sh").read_text()
    admin.make_ca(age_days=21)
    assert "expired on" in admin.refused()


def test_an_own_ca_must_be_able_to_issue_the_certificates(admin):
    def make_ca(*extensions):
        run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", f"{admin.site}/ca.key", "-out", f"{admin.site}/ca.pem",
            "-subj", "/CN=own", *(word for extension in extensions for word in ("-addext", extension)))

    admin.site.mkdir()
    make_ca("extendedKeyUsage=serverAuth")
    assert "cannot issue a valid client certificate" in admin.refused("a.site.test")
    make_ca("nameConstraints=critical,permitted;DNS:site.test")
    assert "for b.other.test" in admin.refused("a.site.test", "b.other.test")
    admin.setup("a.site.test")
    admin.verify("machines/a.site.test", "-crl_check", "-CRLfile", "site/crl.pem", "-verify_hostname", "a.site.test")
    assert "for lb.other.test" in admin.refused("--extra-name", "lb.other.test")


def test_files_that_a_member_would_refuse_are_not_delivered(admin):
    admin.setup("a")
    before = admin.files()
    for name, text, message in [("kvorum.yaml", before["kvorum.yaml"] + b"heartbeat-interval: 900\n", "election-timeout"),
                                ("kvorum.yaml", before["kvorum.yaml"] + b"snapshot-cuont: 5\n", "did you mean snapshot-count?"),
                                ("root.password", b"hunter2 \n", "remove the space"), ("root.password", b"hunter2" * 11, "72 bytes"),
                                ("join.secret", b"hunter2", "fewer than"), ("crl.pem", b"hunter2", ""), ("archive.keys", b"hunter2", "")]:
        (admin.site / name).write_bytes(text)
        said = admin.refused()
        assert f"site/{name}" in said and message in said and "hunter2" not in said, said
        (admin.site / name).write_bytes(before.get(name, b""))
    admin.setup()


def test_a_second_word_after_a_flag_is_not_silently_kept(admin):
    admin.setup("--client", "web,api", "a", "b", "c")
    assert "write --remove b" in admin.refused("--remove", "a", "b")
    assert "write --revoke api" in admin.refused("--revoke", "web", "api")


@pytest.mark.parametrize("machines", [" [10.0.0.1, 10.0.0.2]", "\n- 10.0.0.1\n# mine\n- 10.0.0.2", "\n  - 10.0.0.1\n  - 10.0.0.2"],
                         ids=["join_in_brackets", "join_as_items", "join_as_indented_items"])
def test_join_may_be_a_list(admin, machines):
    admin.setup("10.0.0.1")
    config = admin.site / "kvorum.yaml"
    config.write_text(re.sub("(?m)^join:.*", f"join:{machines}", config.read_text()))
    admin.setup()
    assert admin.settings()["join"] == ["10.0.0.1", "10.0.0.2"] and "machines/10.0.0.2.sh" in admin.files()
    admin.setup("10.0.0.3")
    assert admin.settings()["join"] == "10.0.0.1,10.0.0.2,10.0.0.3"


def test_every_certificate_of_a_name_is_revoked(admin):
    def serial(stem):
        return admin.run("openssl", "x509", "-in", f"site/{stem}.pem", "-noout", "-serial").strip().removeprefix("serial=")

    def revoked():
        admin.run("openssl", "crl", "-in", "site/crl.pem", "-CAfile", "site/ca.pem", "-noout")
        return set(re.findall(r"Serial Number: (\w+)", admin.run("openssl", "crl", "-in", "site/crl.pem", "-noout", "-text")))

    issued = {stem: set() for stem in ("clients/web", "clients/b", "machines/b", "root")}
    for words in (["--client", "web,b", "a", "b"], []):
        admin.setup(*words)
        for stem, serials in issued.items():
            serials.add(serial(stem))
    assert revoked() == set() and admin.settings()["client-transport-security"]["crl-file"] == "/etc/kvorum/crl.pem"
    assert "write clients/b or machines/b" in admin.refused("--revoke", "b")
    assert "has no certificate" in admin.refused("--revoke", "web,nobody")
    assert "restart" not in admin.setup("--revoke", "web,root", "--remove", "b")
    assert revoked() == issued["clients/web"] | issued["root"] and not list(admin.site.glob("clients/web.*"))
    admin.setup("--revoke", "machines/b")
    assert revoked() == issued["clients/web"] | issued["root"] | issued["machines/b"]
    assert admin.files()["crl.pem"] in admin.files()["machines/a.sh"]
    key = admin.files()["machines/a.key"]
    admin.setup("--revoke", "a")
    assert admin.files()["machines/a.key"] != key and serial("machines/a") not in revoked()
    (admin.site / "crl.pem").unlink()
    assert "would undo earlier revocations" in admin.refused("--revoke", "a")


def test_a_folder_without_records_gets_the_setting_for_the_crl(admin):
    admin.setup("--client", "web", "a")
    shutil.rmtree(admin.site / "issued")
    (admin.site / "crl.pem").unlink()
    config = admin.site / "kvorum.yaml"
    config.write_text(config.read_text().replace("  crl-file: /etc/kvorum/crl.pem\n", ""))
    shutil.copy(admin.site / "clients/web.pem", admin.site / "given.pem")
    admin.setup()
    assert "restart the members" in admin.setup("--revoke", "web")
    assert admin.settings()["client-transport-security"]["crl-file"] == "/etc/kvorum/crl.pem"
    admin.verify("given", "-crl_check", "-CRLfile", "site/crl.pem", fails=True)
    admin.verify("root", "-crl_check", "-CRLfile", "site/crl.pem")


def test_extra_names_stay_in_the_machines_certificates(admin):
    admin.setup("--extra-name", "LB.example.com,10.0.0.9", "a")
    admin.setup("b")
    for machine in "ab":
        admin.verify(f"machines/{machine}", "-verify_hostname", "lb.example.com", "-verify_ip", "10.0.0.9")
    (admin.site / "extra-names").unlink()
    admin.setup()
    admin.verify("machines/a", "-verify_hostname", "lb.example.com", fails=True)


def test_the_machines_get_only_variables_that_systemd_reads(admin):
    admin.setup("a")
    credentials = admin.site / "archive.env"
    credentials.write_text("# keys\r export AWS_ACCESS_KEY_ID=id\r\nexport\tAWS_SECRET_ACCESS_KEY=\"a/b\"\nAWS_REGION=mars\nA='b #c'\n")
    admin.setup()
    assert b'# keys\nAWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY="a/b"\nAWS_REGION=mars\n' in admin.files()["machines/a.sh"]
    for line in ("set AWS_KEY=hunter2", "export A=b AWS_KEY=hunter2", "export AWS_KEY=$(cat hunter2)", "[hunter2]",
                 "AWS_KEY=hunter2  # new", "AWS_KEY='hunter2' # new"):
        credentials.write_text(f"\n{line}\n")
        message = admin.refused()
        assert "site/archive.env: line 2" in message and "hunter2" not in message


def test_the_context_of_another_cluster_is_kept(admin):
    admin.setup("a")
    assert "belongs to another cluster" in admin.refused("b", out="staging/site")
    (admin.home / "moved").mkdir()
    admin.site.rename(admin.home / "moved/site")
    assert "belongs to another cluster" in admin.refused("a"), "a new CA at the old path"
    admin.environment["XDG_CONFIG_HOME"] = str(admin.home / "another administrator")
    admin.setup("b", out="staging/site")
    del admin.environment["XDG_CONFIG_HOME"]
    assert "belongs to another cluster" in admin.refused(out="staging/site")
    admin.setup(out="moved/site/")
    assert "moved/site/root.key" in (admin.home / ".config/kvorum/contexts/site.yaml").read_text()


def test_the_printed_commands_are_quoted(admin):
    folder = "it's $(touch expanded) *"
    commands = "\n".join(re.findall("^  (.*)", admin.setup("a", out=folder), re.MULTILINE))
    stubs = 'ssh() { sh -n; }; kvorumctl() { :; }; prometheus() { cat "${1#*=}"; }'
    job = yaml.safe_load(admin.run("bash", "-ec", f"{stubs}\n{commands}\nwait $!"))["scrape_configs"][0]
    assert job["job_name"].endswith("-etcd") and not (admin.home / "expanded").exists()
