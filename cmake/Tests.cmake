# Functions that register tests with ctest. scripts/test chooses among them by their labels (tests/suite/README.md).

include(QuickTests)

# Builds with the address sanitizer leave out the tests that are UNSANITIZED.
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

# A sanitizer's report would be lost in the server's log, and the test might pass. scripts/test checks these report files.
function(kvorum_report_variables test result)
  set(path log_path=${PROJECT_BINARY_DIR}/reports/${test})
  set(${result} "" PARENT_SCOPE)
  if(KVORUM_SANITIZE)
    file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/reports)
    set(${result} ASAN_OPTIONS=abort_on_error=1:detect_stack_use_after_return=1:${path}
        TSAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/tests/suite/tsan_suppressions.txt:${path} PARENT_SCOPE)
  endif()
endfunction()

# kvorum_add_test(NAME COMMAND … [TIMEOUT seconds] [WAITS | ALONE] [PART name] [PROVIDES fixture] [NEEDS fixture…]
#                 [ENVIRONMENT NAME=value…] [COST seconds])
# A test that WAITS has real processes with timeouts, and leaves the processor idle most of the time. Other tests get one core,
# or all cores with ALONE. PART is a label by which tests/suite/tiers.py selects the test. A higher COST starts earlier.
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
    math(EXPR arg_TIMEOUT "4 * ${arg_TIMEOUT}")  # computation takes five times as long as with the address sanitizer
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

# kvorum_test(NAME SRCS… LIBS… [WAITS] [UNSANITIZED] [PART name]): a GoogleTest program whose tests are registered with ctest.
# With sanitizers a process takes longer to start than most tests take, so ctest runs the program in four shards, which try
# fewer cases of each rule. A program with a PART is also sharded, because gtest_discover_tests cannot set a second label.
function(kvorum_test name)
  cmake_parse_arguments(ARG "UNSANITIZED;WAITS" "PART" "SRCS;LIBS" ${ARGN})
  add_executable(${name} ${ARG_SRCS})
  target_precompile_headers(${name} REUSE_FROM kvorum_test_pch)
  target_link_libraries(${name} PRIVATE ${ARG_LIBS} kvorum_test_pch GTest::gtest_main)
  kvorum_unite(${name})
  kvorum_runs_as_quick(${name} is_quick)
  set(label)
  set(waits)
  if(is_quick)
    set(label LABELS quick)
  elseif(NOT KVORUM_ALL_TESTS OR (ARG_UNSANITIZED AND NOT KVORUM_HAS_UNSANITIZED_TESTS))
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    return()
  elseif(ARG_WAITS)
    set(label LABELS waits)
    set(waits WAITS)
  endif()
  set(cases "")
  if(KVORUM_SANITIZE)
    set(cases " max_success=50")
  elseif(NOT ARG_PART)
    gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60 NO_PRETTY_VALUES
                         PROPERTIES TIMEOUT 300 ENVIRONMENT RC_PARAMS=seed=2379 ${label})
    return()
  endif()
  foreach(shard 0 1 2 3)
    kvorum_add_test(${name}.${shard} ${waits} TIMEOUT 600 PART ${ARG_PART}
      COMMAND ${name} --gtest_output=xml:${PROJECT_BINARY_DIR}/shards/${name}.${shard}.xml
      ENVIRONMENT GTEST_TOTAL_SHARDS=4 GTEST_SHARD_INDEX=${shard} "RC_PARAMS=seed=2379${cases}")
  endforeach()
endfunction()

