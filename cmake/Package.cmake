# `cmake --install` installs the programs with their man pages and completions (component `programs`), and the
# client library as one archive with its headers, for find_package(Kvorum) and pkg-config (component `library`). The
# target `installed` builds both components.

include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

install(TARGETS kvorum kvorumctl kvorumutl RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT programs)

# A compiler from outside the system has a newer libstdc++ than the machines that run the programs. The programs get a hidden
# copy, so that the system's C++ libraries keep using only the system's.
# See docs/internals/decisions.md, "Static programs in the tarball".
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-libgcc-file-name
                OUTPUT_VARIABLE libgcc OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
file(REAL_PATH ${libgcc} libgcc)
foreach(program kvorum kvorumctl kvorumutl)
  target_link_options(${program} PRIVATE LINKER:--as-needed,--build-id)  # only Debian's own GCC has these defaults
  if(NOT libgcc MATCHES "^/usr/lib")
    target_link_options(${program} PRIVATE -static-libstdc++ LINKER:--exclude-libs,libstdc++.a
                        LINKER:--version-script,${PROJECT_SOURCE_DIR}/packaging/private_runtime.map)
  endif()
endforeach()

set(manual ${PROJECT_BINARY_DIR}/manual)
add_custom_command(OUTPUT ${manual}/man/man1/kvorum.1
                   COMMAND ${CMAKE_COMMAND} -E rm -rf ${manual}
                   COMMAND kvorum_manual ${manual}
                   DEPENDS kvorum_manual)
add_custom_target(manual ALL DEPENDS ${manual}/man/man1/kvorum.1)
install(DIRECTORY ${manual}/ DESTINATION ${CMAKE_INSTALL_DATADIR} COMPONENT programs)

set(archive ${PROJECT_BINARY_DIR}/libkvorum-client.a)
set(parts public_client http admission base hidden_proto)
list(TRANSFORM parts PREPEND kvorum_)
# An ar script cannot quote a space, so its paths are relative to the build directory.
set(script "create libkvorum-client.a\n")
foreach(part ${parts})
  string(APPEND script "addlib $<PATH:RELATIVE_PATH,$<TARGET_FILE:${part}>,${PROJECT_BINARY_DIR}>\n")
endforeach()
file(GENERATE OUTPUT ${PROJECT_BINARY_DIR}/package/archive.mri CONTENT "${script}save\nend\n")
add_custom_command(OUTPUT ${archive}
                   COMMAND ${CMAKE_COMMAND} -E rm -f ${archive}
                   COMMAND ${CMAKE_AR} -M < package/archive.mri
                   WORKING_DIRECTORY ${PROJECT_BINARY_DIR}
                   DEPENDS ${parts} ${PROJECT_BINARY_DIR}/package/archive.mri)
add_custom_target(kvorum_client_archive ALL DEPENDS ${archive})
add_custom_target(installed ALL DEPENDS kvorum kvorumctl kvorumutl manual kvorum_client_archive)

install(FILES ${archive} DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT library)
install(DIRECTORY include/kvorum DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT library)

configure_package_config_file(cmake/KvorumConfig.cmake.in ${PROJECT_BINARY_DIR}/package/KvorumConfig.cmake
                              INSTALL_DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/Kvorum
                              PATH_VARS CMAKE_INSTALL_INCLUDEDIR CMAKE_INSTALL_LIBDIR)
write_basic_package_version_file(${PROJECT_BINARY_DIR}/package/KvorumConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
install(FILES ${PROJECT_BINARY_DIR}/package/KvorumConfig.cmake ${PROJECT_BINARY_DIR}/package/KvorumConfigVersion.cmake
        DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/Kvorum COMPONENT library)
# `cmake --install --prefix` may choose another prefix later.
cmake_path(RELATIVE_PATH CMAKE_INSTALL_PREFIX BASE_DIRECTORY ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig OUTPUT_VARIABLE relative_prefix)
configure_file(cmake/kvorum-client.pc.in ${PROJECT_BINARY_DIR}/package/kvorum-client.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/package/kvorum-client.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT library)

# For packaging/contents.py.
file(GENERATE OUTPUT ${PROJECT_BINARY_DIR}/package/facts.json CONTENT
     "{\"version\": \"${KVORUM_FULL_VERSION}\", \"processor\": \"${CMAKE_SYSTEM_PROCESSOR}\", \"sysroot\": \"${CMAKE_SYSROOT}\",
       \"boost\": \"${Boost_VERSION_MAJOR}.${Boost_VERSION_MINOR}\", \"compiler\": \"${CMAKE_CXX_COMPILER}\"}\n")
