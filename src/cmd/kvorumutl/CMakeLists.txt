kvorum_library(cmd_kvorumutl COLD
  SRCS
    archive_commands.cc
    commands.cc
    defragment.cc
    point.cc
    run.cc
    reading.cc
    restore.cc
    snapshot_file.cc
  USES base config cmd_cli raft wal snap backend bbolt mvcc v2store cluster apply member archive bootstrap
  LIBS OpenSSL::Crypto
  TESTS
    commands_test.cc
    restore_test.cc
  TEST_LIBS kvorum_base_testing)

kvorum_program(kvorumutl SRCS main.cc LIBS kvorum_cmd_kvorumutl)
kvorum_link_allocator(kvorumutl)
