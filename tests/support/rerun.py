"""Commands that run tests in a new process, so that a test can enter a namespace or a control group."""

import os
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def pytest_command(*node_ids):
    bytecode = f"-Xpycache_prefix={sys.pycache_prefix}" if sys.pycache_prefix else "-B"
    return [sys.executable, bytecode, "-m", "pytest", "-qq", "--capture=no", "-p", "no:cacheprovider", *node_ids]


def current_command():
    """Runs the current test again, or the current script outside pytest."""
    if current := os.environ.get("PYTEST_CURRENT_TEST"):
        return pytest_command(f"{ROOT}/{current.removesuffix(' (call)')}")
    return [sys.executable, "-B", *sys.argv]
