kvorum_library(identity COLD
  SRCS claims.cc history_id.cc
  USES base
  TESTS claims_test.cc history_id_test.cc)
