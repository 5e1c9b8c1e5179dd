kvorum_library(sim UNSANITIZED
  SRCS
    admin.cc
    ask.cc
    monitors/auto_compactions.cc
    client.cc
    disk.cc
    disk_faults.cc
    net/endpoints.cc
    executor.cc
    faults.cc
    mistakes/forks.cc
    runtime/fiber.cc
    autopilot/fleet.cc
    autopilot/fleet_check.cc
    leaser.cc
    ledger.cc
    clients/locker.cc
    network.cc
    node.cc
    storage/odd_entries.cc
    autopilot/outages.cc
    plan.cc
    run.cc
    monitors/progress_check.cc
    recorder.cc
    recording_backend.cc
    scheduler.cc
    net/socket.cc
    stage.cc
    autopilot/status_check.cc
    net/stranger.cc
    net/tap.cc
    truth.cc
    upgrades.cc
    upkeep.cc
    clients/user_watcher.cc
    clients/users.cc
    v2_client.cc
    clients/v2_http.cc
    v2_truth.cc
    v2_watcher.cc
    storage/vault.cc
    watcher.cc
    clients/wire.cc
    workload.cc
  USES sim_check base admission base_testing lock raft wal snap backend mvcc v2store lease auth cluster apply member maintenance archive bootstrap
       config restore http grpc health peer api_admin api_gateway api_v2 api_v3 server_assembly
  LIBS kvorum_proto Boost::json absl::time
  TESTS admin_test.cc node_test.cc storage/odd_entries_test.cc recorder_test.cc run_test.cc)
