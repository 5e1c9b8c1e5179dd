#include "store/backend/salvaged_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/env.h"
#include "base/status.h"
#include "base/wire.h"
#include "fmt/format.h"
#include "store/backend/backend_format.h"
#include "store/backend/compressed_record.h"
#include "store/backend/dictionaries.h"
#include "store/backend/page_parity.h"
#include "store/backend/records.h"
#include "store/backend/salvage_walker.h"

namespace kvorum::backend {
namespace {

using lmdb::Load;
using Node = SalvageWalker::Node;

/// Where a stored record lies in the file.
struct Location {
  std::string key;
  uint64_t offset = 0;
  uint32_t bytes = 0;
  bool in_bag = false;
};

/// The records of a bag (backend_format.h); empty if the bag is malformed.
std::map<std::string, std::string> ParseBag(std::string_view bag) {
  std::vector<std::string> pieces;
  while (const std::optional<uint32_t> size = Load<uint32_t>(bag)) {
    bag.remove_prefix(sizeof(*size));
    if (*size > bag.size()) return {};
    pieces.emplace_back(bag.substr(0, *size));
    bag.remove_prefix(*size);
  }
  std::map<std::string, std::string> records;
  for (size_t i = 0; i + 1 < pieces.size(); i += 2) records[pieces[i]] = pieces[i + 1];
  return records;
}

/// See docs/internals/etcd/backend-schema.md, "Key records".
bool LooksLikeRevision(std::string_view key) {
  return (key.size() == 17 || key.size() == 18) && key[8] == '_' && key[9] == '\0';
}

class SalvagedView final : public ReadView {
 public:
  /// Takes the descriptor.
  SalvagedView(std::string path, int descriptor) : path_(std::move(path)), descriptor_(descriptor) {}
  ~SalvagedView() override { ::close(descriptor_); }
  SalvagedView(const SalvagedView&) = delete;
  SalvagedView& operator=(const SalvagedView&) = delete;

  /// Finds the records, and fills all fields of `file` but the view.
  absl::Status Open(uint64_t file_bytes, SalvagedFile& file) {
    // If the last commit is lost, the previous commit is complete too, and the WAL has the difference.
    const std::vector<lmdb::MetaPage> metas = ReadMetaPages(file_bytes);
    for (const bool needs_position : {true, false}) {
      for (const lmdb::MetaPage& meta : metas) {
        file = {};
        tables_ = {};
        trees_ = std::make_unique<SalvageWalker>(descriptor_, file_bytes, meta.free_pages.page_bytes);
        last_page_ = meta.last_page;
        trees_->ExcludeFreePages(meta.free_pages);
        if (!ReadMainTable(meta.main)) continue;
        for (size_t i = 0; i < kBucketCount; ++i) {
          if (static_cast<Bucket>(i) != Bucket::kKey) ReadTable(static_cast<Bucket>(i), file);
        }
        const bool has_position = Get(Bucket::kMeta, kConsistentIndexKey).value_or(std::nullopt).has_value();
        if (!has_position && (needs_position || IsUnfinishedCopy(file))) continue;
        KVORUM_RETURN_IF_ERROR(LoadDictionaries(file));
        ReadTable(Bucket::kKey, file);  // comes last, because it takes the leaves that no table has reached
        return absl::OkStatus();
      }
    }
    return absl::FailedPreconditionError(
        fmt::format("{}: the list of tables is lost, so nothing can be salvaged", path_));
  }

  absl::StatusOr<std::optional<std::string_view>> Get(Bucket bucket, std::string_view key) override {
    const auto found = LowerBound(bucket, key);
    if (found == TableOf(bucket).end() || found->key != key) return std::nullopt;
    KVORUM_ASSIGN_OR_RETURN(std::string value, ValueAt(bucket, *found));
    return Keep(std::move(value));
  }

