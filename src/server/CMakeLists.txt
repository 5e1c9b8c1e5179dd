kvorum_library(server COLD
  SRCS
    apis.cc
    archive_lookup.cc
    archive_relay.cc
    certificate_metrics.cc
    cluster_origin.cc
    initial_cluster.cc
    joining.cc
    listeners.cc
    login.cc
    cpu_metrics.cc member_tls.cc peer_ca_removal.cc
    restore_time.cc
    root_account.cc
    routes.cc
    self_signed_certificate.cc
    server.cc
    settings.cc
    snapshot_files.cc
    system_platform.cc
  USES base admission config wal snap backend auth health http grpc tracing apply member maintenance archive bootstrap peer api_v2 api_v3 api_admin
       api_gateway console dns discovery proxy_grpc server_assembly
  TESTS
    listeners_test.cc
    self_signed_certificate_test.cc
    server_test.cc)
