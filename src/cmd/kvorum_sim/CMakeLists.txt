# Its own memory and mutexes, but where a sanitizer brings them.
set(single_thread allocator.cc mutex.cc)
if(KVORUM_SANITIZE)
  set(single_thread "")
endif()
kvorum_program(kvorum-sim SRCS main.cc measure.cc ${single_thread} LIBS kvorum_sim)
add_dependencies(kvorum-sim git_revision)

# A fixed set of seeds, each a cluster of its own under its own faults; fewer where they are slow.
if(NOT KVORUM_TESTS)
  return()
elseif(KVORUM_SANITIZE OR CMAKE_BUILD_TYPE STREQUAL "Debug")
  foreach(seed RANGE 1 4)
    kvorum_add_test(sim.seed_${seed} COMMAND kvorum-sim --seeds ${seed}-${seed} TIMEOUT 900 COST 60)
  endforeach()
  kvorum_add_test(sim.seeds_5-12 COMMAND kvorum-sim --seeds 5-12 PART sanitizers TIMEOUT 1800 COST 60)
  return()
endif()
foreach(seeds 1-20 21-40)
  kvorum_add_test(sim.seeds_${seeds} COMMAND kvorum-sim --seeds ${seeds} TIMEOUT 900 COST 60)
endforeach()
# A member restarts at the index of its snapshot, while an initial member has not published its name.
kvorum_add_test(sim.seed_8800308 COMMAND kvorum-sim --seed 8800308 TIMEOUT 600)
# The only member compacts while a fault delays the thread that serves lagging watchers.
kvorum_add_test(sim.seed_5001 COMMAND kvorum-sim --seed 5001 TIMEOUT 600)
kvorum_add_test(sim.seeds_41-200 COMMAND kvorum-sim --seeds 41-200 PART sweeps TIMEOUT 1800 COST 60)

# What a seed does is the same in every process, wherever its memory is.
set(same_trace python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/same_trace_test.py $<TARGET_FILE:kvorum-sim>)
kvorum_add_test(sim.same_trace COMMAND ${same_trace} 1 2 3 TIMEOUT 600 COST 30)
kvorum_add_test(sim.same_trace_of_more_seeds COMMAND ${same_trace} 4 5 6 7 8 PART sweeps TIMEOUT 600 COST 30)

kvorum_add_test(sim.new_seeds COMMAND ${PROJECT_SOURCE_DIR}/scripts/sim 3 PART seeds ALONE TIMEOUT 900)
