kvorum_library(proxy_grpc
  SRCS
    client_port.cc
    cluster_calls.cc
    cluster_proxy.cc
    forward_unary.cc
    keep_alive.cc
    kv_messages.cc
    kv_proxy.cc
    leader_watch.cc
    lease_proxy.cc
    namespace_leases.cc
    namespaced_methods.cc
    pages.cc
    proxy.cc
    range_cache.cc
    registration.cc
    stream_bridge.cc
    upstream.cc
    watch_coalescer.cc
    watch_message.cc
    watch_proxy.cc
    watch_session.cc
    watch_session_upstream.cc
  USES base api_methods http grpc
  LIBS kvorum_proto
  TESTS
    client_port_test.cc
    keep_alive_test.cc
    kv_messages_test.cc
    kv_proxy_test.cc
    namespaced_methods_test.cc
    range_cache_test.cc
    testing/fake_cluster.cc
    upstream_test.cc
    watch_coalescer_test.cc
    watch_property_test.cc)

kvorum_fuzzer(proxy_grpc_watch_fuzzer SRCS watch_fuzzer.cc LIBS kvorum_proxy_grpc CORPUS watch_corpus)
