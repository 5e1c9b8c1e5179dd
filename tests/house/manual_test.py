"""The manual as the packages install it: its links, and the sections that messages and alerts name."""

import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import references

ROOT = pathlib.Path(__file__).resolve().parents[2]
INSTALLED = "share/doc/kvorum/manual/"

# What the programs and alert rules of 1.1.0 and later send operators to.
RELEASED_HEADINGS = ("Disaster recovery", "Resolve a split brain", "Migration", "Repair", "Sizing and overload",
                     "With the Debian package")
RELEASED_ANCHORS = ("a-certificate-expires", "a-member-does-not-answer", "a-member-falls-behind", "a-members-data-is-damaged-or-lost",
                    "an-alarm-is-raised", "database-space-exceeded", "errors-that-clients-get", "history-conflict", "problem-codes",
                    "the-archive-is-behind", "the-cluster-is-paused", "the-disk-fills", "the-leader-changes-often",
                    "there-is-no-leader", "too-many-open-files", "writes-are-slow")
TROUBLESHOOTING = "guide/troubleshooting.md"
PROBLEMS = "reference/problems.md"
# For the alerts that do not watch a problem code. remedies_test.py provokes each code.
PROBLEMS_OF_ALERTS = {
    "KvorumMemberDown": "member-unreachable", "KvorumMemberMissing": "member-unreachable", "KvorumClusterMissing": "quorum-lost",
    "KvorumMajorityLost": "quorum-lost", "KvorumNoLeader": "no-leader quorum-lost members-apart", "KvorumDiskFills": "disk-full",
    "KvorumLeaderChangesOften": "unstable", "KvorumNetworkSlow": "unstable", "KvorumProposalsFail": "unstable",
    "KvorumAlarm": "nospace-alarm corrupt-alarm", "KvorumDataDamaged": "member-repaired member-corrupt hash-mismatch",
    "KvorumDiskSlow": "disk-slow", "KvorumMemberBehind": "member-lagging", "KvorumDatabaseAlmostFull": "database-full",
    "KvorumFileDescriptorsAlmostUsed": "open-files",
}


def read(path):
    return (ROOT / path).read_text(encoding="utf-8")


def message_texts():
    """The source of the programs, with adjacent string literals joined."""
    for path in (*ROOT.glob("src/**/*.cc"), *ROOT.glob("src/**/*.h")):
        if not path.name.endswith("_test.cc"):
            yield re.sub(r'(?<!\\)"\s+"', "", read(path))


class InstalledManual(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        subprocess.run([sys.executable, "-B", ROOT / "packaging/manual.py", folder.name], check=True)
        cls.tree = references.Tree(pathlib.Path(folder.name))
        cls.pages = {str(path.relative_to(folder.name)): path.read_text(encoding="utf-8") for path in cls.tree.root.rglob("*.md")}
        cls.headings = {heading for page in cls.pages if page.startswith(("guide/", "reference/")) for heading in cls.tree.headings(page)}

    def test_every_link_works(self):
        problems = [(page, problem) for page, text in self.pages.items()
                    for problem in references.check_links(self.tree, page, 0, references.without_code_blocks(text))]
        self.assertEqual(problems, [])

    def test_the_index_links_to_every_page(self):
        pages = {page for page in self.pages if re.fullmatch(r"(guide|reference|internals)/[\w-]+\.md", page)}
        self.assertGreater(len(pages), 30)
        self.assertEqual(pages - set(references.LINK.findall(self.pages["README.md"])), set())

    def test_the_description_of_etcd_is_left_out(self):
        self.assertIn("internals/architecture.md", self.pages)
        self.assertEqual([page for page in self.pages if page.startswith("internals/etcd/")], [])

    def test_instructions_for_tests_are_left_out(self):
        self.assertEqual([page for page, text in self.pages.items() if re.search("^<!--", text, re.MULTILINE)], [])

    def test_sections_that_releases_name_exist(self):
        self.assertEqual(set(RELEASED_HEADINGS) - self.headings, set())
        self.assertEqual(set(RELEASED_ANCHORS) - self.tree.anchors(TROUBLESHOOTING), set())

    def test_sections_that_messages_name_exist(self):
        named = {found for text in message_texts() for found in re.findall(r'InManual\("([^"]+)",\s+"([^"]+)"\)', text)}
        self.assertTrue(named)
        for heading, page in named:
            self.assertIn(heading, self.tree.headings(page))
        self.assertEqual([text[:200] for text in message_texts() if re.search(r'\\" in the manual(?! \()', text)], [], "use InManual")

    def test_each_alert_names_its_section(self):
        alerts = read("monitoring/alerts.yml").split("- alert: ")[1:]
        self.assertTrue(alerts)
        for alert in alerts:
            named = re.search(rf'docs: (\S+)\n +manual: See "(.+)" in {INSTALLED}{TROUBLESHOOTING}\n', alert)
            self.assertTrue(named, alert)
            anchor, heading = named.groups()
            self.assertEqual(references.anchor_of(heading), anchor)
            self.assertIn(heading, self.tree.headings(TROUBLESHOOTING))
            section = self.pages[TROUBLESHOOTING].partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
            if heading == "Problem codes":  # stands for all other codes
                self.assertIn(f"(../{PROBLEMS})", section)
                section = self.pages[PROBLEMS]
            for choice in re.findall(r'code=~?"([^"]+)"', alert):
                for code in choice.split("|"):
                    self.assertIn(f"`{code}`", section, f'"{heading}" does not cover what the alert reports')

    def test_each_alert_is_a_problem_of_doctor(self):
        codes = set(re.findall(r'X\(k\w+, "(.*?)"', read("src/node/health/problem.h")))
        for alert in read("monitoring/alerts.yml").split("- alert: ")[1:]:
            name = alert.split()[0]
            watched = {code for choice in re.findall(r'code=~?"([^"]+)"', alert) for code in choice.split("|")}
            problems = watched or set(PROBLEMS_OF_ALERTS.get(name, "").split())
            self.assertTrue(problems, f"doctor has no problem for {name}")
            self.assertLessEqual(problems, codes, name)

    def test_the_chart_has_the_current_alerts(self):
        self.assertEqual((ROOT / "packaging/helm/kvorum/files/alerts.yml").read_bytes(), (ROOT / "monitoring/alerts.yml").read_bytes())

    def test_each_problem_code_has_one_heading(self):
        codes = re.findall(r'X\(k\w+, "(.*?)"', read("src/node/health/problem.h"))
        self.assertGreater(len(codes), 30)
        self.assertCountEqual(re.findall(r"^### `([a-z0-9-]+)`$", self.pages[PROBLEMS], re.MULTILINE), codes)


if __name__ == "__main__":
    unittest.main()
