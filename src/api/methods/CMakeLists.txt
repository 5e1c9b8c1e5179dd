kvorum_library(api_methods
  SRCS effects.cc methods.cc
  USES base
  LIBS kvorum_proto
  TESTS effects_test.cc methods_test.cc)

if(TARGET api_methods_test)
  target_compile_definitions(api_methods_test PRIVATE KVORUM_PROTO_FOLDER="${PROJECT_SOURCE_DIR}/proto")
endif()
