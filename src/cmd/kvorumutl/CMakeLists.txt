kvorum_library(cmd_kvorumutl COLD
  SRCS
    archive_commands.cc
    commands.cc
    defragment.cc
    file_owner.cc
    loss_report.cc
    run.cc
    reading.cc
  USES base settings config cmd_cli cmd_setup snap backend bbolt mvcc cluster archive bootstrap restore
  TESTS
    commands_test.cc
  TEST_LIBS kvorum_base_testing)

kvorum_program(kvorumutl SRCS main.cc LIBS kvorum_cmd_kvorumutl kvorum_crash_report)
kvorum_link_allocator(kvorumutl)
