# Functions that make tests known to ctest. scripts/test chooses among them by their labels (tests/suite/README.md).

include(QuickTests)

# CI shares the tests between two builds: that with the address sanitizer has the unit tests and what is
# SANITIZED, the release build, without KVORUM_UNIT_TESTS, has the rest and the quick tier. Any other build has them all.
set(KVORUM_HAS_SANITIZED_TESTS ${KVORUM_UNIT_TESTS})
set(KVORUM_HAS_UNSANITIZED_TESTS ON)
if(KVORUM_SANITIZE MATCHES "address")
  set(KVORUM_HAS_UNSANITIZED_TESTS OFF)
endif()

# Sets `result` to whether this build runs `name` as a part of the quick tier. Builds with sanitizers have no such tier.
function(kvorum_runs_as_quick name result)
  kvorum_is_quick(${name} is_quick)
  if(KVORUM_SANITIZE)
    set(is_quick OFF)
  endif()
  set(${result} ${is_quick} PARENT_SCOPE)
endfunction()

# A sanitizer's report about a server would be lost in its log, and the test may well pass. scripts/test looks here.
function(kvorum_report_variables test result)
  set(path log_path=${PROJECT_BINARY_DIR}/reports/${test})
  set(${result} "" PARENT_SCOPE)
  if(KVORUM_SANITIZE)
    file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/reports)
    set(${result} ASAN_OPTIONS=abort_on_error=1:${path}
        TSAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/tests/suite/tsan_suppressions.txt:${path} PARENT_SCOPE)
  endif()
endfunction()

# kvorum_add_test(NAME COMMAND … [TIMEOUT seconds] [WAITS | ALONE] [PART name] [PROVIDES fixture] [NEEDS fixture…]
#                 [ENVIRONMENT NAME=value…] [COST seconds])
# One that WAITS has real processes with timeouts, and leaves the processor idle most of the time. Any other gets a core,
# and if it runs ALONE all of them. With a PART it runs only in that part of `scripts/test --all`. The COSTly begin first.
function(kvorum_add_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "WAITS;ALONE" "TIMEOUT;PART;PROVIDES;COST" "COMMAND;NEEDS;ENVIRONMENT")
  kvorum_runs_as_quick(${name} is_quick)
  if(NOT is_quick AND NOT KVORUM_ALL_TESTS)
    return()
  endif()
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 180)
  endif()
  if(KVORUM_SANITIZE STREQUAL "thread")
    math(EXPR arg_TIMEOUT "4 * ${arg_TIMEOUT}")  # what computes takes five times as long as with the address sanitizer
  endif()
  set(labels)
  if(is_quick)
    list(APPEND labels quick)
  endif()
  if(arg_WAITS)
    list(APPEND labels waits)
    kvorum_report_variables(${name} variables)
    list(APPEND arg_ENVIRONMENT ${variables})
  endif()
  if(arg_PART)
    list(APPEND labels part=${arg_PART})
  endif()
  add_test(NAME ${name} COMMAND ${arg_COMMAND})
  set_tests_properties(${name} PROPERTIES
    TIMEOUT ${arg_TIMEOUT} LABELS "${labels}" RUN_SERIAL ${arg_ALONE} SKIP_RETURN_CODE 77
    FIXTURES_SETUP "${arg_PROVIDES}" FIXTURES_REQUIRED "${arg_NEEDS}"
    ENVIRONMENT "KVORUM_PROGRAM=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/kvorum;${arg_ENVIRONMENT}")
  if(arg_COST)
    set_tests_properties(${name} PROPERTIES COST ${arg_COST})
  endif()
endfunction()

# kvorum_test(NAME SRCS… LIBS… [WAITS] [UNIT] [UNSANITIZED]): a GoogleTest program, each of its tests known to ctest. With
# sanitizers a process takes longer to start than most tests take: there ctest knows the program in four shards, which try
# fewer cases of each rule.
function(kvorum_test name)
  cmake_parse_arguments(ARG "UNIT;UNSANITIZED;WAITS" "" "SRCS;LIBS" ${ARGN})
  add_executable(${name} ${ARG_SRCS})
  target_precompile_headers(${name} REUSE_FROM kvorum_test_pch)
  target_link_libraries(${name} PRIVATE ${ARG_LIBS} kvorum_test_pch GTest::gtest_main)
  kvorum_unite(${name})
  kvorum_runs_as_quick(${name} is_quick)
  set(label)
  set(waits)
  if(is_quick)
    set(label LABELS quick)
  elseif(NOT KVORUM_ALL_TESTS OR (ARG_UNIT AND NOT KVORUM_HAS_SANITIZED_TESTS)
         OR (ARG_UNSANITIZED AND NOT KVORUM_HAS_UNSANITIZED_TESTS))
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    return()
  elseif(ARG_WAITS)
    set(label LABELS waits)
    set(waits WAITS)
  endif()
  if(NOT KVORUM_SANITIZE)
    gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60 NO_PRETTY_VALUES
                         PROPERTIES TIMEOUT 300 ENVIRONMENT RC_PARAMS=seed=2379 ${label})
    return()
  endif()
  foreach(shard 0 1 2 3)
    kvorum_add_test(${name}.${shard} ${waits} TIMEOUT 300
      COMMAND ${name} --gtest_output=xml:${PROJECT_BINARY_DIR}/shards/${name}.${shard}.xml
      ENVIRONMENT GTEST_TOTAL_SHARDS=4 GTEST_SHARD_INDEX=${shard} "RC_PARAMS=seed=2379 max_success=50")
  endforeach()
