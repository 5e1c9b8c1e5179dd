kvorum_pytest_tests()

# Whole programs, from outside: Kvorum, Debian's etcd and etcdctl, curl, other languages' clients.
kvorum_test(e2e_test WAITS
  SRCS compare_test.cc endpoints_test.cc kill_test.cc start_test.cc clients_test.cc
  LIBS kvorum_test_support kvorum_base kvorum_http kvorum_grpc kvorum_proto)
target_compile_definitions(e2e_test PRIVATE KVORUM_E2E_SCRIPTS="${CMAKE_CURRENT_SOURCE_DIR}/etcdctl"
                                            KVORUM_E2E_CLIENTS="${CMAKE_CURRENT_SOURCE_DIR}/clients")

# The C++ client library.
kvorum_test(client_library_test WAITS SRCS library/client_library_test.cc LIBS kvorum_test_support kvorum_public_client)

kvorum_program(client_under_faults SRCS library/client_under_faults.cc LIBS kvorum_public_client)

# Watches and leases through `kvorum grpc-proxy`.
kvorum_test(grpc_proxy_watch_test WAITS
  SRCS grpc_proxy_watch_test.cc
  LIBS kvorum_test_support kvorum_base kvorum_http kvorum_grpc kvorum_proto)

# Replaces operator new, as the sanitizers do, and is therefore a program of its own.
if(NOT KVORUM_SANITIZE)
  kvorum_test(watch_growth_test PART overload
    SRCS overload/watch_growth_test.cc
    LIBS kvorum_api_v3 kvorum_api_gateway kvorum_proxy_grpc)
endif()

# Database files and data directories, to etcd and from it.
kvorum_test(interop_test WAITS UNSANITIZED
  SRCS bbolt_test.cc import_test.cc kvorumutl_test.cc snapshot_test.cc
  LIBS kvorum_test_support kvorum_bbolt)
add_dependencies(interop_test kvorum kvorumutl)

kvorum_cluster_tests(discovery discovery_test.py PART features)
kvorum_cluster_tests(cluster cluster_test.py SANITIZED BUSY come_and_go)
if(KVORUM_HAS_UNSANITIZED_TESTS)
  kvorum_add_test(last_release COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tests/support/kvorum_release.py
                  PROVIDES last_release PART releases ALONE TIMEOUT 1800)
endif()
kvorum_cluster_tests(v2_access v2_access_test.py BUSY enabled_auth_lets)

# The v2 API: clusters, client libraries, bad input.
kvorum_cluster_tests(v2_cluster v2_cluster_test.py BUSY gets_a_snapshot PART features IN_CI "misses_no_increment|after_kills$")
kvorum_cluster_tests(v2_clients v2_clients_test.py PART clients)
if(TEST v2_clients.node_etcd)
  set_tests_properties(v2_clients.node_etcd v2_clients.node_etcd_against_etcd PROPERTIES
                       RESOURCE_LOCK npm)  # both install what is missing
endif()
kvorum_cluster_tests(grpc_proxy grpc_proxy_test.py SANITIZED UNSANITIZED etcd BUSY while_members_die
                     PART features IN_CI "acknowledged|namespaces_are_apart")
kvorum_cluster_tests(proxy proxy_test.py SANITIZED UNSANITIZED etcd BUSY "under_load|survive_|connections_of_kvorum|etcdctl_2"
                     PART features IN_CI "survive_members|read_only")
kvorum_cluster_tests(v2_abuse v2_abuse_test.py SANITIZED PART features)
kvorum_cluster_tests(v2_backup v2_backup_test.py)

# Ways to a cluster: DNS, proxies.
kvorum_cluster_tests(gateway gateway_test.py SANITIZED BUSY while_members_die PART features IN_CI "acknowledged|not_trusted")
kvorum_cluster_tests(dns dns_test.py PART features)

# For library/long_running_calls_test.py.
kvorum_program(client_that_waits UNSANITIZED SRCS library/client_that_waits.cc LIBS kvorum_public_client)

if(KVORUM_HAS_UNSANITIZED_TESTS)
  foreach(seed RANGE 1 12)
    set(part sweeps)
    if(seed EQUAL 1)
      set(part "")
    endif()
    kvorum_add_test(compression_property.seed_${seed} PART ${part} NEEDS etcdutl_3.7 TIMEOUT 600 ENVIRONMENT KVORUM_TEST_SEED=${seed}
                    COMMAND ${KVORUM_PYTEST} ${CMAKE_CURRENT_SOURCE_DIR}/storage/compression_property_test.py)
  endforeach()
endif()

# TLS of members.
kvorum_cluster_tests(tls tls_test.py SANITIZED BUSY cluster_lives)
kvorum_cluster_tests(tls_ways tls_ways_test.py)

# What the documentation says works: every page with commands that are marked to be run. Two pages
# change the system itself (sudo, systemctl), so deployment/install_test.py gives them a system of their own.
file(GLOB pages CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/docs/guide/*.md ${CMAKE_SOURCE_DIR}/docs/reference/*.md)
list(FILTER pages INCLUDE REGEX "/[A-Za-z0-9_-]+\\.md$")  # no lock files or copies of an editor
foreach(page ${pages})
  file(STRINGS ${page} marks REGEX "^<!-- run")
  if(marks AND NOT page MATCHES "/(install|migration)\\.md$" AND KVORUM_HAS_UNSANITIZED_TESTS)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
    get_filename_component(name ${page} NAME_WE)
    set(command python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/documentation_test.py ${page})
    if(name STREQUAL clients)  # downloads and compiles etcd's Go client
      kvorum_add_test(${name}.commands_of_the_documentation PART clients TIMEOUT 900 COMMAND ${command} 840)
    else()
      kvorum_add_test(${name}.commands_of_the_documentation WAITS COMMAND ${command})
    endif()
    if(name STREQUAL troubleshooting)
      kvorum_add_test(${name}.commands_in_the_packaged_set_up WAITS COMMAND env KVORUM_PACKAGED=1 ${command})
    endif()
  endif()
endforeach()
if(KVORUM_HAS_UNSANITIZED_TESTS)
  file(GLOB examples CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/examples/[a-z]*.sh)
  list(FILTER examples EXCLUDE REGEX "functions\\.sh$")
  foreach(example ${examples})
    get_filename_component(name ${example} NAME_WE)
    kvorum_add_test(example_${name}.commands_of_the_documentation WAITS
                    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/documentation_test.py ${example})
  endforeach()
  kvorum_add_test(reference.is_current COMMAND ${CMAKE_SOURCE_DIR}/scripts/reference --check --program $<TARGET_FILE:kvorum>)
endif()

if(KVORUM_SANITIZE)
  return()  # nobody installs those builds
endif()

# For deployment/hardening_test.py.
kvorum_program(memory_errors SRCS deployment/memory_errors.cc LIBS kvorum_crash_report)

kvorum_add_test(corruption.many_flipped_bits PART sweeps ALONE TIMEOUT 1800 ENVIRONMENT KVORUM_TEST_FLIPS=200 KVORUM_TEST_SEED=2
                COMMAND ${KVORUM_PYTEST} ${CMAKE_CURRENT_SOURCE_DIR}/storage/corruption_test.py::test_flipped_bits_give_no_wrong_answer_and_lose_nothing)

# Under Kubernetes and on it, with its own programs.
kvorum_add_test(kubernetes.programs_are_installed COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tests/support/kubernetes.py
                PROVIDES kubernetes PART containers-kubeadm TIMEOUT 1200)
