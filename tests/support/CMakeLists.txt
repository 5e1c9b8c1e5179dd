# What tests of whole programs share: processes, ports, temporary directories, servers.
add_library(kvorum_test_support STATIC interop.cc process.cc server.cc)
target_precompile_headers(kvorum_test_support REUSE_FROM kvorum_pch)
target_include_directories(kvorum_test_support PUBLIC ${CMAKE_SOURCE_DIR}/tests)
target_compile_definitions(kvorum_test_support PRIVATE KVORUM_PROGRAM="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/kvorum")
target_link_libraries(kvorum_test_support PUBLIC kvorum_base)

# Preloaded by the test that counts the work of a write.
add_library(kvorum_byte_counter MODULE byte_counter.cc)
set_target_properties(kvorum_byte_counter PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
target_compile_options(kvorum_byte_counter PRIVATE -fno-builtin)  # or its memmove would become its memcpy
target_link_libraries(kvorum_byte_counter PRIVATE ${CMAKE_DL_LIBS})

kvorum_pytest_tests()
