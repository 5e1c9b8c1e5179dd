kvorum_library(bootstrap COLD
  SRCS config_check.cc etcd_database.cc etcd_start.cc execute.cc follow.cc force_flag.cc force_new_cluster.cc forced_out.cc formation.cc identify.cc
       import.cc inspect.cc migrate.cc plan.cc probe.cc raise.cc received_database.cc identity_file.cc repair.cc
       repair_facts.cc rivals.cc salvage.cc set_aside.cc shadow_directory.cc startup.cc witness.cc
  USES base settings raft wal snap backend bbolt mvcc auth v2store cluster health recovery apply replication member archive
  LIBS kvorum_proto
  TESTS bootstrap_test.cc etcd_start_test.cc force_flag_test.cc force_new_cluster_test.cc forced_out_test.cc import_test.cc identity_file_test.cc
        plan_test.cc raise_test.cc repair_facts_test.cc rivals_test.cc set_aside_test.cc
  TEST_LIBS kvorum_base_testing)

if(KVORUM_TESTS)
  target_compile_definitions(bootstrap_test PRIVATE KVORUM_RECORDS="${CMAKE_CURRENT_SOURCE_DIR}/record_corpus")
endif()

kvorum_fuzzer(record_fuzzer SRCS record_fuzzer.cc LIBS kvorum_bootstrap CORPUS record_corpus)
