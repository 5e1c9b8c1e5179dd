#include "api/methods/methods.h"

#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <string>

#include "fmt/format.h"
#include "gtest/gtest.h"

namespace kvorum::api_methods {
namespace {

/// Reads the text of the files, so that a new file counts before anything links its messages.
std::set<std::string> DeclaredMethods() {
  std::set<std::string> methods;
  for (const auto& entry : std::filesystem::directory_iterator(KVORUM_PROTO_FOLDER)) {
    if (entry.path().extension() != ".proto") continue;
    std::ifstream file(entry.path());
    std::string package;
    std::string service;
    for (std::string line; std::getline(file, line);) {
      std::string keyword;
      std::string name;
      std::istringstream(line.substr(0, line.find_first_of("({;"))) >> keyword >> name;
      if (keyword == "package") package = name;
      if (keyword == "service") service = name;
      if (keyword == "rpc") methods.insert(fmt::format("/{}.{}/{}", package, service, name));
    }
  }
  return methods;
}

TEST(Methods, EachMethodOfTheProtoFilesHasOneRow) {
  const std::set<std::string> declared = DeclaredMethods();
  for (const std::string& name : declared) EXPECT_NE(FindMethod(name), nullptr) << name << " has no row";
  for (const Method& method : AllMethods())
    EXPECT_TRUE(declared.contains(std::string(method.name))) << method.name << " is not in proto/";
}

TEST(Methods, AreFoundByTheirWholeNameOnly) {
  for (const std::string_view name : {"", "Range", "/etcdserverpb.KV/", "/etcdserverpb.KV/Range/"})
    EXPECT_EQ(FindMethod(name), nullptr) << name;
}

TEST(Methods, OnlyWritesHaveTheTraitsOfWrites) {
  for (const Method& method : AllMethods()) {
    if (method.effect == Effect::kWrite) continue;
    EXPECT_EQ(method.traits.only_reads, nullptr) << method.name;
    EXPECT_FALSE(method.traits.invalidates_cache) << method.name;
  }
}

}  // namespace
}  // namespace kvorum::api_methods
