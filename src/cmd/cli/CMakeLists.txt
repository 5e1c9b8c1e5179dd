# A library of its own, so that the server does not link the client.
kvorum_library(cmd_completion COLD SRCS completion.cc shell_line.cc USES base)

kvorum_library(cmd_cli COLD
  SRCS
    ca.cc command_name.cc completion_script.cc connection.cc contexts.cc exit.cc extra_words.cc http_call.cc input_file.cc json_object.cc
    on_interrupt.cc output.cc pair_builder.cc pair_reader.cc pair_text.cc password.cc progress.cc readable.cc
    scratch_directory.cc settings.cc snapshot.cc terminal.cc text_reader.cc
  USES base config http grpc dns discovery client cmd_completion
  LIBS kvorum_proto OpenSSL::Crypto absl::time PkgConfig::YAML Boost::json
  TESTS output_test.cc pair_text_test.cc readable_test.cc settings_test.cc shell_line_test.cc
  TEST_LIBS kvorum_base_testing)

kvorum_fuzzer(pair_reader_fuzzer SRCS pair_reader_fuzzer.cc LIBS kvorum_cmd_cli CORPUS corpus)
