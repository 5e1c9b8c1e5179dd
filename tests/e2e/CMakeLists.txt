# Whole programs, from outside: Kvorum, Debian's etcd and etcdctl, curl, other languages' clients.
kvorum_test(e2e_test WAITS
  SRCS compare_test.cc endpoints_test.cc kill_test.cc start_test.cc clients_test.cc
  LIBS kvorum_test_support kvorum_base kvorum_http kvorum_grpc kvorum_proto)
target_compile_definitions(e2e_test PRIVATE KVORUM_E2E_SCRIPTS="${CMAKE_CURRENT_SOURCE_DIR}/etcdctl"
                                            KVORUM_E2E_CLIENTS="${CMAKE_CURRENT_SOURCE_DIR}/clients")

# The C++ client library.
kvorum_test(client_library_test WAITS SRCS library/client_library_test.cc LIBS kvorum_test_support kvorum_public_client)

kvorum_program(client_under_faults SRCS library/client_under_faults.cc LIBS kvorum_public_client)
kvorum_cluster_tests(client_faults library/client_faults_test.py PART features)

# Watches and leases through `kvorum grpc-proxy`.
kvorum_test(grpc_proxy_watch_test WAITS
  SRCS grpc_proxy_watch_test.cc
  LIBS kvorum_test_support kvorum_base kvorum_http kvorum_grpc kvorum_proto)

# Database files and data directories, to etcd and from it.
kvorum_test(interop_test WAITS UNSANITIZED
  SRCS bbolt_test.cc import_test.cc kvorumutl_test.cc snapshot_test.cc
  LIBS kvorum_test_support kvorum_bbolt)
add_dependencies(interop_test kvorum kvorumutl)

# The environment of a process: streams, descriptors, directories, CPUs and systemd's sandbox.
kvorum_cluster_tests(process_environment deployment/process_environment_test.py)
kvorum_cluster_tests(systemd_service deployment/systemd_service_test.py PART features)

kvorum_cluster_tests(http api/http_test.py SANITIZED)

kvorum_cluster_tests(admission overload/admission_test.py SANITIZED)
kvorum_cluster_tests(memory overload/memory_test.py PART overload TIMEOUT 900 IN_CI every_option|cannot_fit|one_chunk)
kvorum_cluster_tests(disk_reads storage/disk_reads_test.py SANITIZED PART features IN_CI damaged)
kvorum_cluster_tests(bad_requests api/bad_requests_test.py BUSY returns_too_much LONG returns_too_much)
kvorum_cluster_tests(discovery discovery_test.py PART features)
kvorum_cluster_tests(cluster cluster_test.py SANITIZED BUSY come_and_go)
kvorum_cluster_tests(corruption storage/corruption_test.py BUSY flipped_bits)
kvorum_cluster_tests(disk_stall storage/disk_stall_test.py)
kvorum_cluster_tests(missing_files storage/missing_files_test.py)
kvorum_cluster_tests(stale_data storage/stale_data_test.py)
kvorum_cluster_tests(history storage/history_test.py)
kvorum_cluster_tests(byte_limits storage/byte_limits_test.py BUSY . PART features IN_CI is_replayed)
kvorum_cluster_tests(quota storage/quota_test.py)
kvorum_cluster_tests(startup_advice storage/startup_advice_test.py)
kvorum_cluster_tests(autopilot autopilot/autopilot_test.py BUSY fills_the_quota PART features
                     IN_CI "^only_those_with|with_a_backup|^an_archive|emptied_in_turn")
kvorum_cluster_tests(join autopilot/join_test.py)
if(KVORUM_HAS_UNSANITIZED_TESTS)
  foreach(release 0.1 0.2 0.3)
    kvorum_add_test(kvorum_release_${release} COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tests/support/kvorum_release.py ${release}
                    PROVIDES kvorum_release_${release} PART releases ALONE TIMEOUT 1800)
  endforeach()
endif()
kvorum_cluster_tests(join_releases autopilot/join_releases_test.py NEEDS kvorum_release_0.2 PART releases)
kvorum_cluster_tests(history_upgrade autopilot/history_upgrade_test.py NEEDS kvorum_release_0.3 PART releases)
kvorum_cluster_tests(own_address autopilot/own_address_test.py PART features)
kvorum_cluster_tests(stop_turn autopilot/stop_turn_test.py PART features)
kvorum_cluster_tests(voters autopilot/voters_test.py PART features)
kvorum_cluster_tests(auto_compaction autopilot/auto_compaction_test.py)
kvorum_cluster_tests(settings autopilot/settings_test.py)
kvorum_cluster_tests(problems observability/problems_test.py PART features)
kvorum_cluster_tests(remedies observability/remedies_test.py ETCD 3.7 PART recovery TIMEOUT 600 IN_CI every_code)
kvorum_cluster_tests(hash_checks storage/hash_checks_test.py)
kvorum_cluster_tests(status observability/status_test.py PART features)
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
kvorum_cluster_tests(proxy proxy_test.py SANITIZED UNSANITIZED etcd BUSY "under_load|survive_members|connections_of_kvorum"
                     PART features IN_CI "survive_members|read_only")
