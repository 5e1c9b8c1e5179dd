"""Fixtures for the tests in virtual machines."""

import contextlib
import itertools
import tempfile
from pathlib import Path

import guest_image
import pytest
from guest import Guest, private_network


@pytest.fixture
def new_guest(request):
    """Boots a guest on which the package is installed. The test runs in the guests' network namespace, which has no way out."""
    image = guest_image.installed()
    numbers = itertools.count(1)
    guests = []
    failures = request.session.testsfailed
    with tempfile.TemporaryDirectory(prefix="kvorum-guests-") as folder, private_network(), contextlib.ExitStack() as running:
        def create():
            guests.append(running.enter_context(contextlib.closing(Guest(image, Path(folder), next(numbers)))))
            guests[-1].power_on()
            return guests[-1]

        yield create
        if request.session.testsfailed > failures:
            for guest in guests:
                print(f"---- the console of {guest.name}\n{guest.console()[-20000:]}")
