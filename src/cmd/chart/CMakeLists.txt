kvorum_library(cmd_chart UNSANITIZED COLD
  SRCS kubernetes.cc secrets.cc
  USES base http cmd_cli
  LIBS OpenSSL::Crypto Boost::json
  TESTS secrets_test.cc)