  absl::Status Scan(Bucket bucket, std::string_view from, std::string_view to,
                    absl::FunctionRef<bool(std::string_view, std::string_view)> visit) override {
    for (auto at = LowerBound(bucket, from); at != TableOf(bucket).end() && (to.empty() || at->key < to);
         ++at) {
      KVORUM_ASSIGN_OR_RETURN(std::string value, ValueAt(bucket, *at));
      if (!visit(at->key, bucket == Bucket::kKey ? std::string_view(value) : Keep(std::move(value)))) break;
    }
    return absl::OkStatus();
  }

  bool is_compressed_file() const override { return main_.contains(kDictionaryCountKey); }

 private:
  std::vector<Location>& TableOf(Bucket bucket) { return tables_.at(static_cast<size_t>(bucket)); }
  std::vector<Location>::iterator LowerBound(Bucket bucket, std::string_view key) {
    return std::ranges::lower_bound(TableOf(bucket), key, std::less<>(), &Location::key);
  }

  /// For a commit without a position. A defragmentation or a restore writes the position last.
  bool IsUnfinishedCopy(const SalvagedFile& file) const {
    const auto keys = Load<lmdb::Tree>(MainRecord(BucketName(Bucket::kKey))).value_or(lmdb::Tree{});
    return keys.entries > 0 && !std::ranges::contains(file.holes, Bucket::kMeta, &Hole::bucket);
  }

  /// The newer one first.
  std::vector<lmdb::MetaPage> ReadMetaPages(uint64_t file_bytes) const {
    const SalvageWalker file(descriptor_, file_bytes, kPageBytes);
    std::vector<lmdb::MetaPage> metas;
    // Early releases took the system's page size.
    for (size_t page_bytes = kPageBytes; page_bytes <= lmdb::kMaxPageBytes; page_bytes *= 2) {
      for (const size_t offset : {size_t{0}, page_bytes}) {
        const auto meta = Load<lmdb::MetaPage>(file.Read(offset, sizeof(lmdb::MetaPage)).value_or(""));
        if (meta && meta->magic == lmdb::kMagic && meta->free_pages.page_bytes == page_bytes)
          metas.push_back(*meta);
      }
    }
    std::ranges::sort(metas, std::greater<>(), &lmdb::MetaPage::transaction);
    return metas;
  }

  /// Returns false if a table is missing.
  bool ReadMainTable(const lmdb::Tree& tree) {
    main_.clear();
    trees_->Walk(tree, [this](const Node* node) {
      if (node != nullptr)
        main_[std::string(node->key)] = {
            .key = std::string(node->key), .offset = node->value_offset, .bytes = node->value_bytes};
    });
    for (size_t i = 0; i < kBucketCount; ++i) {
      if (MainRecord(BucketName(static_cast<Bucket>(i))).size() != sizeof(lmdb::Tree)) return false;
    }
    return true;
  }

  /// For the records that have no checksum.
  std::string MainRecord(std::string_view name) const {
    const auto found = main_.find(name);
    return found == main_.end() ? "" : trees_->Read(found->second.offset, found->second.bytes).value_or("");
  }
  std::optional<std::string> CheckedMainRecord(std::string name) const {
    std::string stored = MainRecord(name);
    const std::string wanted = name;
    if (!HasValidChecksum(name, stored) && (!CorrectOneBit(name, stored) || name != wanted))
      return std::nullopt;
    stored.resize(stored.size() - kChecksumBytes);
    return stored;
  }

  std::optional<std::string> ReadWithParity(const std::string& name, const std::string& parity_name) const {
    const auto found = main_.find(name);
    if (found == main_.end() || found->second.bytes > compression::Dictionary::kMaxBytes + kChecksumBytes)
      return std::nullopt;
    std::string stored = trees_->ReadPadded(found->second.offset, found->second.bytes);
    if (!RestoreOnePage(name, CheckedMainRecord(parity_name).value_or(""), stored)) return std::nullopt;
    stored.resize(stored.size() - kChecksumBytes);
    return stored;
  }

