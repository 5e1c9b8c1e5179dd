#include "operations/restore/without_history.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "base/status.h"
#include "store/backend/compressed_record.h"
#include "store/mvcc/record_format.h"

namespace kvorum::restore {
namespace {

using backend::Bucket;

/// A record of Bucket::kKey, without its value.
struct Change {
  mvcc::ParsedRevision at;
  std::string_view key;
  int64_t version = 0;
};

std::optional<Change> ParseChange(std::string_view revision_key, std::string_view stored) {
  const std::optional<mvcc::ParsedRevision> at = mvcc::ParseRevisionKey(revision_key);
  const auto compressed = backend::CompressedRecord::Parse(stored);
  const std::optional<mvcc::Record> record = mvcc::ParseRecord(compressed ? compressed->summary : stored);
  if (!at || !record) return std::nullopt;
  return Change{.at = *at, .key = record->key, .version = record->version};
}

/// The changes that have made an earlier record obsolete.
class Replacements {
 public:
  /// REQUIRES: revisions ascend
  void Add(const Change& change) {
    last_revision_ = change.at.revision.main;
    // The first version of a key replaces nothing, so keys that were written only once take no memory.
    if (change.at.tombstone || change.version > 1) newest_[Name(change.key)] = change.at.revision;
  }
  bool empty() const { return newest_.empty(); }

  bool IsObsolete(const Change& change) const {
    if (change.at.revision.main == last_revision_) return false;
    if (change.at.tombstone) return true;
    const auto newest = newest_.find(Name(change.key));
    return newest != newest_.end() && change.at.revision < newest->second;
  }

 private:
  static absl::string_view Name(std::string_view key) { return {key.data(), key.size()}; }

  absl::flat_hash_map<std::string, mvcc::Revision> newest_;
  int64_t last_revision_ = 0;
};

class LiveView final : public backend::ReadView {
 public:
  using Visit = absl::FunctionRef<bool(std::string_view, std::string_view)>;

  LiveView(std::unique_ptr<ReadView> view, Replacements replacements)
      : view_(std::move(view)), replacements_(std::move(replacements)) {}

  absl::StatusOr<std::optional<std::string_view>> Get(Bucket bucket, std::string_view key) override {
    KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> value, view_->Get(bucket, key));
    return value && IsHidden(bucket, key, *value) ? std::nullopt : value;
  }
  absl::StatusOr<std::string_view> Decompress(Bucket bucket, std::string_view key, std::string_view value,
                                              std::string& buffer) override {
    return view_->Decompress(bucket, key, value, buffer);
  }
  size_t PlainSize(std::string_view value) const override { return view_->PlainSize(value); }
  compression::SharedDictionary dictionary(size_t number) const override { return view_->dictionary(number); }

  absl::Status ScanStored(Bucket bucket, std::string_view from, Visit visit) override {
    return view_->ScanStored(bucket, from, [&](std::string_view key, std::string_view stored) {
      return IsHidden(bucket, key, stored) || visit(key, stored);
    });
  }

  /// Does not decompress the hidden records.
  absl::Status Scan(Bucket bucket, std::string_view from, std::string_view to, Visit visit) override {
    if (bucket != Bucket::kKey) return view_->Scan(bucket, from, to, visit);
    std::string buffer;
    absl::Status status;
    KVORUM_RETURN_IF_ERROR(ScanStored(bucket, from, [&](std::string_view key, std::string_view stored) {
      if (!to.empty() && key >= to) return false;
      const absl::StatusOr<std::string_view> record = view_->Decompress(bucket, key, stored, buffer);
      status = record.status();
      return record.ok() && visit(key, *record);
    }));
    return status;
  }

 private:
  bool IsHidden(Bucket bucket, std::string_view key, std::string_view stored) const {
    if (bucket != Bucket::kKey || replacements_.empty()) return false;
    const std::optional<Change> change = ParseChange(key, stored);
    return change && replacements_.IsObsolete(*change);
  }

  const std::unique_ptr<ReadView> view_;
  const Replacements replacements_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<backend::ReadView>> WithoutHistory(std::unique_ptr<backend::ReadView> view) {
  Replacements replacements;
  bool is_valid = true;
  KVORUM_RETURN_IF_ERROR(
      view->ScanStored(Bucket::kKey, "", [&](std::string_view key, std::string_view stored) {
        const std::optional<Change> change = ParseChange(key, stored);
        if (change) replacements.Add(*change);
        return is_valid = change.has_value();
      }));
  if (!is_valid) return absl::DataLossError("a key-value record in the database is malformed");
  return std::make_unique<LiveView>(std::move(view), std::move(replacements));
}

}  // namespace kvorum::restore
