kvorum_library(grpc
  SRCS
    server_call.cc channel.cc client.cc client_core.cc framing.cc health.cc metadata.cc reflection.cc relay.cc server.cc
  USES base admission http
  LIBS kvorum_proto ZLIB::ZLIB
  TESTS channel_test.cc framing_test.cc metadata_test.cc relay_test.cc server_test.cc services_test.cc tls_test.cc)

kvorum_fuzzer(grpc_fuzzer SRCS grpc_fuzzer.cc LIBS kvorum_grpc CORPUS corpus)
