# Preloaded into members, by all tests of disk faults.
add_library(kvorum_fault_shim MODULE fault_shim.cc numbered_faults.cc)
target_include_directories(kvorum_fault_shim PRIVATE ${CMAKE_SOURCE_DIR}/tests)
target_link_libraries(kvorum_fault_shim PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(kvorum_fault_shim PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
target_compile_options(kvorum_fault_shim PRIVATE -fno-sanitize=all)  # a sanitizer calls it before it is set up itself

if(NOT KVORUM_HAS_UNSANITIZED_TESTS)
  return()
endif()

# Real members under kill -9, partitions and failing disks; what their clients saw, held against the simulator's checks.
kvorum_program(kvorum-robustness
  SRCS kv_client.cc leaser.cc main.cc report.cc run.cc scene.cc watcher.cc witness.cc
  LIBS kvorum_sim kvorum_sim_check kvorum_grpc kvorum_http kvorum_base kvorum_proto)
target_include_directories(kvorum-robustness PRIVATE ${CMAKE_SOURCE_DIR}/tests)
add_dependencies(kvorum-robustness git_revision)

kvorum_cluster_tests(robustness robustness_test.py BUSY .)
kvorum_cluster_tests(power power_test.py)
kvorum_add_test(robustness.new_seeds COMMAND ${PROJECT_SOURCE_DIR}/scripts/robustness 2 PART seeds ALONE TIMEOUT 900)
