# Writes the definitions of embedded.h to OUTPUT, from the files SCRIPT and ALERTS.
file(READ ${SCRIPT} script)
file(READ ${ALERTS} alerts)
file(WRITE ${OUTPUT} "#include \"cmd/setup/embedded.h\"
namespace kvorum::setup {
std::string_view InstallFunctions() { return R\"embedded(${script})embedded\"; }
std::string_view AlertRules() { return R\"embedded(${alerts})embedded\"; }
}
")
