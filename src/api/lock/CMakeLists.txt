kvorum_library(lock COLD
  SRCS queue_place.cc
  USES base
  LIBS kvorum_proto
  TESTS queue_place_test.cc)
