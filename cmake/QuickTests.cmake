# The quick tier: what `scripts/test` runs, and all that a build without a preset builds and runs.
#
# These tests must pass for an ordinary user on any supported system. They need only the libraries of the build and Python:
# no root, network, etcd, Go or git history.

# GoogleTest programs.
set(KVORUM_QUICK_PROGRAMS raft_test wal_test backend_test mvcc_test api_v3_test)

# Other tests, as regular expressions for their whole names.
set(KVORUM_QUICK_TESTS
  "sim\\.seeds_1-20"
  "sim\\.seeds_21-40"
  "cluster\\.three_members_form_a_cluster"
  "cluster\\.leaders_are_killed"
  "cluster\\.everybody_is_killed"
  "cluster\\.a_leader_is_cut_off"
  "cluster\\.watchers_miss_nothing"
  "cluster\\.leases_outlive_their_leader")

# The target `quick_tests` builds these targets.
set(KVORUM_QUICK_TARGETS ${KVORUM_QUICK_PROGRAMS} kvorum kvorum-sim)

# Sets `result` to whether the test or GoogleTest program `name` is in the tier.
function(kvorum_is_quick name result)
  set(patterns ${KVORUM_QUICK_PROGRAMS} ${KVORUM_QUICK_TESTS})
  list(JOIN patterns "|" pattern)
  set(${result} OFF PARENT_SCOPE)
  if(name MATCHES "^(${pattern})$")
    set(${result} ON PARENT_SCOPE)
  endif()
endfunction()
