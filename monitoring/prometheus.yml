# What Prometheus needs to watch a cluster. See docs/guide/monitoring.md.
global:
  scrape_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # One job for each cluster. Rules and dashboards made for etcd look for "etcd" in its name.
  - job_name: kvorum-etcd
    static_configs:
      - targets: ["10.0.0.1:2379", "10.0.0.2:2379", "10.0.0.3:2379"]
    # With TLS:
    # scheme: https
    # tls_config:
    #   ca_file: ca.pem
    #   cert_file: client.pem
    #   key_file: client.key

# alerting:
#   alertmanagers:
#     - static_configs: [{ targets: ["127.0.0.1:9093"] }]
