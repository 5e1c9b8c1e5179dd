kvorum_library(member
  SRCS
    ability_keeper.cc apply_loop.cc commit_notices.cc compactor.cc corruption_checker.cc downgrades.cc errors.cc key_tree.cc lease_keeper.cc lease_requests.cc
    lost_proposals.cc member_changes.cc member_impl.cc member_versions.cc memory_log.cc metrics.cc pending_requests.cc proposer.cc
    publisher.cc raft_loop.cc raft_loop_storage.cc range_reader.cc read_rounds.cc read_view.cc read_witness.cc
    snapshot_installer.cc succession.cc v2_expirer.cc v2_gate.cc version_keeper.cc watch_stream.cc
  USES base raft wal snap backend mvcc v2store lease auth cluster apply
  LIBS kvorum_proto
  TESTS
    commit_notices_test.cc
    corruption_test.cc
    crash_test.cc
    found_entries_test.cc
    group_property_test.cc
    group_test.cc
    key_tree_test.cc
    lease_requests_test.cc
    member_test.cc
    membership_test.cc
    memory_log_test.cc
    read_rounds_test.cc
    read_witness_test.cc
    snapshot_test.cc
    threads_test.cc
    v2_gate_test.cc
    v2_test.cc
    version_test.cc)
