#include <algorithm>

#include "base/check.h"
#include "base/go_json.h"
#include "store/v2store/path.h"
#include "store/v2store/store.h"
#include "store/v2store/store_impl.h"

namespace kvorum::v2store {
namespace {

using Kind = Counters::Kind;

/// Visits what a reply shows of a directory: `head` for each node before its children, `tail` after them. The
/// path is the node's.
template <typename Head, typename Tail>
void ForEachShown(std::string_view path, const Node& top, bool recursive, Head head, Tail tail) {
  std::string at(path);
  size_t depth = 0;
  const auto leave = [&](const Node& node) {
    tail(node);
    if (--depth == 0) return;
    at.resize(at.size() - node.name().size());
    if (at.size() > 1) at.pop_back();
  };
  Node::Walk(
      top,
      [&](const Node& node) {
        if (depth > 0) {
          if (node.hidden()) return false;
          if (at.size() > 1) at += '/';
          at += node.name();
        }
        ++depth;
        head(at, node);
        if (depth == 1 || recursive) return true;
        leave(node);
        return false;
      },
      leave);
}

/// Takes an event apart without recursion: a tree may be deeper than a stack.
void DeleteGet(Event* event) {
  std::vector<NodeImage> gone = std::move(event->node.nodes);
  while (!gone.empty()) {
    std::vector<NodeImage> nodes = std::move(gone.back().nodes);
    gone.pop_back();
    std::move(nodes.begin(), nodes.end(), std::back_inserter(gone));
  }
  delete event;
}

void TakeImage(std::string_view path, const Node& top, bool recursive, WallTime now, NodeImage* image) {
  std::vector<NodeImage*> begun;
  ForEachShown(
      path, top, recursive,
      [&](std::string_view at, const Node& node) {
        // What has begun stays where it is: a parent gets no other child before its last one is done.
        NodeImage* next = begun.empty() ? image : &begun.back()->nodes.emplace_back();
        *next = ImageOf(at, node, now);
        begun.push_back(next);
      },
      [&](const Node&) { begun.pop_back(); });
}

}  // namespace

Result Store::Get(std::string_view path, bool recursive, bool /*sorted*/) const {
  const CleanPath clean(path);
  NodeRef node;
  uint64_t now_index = 0;
  {
    absl::ReaderMutexLock lock(&impl_->mutex);
    const Tree::Found found = impl_->tree.Find(clean);
    impl_->counters.Count(Kind::kGets, found.node != nullptr);
    if (found.node == nullptr) return impl_->Fail(found);
    node = Node::Share(*found.node);
    now_index = index();
  }
  std::shared_ptr<Event> event(new Event, DeleteGet);
  event->store_index = now_index;
  TakeImage(clean, *node, recursive, impl_->clock->WallNow(), &event->node);
  return event;
}

std::variant<Listing, Error> Store::List(std::string_view path, bool recursive, uint64_t* index_out) const {
  const CleanPath clean(path);
  NodeRef node;
  {
    absl::ReaderMutexLock lock(&impl_->mutex);
    const Tree::Found found = impl_->tree.Find(clean);
    impl_->counters.Count(Kind::kGets, found.node != nullptr);
    if (found.node == nullptr) return impl_->Fail(found);
    node = Node::Share(*found.node);
    *index_out = index();
  }
  return Listing(std::move(node), clean, recursive, impl_->clock->WallNow());
}

bool Store::HasUserKeys() const {
  absl::ReaderMutexLock lock(&impl_->mutex);
  bool has = false;
  impl_->tree.root()->ForEachChild(
      [&has](const Node& node) { has |= node.name() != "0" && !(node.dir() && node.empty()); });
  return has;
}

uint64_t Store::bytes() const { return impl_->bytes.load(std::memory_order_relaxed); }

bool Store::Fits(const RequestView& request, uint64_t limit_bytes) const {
  const bool is_post = request.method == "POST";
  if ((request.method != "PUT" && !is_post) || request.refresh.value_or(false)) return true;
  const size_t path_bytes = JsonTextSize(request.path);
  // A POST adds a name of 20 digits.
  const uint64_t node_bytes = Tree::BytesOf(path_bytes + (is_post ? 21 : 0), JsonTextSize(request.value));
  const auto depth = static_cast<uint64_t>(std::ranges::count(request.path, '/'));
  const uint64_t parent_bytes = Tree::BytesOf(path_bytes, 0);
  if (bytes() + node_bytes + depth * parent_bytes <= limit_bytes) return true;

  const CleanPath clean(request.path);
  absl::ReaderMutexLock lock(&impl_->mutex);
  const Tree::Found found = impl_->tree.Find(clean);
  uint64_t growth = node_bytes;
  if (found.node == nullptr) {
    const std::string_view missing = clean.view().substr(found.cause.size());
    growth += (static_cast<uint64_t>(std::ranges::count(missing, '/')) + (is_post ? 1 : 0)) * parent_bytes;
  } else if (!is_post) {
    growth -= std::min(growth, Tree::BytesOf(path_bytes, JsonTextSize(found.node->value().view())));
  }
  return growth == 0 || bytes() + growth <= limit_bytes;
}

Stats Store::stats() const {
  Stats stats = impl_->counters.Get();
  stats.watchers = impl_->hub.watchers();
  return stats;
}

}  // namespace kvorum::v2store
