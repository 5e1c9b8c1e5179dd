#include "store/v2store/snapshot.h"

#include <utility>

#include "base/go_json.h"
#include "base/utf8.h"
#include "fmt/format.h"
#include "store/v2store/event_json.h"
#include "store/v2store/store.h"

namespace kvorum::v2store {
namespace {

/// A byte that is no UTF-8 becomes half a surrogate pair, from which JsonTokenizer gets it back.
void AppendBytes(std::string& out, std::string_view text) {
  out += '"';
  for (size_t at = 0; at < text.size();) {
    const auto byte = static_cast<uint8_t>(text[at]);
    if (const size_t length = byte < 0x80 ? 1 : Utf8SequenceLength(text.substr(at)); length > 0) {
      at += length;
      continue;
    }
    AppendJsonText(out, text.substr(0, at));
    fmt::format_to(std::back_inserter(out), "\\udc{:02x}", byte);
    text.remove_prefix(std::exchange(at, 0) + 1);
  }
  AppendJsonText(out, text);
  out += '"';
}

/// Everything of a node up to its children.
void AppendHead(std::string& out, std::string_view path, const Node& node) {
  out += "{\"Path\":";
  AppendBytes(out, path);
  fmt::format_to(std::back_inserter(out), ",\"CreatedIndex\":{},\"ModifiedIndex\":{},\"ExpireTime\":\"",
                 node.created_index(), node.modified_index());
  if (node.expires()) {
    AppendTime(out, *node.expires());
  } else {
    out += "0001-01-01T00:00:00Z";
  }
  out += "\",\"Value\":";
  AppendBytes(out, node.value().view());
  out += ",\"Children\":";
}

void AppendTree(std::string& out, const Node& root) {
  std::string path = "/";
  Node::Walk(
      root,
      [&](const Node& node) {
        if (&node != &root) {
          if (out.back() != '{') out += ',';
          AppendBytes(out, node.name());
          out += ':';
          if (path.size() > 1) path += '/';
          path += node.name();
        }
        AppendHead(out, path, node);
        out += node.dir() ? "{" : "null";
        return true;
      },
      [&](const Node& node) {
        out += node.dir() ? "}}" : "}";
        if (&node == &root) return;
        path.resize(path.size() - node.name().size());
        if (path.size() > 1) path.pop_back();
      });
}

void AppendPast(std::string& out, const WatchHub::Past& past) {
  out += "{\"EventHistory\":{\"Queue\":{\"Events\":[";
  for (size_t i = 0; i < kHistoryCapacity; ++i) {
    if (i > 0) out += ',';
    if (i < past.events.size()) {
      AppendSnapshotEvent(out, *past.events[i]);
    } else {
      out += "null";
    }
  }
  // The oldest is in the first slot; a full queue's next slot is that again.
  fmt::format_to(
      std::back_inserter(out),
      "],\"Size\":{},\"Front\":0,\"Back\":{},\"Capacity\":{}}},\"StartIndex\":{},\"LastIndex\":{}}}}}",
      past.events.size(), past.events.size() % kHistoryCapacity, kHistoryCapacity, past.start_index,
      past.last_index);
}

}  // namespace

std::string ToJson(const Snapshot& snapshot) {
  std::string out = "{\"Root\":";
  AppendTree(out, *snapshot.root);
  out += ",\"WatcherHub\":";
  AppendPast(out, snapshot.past);
  fmt::format_to(std::back_inserter(out), ",\"CurrentIndex\":{},\"Stats\":{},\"CurrentVersion\":2}}",
                 snapshot.index, ToJson(snapshot.stats));
  return out;
}

}  // namespace kvorum::v2store
