#!/bin/bash
# Turns TLS on in a running cluster, without downtime.
# See docs/guide/security.md, "Encrypt a running cluster".
# shellcheck source=examples/functions.sh
source "$(dirname "$0")/functions.sh"
begin_example

# Two CAs, one for each port, with a certificate for each member.
kvorumutl setup --out ca --client client 127.0.0.{1,2,3} > /dev/null
kvorumutl setup --out peer-ca 127.0.0.{1,2,3} > /dev/null
start_three

# restart NUMBER FLAGS: restarts one member with its certificates, and waits until all members are healthy.
restart() {
  stop "m$1"
  start "m$1" "127.0.0.$1" "${@:2}" --cert-file "ca/machines/127.0.0.$1.pem" --key-file "ca/machines/127.0.0.$1.key" \
    --peer-cert-file "peer-ca/machines/127.0.0.$1.pem" --peer-key-file "peer-ca/machines/127.0.0.$1.key"
  retry kvorumctl endpoint health
}

# 1. Listen with and without TLS. SSL_CERT_FILE lets a member verify its peers without requiring certificates.
for i in 1 2 3; do
  SSL_CERT_FILE=peer-ca/ca.pem restart "$i" --listen-peer-urls "http://127.0.0.$i:2380,https://127.0.0.$i:2380" \
    --listen-client-urls "http://127.0.0.$i:2379,https://127.0.0.$i:2379"
done

# 2. Move the peers to TLS.
for i in 1 2 3; do kvorumctl member update "m$i" --peer-urls "https://127.0.0.$i:2380"; done

# 3. Move the clients to TLS.
export ETCDCTL_CACERT=ca/ca.pem ETCDCTL_CERT=ca/clients/client.pem ETCDCTL_KEY=ca/clients/client.key
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379,https://127.0.0.2:2379,https://127.0.0.3:2379

# 4. Listen with TLS only, and require certificates.
for i in 1 2 3; do
  restart "$i" --listen-peer-urls "https://127.0.0.$i:2380" --initial-advertise-peer-urls "https://127.0.0.$i:2380" \
    --listen-client-urls "https://127.0.0.$i:2379" --advertise-client-urls "https://127.0.0.$i:2379" \
    --client-cert-auth --trusted-ca-file ca/ca.pem --peer-client-cert-auth --peer-trusted-ca-file peer-ca/ca.pem
done

# 5. Check the result.
kvorumctl member list
curl -sf http://127.0.0.1:2379/health || echo "refused: no TLS"
# prints: refused: no TLS
