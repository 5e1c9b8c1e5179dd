kvorum_library(lease
  SRCS
    lease_format.cc
    lessor.cc
  USES base backend
  TESTS
    lessor_test.cc)

if(KVORUM_TESTS)
  kvorum_program(lease_bench UNSANITIZED
    SRCS ${PROJECT_SOURCE_DIR}/bench/lease_bench.cc
    LIBS kvorum_lease benchmark::benchmark)
endif()
