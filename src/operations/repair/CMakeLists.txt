kvorum_library(repair COLD
  SRCS comparison.cc file_watch.cc kv_comparison.cc peer_memory.cc scrubber.cc self_repair.cc
  USES base raft wal snap backend health recovery apply replication member maintenance bootstrap)
