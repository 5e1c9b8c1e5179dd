#include "cmd/kvorumctl/key_tree.h"

#include "gtest/gtest.h"

namespace kvorum::ctl {
namespace {

TEST(KvorumctlKeyTree, IsDrawn) {
  KeySizes pairs = {{"a", 2}, {"a/b/c/1", 2}, {"a/b/c/2", 2}, {"z", 2}};
  EXPECT_EQ(KeyTree(pairs),
            "├── a  (3 B)\n"
            "├── a/b/c/  (2 keys, 18 B)\n"
            "│   ├── 1  (9 B)\n"
            "│   └── 2  (9 B)\n"
            "└── z  (3 B)\n"
            "4 keys, 24 B\n");
  pairs.emplace_back(std::string(100'000, '/'), 0);
  EXPECT_FALSE(KeyTree(pairs).empty()) << "deeper than any stack";
}

}  // namespace
}  // namespace kvorum::ctl
