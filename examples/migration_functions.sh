#!/bin/bash
# Functions for replacing the members of a running cluster one at a time. etcdctl must reach the cluster, as root if it has users.
# See docs/guide/migration.md, "Member by member".
# usage: source examples/migration_functions.sh

# leave ADDRESS: removes the member at that address, which then exits.
leave() {
  local members
  until members=$(etcdctl member list) && [[ $members != *"http://$1:2380"* ]]; do
    etcdctl member remove "$(sed -n "s|,.*http://$1:2380.*||p" <<< "$members")" || sleep 1
  done
}

# join PROGRAM NAME ADDRESS [FLAGS]: adds and starts a member with its data in /var/lib/NAME, and waits until the member is healthy.
join() {
  local settings
  until settings=$(etcdctl member add "$2" --peer-urls "http://$3:2380"); do sleep 1; leave "$3"; done
  "$1" --name "$2" --data-dir "/var/lib/$2" --initial-cluster-state existing \
    --initial-cluster "$(sed -n 's/^ETCD_INITIAL_CLUSTER="\(.*\)"$/\1/p' <<< "$settings")" \
    --listen-peer-urls "http://$3:2380" --initial-advertise-peer-urls "http://$3:2380" \
    --listen-client-urls "http://$3:2379" --advertise-client-urls "http://$3:2379" "${@:4}" 2> "/var/lib/$2.log" &
  until ETCDCTL_ENDPOINTS="$3:2379" etcdctl endpoint health; do
    kill -0 $! 2> /dev/null || { tail -n 1 "/var/lib/$2.log" >&2 && return 1; }
    sleep 1
  done
}
