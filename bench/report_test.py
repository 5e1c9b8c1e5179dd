"""The file of figures and the tables of the pages, when only some measurements were repeated."""

import pathlib
import re
import shutil
import tempfile
import unittest

import report

FILES = (report.DATA, report.PAGE, report.README, report.CHINESE_README, report.PLOT, report.HEAT_MAP)
PUTS = "three members: put, 16 × 8"


class Write(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        (self.root / report.PAGE).parent.mkdir(parents=True)
        for name in FILES:
            shutil.copy(report.ROOT / name, self.root / name)

    def texts(self) -> list[str]:
        return [(self.root / name).read_text(encoding="utf-8") for name in FILES]

    def test_the_pages_show_what_the_file_has(self) -> None:
        before = self.texts()
        report.write([], self.root)
        self.assertEqual(self.texts(), before)

    def test_the_readme_shows_every_row_where_etcd_wins_with_default_settings(self) -> None:
        rows = report.read_rows(self.root)
        readme = report.headlines(rows, report.README).splitlines()
        for line in report.headlines(rows, report.PAGE).splitlines():
            if (ratio := re.search(r"\| ([\d.]+)× \|", line)) and float(ratio[1]) < 0.95 and "--compression" not in line:
                self.assertIn(line, readme)

    def test_replaces_one_measurement_and_keeps_the_others(self) -> None:
        others = [row for row in report.read_rows(self.root) if row.measurement != PUTS]
        rounds = [{"kvorum": {"per second": ours, "p99 µs": 50.0}, "etcd": {"per second": theirs, "p99 µs": 5.0}}
                  for ours, theirs in ((1000.0, 100.0), (1500.0, 3000.0), (9000.0, 2000.0))]
        report.write(report.rows_of(PUTS, "3.7.3", rounds), self.root)
        data, *pages, _, _ = self.texts()
        self.assertEqual([line for line in data.splitlines() if line.startswith(f'"{PUTS}"')],
                         [f'"{PUTS}",per second,1500,2000,0.75,,3.7.3,3,0.50 to 10', f'"{PUTS}",p99 µs,50,5,0.10,,3.7.3,3,0.10 to 0.10'])
        self.assertEqual([row for row in report.read_rows(self.root) if row.measurement != PUTS], others)
        for page in pages:
            self.assertIn("| 1,500 | 2,000 | 0.75× | 0.50–10 |", page)

    def test_a_ratio_is_that_of_the_numbers_shown(self) -> None:
        rounds = [{"kvorum": {"p50 µs": 1004.0}, "etcd": {"p50 µs": 9960.0}}]
        report.write(report.rows_of("three members: put, 1 × 1", "3.7.3", rounds), self.root)
        self.assertIn("| 1 | 9.96 | 10.0× |", self.texts()[1])


if __name__ == "__main__":
    unittest.main()
