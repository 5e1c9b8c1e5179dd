kvorum_pytest_tests()

set(support ${PROJECT_SOURCE_DIR}/tests/support)

# One cluster of Kvorum's processes and Debian's etcd.
kvorum_cluster_tests(etcd_cluster etcd_cluster_test.py EXCEPT the_v2_api_waits_for_etcd an_etcd_joins_beside_v2_writers BUSY "rolling_migration|big_snapshot" PART etcd)
kvorum_cluster_tests(etcd_tls etcd_tls_test.py PART etcd)

if(NOT KVORUM_HAS_UNSANITIZED_TESTS)
  return()
endif()

# The same as with Debian's etcd, with the release that Kvorum reports to be, and in a part of their own with the others.
function(with_etcd release)
  cmake_parse_arguments(arg "" "PART" "EXCEPT" ${ARGN})
  kvorum_add_test(etcd_release.${release} COMMAND python3 -B ${support}/etcd_release.py ${release}
                  PROVIDES etcd_${release} PART ${arg_PART} ALONE TIMEOUT 900)
  foreach(script ${arg_UNPARSED_ARGUMENTS})
    string(REGEX REPLACE "^(etcd_)?([a-z]+).*" "\\2" topic ${script})
    kvorum_cluster_tests(etcd_${release}_${topic} ${script} ETCD ${release} PART ${arg_PART} EXCEPT ${arg_EXCEPT}
                         BUSY "rolling_migration|big_snapshot")
  endforeach()
endfunction()

# The v2 API went with 3.6. Discovery by v3 came with it, and the older protocol went with 3.7.
set(together etcd_cluster_test.py etcd_dns_test.py etcd_tls_test.py)
with_etcd(3.5 ${together} PART etcd EXCEPT the_v2_api_waits_for_etcd an_etcd_joins_beside_v2_writers a_big_snapshot_goes_both_ways)
with_etcd(3.6 ${together} etcd_discovery_test.py PART etcd EXCEPT the_v2_api_is_one)
with_etcd(3.7 ${together} etcd_discovery_test.py EXCEPT the_v2_api_is_one the_older_protocol_by_our_service)
with_etcd(3.8 PART etcd)

# etcd's tools, with which kvorumutl and kvorumctl are compared.
set(build_tool ALONE TIMEOUT 900 COMMAND python3 -B ${support}/etcd_release.py 3.7)
kvorum_add_test(etcdutl_release.3.7 ${build_tool} etcdutl PROVIDES etcdutl_3.7)
kvorum_add_test(etcdctl_release.3.7 ${build_tool} etcdctl PROVIDES etcdctl_3.7 PART features)

kvorum_program(odd_log SRCS odd_log.cc LIBS kvorum_sim kvorum_wal)

# The v2 API, request by request, beside Debian's etcd.
kvorum_test(v2_difference_test WAITS PART features
  SRCS v2_difference_test.cc v2/generator.cc v2/player.cc v2/scenario.cc v2/wire.cc
  LIBS kvorum_test_support kvorum_base)
target_include_directories(v2_difference_test PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_compile_definitions(v2_difference_test PRIVATE KVORUM_V2_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/v2_scenarios")
add_dependencies(v2_difference_test kvorum)

# TLS with Debian's etcd and its client on the other side.
kvorum_test(tls_interop_test WAITS SRCS tls_test.cc LIBS kvorum_test_support kvorum_grpc)
