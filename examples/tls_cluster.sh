#!/bin/bash
# Starts a cluster with mutual TLS, and shows which connections the members refuse.
# See docs/guide/security.md, "Use your own CA".
# shellcheck source=examples/functions.sh
source "$(dirname "$0")/functions.sh"
begin_example

# Two CAs, one for each port, with a certificate for each member.
kvorumutl setup --out ca --client client,stolen 127.0.0.{1,2,3} > /dev/null
kvorumutl setup --out peer-ca 127.0.0.{1,2,3} > /dev/null
export ETCDCTL_CACERT=ca/ca.pem ETCDCTL_CERT=ca/clients/client.pem ETCDCTL_KEY=ca/clients/client.key
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379,https://127.0.0.2:2379,https://127.0.0.3:2379

# start_with_tls FLAGS: starts three members that require certificates on both ports.
start_with_tls() {
  local i
  for i in 1 2 3; do
    start "m$i" "127.0.0.$i" "$@" \
      --listen-client-urls "https://127.0.0.$i:2379" --advertise-client-urls "https://127.0.0.$i:2379" \
      --listen-peer-urls "https://127.0.0.$i:2380" --initial-advertise-peer-urls "https://127.0.0.$i:2380" \
      --cert-file "ca/machines/127.0.0.$i.pem" --key-file "ca/machines/127.0.0.$i.key" --client-cert-auth --trusted-ca-file ca/ca.pem \
      --peer-cert-file "peer-ca/machines/127.0.0.$i.pem" --peer-key-file "peer-ca/machines/127.0.0.$i.key" \
      --peer-client-cert-auth --peer-trusted-ca-file peer-ca/ca.pem
  done
}

# With --join, the peer certificates decide which machines may join.
start_with_tls --join https://127.0.0.1:2380,https://127.0.0.2:2380,https://127.0.0.3:2380
retry kvorumctl endpoint health
# prints:  is healthy
# prints:  is healthy
# prints:  is healthy
destroy m1 m2 m3

# The same cluster with static bootstrap, and with a revoked client certificate.
cp ca/clients/stolen.{pem,key} .
kvorumutl setup --out ca --revoke stolen > /dev/null
start_with_tls --client-crl-file ca/crl.pem \
  --initial-cluster m1=https://127.0.0.1:2380,m2=https://127.0.0.2:2380,m3=https://127.0.0.3:2380
retry kvorumctl endpoint health
# prints:  is healthy
# prints:  is healthy
# prints:  is healthy

curl -sw '\n' --cacert ca/ca.pem --cert ca/clients/client.pem --key ca/clients/client.key https://127.0.0.1:2379/health
# prints: {"health":"true"
curl -s --cacert ca/ca.pem https://127.0.0.1:2379/health || echo "refused: no certificate"
# prints: refused: no certificate
curl -s --cacert ca/ca.pem --cert stolen.pem --key stolen.key https://127.0.0.1:2379/health || echo "refused: revoked"
# prints: refused: revoked
curl -s --cacert peer-ca/ca.pem --cert ca/clients/client.pem --key ca/clients/client.key https://127.0.0.1:2380/version ||
  echo "refused: a client is not a peer"
# prints: refused: a client is not a peer
