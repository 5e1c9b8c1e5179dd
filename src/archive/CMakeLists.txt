kvorum_library(archive COLD
  SRCS
    archive_state.cc archiver.cc base_copy.cc catalog.cc codec.cc cut_back.cc directory_target.cc encryption.cc find_point.cc
    impatient_target.cc link.cc log_object.cc log_reader.cc moments.cc own_log.cc pack.cc rebuild.cc recent_log.cc
    s3_target.cc survey.cc timeline.cc upkeep.cc verify.cc
  USES base s3 raft wal backend mvcc lease auth cluster v2store apply member
  LIBS kvorum_proto isal zstd OpenSSL::Crypto
  TESTS archive_test.cc encryption_test.cc moments_test.cc recent_log_test.cc
  TEST_LIBS kvorum_base_testing)

kvorum_fuzzer(archive_fuzzer SRCS archive_fuzzer.cc LIBS kvorum_archive CORPUS corpus)
