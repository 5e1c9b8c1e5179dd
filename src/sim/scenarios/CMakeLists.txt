kvorum_library(sim_scenarios
  SRCS scene.cc
  USES sim archive restore
  TESTS
    admission_scenario_test.cc
    archive_scenario_test.cc
    backup_scenario_test.cc
    catch_up_scenario_test.cc
    clock_scenario_test.cc
    compaction_scenario_test.cc
    durability_scenario_test.cc
    forced_scenario_test.cc
    fork_scenario_test.cc
    lease_scenario_test.cc
    lineage_scenario_test.cc
    membership_scenario_test.cc
    quota_scenario_test.cc
    read_scenario_test.cc
    recovery_scenario_test.cc
    repair_scenario_test.cc
    shadow_scenario_test.cc
    start_scenario_test.cc
    watch_scenario_test.cc)
