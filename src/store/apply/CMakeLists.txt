kvorum_library(apply
  SRCS
    control_entry.cc alarm_store.cc auth_requests.cc conf_state.cc contested.cc entry_applier.cc entry_view.cc errors.cc
    find_time.cc kv.cc log_clock.cc membership_applier.cc quick_entry.cc quota.cc range_view.cc read_cost.cc request.cc
    request_applier.cc request_view.cc revision_times.cc state.cc v2_tree.cc
    refused_learners.cc
  USES base raft backend mvcc v2store lease auth cluster
  LIBS kvorum_proto
  TESTS control_entry_test.cc auth_requests_test.cc contested_test.cc corruption_test.cc entry_applier_test.cc entry_view_test.cc
    history_holds_test.cc kv_test.cc quick_entry_test.cc quota_test.cc read_cost_test.cc request_test.cc revision_times_test.cc
  TEST_LIBS kvorum_log_proto)
kvorum_fuzzer(apply_request_fuzzer SRCS request_fuzzer.cc LIBS kvorum_apply CORPUS corpus/request)
kvorum_fuzzer(apply_log_fuzzer SRCS log_fuzzer.cc LIBS kvorum_apply kvorum_auth kvorum_lease kvorum_mvcc CORPUS corpus/log)
