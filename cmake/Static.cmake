# The target `static_programs` links the programs' objects a second time, statically, into static/. The component `static`
# installs them for the tarball, without debug information but with the names that a crash report needs.
# packaging/static_link.py puts archives in place of the shared libraries.

set(folder ${PROJECT_BINARY_DIR}/static)
set(script ${PROJECT_SOURCE_DIR}/packaging/static_link.py)
add_custom_target(static_libraries COMMAND ${KVORUM_PYTHON} -B ${script} prepare ${PROJECT_BINARY_DIR}
                  BYPRODUCTS ${folder}/libraries.stamp COMMENT "Checking the static libraries" USES_TERMINAL)

add_library(static_runtime OBJECT EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/packaging/static_runtime.cc)
target_include_directories(static_runtime PRIVATE ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(static_runtime PRIVATE OpenSSL::Crypto)

pkg_check_modules(LIBCRYPTO QUIET libcrypto)  # newer versions need zlib and Zstandard

add_custom_target(static_programs)
foreach(program kvorum kvorumctl kvorumutl)
  set(target ${program}_static)
  add_executable(${target} EXCLUDE_FROM_ALL $<TARGET_OBJECTS:${program}>)
  get_target_property(libraries ${program} LINK_LIBRARIES)
  target_link_libraries(${target} PRIVATE static_runtime ${libraries} ${LIBCRYPTO_STATIC_LIBRARIES})
  target_link_options(${target} PRIVATE LINKER:--wrap=dlopen,--build-id)
  set_target_properties(${target} PROPERTIES
                        RUNTIME_OUTPUT_DIRECTORY ${folder} SKIP_BUILD_RPATH ON
                        CXX_LINKER_LAUNCHER "${KVORUM_PYTHON};-B;${script};link;${PROJECT_BINARY_DIR}"
                        LINK_DEPENDS "${folder}/libraries.stamp;${script}")
  # With OUTPUT_NAME instead, ninja's target `kvorum` would mean the static program.
  add_custom_command(TARGET ${target} POST_BUILD
                     COMMAND ${CMAKE_COMMAND} -E create_hardlink $<TARGET_FILE:${target}> ${folder}/${program})
  add_dependencies(${target} static_libraries)
  add_dependencies(static_programs ${target})
  install(CODE "set(bin \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}\")
                file(MAKE_DIRECTORY \"\${bin}\")
                execute_process(COMMAND \"${CMAKE_STRIP}\" --strip-debug -o \"\${bin}/${program}\" \"${folder}/${program}\" COMMAND_ERROR_IS_FATAL ANY)
                file(CHMOD \"\${bin}/${program}\" PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)"
          COMPONENT static EXCLUDE_FROM_ALL)
endforeach()
install(DIRECTORY ${manual}/ DESTINATION ${CMAKE_INSTALL_DATADIR} COMPONENT static EXCLUDE_FROM_ALL)

# The references of src/net/s3/https.cc are weak, and would take nothing from an archive.
foreach(target kvorum_static kvorumutl_static)
  target_link_options(${target} PRIVATE LINKER:--whole-archive,-l:libcurl.a,--no-whole-archive)
endforeach()
