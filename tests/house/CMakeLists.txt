if(KVORUM_SANITIZE)
  return()  # they read sources, which are the same in every build
endif()

# The rules of the house, their own tests, and the shell scripts.
add_test(NAME house.rules_of_rules
         COMMAND ${KVORUM_PYTHON} -B -m unittest -q house_test
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
add_test(NAME house.rules COMMAND ${KVORUM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/house.py ${CMAKE_SOURCE_DIR})
add_test(NAME house.lint COMMAND ${CMAKE_SOURCE_DIR}/scripts/lint --check)
set_tests_properties(house.lint PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 1200)
add_test(NAME house.format COMMAND ${CMAKE_SOURCE_DIR}/scripts/format --check)
add_test(NAME house.shell COMMAND sh -c "grep -lE '^#!.*/(ba)?sh' scripts/* .ci/* | xargs shellcheck -x" WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
