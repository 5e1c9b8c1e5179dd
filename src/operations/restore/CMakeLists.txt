kvorum_library(restore COLD
  SRCS at_start.cc current_records.cc new_cluster.cc point.cc ports.cc restore.cc salvage.cc snapshot_file.cc source.cc
    without_history.cc
  USES base config raft wal snap backend bbolt mvcc v2store auth cluster apply member archive bootstrap
  LIBS kvorum_proto OpenSSL::Crypto
  TESTS restore_test.cc salvage_test.cc without_history_test.cc
  TEST_LIBS kvorum_base_testing)
