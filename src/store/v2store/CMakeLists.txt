kvorum_library(v2store
  SRCS
    error.cc
    event.cc
    event_time.cc
    history.cc
    listing.cc
    node.cc
    path.cc
    request.cc
    snapshot.cc
    snapshot_parser.cc
    stats.cc
    store.cc
    store_read.cc
    store_snapshot.cc
    tree.cc
    watch_hub.cc
  USES base
  LIBS absl::time
  TESTS
    event_test.cc
    listing_test.cc
    model_test.cc
    path_test.cc
    request_test.cc
    snapshot_test.cc
    store_test.cc
    watch_test.cc)
if(KVORUM_TESTS)
  target_compile_definitions(v2store_test PRIVATE KVORUM_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
endif()
kvorum_fuzzer(v2_request_fuzzer SRCS request_fuzzer.cc LIBS kvorum_v2store CORPUS corpus/request)
kvorum_fuzzer(v2_snapshot_fuzzer SRCS snapshot_fuzzer.cc LIBS kvorum_v2store CORPUS corpus/snapshot)
