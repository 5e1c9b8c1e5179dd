if(KVORUM_SANITIZE)
  return()
endif()

add_library(kvorum_sweep_shim MODULE shim.cc)
set_target_properties(kvorum_sweep_shim PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})

set(sweep python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/sweep.py)
kvorum_add_test(sweep.sample COMMAND ${sweep} --sample 4 ALONE TIMEOUT 900)
kvorum_add_test(sweep.whole COMMAND ${sweep} PART files ALONE TIMEOUT 10800)

set(sweep python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/archive/sweep.py)
kvorum_add_test(sweep.archive_sample COMMAND ${sweep} --sample 4 ALONE TIMEOUT 900)
kvorum_add_test(sweep.archive_whole COMMAND ${sweep} PART files ALONE TIMEOUT 7200)
