if(NOT KVORUM_PLANTED_BUGS)
  return()
endif()

# One test for each injected bug, so that a bug without a detecting test fails.
set(header ${PROJECT_SOURCE_DIR}/src/base/planted_bug.h)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${header} hunters.txt)
file(READ ${header} text)
string(REGEX MATCHALL "X\\(k[A-Za-z0-9]+, *\"[^\"]+" bugs "${text}")
list(TRANSFORM bugs REPLACE "^.*\"" "")
foreach(bug ${bugs})
  kvorum_add_test(planted.${bug} PART planted TIMEOUT 1800
                  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/hunt.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${bug})
endforeach()

kvorum_pytest_tests()

# The programs that the detecting tests run.
file(READ hunters.txt text)
string(REGEX MATCHALL "kvorum-[a-z]+|[a-z0-9_]+_(test|fuzzer)" programs "${text}")
add_custom_target(hunters)
add_dependencies(hunters ${programs} kvorum kvorumctl)
