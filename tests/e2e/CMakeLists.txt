# Whole programs, from outside: Kvorum, Debian's etcd and etcdctl, curl, other languages' clients.
kvorum_test(e2e_test
  SRCS compare_test.cc endpoints_test.cc kill_test.cc start_test.cc clients_test.cc
  LIBS kvorum_test_support kvorum_base kvorum_http kvorum_grpc kvorum_proto)
target_compile_definitions(e2e_test PRIVATE KVORUM_E2E_SCRIPTS="${CMAKE_CURRENT_SOURCE_DIR}/etcdctl"
                                            KVORUM_E2E_CLIENTS="${CMAKE_CURRENT_SOURCE_DIR}/clients")

# The C++ client library.
kvorum_test(client_library_test SRCS client_library_test.cc LIBS kvorum_test_support kvorum_public_client)

kvorum_program(client_under_faults SRCS client_under_faults.cc LIBS kvorum_public_client)
kvorum_cluster_tests(client_faults ${CMAKE_CURRENT_SOURCE_DIR}/client_faults_test.py)

# Watches and leases through `kvorum grpc-proxy`.
kvorum_test(grpc_proxy_watch_test
  SRCS grpc_proxy_watch_test.cc
  LIBS kvorum_test_support kvorum_base kvorum_http kvorum_grpc kvorum_proto)

# Database files and data directories, to etcd and from it.
kvorum_test(interop_test UNSANITIZED
  SRCS bbolt_test.cc import_test.cc kvorumutl_test.cc snapshot_test.cc
  LIBS kvorum_test_support kvorum_bbolt)
add_dependencies(interop_test kvorum kvorumutl)

# What a process is given: streams, descriptors, directories, texts, CPUs, a sandbox.
kvorum_cluster_tests(process ${CMAKE_CURRENT_SOURCE_DIR}/process_test.py SKIPS)
kvorum_cluster_tests(service ${CMAKE_CURRENT_SOURCE_DIR}/service_test.py SKIPS)

kvorum_cluster_tests(http ${CMAKE_CURRENT_SOURCE_DIR}/http_test.py SANITIZED)

kvorum_cluster_tests(disk_reads ${CMAKE_CURRENT_SOURCE_DIR}/disk_reads_test.py SANITIZED SKIPS)
kvorum_cluster_tests(requests ${CMAKE_CURRENT_SOURCE_DIR}/requests_test.py)
kvorum_cluster_tests(discovery ${CMAKE_CURRENT_SOURCE_DIR}/discovery_test.py)
kvorum_cluster_tests(cluster ${CMAKE_CURRENT_SOURCE_DIR}/cluster_test.py SANITIZED)
kvorum_cluster_tests(sick ${CMAKE_CURRENT_SOURCE_DIR}/sick_test.py)
kvorum_cluster_tests(autopilot ${CMAKE_CURRENT_SOURCE_DIR}/autopilot_test.py)
kvorum_cluster_tests(v2_access ${CMAKE_CURRENT_SOURCE_DIR}/v2_access_test.py)

# The v2 API: clusters, client libraries, bad input.
kvorum_cluster_tests(v2_cluster ${CMAKE_CURRENT_SOURCE_DIR}/v2_cluster_test.py)
kvorum_cluster_tests(v2_clients ${CMAKE_CURRENT_SOURCE_DIR}/v2_clients_test.py)
if(NOT KVORUM_SANITIZE)
  set_tests_properties(v2_clients.node_etcd v2_clients.node_etcd_against_etcd PROPERTIES SKIP_RETURN_CODE 77
                       RESOURCE_LOCK npm)  # both install what is missing
endif()
kvorum_cluster_tests(grpc_proxy ${CMAKE_CURRENT_SOURCE_DIR}/grpc_proxy_test.py SANITIZED UNSANITIZED etcd)
kvorum_cluster_tests(proxy ${CMAKE_CURRENT_SOURCE_DIR}/proxy_test.py SANITIZED UNSANITIZED etcd
                     BOTH thousands_wait)
kvorum_cluster_tests(v2_abuse ${CMAKE_CURRENT_SOURCE_DIR}/v2_abuse_test.py SANITIZED)
kvorum_cluster_tests(v2_backup ${CMAKE_CURRENT_SOURCE_DIR}/v2_backup_test.py)

# Ways to a cluster: DNS, proxies.
kvorum_cluster_tests(gateway ${CMAKE_CURRENT_SOURCE_DIR}/gateway_test.py SANITIZED)
kvorum_cluster_tests(dns ${CMAKE_CURRENT_SOURCE_DIR}/dns_test.py)

kvorum_cluster_tests(archive ${CMAKE_CURRENT_SOURCE_DIR}/archive_test.py)
kvorum_cluster_tests(restore ${CMAKE_CURRENT_SOURCE_DIR}/restore_test.py)
kvorum_cluster_tests(timeline ${CMAKE_CURRENT_SOURCE_DIR}/timeline_test.py)
kvorum_cluster_tests(clock ${CMAKE_CURRENT_SOURCE_DIR}/clock_test.py)
kvorum_cluster_tests(s3 ${CMAKE_CURRENT_SOURCE_DIR}/s3_test.py)
if(NOT KVORUM_SANITIZE)
  set_tests_properties(archive.a_bucket_is_an_archive PROPERTIES SKIP_RETURN_CODE 77)
