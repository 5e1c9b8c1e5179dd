# shellcheck shell=sh
# Members, endpoints, maintenance.
run etcdctl member list
run etcdctl member list --hex -w json
run etcdctl member list --hex -w fields
run etcdctl member add
run etcdctl member add b http://127.0.0.1:1
run etcdctl member add b
run etcdctl member add b --learner --peer-urls=http://127.0.0.1:1,http://127.0.0.1:3
id=$(etcdctl member list | grep unstarted | cut -d, -f1)
run etcdctl member update "$id" --peer-urls=http://127.0.0.1:2
run etcdctl member update "$id"
run etcdctl member promote "$id"
run etcdctl member remove "$id"
run etcdctl member remove "$id"
run etcdctl member remove xyz
run etcdctl member remove
run etcdctl member add c --learner --peer-urls=http://127.0.0.1:1 -w table
run etcdctl endpoint health -w protobuf
run etcdctl endpoint health --cluster
run etcdctl endpoint health -w json
run etcdctl endpoint hashkv -w json
run etcdctl endpoint hashkv --rev 100
run etcdctl alarm list
run etcdctl alarm list x
run etcdctl alarm disarm -w json
run etcdctl alarm disarm -w fields
run etcdctl defrag
run etcdctl move-leader 1
run etcdctl move-leader
run etcdctl downgrade validate 3.6
run etcdctl downgrade validate 3.4
run etcdctl downgrade validate
run etcdctl downgrade enable x
run etcdctl downgrade cancel
run etcdctl snapshot save snap
run etcdctl snapshot save
run ls
run etcdctl check perf --load huge
