kvorum_library(maintenance COLD
  SRCS
    actions.cc
    auto_compaction.cc
    autopilot.cc
    conflict_reporter.cc
    join_handshakes.cc
    maintenance.cc
    membership_policy.cc
    policies.cc
    scheduler.cc
    space_keeper.cc
    space_policy.cc
    tracker.cc
  USES base mvcc cluster health recovery apply member
  TESTS
    auto_compaction_test.cc
    maintenance_test.cc
    membership_policy_test.cc
    policies_test.cc
    space_policy_test.cc
    version_test.cc)
