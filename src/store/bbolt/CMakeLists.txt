kvorum_library(bbolt COLD
  SRCS
    appendix.cc
    database.cc
    file_stream.cc
    file_view.cc
    tree_writer.cc
  USES base backend
  TESTS
    appendix_test.cc
    database_test.cc
    file_stream_test.cc
  TEST_LIBS kvorum_base_testing)

if(KVORUM_TESTS)
  kvorum_fuzzer(bbolt_fuzz SRCS bbolt_fuzz.cc LIBS kvorum_bbolt kvorum_base_testing CORPUS corpus)
endif()
