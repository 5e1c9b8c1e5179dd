# Functions that make the targets of the house.

include(Tests)

# Headers that nearly every file uses, compiled once.
add_library(kvorum_pch STATIC ${PROJECT_SOURCE_DIR}/cmake/pch.cc)
target_precompile_headers(kvorum_pch PRIVATE ${PROJECT_SOURCE_DIR}/cmake/pch.h)
target_include_directories(kvorum_pch PUBLIC ${PROJECT_SOURCE_DIR}/src ${PROJECT_BINARY_DIR}/gen)
target_link_libraries(kvorum_pch PUBLIC absl::status absl::statusor absl::strings absl::synchronization
                      absl::flat_hash_map absl::btree fmt::fmt Threads::Threads)

# The slowest translation units are those above src/node/member, and parsing these two headers takes about a fifth of their time.
if(KVORUM_UNITY AND NOT KVORUM_CLIENT_ONLY)
  add_library(kvorum_member_pch STATIC EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/cmake/pch.cc)
  target_precompile_headers(kvorum_member_pch PRIVATE ${PROJECT_SOURCE_DIR}/cmake/pch.h <node/member/member.h> <proto/rpc.pb.h>)
  target_link_libraries(kvorum_member_pch PRIVATE kvorum_pch kvorum_proto)
endif()

# The same for tests, with what every test uses besides. Tests are compiled without optimization, which takes half the
# time; what they test is optimized.
if(KVORUM_TESTS)
  add_library(kvorum_test_pch STATIC ${PROJECT_SOURCE_DIR}/cmake/pch.cc)
  target_precompile_headers(kvorum_test_pch PRIVATE ${PROJECT_SOURCE_DIR}/cmake/pch.h <gmock/gmock.h> <gtest/gtest.h>)
  target_link_libraries(kvorum_test_pch PUBLIC kvorum_pch GTest::gtest GTest::gmock rapidcheck)
  target_compile_options(kvorum_test_pch PUBLIC -O0 -fexceptions)
  if(KVORUM_SANITIZE MATCHES "undefined")
    target_compile_options(kvorum_test_pch PUBLIC -fno-sanitize=undefined)
  endif()
endif()

# Compiles a target's files in groups of up to 40 where KVORUM_UNITY is set: the headers are read once for each group.
function(kvorum_unite target)
  if(NOT KVORUM_UNITY)
    return()
  endif()
  get_target_property(sources ${target} SOURCES)
  list(TRANSFORM sources PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/" REGEX "^[^/]")
  set_property(GLOBAL APPEND PROPERTY KVORUM_UNITED ${target})
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP KVORUM_UNITED_SOURCES "${sources}")
endfunction()

# Divides the files of all of them at once, when every target is known.
function(kvorum_make_groups)
  get_property(targets GLOBAL PROPERTY KVORUM_UNITED)
  set(all)
  foreach(target ${targets})
    get_target_property(sources_of_${target} ${target} KVORUM_UNITED_SOURCES)
    list(APPEND all ${sources_of_${target}} --)
  endforeach()
  if(NOT all)
    return()
  endif()
  execute_process(COMMAND ${KVORUM_PYTHON} -S ${PROJECT_SOURCE_DIR}/cmake/unity_groups.py 40 ${all}
                  OUTPUT_VARIABLE groups COMMAND_ERROR_IS_FATAL ANY)
  foreach(target ${targets})
    foreach(source ${sources_of_${target}})
      list(POP_FRONT groups group)
      set_source_files_properties(${source} TARGET_DIRECTORY ${target} PROPERTIES UNITY_GROUP ${group})
    endforeach()
  endforeach()
endfunction()
cmake_language(DEFER CALL kvorum_make_groups)

# Adds the folders directly below the current one that define targets.
function(kvorum_add_folders)
  file(GLOB lists CONFIGURE_DEPENDS */CMakeLists.txt)
  foreach(list ${lists})
    get_filename_component(folder ${list} DIRECTORY)
    add_subdirectory(${folder})
  endforeach()
endfunction()