kvorum_cluster_tests(v2_abuse v2_abuse_test.py SANITIZED PART features)
kvorum_cluster_tests(v2_backup v2_backup_test.py)

# Ways to a cluster: DNS, proxies.
kvorum_cluster_tests(gateway gateway_test.py SANITIZED BUSY while_members_die PART features IN_CI "acknowledged|not_trusted")
kvorum_cluster_tests(dns dns_test.py PART features)

kvorum_cluster_tests(archive backup/archive_test.py BUSY kills_leave_no_gap EXCEPT a_bucket_is_an_archive)
kvorum_cluster_tests(archive backup/archive_test.py ONLY a_bucket_is_an_archive PART clients)
kvorum_cluster_tests(restore backup/restore_test.py BUSY memory_does_not_grow TIMEOUT 300 LONG memory_does_not_grow)
kvorum_cluster_tests(restore_choices backup/restore_choices_test.py)
kvorum_cluster_tests(restore_property backup/restore_property_test.py)
kvorum_cluster_tests(paths storage/paths_test.py)
kvorum_cluster_tests(salvage storage/salvage_test.py)
kvorum_cluster_tests(proxy_namespace api/proxy_namespace_test.py SANITIZED UNSANITIZED "^extensions_|^a_proxy_")
kvorum_cluster_tests(archive_timeline backup/archive_timeline_test.py)
kvorum_cluster_tests(revision_time backup/revision_time_test.py)
kvorum_cluster_tests(rollback backup/rollback_test.py BUSY rollback)
kvorum_cluster_tests(s3 backup/s3_test.py)
kvorum_cluster_tests(s3_settings backup/s3_settings_test.py BUSY . PART clients)

kvorum_cluster_tests(kvorumctl tools/kvorumctl_test.py PART features)
kvorum_cluster_tests(heaviest_clients tools/heaviest_clients_test.py PART features IN_CI only_administrators)
kvorum_cluster_tests(export_import tools/export_import_test.py PART features)
kvorum_cluster_tests(shells tools/shells_test.py PART clients)

# For library/long_running_calls_test.py, which tests/interop runs.
kvorum_program(client_that_waits UNSANITIZED SRCS library/client_that_waits.cc LIBS kvorum_public_client)

# The console, in a browser.
kvorum_cluster_tests(console tools/console_test.py PART clients)

kvorum_cluster_tests(locks api/locks_test.py)

# Access control; locks, leases and requests during failures.
kvorum_cluster_tests(access_control security/access_control_test.py SANITIZED UNSANITIZED "left_open|every_route")
kvorum_cluster_tests(lock_queue api/lock_queue_test.py SANITIZED)
kvorum_cluster_tests(leases api/leases_test.py SANITIZED)
kvorum_cluster_tests(control_traffic api/control_traffic_test.py SANITIZED)
kvorum_cluster_tests(peer_failures api/peer_failures_test.py SANITIZED)

kvorum_cluster_tests(compression storage/compression_test.py BUSY ^memory LONG "^memory|^a_large")
foreach(seed RANGE 1 12)
  set(part sweeps)
  if(seed EQUAL 1)
    set(part "")
  endif()
  kvorum_add_test(compression_property.seed_${seed} PART ${part} NEEDS etcdutl_3.7 TIMEOUT 600 ENVIRONMENT KVORUM_TEST_SEED=${seed}
                  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/storage/compression_property_test.py)
endforeach()
set(only_with_etcd etcd_joins_a_compressing_cluster_and_takes_over_a_member)
kvorum_cluster_tests(compression_releases storage/compression_releases_test.py ONLY ${only_with_etcd} NEEDS etcd_3.7)
kvorum_cluster_tests(compression_releases storage/compression_releases_test.py EXCEPT ${only_with_etcd}
                     NEEDS kvorum_release_0.1 kvorum_release_0.3 etcd_3.6 etcd_3.7 PART releases)

# Data directories of earlier releases.
kvorum_cluster_tests(data_formats storage/data_formats_test.py)
kvorum_cluster_tests(release_0_3_files storage/release_0_3_files_test.py)
kvorum_cluster_tests(release_0_4_files storage/release_0_4_files_test.py)

