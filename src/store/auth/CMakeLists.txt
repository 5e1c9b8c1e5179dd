kvorum_library(auth
  SRCS
    basic_credentials.cc bcrypt.cc
    errors.cc
    jwt.cc
    passwords.cc
    range_set.cc
    records.cc
    root_passwords.cc
    simple_tokens.cc
    store.cc
  USES base backend settings
  LIBS OpenSSL::Crypto PkgConfig::LIBCRYPT Boost::json
  TESTS
    jwt_test.cc
    passwords_test.cc
    range_set_test.cc
    records_test.cc
    simple_tokens_test.cc
    store_test.cc
  TEST_LIBS kvorum_proto)
