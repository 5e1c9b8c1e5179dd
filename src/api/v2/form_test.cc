#include "api/v2/form.h"

#include <utility>
#include <vector>

#include "gtest/gtest.h"

namespace kvorum::api_v2 {
namespace {

using Fields = std::vector<std::pair<std::string, std::string>>;

std::pair<Fields, std::string> Parse(std::string text) {
  Fields fields;
  std::string error = ParseForm(
      text, [&fields](std::string_view name, std::string_view value) { fields.emplace_back(name, value); });
  return {fields, error};
}

TEST(V2Form, HasDecodedPairsInOrder) {
  EXPECT_EQ(Parse("").first, Fields());
  EXPECT_EQ(Parse("b=1&a=%41+b%2bc&&=&d&e==&a=2").first,
            (Fields{{"b", "1"}, {"a", "A b+c"}, {"", ""}, {"d", ""}, {"e", "="}, {"a", "2"}}));
  EXPECT_EQ(Parse("%76alue=%00%ff\xc3").first, (Fields{{"value", std::string("\0\xff\xc3", 3)}}));
}

TEST(V2Form, ReportsMalformedPairs) {
  for (const char* text : {"x=%zz", "x=%", "x=a%4", "%g1=1", "x=%1&y=2", "x=%\xc3\xa9"})
    EXPECT_EQ(Parse(text).second, "malformed percent escape") << text;
  EXPECT_EQ(Parse("a;b").second, "malformed field: write a semicolon as %3B");
}

TEST(V2Form, KeepsWhatIsWellAmongWhatIsNot) {
  EXPECT_EQ(Parse("a=1&b=%&c;d&e=2").first, (Fields{{"a", "1"}, {"e", "2"}}));
}

TEST(V2MediaType, AcceptsWhatEtcdAccepts) {
  EXPECT_EQ(ParseMediaType(" Application/X-WWW-Form-Urlencoded ; charset=utf-8;").type, kFormType);
  for (const char* text : {" A/B ; charset = utf-8;", R"(a/b; x="y\"z\q;"; z=1)", R"(a/b; x="")", "foo"})
    EXPECT_EQ(ParseMediaType(text).error, "") << text;
  for (const char* text : {"a/b; charset", "a/b; x=\"1", "a/b; x=", "a/b; x=1; X=2", "a/b;;", ";", "foo bar",
                           "foo/", "foo/bar baz"})
    EXPECT_EQ(ParseMediaType(text).error, "malformed Content-Type") << text;
}

}  // namespace
}  // namespace kvorum::api_v2
