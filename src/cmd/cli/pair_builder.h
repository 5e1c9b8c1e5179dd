#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cmd/cli/pair_reader.h"

namespace kvorum::cli {

/// A token of JSON or YAML. In a map, names and values alternate.
struct Token {
  enum class Kind : uint8_t {
    kMap,
    kList,
    kEnd,
    kString,
    kPlain,    ///< unquoted YAML: text or a number, depending on the field
    kLiteral,  ///< a number or bool of JSON
    kNull,
  };
  Kind kind = Kind::kNull;
  std::string text{};
  int64_t line = 0;
};

/// Builds pairs from the tokens of any supported format. Errors: InvalidLine; those of `on_pair`.
class PairBuilder {
 public:
  /// Borrows both.
  PairBuilder(const PairOptions& options, OnPair on_pair) : options_(options), on_pair_(on_pair) {}

  absl::Status Take(Token token);
  /// Call at the end of the file. Take also calls Finish after each etcdctl response.
  absl::Status Finish();

  uint64_t pairs() const { return pairs_; }

 private:
  struct Field {
    Token value;
    size_t position = 0;  ///< within the map
  };
  using Fields = std::map<std::string, Field, std::less<>>;
  struct Frame {
    enum class Role : uint8_t { kPairs, kPair, kMerges, kMerged, kIgnored };
    Role role = Role::kPairs;
    int64_t line = 0;
    bool is_etcd_format = false;        ///< inside of "kvs"
    std::optional<std::string> name{};  ///< whose value comes next
    Fields fields{};
    Fields merged{};  ///< YAML's `<<`
  };

  absl::Status TakeName(const Token& token);
  absl::Status TakeValue(Token token);
  absl::Status Open(const Token& token, Frame::Role role);
  absl::Status Close();
  absl::StatusOr<bool> IsEtcdFormat(const Frame& frame) const;
  absl::StatusOr<Pair> PairOf(Frame& frame);
  absl::Status SetLease(const Fields& fields, bool is_etcd_format, Pair* pair) const;

  const PairOptions& options_;
  const OnPair on_pair_;
  std::vector<Frame> frames_;
  uint64_t pairs_ = 0;
  uint64_t recent_pairs_ = 0;   // since Finish
  uint64_t without_value_ = 0;  // among the recent pairs
};

}  // namespace kvorum::cli
