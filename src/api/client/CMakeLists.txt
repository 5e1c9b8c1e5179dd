set(sources
  client.cc cluster.cc encoder.cc etcd_history.cc history.cc lease.cc lease_list.cc lock.cc mirror.cc observer.cc
  pages.cc queue.cc registration.cc renewer.cc reopened_stream.cc rollback.cc watch.cc watcher.cc)

# For our own programs, which share the library's messages.
if(NOT KVORUM_CLIENT_ONLY)
  kvorum_library(client SRCS ${sources} USES base http grpc lock LIBS kvorum_proto)
  target_include_directories(kvorum_client PUBLIC ${PROJECT_SOURCE_DIR}/include)
endif()

# For external programs, which may link etcd's messages themselves: the same code on kvorum_hidden_proto, with only the client
# part of grpc/. Their callbacks may throw, so this target cannot use the precompiled headers, which have no exceptions.
set(borrowed net/grpc/channel.cc net/grpc/client.cc net/grpc/client_core.cc net/grpc/framing.cc net/grpc/metadata.cc
             api/lock/queue_place.cc)
list(TRANSFORM borrowed PREPEND ${PROJECT_SOURCE_DIR}/src/)
add_library(kvorum_public_client STATIC ${sources} ${borrowed})
target_include_directories(kvorum_public_client BEFORE PRIVATE ${PROJECT_BINARY_DIR}/hidden)
target_include_directories(kvorum_public_client PUBLIC ${PROJECT_SOURCE_DIR}/include)
target_link_libraries(kvorum_public_client PUBLIC kvorum_base kvorum_http PRIVATE kvorum_hidden_proto)
target_compile_options(kvorum_public_client PRIVATE -fexceptions)
kvorum_unite(kvorum_public_client)
