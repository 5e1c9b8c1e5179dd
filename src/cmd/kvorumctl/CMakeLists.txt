kvorum_library(cmd_kvorumctl UNSANITIZED COLD
  SRCS
    autopilot_commands.cc batch.cc
    certificate_expiry.cc
    change_summary.cc
    changes_command.cc
    check_commands.cc
    cluster_archive.cc
    cluster_view.cc
    commands.cc
    completion.cc
    context_commands.cc
    diff_command.cc
    differences.cc
    doctor_command.cc
    du_command.cc
    edit_commands.cc
    endpoint_commands.cc
    endpoints.cc
    export_command.cc
    findings.cc
    go_json.cc
    help.cc
    history_commands.cc
    import_command.cc
    importer.cc
    key_commands.cc
    key_counts.cc
    key_mover.cc
    key_output.cc
    key_requests.cc
    key_selection.cc
    key_tree.cc
    kubernetes_keys.cc
    kubernetes_object.cc
    lease_commands.cc
    list_command.cc
    load_findings.cc
    load_output.cc
    loads.cc
    lock_commands.cc
    maintenance_commands.cc
    member_commands.cc
    member_probes.cc
    member_table.cc
    members.cc
    metrics.cc
    mirror_command.cc
    moved_commands.cc
    namespace_plan.cc
    older_clients.cc
    open_accounts.cc
    pager.cc
    pod_commands.cc
    process.cc
    quota_commands.cc
    role_commands.cc
    rollback_command.cc
    rollback_report.cc
    session.cc
    settings_command.cc
    shadow_command.cc
    shadow_report.cc
    snapshot_command.cc
    space_findings.cc
    top_command.cc
    txn_command.cc
    txn_text.cc
    usage.cc
    user_commands.cc
    watch_command.cc
  USES base config http grpc lock settings quotas backend mvcc health archive restore client cmd_cli cmd_chart
  LIBS kvorum_proto OpenSSL::SSL OpenSSL::Crypto Boost::json
  TESTS
    change_summary_test.cc
    differences_test.cc
    findings_test.cc
    help_test.cc
    key_counts_test.cc
    key_selection_test.cc
    key_tree_test.cc
    loads_test.cc
    member_table_test.cc
    namespace_plan_test.cc
    shadow_report_test.cc
    txn_text_test.cc
  TEST_LIBS kvorum_base_testing)

kvorum_program(kvorumctl SRCS main.cc LIBS kvorum_cmd_kvorumctl kvorum_crash_report UNSANITIZED)

kvorum_fuzzer(kubernetes_object_fuzzer SRCS kubernetes_object_fuzzer.cc LIBS kvorum_cmd_kvorumctl CORPUS corpus)
