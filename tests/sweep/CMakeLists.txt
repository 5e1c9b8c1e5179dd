if(KVORUM_SANITIZE)
  return()
endif()

# CI and the part `slow` run a small, fixed sample. The part `files` draws a new sample each time.
set(sweep python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/sweep.py)
kvorum_add_test(sweep.sample COMMAND ${sweep} --sample 1 --seed 1 ALONE TIMEOUT 900)
kvorum_add_test(sweep.large_sample COMMAND ${sweep} --sample 50 PART files ALONE TIMEOUT 5400)

set(sweep python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/archive/sweep.py)
kvorum_add_test(sweep.archive_sample COMMAND ${sweep} --sample 2 --seed 1 ALONE TIMEOUT 900)
kvorum_add_test(sweep.archive_large_sample COMMAND ${sweep} --sample 80 PART files ALONE TIMEOUT 3600)
