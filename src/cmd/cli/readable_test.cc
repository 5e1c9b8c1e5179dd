#include "cmd/cli/readable.h"

#include "base/wire.h"
#include "gtest/gtest.h"

namespace kvorum::cli {
namespace {

TEST(Readable, ShowsTextAsItIsAndNothingThatSteersTheTerminal) {
  EXPECT_EQ(ReadableValue("plain\ttext\nof two lines ä", Colors::kNo), "plain\ttext\nof two lines ä");
  EXPECT_EQ(ReadableKey("a\x1b[2Jb\n"), "a\\x1b[2Jb\\n");
  EXPECT_EQ(ReadableKey("\xe2\x80\xae"
                        "abc"),
            "\\xe2\\x80\\xae"
            "abc")
      << "text is not turned around";
  EXPECT_EQ(ReadableValue(std::string("\0\xff"
                                      "a",
                                      3),
                          Colors::kNo),
            "\\x00\\xffa (3 bytes)");
  EXPECT_EQ(ReadableValue("", Colors::kYes), "");
}

TEST(Readable, IndentsJson) {
  EXPECT_EQ(ReadableValue(R"({"b":[1,true,{}],"a":"x\"y", "c" : [] })", Colors::kNo),
            "{\n  \"b\": [\n    1,\n    true,\n    {}\n  ],\n  \"a\": \"x\\\"y\",\n  \"c\": []\n}");
  EXPECT_EQ(ReadableValue("{no json}", Colors::kYes), "{no json}");
  EXPECT_EQ(ReadableValue("[1]", Colors::kYes), "[\n  \x1b[33m1\x1b[0m\n]");
}

TEST(Readable, NamesObjectsOfKubernetes) {
  std::string type;
  wire::AppendBytes(type, 1, "v1");
  wire::AppendBytes(type, 2, "Pod");
  std::string metadata;
  wire::AppendBytes(metadata, 1, "web-0");
  wire::AppendBytes(metadata, 3, "shop");
  std::string object;
  wire::AppendBytes(object, 1, metadata);
  wire::AppendUint(object, 2, 7);
  std::string unknown;
  wire::AppendBytes(unknown, 1, type);
  wire::AppendBytes(unknown, 2, object);
  const std::string shown = ReadableValue(std::string("k8s\0", 4) + unknown, Colors::kNo);
  EXPECT_TRUE(shown.starts_with("apiVersion: v1\nkind: Pod\nname: web-0\nnamespace: shop\nfields:\n"))
      << shown;
  EXPECT_TRUE(shown.ends_with("  2: 7")) << shown;
}

}  // namespace
}  // namespace kvorum::cli
