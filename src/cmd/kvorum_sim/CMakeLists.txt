# Its own memory and mutexes, but where a sanitizer brings them.
set(single_thread allocator.cc mutex.cc)
if(KVORUM_SANITIZE)
  set(single_thread "")
endif()
kvorum_program(kvorum-sim SRCS main.cc measure.cc ${single_thread} LIBS kvorum_sim)
add_dependencies(kvorum-sim git_revision)

# A fixed set of seeds, each a cluster of its own under its own faults; fewer where sanitizers make them slow.
if(KVORUM_TESTS)
  if(KVORUM_SANITIZE STREQUAL "thread")
    set(last_seed 10)
  elseif(KVORUM_SANITIZE)
    set(last_seed 12)
  else()
    set(last_seed 200)
  endif()
  add_test(NAME sim.seeds COMMAND kvorum-sim --seeds 1-${last_seed})
  set_tests_properties(sim.seeds PROPERTIES TIMEOUT 1800 COST 600)  # the longest begin first

  # What a seed does is the same in every process, wherever its memory is.
  if(NOT KVORUM_SANITIZE)
    add_test(NAME sim.same_trace
             COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/same_trace_test.py $<TARGET_FILE:kvorum-sim> 1 2 3 4 5 6 7 8)
    set_tests_properties(sim.same_trace PROPERTIES TIMEOUT 600)
  endif()

  # Each from a seed that is known to find it, to save time; scripts/mutants without a list hunts them all.
  if(KVORUM_PLANTED_BUGS)
    add_test(NAME sim.planted_bugs
             COMMAND ${PROJECT_SOURCE_DIR}/scripts/mutants --program $<TARGET_FILE:kvorum-sim> --first 2 --seeds 100 --jobs 1
                     vote-before-disk ack-before-disk two-votes commit-beyond-match segment-name-not-synced
                     vote-not-synced position-not-committed revoke-order@3 txn-half lease-not-extended@3
                     lease-key-kept@3 compaction-loses-live@3 compacted-read-served@3 watch-skips-next
                     prev-kv-of-now rights-kept lock-taken-in-turn@5 database-ahead-of-log@6 proposes-twice@3
                     proposes-installed@13 compare-unconfirmed@3 lease-list-unconfirmed@20 renewal-not-logged@13
                     any-refusal-removes@17 damage-is-false@42 leaver-takes-key@10 retention-ignored@12
                     leaves-at-stop@4 hasty-cleanup@4 loader-is-dead@79 removed-returns@9 first-founds-again@4
                     history-kept@4 clone-trusted@29 scanned-value-borrowed@21)
    set_tests_properties(sim.planted_bugs PROPERTIES TIMEOUT 3600 COST 600)
  endif()
endif()
