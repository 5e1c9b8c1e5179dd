kvorum_library(wal
  SRCS
    disk_space.cc
    entry_cursor.cc
    entry_locations.cc
    frame_encoder.cc
    log_reader.cc
    log_writer.cc
    record_reader.cc
    scrub.cc
    segment_maker.cc
    segment_window.cc
    segments.cc
    stored_log.cc
    wal.cc
  USES base compression raft
  TESTS
    compressed_log_test.cc
    frame_test.cc
    golden_test.cc
    log_writer_test.cc
    scrub_test.cc
    stored_log_test.cc
    wal_crash_test.cc
    wal_test.cc
  TEST_LIBS kvorum_base_testing)

if(KVORUM_TESTS)
  target_compile_definitions(wal_test PRIVATE KVORUM_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
  # Starts the etcd of the PATH; fails where there is none.
  kvorum_test(wal_interop_test SRCS wal_interop_test.cc LIBS kvorum_wal kvorum_base_testing OpenSSL::Crypto)
  kvorum_fuzzer(wal_fuzz SRCS wal_fuzz.cc LIBS kvorum_wal kvorum_base_testing CORPUS corpus)
endif()
