kvorum_library(member
  SRCS
    ability_keeper.cc apply_loop.cc compactor.cc corruption_checker.cc downgrades.cc errors.cc key_tree.cc lease_keeper.cc lease_requests.cc
    member_changes.cc member_impl.cc member_versions.cc metrics.cc pending_requests.cc proposer.cc
    publisher.cc range_reader.cc read_view.cc
    snapshot_installer.cc v2_expirer.cc v2_gate.cc version_keeper.cc watch_stream.cc
  USES base raft replication wal snap backend mvcc v2store lease auth cluster apply
  LIBS kvorum_proto
  TESTS
    corruption_test.cc
    crash_test.cc
    found_entries_test.cc
    group_property_test.cc
    group_test.cc
    key_tree_test.cc
    lease_requests_test.cc
    member_test.cc
    membership_test.cc
    read_witness_test.cc
    snapshot_test.cc
    threads_test.cc
    v2_gate_test.cc
    v2_test.cc
    version_test.cc)
