#include "cmd/kvorumctl/key_tree.h"

#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "base/counted.h"
#include "cmd/cli/output.h"
#include "cmd/cli/readable.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

constexpr int kMaxDepth = 64;  // deeper levels are not split

struct Branch {
  std::map<std::string, std::unique_ptr<Branch>, std::less<>> branches;
  uint64_t keys = 0;
  uint64_t bytes = 0;
  bool is_key = false;
};

void Add(Branch* root, std::string_view rest, uint64_t value_bytes) {
  Branch* at = root;
  const uint64_t bytes = rest.size() + value_bytes;
  for (int depth = 0;; ++depth) {
    ++at->keys;
    at->bytes += bytes;
    if (rest.empty()) break;
    // A name includes the trailing slash, so that "a" and "a/" differ.
    const size_t slash = depth < kMaxDepth ? rest.find('/') : std::string_view::npos;
    const std::string_view name = rest.substr(0, slash == std::string_view::npos ? slash : slash + 1);
    rest.remove_prefix(name.size());
    std::unique_ptr<Branch>& next = at->branches[std::string(name)];
    if (next == nullptr) next = std::make_unique<Branch>();
    at = next.get();
  }
  at->is_key = true;
}

struct Line {
  std::string name;
  const Branch* branch;
  std::string indent;  ///< for the children
  std::string lead;
};

}  // namespace

std::string KeyTree(const KeySizes& keys) {
  Branch root;
  for (const auto& [key, bytes] : keys) Add(&root, key, bytes);
  std::string text;
  std::vector<Line> waiting;
  const auto push = [&](const Branch& branch, const std::string& indent) {
    size_t left = branch.branches.size();
    std::vector<Line> lines;
    for (const auto& [name, next] : branch.branches) {
      const bool last = --left == 0;
      lines.push_back(
          {name, next.get(), indent + (last ? "    " : "│   "), indent + (last ? "└── " : "├── ")});
    }
    waiting.insert(waiting.end(), lines.rbegin(), lines.rend());
  };
  push(root, "");
  while (!waiting.empty()) {
    Line line = std::move(waiting.back());
    waiting.pop_back();
    // A chain of single children is printed as one line.
    while (!line.branch->is_key && line.branch->branches.size() == 1) {
      const auto& [name, next] = *line.branch->branches.begin();
      line.name += name;
      line.branch = next.get();
    }
    const std::string size = cli::HumanBytes(line.branch->bytes);
    text += fmt::format("{}{}  ({}{})\n", line.lead, cli::ReadableKey(line.name),
                        line.branch->branches.empty() ? "" : Counted(line.branch->keys, "key") + ", ", size);
    push(*line.branch, line.indent);
  }
  return text + fmt::format("{}, {}\n", Counted(root.keys, "key"), cli::HumanBytes(root.bytes));
}

}  // namespace kvorum::ctl