# TLS of members.
kvorum_cluster_tests(tls tls_test.py SANITIZED BUSY cluster_lives)
kvorum_cluster_tests(tls_ways tls_ways_test.py)

# What the documentation says works: every page with commands that are marked to be run. Two pages
# change the system itself (sudo, systemctl), so deployment/install_test.py gives them a system of their own.
file(GLOB pages CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/docs/*.md)
list(FILTER pages INCLUDE REGEX "/[A-Za-z0-9_-]+\\.md$")  # no lock files or copies of an editor
foreach(page ${pages})
  file(STRINGS ${page} marks REGEX "^<!-- run")
  if(marks AND NOT page MATCHES "/(install|migration)\\.md$" AND KVORUM_HAS_UNSANITIZED_TESTS)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
    get_filename_component(name ${page} NAME_WE)
    kvorum_add_test(${name}.commands_of_the_documentation WAITS
                    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/documentation_test.py ${page})
  endif()
endforeach()
if(KVORUM_HAS_UNSANITIZED_TESTS)
  file(GLOB examples CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/examples/[a-z]*.sh)
  list(FILTER examples EXCLUDE REGEX "/functions\\.sh$")
  foreach(example ${examples})
    get_filename_component(name ${example} NAME_WE)
    kvorum_add_test(example_${name}.commands_of_the_documentation WAITS
                    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/documentation_test.py ${example})
  endforeach()
  kvorum_add_test(reference.is_current COMMAND ${CMAKE_SOURCE_DIR}/scripts/reference --check --program $<TARGET_FILE:kvorum>)
endif()

kvorum_cluster_tests(tracing observability/tracing_test.py BUSY its_stages PART clients)
kvorum_cluster_tests(monitoring observability/monitoring_test.py PART clients IN_CI "lead_to_a_section|has_an_entry")

if(KVORUM_SANITIZE)
  return()  # nobody installs those builds
endif()

kvorum_add_test(corruption.many_flipped_bits PART sweeps ALONE TIMEOUT 1800 ENVIRONMENT KVORUM_TEST_FLIPS=200 KVORUM_TEST_SEED=2
                COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/storage/corruption_test.py flipped_bits_give_no_wrong_answer_and_lose_nothing)

# Storms of requests, which keep all cores busy. The first run also builds the clients with Go.
set(overload_test python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/overload/overload_test.py)
kvorum_add_test(overload.short_storms_harm_nobody PART overload ALONE TIMEOUT 900 COMMAND ${overload_test} short_storms_harm_nobody)
kvorum_add_test(overload.members_survive_storms_in_512_mib PART overload ALONE TIMEOUT 1800
                COMMAND ${overload_test} members_survive_storms_in_512_mib)

# Programs of others on the installed library.
kvorum_cluster_tests(library_package library/library_package_test.py BUSY . PART clients TIMEOUT 900)

# Machines that lose power, each in a network namespace.
kvorum_cluster_tests(power_loss autopilot/power_loss_test.py PART containers-packages BUSY . TIMEOUT 600)

kvorum_cluster_tests(join_addresses autopilot/join_addresses_test.py PART containers-packages)

# The Debian packages on a system of their own.
set(make_system packages_and_a_bare_system_are_made)
kvorum_add_test(install.${make_system} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/deployment/install_test.py ${make_system}
                PROVIDES bare_system PART containers-packages TIMEOUT 600)
kvorum_cluster_tests(install deployment/install_test.py EXCEPT ${make_system} NEEDS bare_system PART containers-packages)

# Under Kubernetes and on it, with its own programs.
kvorum_add_test(kubernetes.programs_are_installed COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tests/support/kubernetes.py
                PROVIDES kubernetes PART containers-kubeadm TIMEOUT 1200)
set(in_containers NEEDS bare_system kubernetes BUSY .)
kvorum_cluster_tests(kubeadm deployment/kubeadm_test.py ${in_containers} PART containers-kubeadm TIMEOUT 900)
kvorum_cluster_tests(helm deployment/helm_test.py EXCEPT chart ${in_containers} PART containers-helm TIMEOUT 1500)
kvorum_cluster_tests(helm_values deployment/helm_values_test.py NEEDS kubernetes PART containers-helm)
kvorum_cluster_tests(helm_secrets deployment/helm_secrets_test.py ${in_containers} PART containers-helm TIMEOUT 1500)
# The first run also builds the programs of earlier releases.
kvorum_cluster_tests(helm_releases deployment/helm_releases_test.py ${in_containers} PART containers-upgrades TIMEOUT 3000)
kvorum_cluster_tests(helm_operations deployment/helm_operations_test.py ${in_containers} PART containers-operations TIMEOUT 3000)
