#!/bin/bash
# Recovers a cluster with --join from the loss of two of its three members.
# See docs/guide/disaster-recovery.md, "Recover from quorum loss".
# shellcheck source=examples/functions.sh
source "$(dirname "$0")/functions.sh"
begin_example

join=127.0.0.1,127.0.0.2,127.0.0.3
for i in 1 2 3; do start "m$i" "127.0.0.$i" --join "$join"; done
export ETCDCTL_ENDPOINTS=127.0.0.1:2379
retry kvorumctl put greeting hello
destroy m2 m3

# Start the survivor with --force-new-cluster, and then without the flag.
stop m1
start m1 127.0.0.1 --join "$join" --force-new-cluster
retry kvorumctl endpoint health
stop m1
start m1 127.0.0.1 --join "$join"

# Autopilot admits and promotes the empty replacements.
for i in 2 3; do start "m$i" "127.0.0.$i" --join "$join"; done
retry kvorumctl status m1
# prints: m1 may be stopped now
kvorumctl get greeting
# prints: hello
