# The one header that knows of the option, so that it costs no other file a compilation.
if(KVORUM_PLANTED_BUGS)
  set(planted_bugs 1)
else()
  set(planted_bugs 0)
endif()
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/gen/planted_bugs_on.h
     CONTENT "#pragma once\n\n#define KVORUM_PLANTED_BUGS ${planted_bugs}\n")

kvorum_library(base
  SRCS
    arguments.cc
    boost_errors.cc
    check.cc
    clock.cc
    cond_var.cc
    control_group.cc
    cpu_limit.cc
    crc32c.cc
    direct_reader.cc
    etcd_release.cc
    go_json.cc
    go_json_reader.cc
    hex.cc
    json_logger.cc
    json_tokenizer.cc
    log.cc
    log_format.cc
    log_sink.cc
    memory_budget.cc
    memory_limit.cc
    metrics.cc
    percent.cc
    planted_bug.cc
    piped_input.cc
    posix_env.cc
    random.cc
    removed_file.cc
    resident.cc
    shell_word.cc
    standard_streams.cc
    text.cc
    this_thread.cc
    thread_executor.cc
    url_parts.cc
    utf8.cc
    wire.cc
    wrong_total.cc
  LIBS Boost::headers isal ZLIB::ZLIB
  TESTS
    buffer_test.cc
    bytes_test.cc
    cond_var_test.cc
    crc32c_test.cc
    go_json_reader_test.cc
    go_json_test.cc
    hex_test.cc
    json_logger_test.cc
    log_format_test.cc
    log_test.cc
    metrics_test.cc
    posix_env_test.cc
    direct_reader_test.cc
    control_group_test.cc
    random_test.cc
    removed_file_test.cc
    resident_test.cc
    standard_streams_test.cc
    strong_int_test.cc
    text_test.cc
    thread_executor_test.cc
    utf8_test.cc
    wire_test.cc
    yielder_test.cc
    testing/fault_env_test.cc
  TEST_LIBS Boost::json kvorum_base_testing)

# What only tests and the simulator link.
kvorum_library(base_testing SRCS testing/fault_env.cc USES base)
kvorum_library(replay_main SRCS testing/replay_main.cc USES base)

# The system's Abseil is not instrumented.
if(KVORUM_SANITIZE STREQUAL "thread")
  target_sources(kvorum_base PRIVATE tsan_mutex.cc)
  target_link_libraries(kvorum_base PUBLIC ${CMAKE_DL_LIBS})
endif()

if(NOT KVORUM_CLIENT_ONLY)
  # Only for the programs: the client library leaves signals to its user.
  kvorum_library(crash_report SRCS crash_report.cc USES base LIBS absl::symbolize)
  add_dependencies(kvorum_crash_report git_revision)
  kvorum_add_folders()
endif()
