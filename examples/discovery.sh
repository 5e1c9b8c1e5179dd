#!/bin/bash
# Bootstraps two clusters through a discovery service, one with each protocol.
# See docs/reference/discovery.md, "Discovery service".
# shellcheck source=examples/functions.sh
source "$(dirname "$0")/functions.sh"
begin_example

start service 127.0.0.10 --initial-cluster service=http://127.0.0.10:2380 --serve-discovery
export ETCDCTL_ENDPOINTS=127.0.0.10:2379
retry kvorumctl endpoint health

# With --discovery-token, you store the size of the new cluster under a random token.
token=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
kvorumctl put "/_etcd/registry/$token/_config/size" 3
# prints: OK
for i in 1 2 3; do
  start "a$i" "127.0.0.1$i" --discovery-token "$token" --discovery-endpoints http://127.0.0.10:2379
done
ETCDCTL_ENDPOINTS=127.0.0.11:2379,127.0.0.12:2379,127.0.0.13:2379 retry kvorumctl endpoint health
# prints:  is healthy
# prints:  is healthy
# prints:  is healthy

# With --discovery, the service creates the token.
url=$(curl -s 'http://127.0.0.10:2379/new?size=3')
for i in 1 2 3; do start "b$i" "127.0.0.2$i" --discovery "$url"; done
ETCDCTL_ENDPOINTS=127.0.0.21:2379,127.0.0.22:2379,127.0.0.23:2379 retry kvorumctl endpoint health
# prints:  is healthy
# prints:  is healthy
# prints:  is healthy

# A fourth member is refused.
start b4 127.0.0.24 --discovery "$url"
wait $! || grep -o 'discovery: cluster is full' b4.log
# prints: discovery: cluster is full
