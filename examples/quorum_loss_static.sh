#!/bin/bash
# Recovers a cluster without --join from the loss of two of its three members.
# See docs/guide/disaster-recovery.md, "Recover from quorum loss".
# shellcheck source=examples/functions.sh
source "$(dirname "$0")/functions.sh"
begin_example

start_three > /dev/null
export ETCDCTL_ENDPOINTS=127.0.0.1:2379
retry kvorumctl put greeting hello
destroy m2 m3
kvorumctl endpoint status -w table

# Start the survivor with --force-new-cluster, and then without the flag.
stop m1
start m1 127.0.0.1 --force-new-cluster
retry kvorumctl endpoint health
stop m1
start m1 127.0.0.1
retry kvorumctl endpoint health

# Add the replacements one at a time, as learners. Each command is refused until the previous step has settled.
members=m1=http://127.0.0.1:2380
for i in 2 3; do
  retry kvorumctl member add "m$i" --learner --peer-urls "http://127.0.0.$i:2380"
  members=$members,m$i=http://127.0.0.$i:2380
  start "m$i" "127.0.0.$i" --initial-cluster "$members" --initial-cluster-state existing
  retry kvorumctl member promote "m$i"
done
# prints: promoted
# prints: promoted

ETCDCTL_ENDPOINTS=127.0.0.1:2379,127.0.0.2:2379,127.0.0.3:2379 retry kvorumctl endpoint health
# prints:  is healthy
# prints:  is healthy
# prints:  is healthy
kvorumctl status
kvorumctl get greeting
# prints: greeting
# prints: hello
