kvorum_library(server_assembly COLD
  SRCS assembly.cc
  USES base member maintenance archive bootstrap)
