#include "cmd/kvorumctl/key_tree.h"

#include "gtest/gtest.h"

namespace kvorum::ctl {
namespace {

TEST(KvorumctlKeyTree, IsDrawn) {
  google::protobuf::RepeatedPtrField<mvccpb::KeyValue> pairs;
  for (const char* key : {"a", "a/b/c/1", "a/b/c/2", "z"}) {
    mvccpb::KeyValue* pair = pairs.Add();
    pair->set_key(key);
    pair->set_value("12");
  }
  EXPECT_EQ(KeyTree(pairs),
            "├── a  (3 B)\n"
            "├── a/b/c/  (2 keys, 18 B)\n"
            "│   ├── 1  (9 B)\n"
            "│   └── 2  (9 B)\n"
            "└── z  (3 B)\n"
            "4 keys, 24 B\n");
  pairs.Add()->set_key(std::string(100'000, '/'));
  EXPECT_FALSE(KeyTree(pairs).empty()) << "deeper than any stack";
}

}  // namespace
}  // namespace kvorum::ctl
