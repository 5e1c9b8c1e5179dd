kvorum_library(sim UNSANITIZED
  SRCS
    admin.cc
    ask.cc
    auto_compactions.cc
    client.cc
    disk.cc
    disk_faults.cc
    executor.cc
    faults.cc
    fleet.cc
    fleet_check.cc
    leaser.cc
    ledger.cc
    locker.cc
    network.cc
    node.cc
    odd_entries.cc
    plan.cc
    run.cc
    progress_check.cc
    recorder.cc
    recording_backend.cc
    scheduler.cc
    stage.cc
    truth.cc
    upgrades.cc
    upkeep.cc
    user_watcher.cc
    users.cc
    v2_client.cc
    v2_truth.cc
    v2_watcher.cc
    vault.cc
    watcher.cc
    workload.cc
  USES sim_check base base_testing lock raft wal snap backend mvcc v2store lease auth cluster apply member maintenance archive bootstrap
       server_assembly
  LIBS kvorum_proto
  TESTS admin_test.cc node_test.cc odd_entries_test.cc run_test.cc)