  absl::Status LoadDictionaries(SalvagedFile& file) {
    const std::string format = MainRecord(kFormatKey);
    const std::string_view name = kFormatValue.substr(0, kFormatValue.size() - 1);
    if (format.starts_with(name) && format > kCompressedWalFormatValue && absl::ascii_isdigit(format.back()))
      return absl::FailedPreconditionError(
          fmt::format("{}: the database format \"{}\" is too new", path_, format));
    for (size_t number = 1; number <= Dictionaries::kMaxCount; ++number) {
      const std::string record = fmt::format("{}{:02}", kDictionaryPrefix, number);
      std::optional<std::string> content =
          ReadWithParity(record, fmt::format("{}{:02}", kParityPrefix, number));
      if (!content) content = CheckedMainRecord(record);
      if (!content && main_.contains(record)) file.has_lost_dictionary = true;
      has_dictionary_.at(number) = content && dictionaries_.Add(*content);
      if (!has_dictionary_.at(number)) dictionaries_.Add("keeps the numbers of the later dictionaries");
    }
    return absl::OkStatus();
  }

  void ReadTable(Bucket bucket, SalvagedFile& file) {
    const lmdb::Tree tree = Load<lmdb::Tree>(MainRecord(BucketName(bucket))).value_or(lmdb::Tree{});
    std::vector<Location>& table = TableOf(bucket);
    std::vector<Hole> holes;
    size_t open_holes = 0;  // these still lack their upper bound
    uint64_t intact = 0;
    trees_->Walk(tree, [&](const Node* node) {
      Hole hole{.bucket = bucket, .after = table.empty() ? "" : table.back().key};
      if (node == nullptr || !AddRecord(*node, hole, file)) {
        const bool repeats = open_holes > 0 && holes.back().remains == Hole::Remains::kNone &&
                             hole.remains == Hole::Remains::kNone;
        if (repeats) return;
        holes.push_back(std::move(hole));
        ++open_holes;
        return;
      }
      ++intact;
      for (; open_holes > 0; --open_holes) holes[holes.size() - open_holes].before = table.back().key;
    });
    // A wrong pointer can lead to a node or a page twice, or out of order.
    const bool is_ordered =
        std::ranges::adjacent_find(table, std::greater_equal<>(), &Location::key) == table.end();
    const bool has_orphans = bucket == Bucket::kKey && intact < tree.entries;
    if (has_orphans) {
      trees_->WalkOrphans(last_page_, [&](const Node* node) {
        if (Hole unused{.bucket = bucket}; node != nullptr && AddRecord(*node, unused, file)) ++intact;
      });
    }
    if (!is_ordered || has_orphans) {
      std::ranges::stable_sort(table, {}, &Location::key);
      const auto twice = std::unique(table.begin(), table.end(),
                                     [](const Location& a, const Location& b) { return a.key == b.key; });
      intact -= std::min(intact, static_cast<uint64_t>(table.end() - twice));
      table.erase(twice, table.end());
    }
    // The tree's count shows whether the holes hide records, and whether records are missing elsewhere.
    const auto unknown =
        static_cast<uint64_t>(std::ranges::count(holes, Hole::Remains::kNone, &Hole::remains));
    const bool has_count = tree.entries > 0 || tree.root == lmdb::kNoPage;  // else the record was zeroed
    // The records of a stale page can make up the count.
    const bool trusts_count = has_count && is_ordered;
    if (trusts_count && intact == tree.entries) return;
    if (trusts_count && intact + holes.size() - unknown == tree.entries) {
      std::erase_if(holes, [](const Hole& hole) { return hole.remains == Hole::Remains::kNone; });
    } else if (!is_ordered || unknown == 0) {
      holes.push_back({.bucket = bucket});
    }
    file.holes.append_range(holes);
  }

