"""Takes the pictures of docs/guide/console.md: three members serve a small shop for a while, so that there is something to see.

usage: ~/.cache/kvorum/python/bin/python console_pictures.py FOLDER [MINUTES]
"""

import json
import math
import os
import random
import sys
import threading
import time
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "support"))
from browser import Browser, browser  # pylint: disable=wrong-import-position
from console_clients import delete, put_many  # pylint: disable=wrong-import-position

import cluster  # pylint: disable=wrong-import-position

SERVICES = {"catalog": 6, "checkout": 4, "mail": 2, "payments": 4, "search": 5}
SESSIONS = 18_400
PRODUCTS = 5_200
READS_PER_SECOND = 60  # of each member, on average
WRITES_PER_SECOND = 0.4
LATENCY_MINUTES = 0.5  # the latency covers only the last 20 seconds
SIZE = (1280, 860)


def product(chance: random.Random) -> tuple[str, str]:
    number = chance.randrange(PRODUCTS)
    return f"stock/{100_000 + 17 * number}", json.dumps({"left": chance.randrange(400), "warehouse": "abc"[number % 3]})


def session(chance: random.Random) -> tuple[str, str]:
    return f"sessions/{chance.getrandbits(48):012x}", json.dumps({"items": chance.randrange(9), "language": "en"})


def instance(chance: random.Random) -> tuple[str, str]:
    service = chance.choice(list(SERVICES))
    number = chance.randrange(SERVICES[service])
    return f"services/{service}/10.0.{number}.{len(service)}:8080", json.dumps({"zone": "ab"[number % 2], "weight": 100})


def fill(client: cluster.Client, chance: random.Random) -> None:
    put_many(client, [session(chance) for _ in range(SESSIONS)])
    put_many(client, [product(chance) for _ in range(3 * PRODUCTS)])
    put_many(client, [instance(chance) for _ in range(100)])
    for stage, replicas in (("prod", 3), ("staging", 1)):
        for service in SERVICES:
            put_many(client, [
                (f"config/{stage}/{service}/database", f"host: db-{stage}\nname: {service}\npool: {8 * replicas}\n"),
                (f"config/{stage}/{service}/limits", limits(400)),
                (f"config/{stage}/{service}/log", "level: info\nformat: json\n"),
                (f"config/{stage}/{service}/replicas", str(replicas))])


def limits(requests: int) -> str:
    return json.dumps({"requests_per_second": requests, "burst": requests // 10, "timeout": "2s"})


def serve(member: cluster.Member, minutes: float, seed: int) -> None:
    """Sends the shop's requests to a member, at a rate that rises and falls."""
    chance = random.Random(seed)
    client = member.client()
    begun = time.monotonic()
    while (passed := time.monotonic() - begun) < 60 * minutes:
        wave = 1 + 0.5 * math.sin(passed / 90 + seed) + 0.2 * math.sin(passed / 17)
        time.sleep(chance.expovariate(READS_PER_SECOND * wave))
        client.get(product(chance)[0])
        if chance.random() < WRITES_PER_SECOND / READS_PER_SECOND:
            client.put(*chance.choice([product, product, session, instance])(chance))


def open_shop(members: cluster.Cluster, minutes: float) -> list[threading.Thread]:
    shop = [threading.Thread(target=serve, args=(member, minutes, seed)) for seed, member in enumerate(members.members)]
    for thread in shop:
        thread.start()
    return shop


def take(page: Browser, folder: str, name: str) -> None:
    time.sleep(3)  # until the highlights have faded
    page.driver.save_screenshot(os.path.join(folder, name + ".png"))


def main(folder: str, minutes: float) -> None:
    os.makedirs(folder, exist_ok=True)
    with cluster.Cluster(["kvorum"] * 3) as members:
        for member in members.members:
            member.start(found_by=["--join", ",".join(one.peer_url for one in members.members)])
        members.wait_ready()
        client = members.any_client()
        fill(client, random.Random(1))
        shop = open_shop(members, minutes)
        changes: list[Callable[[], object]] = [
            lambda: client.put("config/prod/checkout/limits", limits(600)),
            lambda: client.put("config/prod/mail/log", "level: debug\nformat: json\n"),
            lambda: client.put("config/prod/checkout/limits", limits(60)),
            lambda: client.put("config/feature-flags", "new-cart\ndark-mode\n"),
        ]
        for change in changes:
            time.sleep(60 * minutes / len(changes))
            change()
        for thread in shop:
            thread.join()
        with browser(members.members[0]) as page:
            page.resize(*SIZE)
            page.open("#/keys/")
            page.wait("stock/", ".biggest")
            take(page, folder, "keys")
            page.open("#/keys/config/prod/checkout/limits")
            page.click(".version-line", "now")
            page.wait("600", ".difference")
            take(page, folder, "history")
            delete(client, "config/staging/", prefix=True)
            client.put("config/staging/mail/log", "level: debug\n")
            client.put("config/staging/notes", "rebuilding")
            page.open("#/keys/?config/staging/")
            page.click(".deletions .button", "Undo")
            page.wait("19 restored", "dialog")
            take(page, folder, "undo")
            client.call("console/pause", {"pause": True})
            page.resize(SIZE[0], 1240)
            shop = open_shop(members, LATENCY_MINUTES)
            page.open("#/cluster")
            page.wait("kvorumctl resume", ".problems")
            for thread in shop:
                thread.join()
            take(page, folder, "cluster")


if __name__ == "__main__":
    main(sys.argv[1], float(sys.argv[2]) if len(sys.argv) > 2 else 15)
