kvorum_library(bootstrap COLD
  SRCS bootstrap.cc config_check.cc etcd_database.cc follow.cc force_new_cluster.cc founding.cc import.cc join.cc
       joiner.cc migrate.cc notes.cc received_database.cc repair.cc salvage.cc set_aside.cc survey.cc
  USES base raft wal snap backend bbolt v2store cluster health apply replication member
  TESTS bootstrap_test.cc force_new_cluster_test.cc founding_test.cc import_test.cc join_test.cc survey_test.cc
  TEST_LIBS kvorum_base_testing)

kvorum_fuzzer(notes_fuzzer SRCS notes_fuzzer.cc LIBS kvorum_bootstrap CORPUS notes_corpus)
