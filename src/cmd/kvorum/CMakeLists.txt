# The header with the revision that is built, made anew where it changed.
set(revision_header ${PROJECT_BINARY_DIR}/gen/git_revision.h)
add_custom_target(git_revision
  COMMAND ${CMAKE_COMMAND} -DSOURCE_DIR=${PROJECT_SOURCE_DIR} -DOUTPUT=${revision_header}
          -P ${PROJECT_SOURCE_DIR}/cmake/GitRevision.cmake
  BYPRODUCTS ${revision_header}
  COMMENT "")
add_dependencies(kvorum_generated_headers git_revision)

kvorum_library(cmd_kvorum COLD
  SRCS
    adopt_command.cc
    adopt_purge_guard.cc
    adopt_quorum.cc
    adopt_service.cc
    adopt_shell.cc
    adopt_systemctl.cc
    bus_errors.cc
    check_certificates.cc
    check_config.cc
    check_service.cc
    command_errors.cc
    complete_command.cc
    gardener_volume.cc
    gateway_command.cc
    grpc_proxy_command.cc
    grpc_proxy_tls.cc
    leave_for_etcd.cc
    load_config.cc
    name_service.cc
    process.cc
    proxy_mode.cc
    restart.cc
    run_member.cc
    startup_log.cc
    systemd_files.cc
    systemd_syntax.cc
    watchdog.cc
  USES base config wal snap backend bbolt cluster health http grpc apply bootstrap dns discovery proxy_tcp proxy_grpc proxy_http peer server
       archive restore auth member cmd_completion
  TESTS
    adopt_service_test.cc
    process_test.cc
    proxy_mode_test.cc
    startup_log_test.cc
    watchdog_test.cc)
add_dependencies(kvorum_cmd_kvorum git_revision)

kvorum_program(kvorum SRCS main.cc LIBS kvorum_cmd_kvorum kvorum_crash_report)
kvorum_link_allocator(kvorum)
kvorum_fuzzer(systemd_syntax_fuzzer SRCS systemd_syntax_fuzzer.cc LIBS kvorum_cmd_kvorum CORPUS corpus)
