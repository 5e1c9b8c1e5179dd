kvorum_library(maintenance COLD
  SRCS
    actions.cc
    auto_compaction.cc
    corruption_checker.cc
    maintenance.cc
    policies.cc
    scrubber.cc
    self_check.cc
    task_runner.cc
  USES base mvcc cluster health apply member
  TESTS
    auto_compaction_test.cc
    corruption_test.cc
    maintenance_test.cc
    policies_test.cc
    version_test.cc)
