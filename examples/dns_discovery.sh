#!/bin/bash
# Bootstraps two clusters from SRV records, without and with TLS. Needs dnsmasq.
# See docs/reference/discovery.md, "DNS".
# shellcheck source=examples/functions.sh
source "$(dirname "$0")/functions.sh"
begin_example

# serve_dns ADDRESS SERVICE NAME_PREFIX ADDRESS_PREFIX: serves the records of three members on port 5353.
serve_dns() {
  local i records=()
  for i in 1 2 3; do
    records+=("--srv-host=$2._tcp.example.test,$3$i.example.test,2380" "--host-record=$3$i.example.test,$4$i")
  done
  dnsmasq --no-daemon --no-resolv --no-hosts --conf-file=/dev/null --pid-file --user= --group= \
    --listen-address="$1" --bind-interfaces --port=5353 --local=/example.test/ "${records[@]}" 2>> dnsmasq.log &
  retry bash -c ": < /dev/tcp/$1/5353"
}

serve_dns 127.0.0.53 _etcd-server c 127.0.0.3
for i in 1 2 3; do start "c$i" "127.0.0.3$i" --discovery-srv example.test --dns-server 127.0.0.53:5353; done
ETCDCTL_ENDPOINTS=127.0.0.31:2379,127.0.0.32:2379,127.0.0.33:2379 retry kvorumctl endpoint health
# prints:  is healthy
# prints:  is healthy
# prints:  is healthy

# With TLS, each member needs a certificate for its own host name.
kvorumutl setup --out ca s{1,2,3}.example.test > /dev/null
serve_dns 127.0.0.54 _etcd-server-ssl s 127.0.0.4
for i in 1 2 3; do
  start "s$i" "127.0.0.4$i" --discovery-srv example.test --dns-server 127.0.0.54:5353 \
    --listen-peer-urls "https://127.0.0.4$i:2380" --initial-advertise-peer-urls "https://s$i.example.test:2380" \
    --peer-cert-file "ca/machines/s$i.example.test.pem" --peer-key-file "ca/machines/s$i.example.test.key" \
    --peer-client-cert-auth --peer-trusted-ca-file ca/ca.pem
done
ETCDCTL_ENDPOINTS=127.0.0.41:2379,127.0.0.42:2379,127.0.0.43:2379 retry kvorumctl endpoint health
# prints:  is healthy
# prints:  is healthy
# prints:  is healthy
