if(KVORUM_SANITIZE)
  return()  # they read sources, which are the same in every build
endif()

# The rules of the house, their own tests, and the shell scripts.
kvorum_add_test(house.rules_of_rules PART checks COMMAND ${KVORUM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/house_test.py)
kvorum_add_test(house.rules PART checks COMMAND ${KVORUM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/house.py ${CMAKE_SOURCE_DIR})
kvorum_add_test(house.manual PART checks COMMAND ${KVORUM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/manual_test.py)
kvorum_add_test(house.lint PART lint COMMAND ${CMAKE_SOURCE_DIR}/scripts/lint ALONE TIMEOUT 2400)
kvorum_add_test(house.lint_of_all_files PART linters COMMAND ${CMAKE_SOURCE_DIR}/scripts/lint --all ALONE TIMEOUT 2400)
kvorum_add_test(house.lint_sees_every_change PART checks COMMAND ${KVORUM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/lint_test.py)
kvorum_add_test(house.format PART checks COMMAND ${CMAKE_SOURCE_DIR}/scripts/format --check)
kvorum_add_test(house.shell PART checks
  COMMAND sh -c "cd '${CMAKE_SOURCE_DIR}' && git grep -lE '^#!.*/(ba)?sh' scripts examples .ci | xargs shellcheck -x")
kvorum_add_test(house.scripts PART checks COMMAND ${KVORUM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/scripts_test.py)
