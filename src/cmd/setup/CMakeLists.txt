set(embedded ${CMAKE_CURRENT_BINARY_DIR}/embedded.cc)
set(script ${CMAKE_CURRENT_SOURCE_DIR}/install.sh)
set(alerts ${PROJECT_SOURCE_DIR}/monitoring/alerts.yml)
add_custom_command(
  OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${embedded} -DSCRIPT=${script} -DALERTS=${alerts} -P ${CMAKE_CURRENT_SOURCE_DIR}/Embed.cmake
  DEPENDS ${script} ${alerts} ${CMAKE_CURRENT_SOURCE_DIR}/Embed.cmake
  COMMENT "Embedding the installation script and the alerts")

kvorum_library(cmd_setup COLD
  SRCS certificates.cc environment_file.cc folder.cc install_script.cc instructions.cc machine.cc member_config.cc request.cc
       revocation.cc setup.cc start_checks.cc
  USES base config http peer archive cmd_cli
  LIBS OpenSSL::Crypto absl::time
  TESTS setup_test.cc
  TEST_LIBS kvorum_base_testing)
target_sources(kvorum_cmd_setup PRIVATE ${embedded})
