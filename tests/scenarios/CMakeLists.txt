kvorum_program(raft_scenario
  SRCS
    cluster.cc confchange_scenario.cc datadriven.cc describe.cc interaction_scenario.cc main.cc
    quorum_scenario.cc
  LIBS kvorum_raft)
target_include_directories(raft_scenario PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})

kvorum_test(scenarios_test PART unit SRCS datadriven_test.cc datadriven.cc describe.cc LIBS kvorum_raft)
target_include_directories(scenarios_test PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})

if(NOT KVORUM_ALL_TESTS)
  set_target_properties(raft_scenario PROPERTIES EXCLUDE_FROM_ALL ON)
  return()
endif()

# One test for each file.
function(raft_scenarios prefix folder)
  file(GLOB_RECURSE scenarios CONFIGURE_DEPENDS RELATIVE ${folder} ${folder}/*.txt)
  foreach(scenario ${scenarios})
    kvorum_add_test(${prefix}.${scenario} PART unit COMMAND raft_scenario ${folder}/${scenario})
  endforeach()
endfunction()

raft_scenarios(raft_scenario ${CMAKE_CURRENT_SOURCE_DIR}/raft)
if(KVORUM_RAFT_SCENARIOS)
  raft_scenarios(raft_scenario.more ${KVORUM_RAFT_SCENARIOS})
endif()

kvorum_add_test(raft_scenario.tells_a_difference PART unit COMMAND raft_scenario ${CMAKE_CURRENT_SOURCE_DIR}/testdata/wrong.txt)
set_tests_properties(raft_scenario.tells_a_difference PROPERTIES WILL_FAIL TRUE)
