set(support ${PROJECT_SOURCE_DIR}/tests/support)

# One cluster of Kvorum's processes and Debian's etcd.
kvorum_cluster_tests(etcd_cluster etcd_cluster_test.py EXCEPT the_v2_api_waits_for_etcd BUSY rolling_migration PART etcd)
kvorum_cluster_tests(etcd_tls etcd_tls_test.py PART etcd)

# Which certificates are taken.
if(NOT KVORUM_HAS_UNSANITIZED_TESTS)
  kvorum_cluster_tests(tls_chains_sanitized ../e2e/security/tls_chains_test.py SANITIZED)
  return()
endif()

# One cluster of this release and an earlier one.
kvorum_cluster_tests(releases releases_test.py NEEDS kvorum_release_0.1 BUSY under_load PART releases)

# The same as with Debian's etcd, with the release that Kvorum reports to be, and in a part of their own with the others.
function(with_etcd release)
  cmake_parse_arguments(arg "" "PART" "EXCEPT" ${ARGN})
  kvorum_add_test(etcd_release.${release} COMMAND python3 -B ${support}/etcd_release.py ${release}
                  PROVIDES etcd_${release} PART ${arg_PART} ALONE TIMEOUT 900)
  foreach(script ${arg_UNPARSED_ARGUMENTS})
    string(REGEX REPLACE "^(etcd_)?([a-z]+).*" "\\2" topic ${script})
    kvorum_cluster_tests(etcd_${release}_${topic} ${script} ETCD ${release} PART ${arg_PART} EXCEPT ${arg_EXCEPT}
                         BUSY "rolling_migration|three_members_answer_alike")
  endforeach()
endfunction()

# The v2 API went with 3.6. Discovery by v3 came with it, and the older protocol went with 3.7.
set(together etcd_cluster_test.py etcd_dns_test.py etcd_tls_test.py)
with_etcd(3.5 ${together} PART etcd EXCEPT the_v2_api_waits_for_etcd a_big_snapshot_goes_both_ways)
with_etcd(3.6 ${together} etcd_discovery_test.py PART etcd EXCEPT the_v2_api_is_one)
with_etcd(3.7 ${together} etcd_discovery_test.py etcd_entries_test.py etcd_answers_test.py etcd_users_test.py
          EXCEPT the_v2_api_is_one the_older_protocol_by_our_service)
kvorum_cluster_tests(return_to_etcd return_to_etcd_test.py PART etcd BUSY . TIMEOUT 300)
foreach(release 3.5 3.6 3.7)
  kvorum_cluster_tests(return_to_etcd_${release} return_to_etcd_test.py ETCD ${release} PART etcd BUSY . TIMEOUT 300)
endforeach()
with_etcd(3.8 next_etcd_test.py PART etcd)

kvorum_cluster_tests(user_clients user_clients_test.py ETCD 3.7 PART clients)
kvorum_cluster_tests(tls_chains ../e2e/security/tls_chains_test.py ETCD 3.7)
kvorum_cluster_tests(long_running_calls ../e2e/library/long_running_calls_test.py ETCD 3.7 PART features IN_CI a_restore)

# kvorumutl and kvorumctl beside etcd's tools, the latter with a test for each script.
set(build_tool ALONE TIMEOUT 900 COMMAND python3 -B ${support}/etcd_release.py 3.7)
kvorum_add_test(etcdutl_release.3.7 ${build_tool} etcdutl PROVIDES etcdutl_3.7)
kvorum_add_test(etcdctl_release.3.7 ${build_tool} etcdctl PROVIDES etcdctl_3.7 PART features)
kvorum_cluster_tests(etcdutl etcdutl_test.py ETCD 3.7 NEEDS etcdutl_3.7)
file(GLOB scripts CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/ctl/*.sh ${CMAKE_SOURCE_DIR}/tests/e2e/etcdctl/*.sh)
foreach(script ${scripts})
  get_filename_component(name ${script} NAME_WE)
  kvorum_add_test(kvorumctl.${name} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/ctl_test.py ${script}
                  WAITS PART features NEEDS etcd_3.7 etcdctl_3.7 ENVIRONMENT KVORUM_TEST_ETCD_RELEASE=3.7)
endforeach()

# What becomes of configuration files.
kvorum_add_test(etcd_config.files_are_read_alike NEEDS etcd_3.7 TIMEOUT 300
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/etcd_config_test.py ${CMAKE_SOURCE_DIR}/src/config/testdata/rows.json)

kvorum_add_test(h2spec.it_can_be_built COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/h2spec_test.py it_can_be_built
                PROVIDES h2spec PART clients ALONE TIMEOUT 900)
kvorum_cluster_tests(h2spec h2spec_test.py EXCEPT it_can_be_built NEEDS h2spec PART clients)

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
