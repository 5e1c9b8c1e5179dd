#!/bin/bash
# Replaces two functions of examples/functions.sh, so that a page runs with its own CAs: a configuration
# file, mutual TLS on both ports and a password. documentation_test.py sets SUPPORT to this folder.

# create_ca NAME: writes NAME.pem and NAME.key.
create_ca() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$1.key" -out "$1.pem" \
    -subj "/CN=$1" -days 3650
}

# issue CA NAME [SANS]: writes NAME.pem and NAME.key. A member checks that each peer connects from an address in the peer's
# certificate. On one machine all connections come from localhost, so peer certificates need DNS:localhost.
issue() {
  openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$2.key" -out "$2.csr" \
    -subj "/CN=$2" ${3:+-addext "subjectAltName=$3"}
  openssl x509 -req -in "$2.csr" -CA "$1.pem" -CAkey "$1.key" -CAcreateserial -copy_extensions copy -days 90 -out "$2.pem"
}

# issue_for_three: creates two CAs, the server and peer certificates of m1, m2 and m3, and a client certificate.
issue_for_three() {
  local i
  create_ca ca
  create_ca peer-ca
  for i in 1 2 3; do
    issue ca "m$i-server" "IP:127.0.0.$i"
    issue peer-ca "m$i-peer" "IP:127.0.0.$i,DNS:localhost"
  done
  issue ca client
}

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
