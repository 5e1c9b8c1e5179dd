#include "cmd/kvorumctl/differences.h"

#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "gtest/gtest.h"
#include "rapidcheck/gtest.h"

namespace kvorum::ctl {
namespace {

TEST(LineDifferences, ShowChangesWithWhatIsAroundThem) {
  EXPECT_EQ(LineDifferences("a\nb\nc\nd\ne\nf\ng\nh\ni", "a\nb\nc\nD\ne\nf\ng\nh\ni"),
            "@@ line 2\n    b\n    c\n-   d\n+   D\n    e\n    f\n");
  EXPECT_EQ(LineDifferences(R"({"a":1})", R"({"a":2})"),
            "@@ line 1\n    {\n-     \"a\": 1\n+     \"a\": 2\n    }\n");
  EXPECT_EQ(LineDifferences("one", "two"), std::nullopt);
  EXPECT_EQ(LineDifferences(R"({"a":1})", R"({"a": 1})"), std::nullopt) << "the caller shows both whole";
}

RC_GTEST_PROP(LineDifferences, TurnOneValueIntoTheOther, ()) {
  const auto lines = rc::gen::nonEmpty(
      rc::gen::container<std::vector<std::string>>(rc::gen::element<std::string>("a", "b", "c", "")));
  const std::vector<std::string> before = *lines;
  const std::vector<std::string> after = *lines;
  const std::optional<std::string> text =
      LineDifferences(absl::StrJoin(before, "\n"), absl::StrJoin(after, "\n"));
  RC_PRE(text.has_value());
  std::vector<std::string> patched = before;
  auto at = patched.begin();
  for (const std::string& line : std::vector<std::string>(absl::StrSplit(*text, '\n', absl::SkipEmpty()))) {
    if (line[0] == '@') {
      at = patched.begin() + std::stoi(line.substr(8)) - 1;
    } else if (line[0] == '+') {
      at = patched.insert(at, line.substr(4)) + 1;
    } else {
      RC_ASSERT(*at == line.substr(4));
      at = line[0] == '-' ? patched.erase(at) : at + 1;
    }
  }
  RC_ASSERT(patched == after);
}

}  // namespace
}  // namespace kvorum::ctl
