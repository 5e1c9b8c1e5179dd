kvorum_library(server_assembly COLD
  SRCS assembly.cc
  USES base settings raft wal snap backend health recovery replication member maintenance archive bootstrap repair)
