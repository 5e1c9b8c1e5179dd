kvorum_library(cmd_cli COLD
  SRCS connection.cc exit.cc output.cc pair_text.cc progress.cc readable.cc settings.cc snapshot.cc terminal.cc time_text.cc
  USES base config http grpc dns discovery client
  LIBS kvorum_proto OpenSSL::Crypto absl::time
  TESTS output_test.cc pair_text_test.cc readable_test.cc settings_test.cc time_text_test.cc
  TEST_LIBS kvorum_base_testing)
