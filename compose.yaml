# Three members on one machine, for trying Kvorum out:
#   docker compose up --wait
#   docker compose exec m1 kvorumctl put greeting hello
#   docker compose kill m1 && docker compose exec m2 kvorumctl get greeting
#   docker compose down --volumes     # deletes the data
# Clients on this machine use 127.0.0.1:2379, :22379 and :32379. The console is at http://127.0.0.1:2379/console.
name: kvorum

x-member: &member
  build: .
  restart: unless-stopped

x-cluster: &cluster
  ETCD_JOIN: http://m1:2380,http://m2:2380,http://m3:2380
  # The peer ports are not published. Between machines, use a join secret or TLS instead (docs/guide/cluster.md).
  ETCD_JOIN_TRUST_NETWORK: "true"
  # Anybody who reaches these ports has full access, so they are published only on 127.0.0.1.
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  # Off by default on a port that is not local.
  ETCD_CONSOLE: "true"

services:
  m1:
    <<: *member
    environment:
      <<: *cluster
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m1:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["m1:/var/lib/kvorum"]
  m2:
    <<: *member
    environment:
      <<: *cluster
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m2:2380
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["m2:/var/lib/kvorum"]
  m3:
    <<: *member
    environment:
      <<: *cluster
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m3:2380
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["m3:/var/lib/kvorum"]

volumes:
  m1:
  m2:
  m3:
