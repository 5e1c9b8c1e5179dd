if(NOT KVORUM_SANITIZE)
  kvorum_add_test(suite.sees_what_did_not_pass PART checks COMMAND ${KVORUM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/suite_test.py)
endif()
