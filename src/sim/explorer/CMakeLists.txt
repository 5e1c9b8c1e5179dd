kvorum_program(kvorum-explore
  SRCS cluster_steps.cc main.cc model.cc raft_model.cc repair_search.cc scenarios.cc search.cc start_steps.cc
  LIBS kvorum_bootstrap)
kvorum_link_allocator(kvorum-explore)

if(KVORUM_TESTS AND KVORUM_HAS_UNSANITIZED_TESTS AND NOT KVORUM_SANITIZE)
  kvorum_add_test(explorer.usual COMMAND kvorum-explore TIMEOUT 900 COST 60)
  kvorum_add_test(explorer.deeper COMMAND kvorum-explore --deeper PART sweeps TIMEOUT 7200 COST 600)
endif()
