kvorum_library(proxy_http
  SRCS
    cluster_file.cc
    director.cc
    forwarding.cc
    grpc_forwarder.cc
    headers.cc
    json_list.cc
    member_list.cc
    members.cc
    proxy_metrics.cc
    reverse_proxy.cc
  USES base http grpc api_v2 api_admin api_gateway api_methods
  TESTS
    cluster_file_test.cc
    director_test.cc
    grpc_forwarder_test.cc
    headers_test.cc
    members_test.cc
    reverse_proxy_test.cc
  TEST_LIBS kvorum_base_testing)

kvorum_fuzzer(proxy_http_members_fuzzer SRCS members_fuzzer.cc LIBS kvorum_proxy_http CORPUS corpus)
