# Libraries from the system, each as an imported target.

find_package(Threads REQUIRED)
find_package(absl REQUIRED)
find_package(fmt REQUIRED)
include(Protobuf)
find_package(OpenSSL REQUIRED)
find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS json)
find_package(ZLIB REQUIRED)

find_program(KVORUM_PYTHON python3 REQUIRED)

find_package(PkgConfig REQUIRED)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
pkg_check_modules(CARES REQUIRED IMPORTED_TARGET libcares)
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(LIBCRYPT REQUIRED IMPORTED_TARGET libcrypt)

set(libraries lmdb isal wslay zstd)
set(headers lmdb.h isa-l/crc.h wslay/wslay.h zstd.h)
foreach(lib header IN ZIP_LISTS libraries headers)
  find_library(KVORUM_LIB_${lib} ${lib} REQUIRED)
  find_path(KVORUM_INCLUDE_${lib} ${header} REQUIRED)
  add_library(${lib} INTERFACE IMPORTED)
  target_include_directories(${lib} INTERFACE ${KVORUM_INCLUDE_${lib}})
  target_link_libraries(${lib} INTERFACE ${KVORUM_LIB_${lib}})
endforeach()
find_package(CURL REQUIRED)  # only its headers: the library is loaded when a bucket is used

if(KVORUM_TESTS)
  foreach(package GTest rapidcheck benchmark)
    find_package(${package} QUIET)
    if(NOT ${package}_FOUND)
      message(FATAL_ERROR "The tests need ${package}. Install it (scripts/install --test), or configure with -DKVORUM_TESTS=OFF.")
    endif()
  endforeach()
  include(GoogleTest)
endif()
