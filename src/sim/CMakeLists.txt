kvorum_library(sim UNSANITIZED
  SRCS
    admin.cc
    ask.cc
    auto_compactions.cc
    client.cc
    disk.cc
    disk_faults.cc
    endpoints.cc
    executor.cc
    faults.cc
    fiber.cc
    fleet.cc
    fleet_check.cc
    leaser.cc
    ledger.cc
    locker.cc
    network.cc
    node.cc
    odd_entries.cc
    outages.cc
    plan.cc
    run.cc
    progress_check.cc
    recorder.cc
    recording_backend.cc
    scheduler.cc
    socket.cc
    stage.cc
    status_check.cc
    stranger.cc
    tap.cc
    truth.cc
    upgrades.cc
    upkeep.cc
    user_watcher.cc
    users.cc
    v2_client.cc
    v2_http.cc
    v2_truth.cc
    v2_watcher.cc
    vault.cc
    watcher.cc
    wire.cc
    workload.cc
  USES sim_check base base_testing lock raft wal snap backend mvcc v2store lease auth cluster apply member maintenance archive bootstrap
       config restore http grpc health peer api_admin api_v2 api_v3 server_assembly
  LIBS kvorum_proto Boost::json absl::time
  TESTS admin_test.cc node_test.cc odd_entries_test.cc run_test.cc)
