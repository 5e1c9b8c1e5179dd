kvorum_library(client
  SRCS client.cc cluster.cc encoder.cc history.cc lease.cc lock.cc queue.cc reopened_stream.cc watch.cc watcher.cc
  USES base http grpc lock
  LIBS kvorum_proto)
target_include_directories(kvorum_client PUBLIC ${PROJECT_SOURCE_DIR}/include)
if(PROJECT_IS_TOP_LEVEL)
  # Its users' functions may throw through it. The precompiled headers were made without exceptions.
  target_compile_options(kvorum_client PRIVATE -fexceptions)
  set_target_properties(kvorum_client PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
endif()
