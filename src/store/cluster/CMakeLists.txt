kvorum_library(cluster COLD
  SRCS abilities.cc cluster.cc conf_state_json.cc ids.cc member_json.cc stored_settings.cc v2_store_json.cc version.cc
  USES base identity settings raft backend v2store
  LIBS OpenSSL::Crypto Boost::json
  TESTS cluster_test.cc v2_store_json_test.cc version_test.cc)
kvorum_fuzzer(member_json_fuzzer SRCS json_fuzzer.cc LIBS kvorum_cluster CORPUS corpus/json)
