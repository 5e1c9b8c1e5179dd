kvorum_library(restore COLD
  SRCS at_start.cc new_cluster.cc point.cc ports.cc restore.cc snapshot_file.cc source.cc
  USES base config raft wal snap backend bbolt mvcc v2store cluster apply member archive bootstrap
  LIBS OpenSSL::Crypto
  TESTS restore_test.cc
  TEST_LIBS kvorum_base_testing)
