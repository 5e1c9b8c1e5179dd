# kvorum_cluster_tests(PREFIX script [SANITIZED] [UNSANITIZED regex] [BOTH regex] [ETCD minor] [EXCEPT test…]): a Python
# script over tests/support/cluster.py; each of its tests, the functions without arguments, is known to ctest as
# PREFIX.name. They run with Debian's etcd, or with a release that tests/support/etcd_release.py makes. Those that are not
# SANITIZED run with the release build alone, for they take minutes and look at what is said, not at how; so do those of a
# SANITIZED script whose names have what UNSANITIZED says. The others run with sanitizers, and with the release build only
# where it is tested alone (KVORUM_UNIT_TESTS), or where they ask more of it (BOTH). SKIPS: a test ends with 77
# where the machine lacks what it needs.
function(kvorum_cluster_tests prefix script)
  cmake_parse_arguments(arg "SANITIZED;SKIPS" "ETCD;UNSANITIZED;BOTH" "EXCEPT" ${ARGN})
  if(KVORUM_SANITIZE AND NOT arg_SANITIZED)
    return()
  endif()
  set(build release)
  if(KVORUM_SANITIZE)
    set(build sanitized)
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${script})
  file(STRINGS ${script} lines REGEX "^def [a-z0-9_]+\\(\\)( -> None)?:")
  foreach(line ${lines})
    string(REGEX REPLACE "^def ([a-z0-9_]+).*" "\\1" name ${line})
    if(NOT arg_SANITIZED OR (arg_UNSANITIZED AND name MATCHES "${arg_UNSANITIZED}"))
      set(builds release)
    elseif(KVORUM_UNIT_TESTS OR (arg_BOTH AND name MATCHES "${arg_BOTH}"))
      set(builds release sanitized)
    else()
      set(builds sanitized)
    endif()
    if(name IN_LIST arg_EXCEPT OR NOT build IN_LIST builds)
      continue()
    endif()
    add_test(NAME ${prefix}.${name} COMMAND python3 -B ${script} ${name})
    set_tests_properties(${prefix}.${name} PROPERTIES TIMEOUT 180
                         ENVIRONMENT "KVORUM_PROGRAM=$<TARGET_FILE:kvorum>;KVORUM_TEST_ETCD_RELEASE=${arg_ETCD};KVORUM_SANITIZED=${KVORUM_SANITIZE}")
    if(arg_SKIPS)
      set_tests_properties(${prefix}.${name} PROPERTIES SKIP_RETURN_CODE 77)
    endif()
    if(arg_ETCD)
      set_tests_properties(${prefix}.${name} PROPERTIES FIXTURES_REQUIRED etcd_${arg_ETCD})
    endif()
  endforeach()
endfunction()

foreach(folder support house scenarios e2e interop robustness fuzz)
  if(KVORUM_TESTS AND EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
