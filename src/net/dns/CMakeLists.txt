kvorum_library(dns COLD
  SRCS
    hosts_file.cc
    resolver.cc
  USES base
  LIBS PkgConfig::CARES
  TESTS
    hosts_file_test.cc
    resolver_test.cc
  TEST_LIBS kvorum_dns_testing
)

if(KVORUM_TESTS)
  add_library(kvorum_dns_testing STATIC testing/dns_server.cc)
  target_link_libraries(kvorum_dns_testing PUBLIC kvorum_base kvorum_base_testing)
endif()