  /// Adds the node's record to its table, or describes the remains in `hole` and returns false.
  bool AddRecord(const Node& node, Hole& hole, SalvagedFile& file) {
    const Bucket bucket = hole.bucket;
    std::string key(node.key);
    std::string stored = trees_->Read(node.value_offset, node.value_bytes).value_or("");
    const bool is_intact = HasValidChecksum(key, stored);
    const bool is_usable = is_intact || CorrectOneBit(key, stored);
    // A misdirected write can put the leaf of another table here.
    if (is_usable && (bucket == Bucket::kKey) != LooksLikeRevision(key)) return false;
    // A page whose last write was lost has older records.
    if (is_intact && node.is_out_of_range) return false;
    stored.resize(stored.size() - std::min(stored.size(), kChecksumBytes));
    const auto compressed = bucket == Bucket::kKey ? CompressedRecord::Parse(stored) : std::nullopt;
    const bool lacks_dictionary =
        compressed && compressed->dictionary != 0 &&
        (compressed->dictionary > Dictionaries::kMaxCount || !has_dictionary_.at(compressed->dictionary));
    if (is_usable && !lacks_dictionary) {
      if (!is_intact) file.corrected.emplace_back(bucket, key);
      const Location location{.key = key, .offset = node.value_offset, .bytes = node.value_bytes};
      if (!is_intact) corrections_[location.offset] = stored;
      if (key.size() <= kMaxPlainKeyBytes) TableOf(bucket).push_back(location);
      for (const auto& [name, value] :
           key.size() > kMaxPlainKeyBytes ? ParseBag(stored) : std::map<std::string, std::string>())
        TableOf(bucket).push_back(
            {.key = name, .offset = location.offset, .bytes = location.bytes, .in_bag = true});
      return !TableOf(bucket).empty();
    }
    hole.remains = is_usable ? Hole::Remains::kSummary : Hole::Remains::kUnchecked;
    hole.value = compressed ? std::string(compressed->summary) : stored;
    // A summary under a corrupt key would belong to another record.
    const std::string summary =
        bucket == Bucket::kKey ? CheckedMainRecord(kSummaryPrefix + key).value_or("") : "";
    std::string_view rest = summary;
    if (uint64_t size = 0; wire::TakeVarint(&rest, &size) && size + kChecksumBytes == node.value_bytes) {
      hole.remains = Hole::Remains::kSummary;
      hole.value = rest;
    }
    hole.key = std::move(key);
    return false;
  }

  absl::StatusOr<std::string> ValueAt(Bucket bucket, const Location& location) const {
    std::optional<std::string> value;
    if (const auto corrected = corrections_.find(location.offset); corrected != corrections_.end()) {
      value = corrected->second;
    } else if (value = trees_->Read(location.offset, location.bytes);
               value && (location.in_bag || HasValidChecksum(location.key, *value))) {
      value->resize(value->size() - kChecksumBytes);
    } else {
      return absl::DataLossError(
          fmt::format("{} reads differently each time; salvage a copy of the file", path_));
    }
    if (location.in_bag) return ParseBag(*value)[location.key];
    if (bucket != Bucket::kKey || !CompressedRecord::Is(*value)) return *std::move(value);
    std::string buffer;
    KVORUM_ASSIGN_OR_RETURN(const std::string_view record, dictionaries_.Decompress(*value, buffer));
    return std::string(record);
  }

  const std::string path_;
  const int descriptor_;
  std::unique_ptr<SalvageWalker> trees_;
  uint64_t last_page_ = 0;
  std::map<std::string, Location, std::less<>> main_;
  std::array<std::vector<Location>, kBucketCount> tables_;  ///< each sorted by key
  std::map<uint64_t, std::string> corrections_;             ///< values, by their offset in the file
  Dictionaries dictionaries_;
  std::array<bool, Dictionaries::kMaxCount + 1> has_dictionary_{};
};

}  // namespace

absl::StatusOr<SalvagedFile> SalvageFile(const std::string& path) {
  KVORUM_ASSIGN_OR_RETURN(const uint64_t bytes, PosixEnv().FileSize(path));
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return LmdbError(errno, "open", path);
  auto view = std::make_unique<SalvagedView>(path, descriptor);
  SalvagedFile file;
  KVORUM_RETURN_IF_ERROR(view->Open(bytes, file));
  file.view = std::move(view);
  return file;
}

}  // namespace kvorum::backend
