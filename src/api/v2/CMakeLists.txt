kvorum_library(api_v2
  SRCS
    access.cc
    auth_endpoint.cc
    auth_records.cc
    auth_store.cc
    auth_table.cc
    endpoint.cc
    event_dispatcher.cc
    exchange.cc
    form.cc
    handler.cc
    key_listing.cc
    key_metrics.cc
    key_reply.cc
    key_request.cc
    key_watch.cc
    keys.cc
    members_endpoint.cc
    proposal_batcher.cc
    stats_endpoint.cc
    token_endpoint.cc
  USES base admission config auth raft cluster v2store http apply member
  LIBS OpenSSL::Crypto absl::time
  TESTS
    access_test.cc
    auth_records_test.cc
    form_test.cc
    handler_test.cc
    key_request_test.cc
    key_watch_test.cc
    keys_test.cc
    members_test.cc
    stats_test.cc
    token_test.cc)

kvorum_fuzzer(api_v2_form_fuzzer SRCS form_fuzzer.cc LIBS kvorum_api_v2 CORPUS form_corpus)
kvorum_fuzzer(api_v2_auth_fuzzer SRCS auth_records_fuzzer.cc LIBS kvorum_api_v2 CORPUS auth_corpus)
