#include "base/planted_bug.h"

#include <cstdlib>

#include "base/check.h"

#if KVORUM_PLANTED_BUGS

namespace kvorum {
namespace {

PlantedBug BugOfEnvironment() {
  const char* const name = std::getenv("KVORUM_PLANTED_BUG");
  if (name == nullptr) return PlantedBug::kNone;
  const PlantedBug bug = PlantedBugNamed(name);
  KVORUM_CHECK(bug != PlantedBug::kNone, "KVORUM_PLANTED_BUG: no bug is called {}", name);
  return bug;
}

}  // namespace

PlantedBug planted_bug = BugOfEnvironment();

PlantedBug PlantedBugNamed(std::string_view name) {
#define KVORUM_MATCH_BUG(constant, bug_name, description) \
  if (name == (bug_name)) return PlantedBug::constant;
  KVORUM_FOR_EACH_PLANTED_BUG(KVORUM_MATCH_BUG)
#undef KVORUM_MATCH_BUG
  return PlantedBug::kNone;
}

}  // namespace kvorum

#endif
