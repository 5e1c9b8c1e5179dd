kvorum_library(discovery COLD
  SRCS
    keys_answer.cc
    registration.cc
    srv.cc
    v2.cc
    v3.cc
  USES base config http grpc dns
  LIBS kvorum_proto Boost::json
  TESTS
    keys_answer_test.cc
    srv_test.cc
    v2_test.cc
    v3_test.cc
  TEST_LIBS kvorum_dns_testing)

kvorum_fuzzer(keys_answer_fuzzer SRCS keys_answer_fuzzer.cc LIBS kvorum_discovery CORPUS corpus/keys_answer)
