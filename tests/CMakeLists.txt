if(NOT KVORUM_TESTS)
  return()
endif()

foreach(folder support suite house scenarios planted e2e interop recovery robustness sweep arm64 machines)
  add_subdirectory(${folder})
endforeach()