endif()

kvorum_cluster_tests(kvorumctl ${CMAKE_CURRENT_SOURCE_DIR}/kvorumctl_test.py)
kvorum_cluster_tests(transfer ${CMAKE_CURRENT_SOURCE_DIR}/transfer_test.py)
kvorum_cluster_tests(shells ${CMAKE_CURRENT_SOURCE_DIR}/shells_test.py SKIPS)

# For endurance_test.py, which tests/interop runs.
kvorum_program(client_that_waits UNSANITIZED SRCS client_that_waits.cc LIBS kvorum_public_client)

# The console, in a browser.
kvorum_cluster_tests(console ${CMAKE_CURRENT_SOURCE_DIR}/console_test.py)

kvorum_cluster_tests(locks ${CMAKE_CURRENT_SOURCE_DIR}/locks_test.py)

# Who gets in; what holds of reads, leases, peers and locks.
kvorum_cluster_tests(doors ${CMAKE_CURRENT_SOURCE_DIR}/doors_test.py SANITIZED UNSANITIZED "left_open|every_route")
kvorum_cluster_tests(promises ${CMAKE_CURRENT_SOURCE_DIR}/promises_test.py SANITIZED)

kvorum_cluster_tests(compression ${CMAKE_CURRENT_SOURCE_DIR}/compression_test.py NEEDS kvorum_release)

# Data directories of earlier releases.
kvorum_cluster_tests(formats ${CMAKE_CURRENT_SOURCE_DIR}/formats_test.py)

# TLS of members.
kvorum_cluster_tests(tls ${CMAKE_CURRENT_SOURCE_DIR}/tls_test.py SANITIZED)
kvorum_cluster_tests(tls_ways ${CMAKE_CURRENT_SOURCE_DIR}/tls_ways_test.py)

# What the documentation says works: every page with commands that are marked to be run. Where they
# change the system itself (sudo, systemctl), install_test.py gives them one of their own.
file(GLOB pages CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/docs/*.md)
foreach(page ${pages})
  file(STRINGS ${page} marks REGEX "^<!-- run")
  file(STRINGS ${page} for_root REGEX "^(sudo|systemctl) [^`]*$")
  if(marks AND NOT for_root AND NOT KVORUM_SANITIZE)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
    get_filename_component(name ${page} NAME_WE)
    add_test(NAME ${name}.commands_of_the_documentation
             COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/documentation_test.py ${page})
    set_tests_properties(${name}.commands_of_the_documentation PROPERTIES TIMEOUT 180
                         ENVIRONMENT "KVORUM_PROGRAM=$<TARGET_FILE:kvorum>")
  endif()
endforeach()

kvorum_cluster_tests(tracing ${CMAKE_CURRENT_SOURCE_DIR}/tracing_test.py)
kvorum_cluster_tests(monitoring ${CMAKE_CURRENT_SOURCE_DIR}/monitoring_test.py)

# Programs of others on the installed library.
kvorum_cluster_tests(package ${CMAKE_CURRENT_SOURCE_DIR}/package_test.py)

# The Debian packages on a system of their own, which the first test makes for the others.
kvorum_cluster_tests(install ${CMAKE_CURRENT_SOURCE_DIR}/install_test.py)
if(NOT KVORUM_SANITIZE)
  foreach(test commands_of_the_page commands_of_the_way_from_etcd a_cluster_is_replaced_in_place_and_back
          a_cluster_is_upgraded_without_an_error nothing_is_lost_by_an_upgrade systemd_ends_a_process_that_hangs
          a_container_serves_and_is_healthy a_release_has_checksums_and_bills_of_materials)
    set_tests_properties(install.${test} PROPERTIES SKIP_RETURN_CODE 77 FIXTURES_REQUIRED bare_system)
  endforeach()
  set_tests_properties(install.packages_and_a_bare_system_are_made PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 600
                       FIXTURES_SETUP bare_system)
endif()

# Under Kubernetes and on it, with its own programs.
kvorum_cluster_tests(kubeadm ${CMAKE_CURRENT_SOURCE_DIR}/kubeadm_test.py SKIPS NEEDS "bare_system;kubernetes" TIMEOUT 600)
kvorum_cluster_tests(helm ${CMAKE_CURRENT_SOURCE_DIR}/helm_test.py SKIPS EXCEPT chart NEEDS "bare_system;kubernetes" TIMEOUT 600)
if(NOT KVORUM_SANITIZE)
  add_test(NAME kubernetes.programs_are_installed COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tests/support/kubernetes.py)
  set_tests_properties(kubernetes.programs_are_installed PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 1200 FIXTURES_SETUP kubernetes)
endif()
