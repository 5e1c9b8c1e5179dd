# One cluster of Kvorum's processes and Debian's etcd.
kvorum_cluster_tests(etcd_cluster ${CMAKE_CURRENT_SOURCE_DIR}/etcd_cluster_test.py
                     EXCEPT the_v2_api_waits_for_etcd)

kvorum_cluster_tests(etcd_tls ${CMAKE_CURRENT_SOURCE_DIR}/etcd_tls_test.py)
if(NOT KVORUM_SANITIZE)
  set_tests_properties(etcd_tls.records_are_read_alike PROPERTIES SKIP_RETURN_CODE 77)
endif()

# One cluster of this release and the last one.
if(NOT KVORUM_SANITIZE)
  add_test(NAME kvorum_release COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tests/support/kvorum_release.py)
  # Beside other tests, the compilers would take the processors from those that wait for an election.
  set_tests_properties(kvorum_release PROPERTIES TIMEOUT 1800 FIXTURES_SETUP kvorum_release RUN_SERIAL ON)
endif()
kvorum_cluster_tests(releases ${CMAKE_CURRENT_SOURCE_DIR}/releases_test.py NEEDS kvorum_release)

# The same with newer releases, built from their Go modules. Once is enough: the release build's turn.
find_program(KVORUM_GO go HINTS /usr/local/go/bin)
if(KVORUM_SANITIZE)
elseif(KVORUM_GO)
  foreach(release 3.5 3.6 3.7)
    add_test(NAME etcd_release.${release}
             COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tests/support/etcd_release.py ${release})
    set_tests_properties(etcd_release.${release} PROPERTIES TIMEOUT 900 FIXTURES_SETUP etcd_${release})
    if(release VERSION_LESS 3.6)
      set(except the_v2_api_waits_for_etcd a_big_snapshot_goes_both_ways)
    else()
      set(except the_v2_api_is_one)
    endif()
    kvorum_cluster_tests(etcd_${release}_cluster ${CMAKE_CURRENT_SOURCE_DIR}/etcd_cluster_test.py
                         ETCD ${release} EXCEPT ${except})
    kvorum_cluster_tests(etcd_${release}_dns ${CMAKE_CURRENT_SOURCE_DIR}/etcd_dns_test.py ETCD ${release})
    set_tests_properties(etcd_${release}_dns.members_find_each_other_and_live_on etcd_${release}_dns.ids_are_the_same
                         PROPERTIES SKIP_RETURN_CODE 77)
    kvorum_cluster_tests(etcd_${release}_tls ${CMAKE_CURRENT_SOURCE_DIR}/etcd_tls_test.py ETCD ${release})
    set_tests_properties(etcd_${release}_tls.records_are_read_alike PROPERTIES SKIP_RETURN_CODE 77)
    if(release VERSION_EQUAL 3.7)
      kvorum_cluster_tests(etcd_answers ${CMAKE_CURRENT_SOURCE_DIR}/etcd_answers_test.py ETCD ${release})
      kvorum_cluster_tests(etcd_${release}_entries ${CMAKE_CURRENT_SOURCE_DIR}/etcd_entries_test.py ETCD ${release})
      kvorum_cluster_tests(etcd_users ${CMAKE_CURRENT_SOURCE_DIR}/etcd_users_test.py ETCD ${release})
      kvorum_cluster_tests(user_clients ${CMAKE_CURRENT_SOURCE_DIR}/user_clients_test.py ETCD ${release})
      add_test(NAME etcdutl_release.${release}
               COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tests/support/etcd_release.py ${release} etcdutl)
      set_tests_properties(etcdutl_release.${release} PROPERTIES TIMEOUT 900 FIXTURES_SETUP etcdutl_${release})
      kvorum_cluster_tests(etcdutl ${CMAKE_CURRENT_SOURCE_DIR}/etcdutl_test.py ETCD ${release})
      set_property(TEST etcdutl.hashes_are_etcdutls APPEND PROPERTY FIXTURES_REQUIRED etcdutl_${release})
      # kvorumctl beside its etcdctl, a test for each script.
      add_test(NAME etcdctl_release.${release}
               COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tests/support/etcd_release.py ${release} etcdctl)
      set_tests_properties(etcdctl_release.${release} PROPERTIES TIMEOUT 900 FIXTURES_SETUP etcdctl_${release})
      file(GLOB scripts CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/ctl/*.sh ${CMAKE_SOURCE_DIR}/tests/e2e/etcdctl/*.sh)
      foreach(script ${scripts})
        get_filename_component(name ${script} NAME_WE)
        add_test(NAME kvorumctl.${name} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/ctl_test.py ${script})
        set_tests_properties(kvorumctl.${name} PROPERTIES TIMEOUT 180
                             ENVIRONMENT "KVORUM_PROGRAM=$<TARGET_FILE:kvorum>;KVORUM_TEST_ETCD_RELEASE=${release}"
                             FIXTURES_REQUIRED "etcd_${release};etcdctl_${release}")
      endforeach()
    endif()
    # The v3 protocol came with 3.6, and the older one went with 3.7.
    if(release VERSION_LESS 3.6)
      continue()
    elseif(release VERSION_LESS 3.7)
      set(except)
    else()
      set(except the_older_protocol_by_our_service)
    endif()
    kvorum_cluster_tests(etcd_${release}_discovery ${CMAKE_CURRENT_SOURCE_DIR}/etcd_discovery_test.py
                         ETCD ${release} EXCEPT ${except})
  endforeach()
  add_test(NAME etcd_release.3.8 COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tests/support/etcd_release.py 3.8)
  set_tests_properties(etcd_release.3.8 PROPERTIES TIMEOUT 900 FIXTURES_SETUP etcd_3.8 DEPENDS etcd_release.3.7)
  kvorum_cluster_tests(etcd_3.8 ${CMAKE_CURRENT_SOURCE_DIR}/next_etcd_test.py ETCD 3.8)
  # What becomes of configuration files.
  set(rows ${CMAKE_SOURCE_DIR}/src/config/testdata/rows.json)
  add_test(NAME etcd_config.files_are_read_alike
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/etcd_config_test.py ${rows})
  set_tests_properties(etcd_config.files_are_read_alike PROPERTIES TIMEOUT 300 FIXTURES_REQUIRED etcd_3.7)
  kvorum_cluster_tests(h2spec ${CMAKE_CURRENT_SOURCE_DIR}/h2spec_test.py)
  set_tests_properties(h2spec.it_can_be_built PROPERTIES TIMEOUT 900 FIXTURES_SETUP h2spec)
  set_tests_properties(h2spec.the_http_proxy_passes h2spec.a_member_passes_what_does_not_race_with_its_answer
                       PROPERTIES FIXTURES_REQUIRED h2spec)
else()
  message(STATUS "No Go: clusters with etcd 3.5, 3.6 and 3.7 are not tested, and h2spec is not run")
endif()

# Which certificates are taken, and what long commands outlast: held to the newest etcd where it is there.
if(KVORUM_GO AND NOT KVORUM_SANITIZE)
  kvorum_cluster_tests(tls_chains ${CMAKE_SOURCE_DIR}/tests/e2e/tls_chains_test.py ETCD 3.7)
  kvorum_cluster_tests(endurance ${CMAKE_SOURCE_DIR}/tests/e2e/endurance_test.py ETCD 3.7)
else()
  kvorum_cluster_tests(endurance ${CMAKE_SOURCE_DIR}/tests/e2e/endurance_test.py)
  kvorum_cluster_tests(tls_chains ${CMAKE_SOURCE_DIR}/tests/e2e/tls_chains_test.py SANITIZED)
endif()

if(NOT KVORUM_SANITIZE)
  kvorum_program(odd_log SRCS odd_log.cc LIBS kvorum_sim kvorum_wal)
endif()

# The v2 API, request by request, beside Debian's etcd.
kvorum_test(v2_difference_test UNSANITIZED
  SRCS v2_difference_test.cc v2/generator.cc v2/player.cc v2/scenario.cc v2/wire.cc
  LIBS kvorum_test_support kvorum_base)
target_include_directories(v2_difference_test PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_compile_definitions(v2_difference_test PRIVATE KVORUM_V2_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/v2_scenarios")
add_dependencies(v2_difference_test kvorum)

# TLS with Debian's etcd and its client on the other side.
kvorum_test(tls_interop_test UNSANITIZED SRCS tls_test.cc LIBS kvorum_test_support kvorum_grpc)
