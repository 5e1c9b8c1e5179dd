kvorum_library(repair COLD
  SRCS
    comparison.cc database_copy.cc etcd_comparison.cc etcd_resync.cc etcd_survey.cc
    file_watch.cc kv_comparison.cc learner_comparison.cc peer_memory.cc scrubber.cc
    self_repair.cc shadow_evidence.cc
  USES base raft wal snap backend bbolt health recovery apply replication member maintenance bootstrap
  LIBS kvorum_proto)
