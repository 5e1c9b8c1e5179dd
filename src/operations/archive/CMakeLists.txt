kvorum_library(archive COLD
  SRCS
    moments.cc
    format/base_backup.cc format/catalog.cc format/codec.cc format/condition.cc format/encryption.cc format/link.cc
    format/log_object.cc format/pack.cc format/redaction.cc format/timeline.cc
    target/directory_target.cc target/timeout_target.cc target/s3_target.cc target/target.cc
    reader/change_window.cc
    reader/rewind.cc reader/find_point.cc reader/log_reader.cc reader/rebuild.cc reader/uncertain_v2_writes.cc reader/verify.cc
    writer/archive_state.cc writer/archiver.cc writer/later_writes.cc writer/own_log.cc writer/own_timeline.cc writer/recent_log.cc
    writer/survey.cc writer/upkeep.cc
  USES base compression s3 raft wal backend mvcc lease auth identity cluster v2store apply undo member
  LIBS kvorum_proto isal zstd OpenSSL::Crypto
  TESTS archive_test.cc moments_test.cc format/encryption_test.cc reader/change_window_test.cc writer/recent_log_test.cc
    writer/survey_test.cc
  TEST_LIBS kvorum_base_testing)

kvorum_fuzzer(archive_fuzzer SRCS archive_fuzzer.cc LIBS kvorum_archive CORPUS corpus)
