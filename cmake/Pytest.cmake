# Registers each test that pytest collects as a ctest test. The build and the quick tier do not need pytest.

# scripts/install creates this virtual environment from tests/requirements.txt.
set(cache "$ENV{XDG_CACHE_HOME}")
if(NOT cache)
  set(cache $ENV{HOME}/.cache)
endif()
set(KVORUM_PYTEST_PYTHON ${cache}/kvorum/python/bin/python CACHE FILEPATH "A Python that has the packages of tests/requirements.txt")

# Each test starts pytest, so the command keeps the bytecode and leaves out unused plugins.
set(KVORUM_PYTEST env PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 PYTEST_ADDOPTS= PYTHONDONTWRITEBYTECODE=
    ${KVORUM_PYTEST_PYTHON} -Xpycache_prefix=${PROJECT_BINARY_DIR}/pytest/bytecode
    -m pytest -qq -rs --capture=no -pno:cacheprovider -pno:doctest -pno:junitxml)
set(KVORUM_PYTEST_LIST ${PROJECT_BINARY_DIR}/pytest/tests.cmake)

# Writes KVORUM_PYTEST_LIST, unless the test files are unchanged. If pytest is missing or a file cannot be imported, registers
# the failing test pytest.collection instead, and leaves the cause in failure.log, which tests/suite/run.py checks.
function(kvorum_collect_pytest)
  if(NOT KVORUM_ALL_TESTS)
    file(WRITE ${KVORUM_PYTEST_LIST} "")
    unset(KVORUM_PYTEST_DIGEST CACHE)
    return()
  endif()
  set(tests ${PROJECT_SOURCE_DIR}/tests)
  file(GLOB_RECURSE inputs CONFIGURE_DEPENDS ${tests}/*.py ${tests}/*.sh)
  list(FILTER inputs INCLUDE REGEX "/[A-Za-z0-9_-]+\\.(py|sh)$")  # no lock files of an editor
  list(APPEND inputs ${PROJECT_SOURCE_DIR}/pytest.ini)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${inputs})
  set(digest "${KVORUM_SANITIZE}")
  foreach(input ${inputs})
    file(SHA1 ${input} contents)
    string(SHA1 digest "${digest} ${input} ${contents}")
  endforeach()
  if(digest STREQUAL "${KVORUM_PYTEST_DIGEST}" AND EXISTS ${KVORUM_PYTEST_LIST})
    return()
  endif()

  file(REMOVE ${KVORUM_PYTEST_LIST})
  file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/pytest)
  set(log ${PROJECT_BINARY_DIR}/pytest/failure.log)
  execute_process(COMMAND env KVORUM_TEST_ETCD_RELEASE= KVORUM_SANITIZED=${KVORUM_SANITIZE}
                          ${KVORUM_PYTEST} ${tests} --collect-only --assert=plain --write-cmake=${KVORUM_PYTEST_LIST}
                  RESULT_VARIABLE status OUTPUT_FILE ${log} ERROR_FILE ${log})
  if(status EQUAL 0)
    file(REMOVE ${log})
  else()
    message(STATUS "pytest has not collected the process tests: see ${log}")
    file(WRITE ${KVORUM_PYTEST_LIST} "")
    kvorum_add_test(pytest.collection COMMAND sh -c "cat \"$0\" && false" ${log})
    set(digest "")
  endif()
  set(KVORUM_PYTEST_DIGEST "${digest}" CACHE INTERNAL "The inputs of the last successful collection")
endfunction()

# Registers the collected tests of the current folder and its subfolders.
function(kvorum_pytest_tests)
  include(${KVORUM_PYTEST_LIST})
endfunction()

# tests/suite/registration.py writes the calls. Each option stands for a marker in pytest.ini.
function(kvorum_add_pytest name node_id)
  cmake_parse_arguments(arg "BUSY;ALONE;ASAN;NO_TSAN" "TIMEOUT;ETCD;PART;PROVIDES" "NEEDS" ${ARGN})
  cmake_path(IS_PREFIX CMAKE_CURRENT_SOURCE_DIR ${PROJECT_SOURCE_DIR}/${node_id} is_in_folder)
  if(NOT is_in_folder OR (NOT KVORUM_HAS_UNSANITIZED_TESTS AND NOT arg_ASAN) OR (KVORUM_SANITIZE STREQUAL "thread" AND arg_NO_TSAN))
    return()
  endif()
  if(arg_ETCD)
    list(APPEND arg_NEEDS etcd_${arg_ETCD})
  endif()
  set(scheduling)
  set(variables)
  if(arg_ALONE)
    set(scheduling ALONE)
  elseif(arg_BUSY)
    kvorum_report_variables(${name} variables)
  else()
    set(scheduling WAITS)
  endif()
  kvorum_add_test(${name} ${scheduling} TIMEOUT ${arg_TIMEOUT} PART ${arg_PART} PROVIDES ${arg_PROVIDES} NEEDS ${arg_NEEDS}
    COMMAND ${KVORUM_PYTEST} ${PROJECT_SOURCE_DIR}/${node_id}
    ENVIRONMENT KVORUM_TEST_ETCD_RELEASE=${arg_ETCD} KVORUM_SANITIZED=${KVORUM_SANITIZE} ${variables})
endfunction()
