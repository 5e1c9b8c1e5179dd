kvorum_library(identity COLD
  SRCS history_id.cc
  USES base
  TESTS history_id_test.cc)