# kvorum_cluster_tests(PREFIX script [SANITIZED] [UNSANITIZED regex] [BUSY regex] [ETCD minor] [PART name]
#                      [IN_CI regex] [EXCEPT test…])
# A Python script over tests/support/cluster.py. Each function without arguments is a test, registered as
# PREFIX.name. The tests run with Debian's etcd, or with a release that tests/support/etcd_release.py makes.
#
# The tests of a SANITIZED script also run with the address sanitizer, unless their names match UNSANITIZED. All tests wait,
# except the BUSY ones, which keep a core busy. Tests that match IN_CI run in CI although the script has a PART.
#
# New test files use pytest instead: see Pytest.cmake.
function(kvorum_cluster_tests prefix script)
  cmake_parse_arguments(arg "SANITIZED" "ETCD;UNSANITIZED;BUSY;IN_CI;PART" "EXCEPT" ${ARGN})
  cmake_path(ABSOLUTE_PATH script NORMALIZE)
  set(needs)
  if(arg_ETCD)
    set(needs etcd_${arg_ETCD})
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${script})
  file(STRINGS ${script} names REGEX "^def [a-z0-9_]+\\(\\)( -> None)?:")
  list(TRANSFORM names REPLACE "^def ([a-z0-9_]+).*" "\\1")
  list(REMOVE_ITEM names ${arg_EXCEPT} "")
  foreach(name ${names})
    set(test ${prefix}.${name})
    if(NOT KVORUM_HAS_UNSANITIZED_TESTS AND (NOT arg_SANITIZED OR (arg_UNSANITIZED AND name MATCHES "${arg_UNSANITIZED}")))
      continue()
    endif()
    set(waits WAITS)
    set(variables)
    if(arg_BUSY AND name MATCHES "${arg_BUSY}")
      set(waits)
      kvorum_report_variables(${test} variables)
    endif()
    set(part ${arg_PART})
    if(arg_IN_CI AND name MATCHES "${arg_IN_CI}")
      set(part)
    endif()
    kvorum_add_test(${test} ${waits} PART ${part} NEEDS ${needs}
      COMMAND python3 -B ${script} ${name}
      ENVIRONMENT KVORUM_TEST_ETCD_RELEASE=${arg_ETCD} KVORUM_SANITIZED=${KVORUM_SANITIZE} ${variables})
  endforeach()
endfunction()

# kvorum_fuzzer(NAME SRCS… LIBS… CORPUS folder [SECONDS 30]): with KVORUM_FUZZERS, a libFuzzer program with coverage
# instrumentation in LIBS and in base, and a test that runs the corpus and then searches from a new seed. In other builds, the
# program and its test only replay the corpus.
function(kvorum_fuzzer name)
  if(NOT KVORUM_TESTS OR NOT KVORUM_ALL_TESTS)
    return()
  endif()
  cmake_parse_arguments(ARG "" "CORPUS;SECONDS" "SRCS;LIBS" ${ARGN})
  set(corpus ${CMAKE_CURRENT_SOURCE_DIR}/${ARG_CORPUS})
  file(GLOB inputs ${corpus}/*)
  if(NOT inputs)
    message(FATAL_ERROR "${corpus} has no file: git keeps no empty folder, and ${name} needs it")
  endif()
  add_executable(${name} ${ARG_SRCS})
  if(NOT KVORUM_FUZZERS)
    target_precompile_headers(${name} REUSE_FROM kvorum_test_pch)
    target_link_libraries(${name} PRIVATE ${ARG_LIBS} kvorum_replay_main kvorum_test_pch)
    kvorum_add_test(corpus.${name} COMMAND ${name} ${corpus})
    return()
  endif()
  target_precompile_headers(${name} REUSE_FROM kvorum_pch)
  target_link_libraries(${name} PRIVATE ${ARG_LIBS} kvorum_pch)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  # Deferred, because a later folder may define a library. EVAL expands the names now.
  cmake_language(EVAL CODE "cmake_language(DEFER DIRECTORY [[${PROJECT_SOURCE_DIR}]]
                            CALL set_property TARGET ${ARG_LIBS} kvorum_base PROPERTY KVORUM_FUZZED ON)")
  file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/fuzz/${name})
  if(NOT ARG_SECONDS)
    set(ARG_SECONDS 30)
  endif()
  math(EXPR timeout "${ARG_SECONDS} + 150")
  # libFuzzer's exit status for a finding is 77, which means "skipped" here.
  kvorum_add_test(fuzz.${name} PART fuzzers TIMEOUT ${timeout} COST ${ARG_SECONDS}
    COMMAND ${name} -timeout=20 -rss_limit_mb=2048 -print_final_stats=0 -error_exitcode=1 -max_total_time=${ARG_SECONDS}
            ${PROJECT_BINARY_DIR}/fuzz/${name} ${corpus})
endfunction()