# kvorum_library(NAME SRCS… USES folders… LIBS system libraries… TESTS foo_test.cc… TEST_LIBS … [UNSANITIZED] [COLD])
# The library of one folder of src/ (target kvorum_NAME), and one program with the tests beside it (NAME_test). Where it is
# UNSANITIZED, the build with the address sanitizer leaves out the tests, and the library too unless something else needs it.
# COLD is what no request of a client passes: with -O1 it is compiled in two thirds of the time.
function(kvorum_library name)
  cmake_parse_arguments(ARG "UNSANITIZED;COLD" "" "SRCS;USES;LIBS;TESTS;TEST_LIBS" ${ARGN})
  list(TRANSFORM ARG_USES PREPEND kvorum_)
  add_library(kvorum_${name} STATIC ${ARG_SRCS})
  if(TARGET kvorum_member_pch AND ARG_USES MATCHES "kvorum_(member|server|bootstrap)(;|$)")
    target_precompile_headers(kvorum_${name} REUSE_FROM kvorum_member_pch)
    target_link_libraries(kvorum_${name} PRIVATE kvorum_proto)
  else()
    target_precompile_headers(kvorum_${name} REUSE_FROM kvorum_pch)
  endif()
  target_include_directories(kvorum_${name} PUBLIC ${PROJECT_SOURCE_DIR}/src ${PROJECT_BINARY_DIR}/gen)
  target_link_libraries(kvorum_${name} PUBLIC kvorum_pch ${ARG_USES} ${ARG_LIBS})
  kvorum_unite(kvorum_${name})
  if(ARG_COLD)
    # Not in a build without optimisation, whose precompiled header GCC would refuse.
    target_compile_options(kvorum_${name} PRIVATE "$<$<CONFIG:Release,RelWithDebInfo>:${KVORUM_COLD_OPTIONS}>")
  endif()
  if(KVORUM_FUZZERS)
    # Fuzzers see which lines an input reaches only in code that is instrumented for it.
    set(coverage -fsanitize-coverage=inline-8bit-counters,indirect-calls,trace-cmp,pc-table)
    target_compile_options(kvorum_${name} PRIVATE $<$<BOOL:$<TARGET_PROPERTY:KVORUM_FUZZED>>:${coverage}>)
  endif()
  if(NOT KVORUM_ALL_TESTS)
    set_target_properties(kvorum_${name} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
  set(kind)
  if(ARG_UNSANITIZED)
    set(kind UNSANITIZED)
    if(NOT KVORUM_HAS_UNSANITIZED_TESTS)
      set_target_properties(kvorum_${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    endif()
  endif()
  if(KVORUM_TESTS AND ARG_TESTS)
    kvorum_test(${name}_test ${kind} SRCS ${ARG_TESTS} LIBS kvorum_${name} ${ARG_TEST_LIBS})
  endif()
endfunction()

# kvorum_program(NAME SRCS… LIBS… [UNSANITIZED]): an executable in bin/.
function(kvorum_program name)
  cmake_parse_arguments(ARG "UNSANITIZED" "" "SRCS;LIBS" ${ARGN})
  add_executable(${name} ${ARG_SRCS})
  target_precompile_headers(${name} REUSE_FROM kvorum_pch)
  target_link_libraries(${name} PRIVATE ${ARG_LIBS} kvorum_pch)
  kvorum_unite(${name})
  # Without KVORUM_ALL_TESTS, the targets `installed` and `quick_tests` choose what is built.
  if(NOT KVORUM_ALL_TESTS OR (ARG_UNSANITIZED AND NOT KVORUM_HAS_UNSANITIZED_TESTS))
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

# docs/internals/decisions.md, "jemalloc as the allocator". Sanitizers bring their own.
set(KVORUM_ALLOCATOR jemalloc CACHE STRING "Allocator of the server and kvorumutl: jemalloc, mimalloc, or empty for the C library's")
function(kvorum_link_allocator program)
  if(KVORUM_ALLOCATOR AND NOT KVORUM_SANITIZE)
    find_library(KVORUM_ALLOCATOR_LIBRARY ${KVORUM_ALLOCATOR} REQUIRED)
    target_link_libraries(${program} PRIVATE ${KVORUM_ALLOCATOR_LIBRARY})
  endif()
endfunction()
