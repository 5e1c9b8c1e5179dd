kvorum_library(s3 COLD
  SRCS bucket.cc credential_process.cc credentials.cc errors.cc https.cc listing.cc settings.cc xml.cc
  USES base http
  LIBS OpenSSL::Crypto PkgConfig::EXPAT Boost::json absl::time ${CMAKE_DL_LIBS}
  TESTS listing_test.cc settings_test.cc
  TEST_LIBS kvorum_base_testing)
target_include_directories(kvorum_s3 SYSTEM PRIVATE ${CURL_INCLUDE_DIRS})

kvorum_fuzzer(s3_fuzzer SRCS s3_fuzzer.cc LIBS kvorum_s3 CORPUS corpus)