endfunction()

# kvorum_cluster_tests(PREFIX script [SANITIZED] [UNSANITIZED regex] [BOTH regex] [BUSY regex] [ETCD minor] [PART name]
#                      [NEEDS fixture…] [EXCEPT test…] [TIMEOUT seconds])
# A Python script over tests/support/cluster.py. Each of its tests, the functions without arguments, is known to ctest as
# PREFIX.name. They run with Debian's etcd, or with a release that tests/support/etcd_release.py makes.
#
# Most look at what is said, not at how, and are the release build's. Those of a SANITIZED script are the other build's,
# except the ones whose names match UNSANITIZED, or BOTH, and both builds run the quick ones. They wait, except the BUSY
# ones, which keep a core at work.
function(kvorum_cluster_tests prefix script)
  cmake_parse_arguments(arg "SANITIZED" "ETCD;TIMEOUT;UNSANITIZED;BOTH;BUSY;PART" "EXCEPT;NEEDS" ${ARGN})
  cmake_path(ABSOLUTE_PATH script NORMALIZE)
  if(arg_ETCD)
    list(APPEND arg_NEEDS etcd_${arg_ETCD})
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${script})
  file(STRINGS ${script} names REGEX "^def [a-z0-9_]+\\(\\)( -> None)?:")
  list(TRANSFORM names REPLACE "^def ([a-z0-9_]+).*" "\\1")
  list(REMOVE_ITEM names ${arg_EXCEPT} "")
  foreach(name ${names})
    set(test ${prefix}.${name})
    kvorum_is_quick(${test} is_quick)
    if(NOT arg_SANITIZED OR (arg_UNSANITIZED AND name MATCHES "${arg_UNSANITIZED}"))
      set(is_here ${KVORUM_HAS_UNSANITIZED_TESTS})
    elseif(is_quick OR (arg_BOTH AND name MATCHES "${arg_BOTH}"))
      set(is_here ON)
      if(KVORUM_SANITIZE)
        string(APPEND test .sanitized)
      endif()
    else()
      set(is_here ${KVORUM_HAS_SANITIZED_TESTS})
    endif()
    if(NOT is_here)
      continue()
    endif()
    set(waits WAITS)
    set(variables)
    if(arg_BUSY AND name MATCHES "${arg_BUSY}")
      set(waits)
      kvorum_report_variables(${test} variables)
    endif()
    kvorum_add_test(${test} ${waits} TIMEOUT ${arg_TIMEOUT} PART ${arg_PART} NEEDS ${arg_NEEDS}
      COMMAND python3 -B ${script} ${name}
      ENVIRONMENT KVORUM_TEST_ETCD_RELEASE=${arg_ETCD} KVORUM_SANITIZED=${KVORUM_SANITIZE} ${variables})
  endforeach()
endfunction()

# kvorum_fuzzer(NAME SRCS… LIBS… CORPUS folder): a libFuzzer program, which sees what its inputs reach in LIBS and in base,
# and tests that run its corpus and then look further: for a few seconds from a fixed seed, and among the sweeps from a new one.
function(kvorum_fuzzer name)
  if(NOT KVORUM_FUZZERS)
    return()
  endif()
  cmake_parse_arguments(ARG "" "CORPUS" "SRCS;LIBS" ${ARGN})
  file(GLOB inputs ${CMAKE_CURRENT_SOURCE_DIR}/${ARG_CORPUS}/*)
  if(NOT inputs)
    message(FATAL_ERROR "${CMAKE_CURRENT_SOURCE_DIR}/${ARG_CORPUS} has no file: git keeps no empty folder, and ${name} needs it")
  endif()
  add_executable(${name} ${ARG_SRCS})
  target_precompile_headers(${name} REUSE_FROM kvorum_pch)
  target_link_libraries(${name} PRIVATE ${ARG_LIBS} kvorum_pch)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  set_property(TARGET ${ARG_LIBS} kvorum_base PROPERTY KVORUM_FUZZED ON)
  file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/fuzz/${name})
  # libFuzzer's own status for a find is 77, which means "skipped" here.
  set(fuzz ${name} -timeout=10 -rss_limit_mb=2048 -print_final_stats=0 -error_exitcode=1
           ${PROJECT_BINARY_DIR}/fuzz/${name} ${CMAKE_CURRENT_SOURCE_DIR}/${ARG_CORPUS})
  kvorum_add_test(fuzz.${name} COMMAND ${fuzz} -seed=1 -max_total_time=3)
  kvorum_add_test(fuzz.${name}.longer COMMAND ${fuzz} -max_total_time=10 PART sweeps)
endfunction()
