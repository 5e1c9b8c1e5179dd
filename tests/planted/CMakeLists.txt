if(NOT KVORUM_PLANTED_BUGS)
  return()
endif()

# A test for each bug that there is, so that one without a hunter fails.
set(header ${PROJECT_SOURCE_DIR}/src/base/planted_bug.h)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${header})
file(READ ${header} text)
string(REGEX MATCHALL "X\\(k[A-Za-z0-9]+, *\"[^\"]+" bugs "${text}")
list(TRANSFORM bugs REPLACE "^.*\"" "")
foreach(bug ${bugs})
  kvorum_add_test(planted.${bug} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/hunt.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${bug})
endforeach()
