kvorum_library(snap COLD
  SRCS snapshotter.cc
  USES base raft
  TESTS snapshotter_test.cc
  TEST_LIBS kvorum_base_testing)

if(KVORUM_TESTS)
  target_compile_definitions(snap_test PRIVATE KVORUM_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
  kvorum_fuzzer(snap_fuzz SRCS snap_fuzz.cc LIBS kvorum_snap CORPUS corpus)
endif()
