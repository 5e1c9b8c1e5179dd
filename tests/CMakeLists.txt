if(NOT KVORUM_TESTS)
  return()
endif()

include(Pytest)
kvorum_collect_pytest()

foreach(folder support suite house scenarios planted e2e interop judges applications recovery robustness soak sweep arm64 machines)
  add_subdirectory(${folder})
endforeach()
