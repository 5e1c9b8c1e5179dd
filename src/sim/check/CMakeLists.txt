kvorum_library(sim_check UNSANITIZED
  SRCS
    describe.cc
    kv_checker.cc
    kv_execute.cc
    kv_model.cc
    kv_orphans.cc
    lease_checker.cc
    lock_checker.cc
    member_checker.cc
    raft_checker.cc
    rights_checker.cc
    sights.cc
    v2_checker.cc
    v2_model.cc
    v2_notes.cc
    v2_watches.cc
    watch_checker.cc
  USES base v2store
  LIBS kvorum_proto
  TESTS
    checker_property_test.cc
    kv_checker_test.cc
    lease_checker_test.cc
    lock_checker_test.cc
    member_checker_test.cc
    raft_checker_test.cc
    rights_checker_test.cc
    v2_checker_test.cc
    watch_checker_test.cc
  TEST_LIBS kvorum_member kvorum_v2store)
# GCC takes the shared table of Abseil's empty hash maps for memory that is freed.
target_compile_options(kvorum_sim_check PRIVATE -Wno-free-nonheap-object)
