# A member with TLS on both sides, as deployment tools write it.
name: "café-1"
data-dir: /var/lib/etcd
wal-dir: "/var/lib/etcd wal"
listen-client-urls: https://10.0.0.1:2379,https://127.0.0.1:2379
advertise-client-urls: https://10.0.0.1:2379
listen-peer-urls: https://10.0.0.1:2380
initial-advertise-peer-urls: https://10.0.0.1:2380
listen-metrics-urls: "http://0.0.0.0:2381"
initial-cluster: "café-1=https://10.0.0.1:2380,m2=https://10.0.0.2:2380,m3=https://10.0.0.3:2380"
initial-cluster-token: "767704"
initial-cluster-state: new

client-transport-security:
  cert-file: /etc/kubernetes/pki/etcd/server.crt
  key-file: /etc/kubernetes/pki/etcd/server.key
  client-cert-auth: true
  trusted-ca-file: /etc/kubernetes/pki/etcd/ca.crt

peer-transport-security:
  cert-file: /etc/kubernetes/pki/etcd/peer.crt
  key-file: /etc/kubernetes/pki/etcd/peer.key
  client-cert-auth: true
  trusted-ca-file: /etc/kubernetes/pki/etcd/ca.crt
  allowed-hostname:
    - m1.example.com
    - m2.example.com

socket-options:
  reuse-port: true

quota-backend-bytes: 8589934592
snapshot-count: 75000
auto-compaction-retention: "8"   # hours
grpc-keepalive-interval: 7200000000000
feature-gates: "InitialCorruptCheck=true"
log-outputs:
- stderr
- /var/log/etcd.log
