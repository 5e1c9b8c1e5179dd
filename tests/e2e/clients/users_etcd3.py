"""Tests a user's permissions with Debian's python3-etcd3, and prints each outcome. Arguments: CA, port."""

import queue
import sys

import etcd3
import grpc


def outcome(call, *arguments, **options):
    try:
        return call(*arguments, **options)
    except (etcd3.exceptions.Etcd3Exception, grpc.RpcError) as error:
        return f"{type(error).__name__} {getattr(error, 'details', lambda: '')()}"


def login(password):
    return etcd3.client(host="127.0.0.1", port=int(sys.argv[2]), ca_cert=sys.argv[1], user="pat", password=password,
                        timeout=30)


def main():
    print("wrong password:", outcome(login, "wrong"))
    client = login("pw")
    client.put("/service/a", "1")
    print("get:", client.get("/service/a")[0])
    print("put elsewhere:", outcome(client.put, "/other", "1"))
    print("get elsewhere:", outcome(client.get, "/other"))
    print("transaction:", client.transaction(compare=[client.transactions.value("/service/a") == "1"],
                                             success=[client.transactions.put("/service/a", "2")], failure=[])[0])
    lease = client.lease(10)
    client.put("/service/leased", "x", lease=lease)
    list(lease.refresh())
    lease.revoke()
    print("after its lease:", client.get("/service/leased")[0])
    events = queue.Queue()
    client.add_watch_callback("/service/w", lambda response: [events.put(event.value) for event in response.events])
    client.put("/service/w", "seen")
    print("watch:", events.get(timeout=30))
    with client.lock("/service/lock", ttl=5) as lock:
        print("locked:", lock.is_acquired())
    print("keys:", sorted(meta.key for _, meta in client.get_prefix("/service/")))
    client.close()


main()
