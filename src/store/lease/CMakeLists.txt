kvorum_library(lease
  SRCS
    lease_format.cc
    lessor.cc
  USES base backend
  TESTS
    lessor_test.cc)
