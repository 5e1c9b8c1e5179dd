# The wire definitions, as libraries: #include "proto/rpc.pb.h".

add_custom_target(kvorum_generated_headers)  # all that scripts/lint needs of a build

# kvorum_proto_library(NAME protos without their ending… [HIDDEN] [LIBS libraries…])
# HIDDEN messages clash with nobody's: they register no descriptors, and their namespaces are renamed.
function(kvorum_proto_library name)
  cmake_parse_arguments(ARG "HIDDEN" "" "LIBS" ${ARGN})
  set(folder ${PROJECT_BINARY_DIR}/gen)
  set(options)
  if(ARG_HIDDEN)
    set(folder ${PROJECT_BINARY_DIR}/hidden)
    set(options lite:)
  endif()
  file(MAKE_DIRECTORY ${folder})
  set(sources)
  foreach(proto ${ARG_UNPARSED_ARGUMENTS})
    set(generated ${folder}/proto/${proto}.pb)
    add_custom_command(
      OUTPUT ${generated}.cc ${generated}.h
      COMMAND protobuf::protoc -I ${PROJECT_SOURCE_DIR} --cpp_out=${options}${folder}
              ${CMAKE_CURRENT_SOURCE_DIR}/${proto}.proto
      DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${proto}.proto)
    list(APPEND sources ${generated}.cc)
  endforeach()
  add_custom_target(${name}_generated DEPENDS ${sources})
  add_dependencies(kvorum_generated_headers ${name}_generated)
  add_library(${name} STATIC ${sources})
  add_dependencies(${name} ${name}_generated)
  target_compile_options(${name} PRIVATE -w -O1 -g0)
  target_include_directories(${name} PUBLIC ${folder})
  target_link_libraries(${name} PUBLIC protobuf::libprotobuf ${ARG_LIBS})
  if(ARG_HIDDEN)
    foreach(package authpb etcdserverpb kvorumpb mvccpb)
      target_compile_definitions(${name} PUBLIC ${package}=kvorum_hidden_${package})
    endforeach()
  endif()
  if(KVORUM_SANITIZE)
    target_compile_options(${name} PRIVATE -fno-sanitize=all)  # it is protoc's, and half as quick to compile with them
  endif()
endfunction()

kvorum_proto_library(kvorum_hidden_proto auth history kv rpc HIDDEN)
if(KVORUM_CLIENT_ONLY)
  return()
endif()

kvorum_proto_library(kvorum_proto
  archive auth console health history join kv lease membership record reflection_v1 reflection_v1alpha rpc shadow v3election v3lock)
target_precompile_headers(kvorum_proto PRIVATE
  <algorithm> <limits> <string>
  <google/protobuf/descriptor.h> <google/protobuf/generated_message_reflection.h> <google/protobuf/map.h>
  <google/protobuf/map_entry.h> <google/protobuf/reflection_ops.h> <google/protobuf/wire_format.h>)

# What the log holds. The server reads and writes it by code of its own, which tests hold against protobuf's.
if(KVORUM_TESTS)
  kvorum_proto_library(kvorum_log_proto etcdserver raft raft_internal LIBS kvorum_proto)
  target_precompile_headers(kvorum_log_proto REUSE_FROM kvorum_proto)
endif()
