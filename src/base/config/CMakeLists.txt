kvorum_library(config COLD
  SRCS
    auth_token.cc
    command_line.cc
    config.cc
    config_file.cc
    flag_table.cc
    go_text.cc
    join.cc
    protection.cc
    quantities.cc
    root_password.cc
    shadow.cc
    suggestion.cc
    time_text.cc
    url.cc
    validate.cc
    value.cc
    yaml.cc
  USES base
  LIBS PkgConfig::YAML Boost::json absl::time
  TESTS
    command_line_test.cc
    config_file_test.cc
    config_rows_test.cc
    config_test.cc
    go_text_test.cc
    suggestion_test.cc
    time_text_test.cc
    url_test.cc
    yaml_test.cc)
if(KVORUM_TESTS)
  target_compile_definitions(config_test PRIVATE KVORUM_CONFIG_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
endif()

kvorum_fuzzer(flags_fuzzer SRCS flags_fuzzer.cc LIBS kvorum_config CORPUS corpus/flags)
kvorum_fuzzer(yaml_fuzzer SRCS yaml_fuzzer.cc LIBS kvorum_config CORPUS corpus/yaml)
