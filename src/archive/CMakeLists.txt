kvorum_library(archive COLD
  SRCS
    archiver.cc base_copy.cc catalog.cc cut_back.cc directory_target.cc log_object.cc moments.cc pack.cc rebuild.cc
    recent_log.cc s3_target.cc
  USES base s3 raft wal backend mvcc lease auth cluster v2store apply member
  LIBS kvorum_proto isal
  TESTS archive_test.cc moments_test.cc recent_log_test.cc
  TEST_LIBS kvorum_base_testing)

kvorum_fuzzer(archive_fuzzer SRCS archive_fuzzer.cc LIBS kvorum_archive CORPUS corpus)
