# The page becomes a part of the program.
find_program(KVORUM_ESBUILD esbuild REQUIRED)
file(GLOB page CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/page/*)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/files.cc)
add_custom_command(
  OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${embedded} -DWORK_DIR=${CMAKE_CURRENT_BINARY_DIR}/page
          -DPAGE=${CMAKE_CURRENT_SOURCE_DIR}/page -DESBUILD=${KVORUM_ESBUILD}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/EmbedPage.cmake
  DEPENDS ${page} ${CMAKE_CURRENT_SOURCE_DIR}/EmbedPage.cmake
  COMMENT "Embedding the console's page")

kvorum_library(console COLD
  SRCS
    measurements.cc
    pages.cc
    reporter.cc
  USES base backend cluster http member
  LIBS kvorum_proto
  TESTS
    console_test.cc)
target_sources(kvorum_console PRIVATE ${embedded})
