kvorum_library(recovery COLD
  SRCS bounds.cc claims.cc etcd_check.cc forced_start.cc hashes.cc identity_record.cc learner_hashes.cc repair.cc start.cc voter_lists.cc
  USES base identity raft cluster health
  TESTS bounds_test.cc claims_test.cc etcd_check_test.cc forced_start_test.cc hashes_test.cc learner_hashes_test.cc repair_test.cc voter_lists_test.cc)
