#!/bin/bash
# Replaces two functions of examples/functions.sh, so that a page runs in the set-up of the security guide: a configuration
# file, mutual TLS and a password. documentation_test.py sets SUPPORT to this folder.

start() {
  PYTHONPATH=$SUPPORT python3 -Bc 'import sys, packaged; print(packaged.configuration_of(sys.argv[1:]))' \
    --name "$1" --data-dir "$1" --enable-v2=false --bcrypt-cost 4 \
    --listen-peer-urls "https://$2:2380" --initial-advertise-peer-urls "https://$2:2380" \
    --listen-client-urls "https://$2:2379" --advertise-client-urls "https://$2:2379" \
    --cert-file "$1-server.pem" --key-file "$1-server.key" --client-cert-auth --trusted-ca-file ca.pem \
    --peer-cert-file "$1-peer.pem" --peer-key-file "$1-peer.key" --peer-client-cert-auth --peer-trusted-ca-file peer-ca.pem \
    --initial-cluster "$CLUSTER" "${@:3}" > "$1.yaml"
  kvorum --config-file "$1.yaml" 2>> "$1.log" &
  echo $! > "$1.pid"
}

start_three() {
  local i
  issue_for_three
  CLUSTER=m1=https://127.0.0.1:2380,m2=https://127.0.0.2:2380,m3=https://127.0.0.3:2380
  for i in 1 2 3; do start "m$i" "127.0.0.$i" "$@"; done
  export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379,https://127.0.0.2:2379,https://127.0.0.3:2379
  export ETCDCTL_CACERT=ca.pem ETCDCTL_CERT=client.pem ETCDCTL_KEY=client.key ETCDCTL_DIAL_TIMEOUT=10s
  retry kvorumctl endpoint health
  kvorumctl user add root:a-long-secret
  kvorumctl user grant-role root root
  kvorumctl role add reader
  kvorumctl role grant-permission reader read "" --prefix=true
  kvorumctl user add client --no-password
  kvorumctl user grant-role client reader
  kvorumctl auth enable
  export ETCDCTL_USER=root:a-long-secret
}
