"""Runs Patroni's store operations as a user who may write below /service/. Arguments: CA, port."""

import sys

from patroni.dcs.etcd3 import Etcd3
from patroni.postgresql.mpp import get_mpp


def node(name):
    return Etcd3({"scope": "demo", "name": name, "namespace": "/service", "ttl": 30, "loop_wait": 10, "retry_timeout": 10,
                  "host": f"127.0.0.1:{sys.argv[2]}", "protocol": "https", "cacert": sys.argv[1], "username": "pat",
                  "password": "pw"}, get_mpp({}))


def main():
    store = node("n1")
    print("nobody leads:", store.get_cluster().is_unlocked())
    print("initialized:", store.initialize(create_new=True, sysid="123"))
    print("a member:", store.touch_member({"conn_url": "postgres://x", "state": "running", "role": "primary"}))
    print("leads:", store.attempt_to_acquire_leader())
    cluster = store.get_cluster()
    print("the leader:", cluster.leader.name, "of", cluster.initialize, [member.name for member in cluster.members])
    print("renewed:", store.update_leader(cluster, last_lsn=5))
    print("configured:", store.set_config_value('{"ttl":20}'))
    print("switched over:", store.manual_failover("n1", "n2"))
    replica = node("n2")
    print("a replica sees:", replica.get_cluster().leader.name)
    print("gives it up:", store.delete_leader(store.get_cluster().leader))
    print("which wakes the replica:", replica.watch(None, 30))
    print("history:", store.set_history_value("[]"))
    print("deleted:", store.delete_cluster())


main()
