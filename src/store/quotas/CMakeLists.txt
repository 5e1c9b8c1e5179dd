kvorum_library(quotas
  SRCS enforcer.cc matcher.cc survey.cc
  USES base settings mvcc apply
  TESTS enforcer_test.cc)
kvorum_fuzzer(quotas_fuzzer SRCS quotas_fuzzer.cc LIBS kvorum_quotas CORPUS corpus)
