# Only the client library, for programs that build the library from source:
#   FetchContent_Declare(kvorum GIT_REPOSITORY URL GIT_TAG main)
#   FetchContent_MakeAvailable(kvorum)
#   target_link_libraries(app PRIVATE Kvorum::client)
# The server is not built, and the server's own dependencies are not required.

set(KVORUM_TESTS OFF)
set(KVORUM_FUZZERS OFF)

foreach(library Threads absl fmt OpenSSL ZLIB PkgConfig)
  find_package(${library} REQUIRED)
endforeach()
include(Protobuf)
find_package(Boost 1.81 CONFIG REQUIRED)  # headers only
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
find_library(KVORUM_LIB_isal isal REQUIRED)
add_library(isal INTERFACE IMPORTED)
target_link_libraries(isal INTERFACE ${KVORUM_LIB_isal})
find_program(KVORUM_PYTHON python3)
if(NOT KVORUM_PYTHON)
  set(KVORUM_UNITY OFF)  # a Python script makes the groups
endif()

include(Kvorum)
add_subdirectory(proto EXCLUDE_FROM_ALL)
foreach(folder base net/admission net/http api/client)
  add_subdirectory(src/${folder} EXCLUDE_FROM_ALL)
endforeach()

# The library's interface: the public headers and their dependencies.
add_library(kvorum_client_interface INTERFACE)
target_include_directories(kvorum_client_interface INTERFACE include)
target_compile_features(kvorum_client_interface INTERFACE cxx_std_20)
target_link_libraries(kvorum_client_interface INTERFACE $<LINK_ONLY:kvorum_public_client> absl::any_invocable absl::status
                                                        absl::statusor absl::synchronization)
add_library(Kvorum::client ALIAS kvorum_client_interface)
