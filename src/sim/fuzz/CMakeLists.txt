if(NOT KVORUM_TESTS)
  return()
endif()

kvorum_library(sim_fuzz SRCS mutator.cc script.cc target.cc USES sim_scenarios LIBS kvorum_log_proto)

kvorum_fuzzer(member_fuzzer SRCS member_fuzzer.cc CORPUS member_corpus SECONDS 300
  LIBS kvorum_sim_fuzz kvorum_api_v3 kvorum_api_v2 kvorum_api_gateway kvorum_apply kvorum_auth kvorum_lease kvorum_lock kvorum_member
       kvorum_mvcc kvorum_reads kvorum_v2store)
kvorum_fuzzer(peer_fuzzer SRCS peer_fuzzer.cc CORPUS peer_corpus SECONDS 300
  LIBS kvorum_sim_fuzz kvorum_apply kvorum_cluster kvorum_member kvorum_peer kvorum_raft kvorum_replication)
