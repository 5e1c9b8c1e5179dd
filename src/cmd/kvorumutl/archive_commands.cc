#include "cmd/kvorumutl/archive_commands.h"

#include <algorithm>
#include <ostream>
#include <vector>

#include "archive/base_copy.h"
#include "archive/catalog.h"
#include "archive/log_object.h"
#include "archive/pack.h"
#include "archive/piece_reader.h"
#include "archive/target.h"
#include "base/hex.h"
#include "base/status.h"
#include "cmd/cli/output.h"
#include "cmd/cli/time_text.h"
#include "fmt/format.h"
#include "fmt/ostream.h"
#include "proto/archive.pb.h"

namespace kvorum::utl {
namespace {

std::string Text(const archive::Position& at) {
  return fmt::format("{}  revision {}  log entry {}",
                     cli::TimeText(WallTime(std::chrono::milliseconds(at.unix_ms))), at.revision, at.index);
}

ClusterId ClusterOf(const std::string& folder) {
  return ClusterId(ParseHex(folder.substr(folder.find('-') + 1, 16)).value_or(0));
}

/// Where the entries behind `from` stop short of `to`; null: nowhere.
std::optional<archive::Position> GapBetween(const archive::Catalog& catalog, const archive::Position& from,
                                            uint64_t to) {
  archive::Position reached = from;
  for (const archive::LogPiece& piece : catalog.After(from.index)) reached = piece.last;
  return reached.index < to ? std::optional(reached) : std::nullopt;
}

/// The last entry that any piece has, reachable or not.
uint64_t LastOf(const archive::Catalog& catalog) {
  uint64_t last = catalog.bases.empty() ? 0 : catalog.bases.back().at.index;
  for (const archive::LogPiece& piece : catalog.log) last = std::max(last, piece.last.index);
  return last;
}

class Verifier {
 public:
  Verifier(archive::Target& target, const std::string& folder, std::ostream& out)
      : target_(target), folder_(folder), out_(out), pieces_(&target, folder) {}

  absl::StatusOr<int> Run() {
    KVORUM_ASSIGN_OR_RETURN(catalog_, archive::ReadCatalog(target_, folder_));
    if (catalog_.bases.empty()) {
      Complain("there is no complete base copy");
      return problems_;
    }
    for (const archive::BaseCopy& base : catalog_.bases) CheckBase(base);
    std::erase_if(catalog_.log, [this](const archive::LogPiece& piece) { return !IsGood(piece); });
    for (size_t i = 0; i < catalog_.bases.size(); ++i) {
      const bool is_last = i + 1 == catalog_.bases.size();
      const uint64_t to = is_last ? LastOf(catalog_) : catalog_.bases[i + 1].at.index;
      const auto gap = GapBetween(catalog_, catalog_.bases[i].at, to);
      if (gap)
        Complain(fmt::format("gap: the changes between log entries {} and {} are missing", gap->index,
                             NextAfter(gap->index, to)));
    }
    if (problems_ == 0) {
      fmt::print(out_, "every point in time can be restored\n  from  {}\n  to    {}\n",
                 Text(catalog_.bases.front().at), Text(catalog_.End()));
    }
    return problems_;
  }

 private:
  void Complain(std::string_view what) {
    ++problems_;
    fmt::print(out_, "{}: {}\n", folder_.substr(0, folder_.size() - 1), what);
  }

  /// Where it goes on behind a gap.
  uint64_t NextAfter(uint64_t index, uint64_t otherwise) const {
    for (const archive::LogPiece& piece : catalog_.log) {
      if (piece.first > index + 1) return std::min(piece.first, otherwise);
    }
    return otherwise;
  }

  void CheckBase(const archive::BaseCopy& base) {
    const absl::Status status = ReadBase(base);
    if (!status.ok())
      Complain(
          fmt::format("the base copy at log entry {}: {}", base.at.index, std::string(status.message())));
  }
  absl::Status ReadBase(const archive::BaseCopy& base) {
    KVORUM_ASSIGN_OR_RETURN(const std::string object, target_.Read(base.folder + "info"));
    KVORUM_ASSIGN_OR_RETURN(const std::string head, archive::UnpackHead(object));
    kvorumpb::BaseInfo info;
    if (!info.ParseFromString(head)) return absl::DataLossError("its info file is malformed");
    return archive::ReadRecords(
        target_, base.folder, info,
        [](backend::Bucket, std::string_view, std::string_view) { return absl::OkStatus(); });
  }

  bool IsGood(const archive::LogPiece& piece) {
    const absl::StatusOr<std::string> object = pieces_.Read(piece);
    const absl::Status status =
        object.ok() ? archive::DecodeLog(ClusterOf(folder_), *object).status() : object.status();
    if (!status.ok())
      Complain(fmt::format("log entries {} to {}: {}", piece.first, piece.last.index,
                           std::string(status.message())));
    return status.ok();
  }

  archive::Target& target_;
  const std::string& folder_;
  std::ostream& out_;
  archive::PieceReader pieces_;
  archive::Catalog catalog_;
  int problems_ = 0;
};

absl::StatusOr<std::vector<std::string>> Clusters(archive::Target& target) {
  KVORUM_ASSIGN_OR_RETURN(std::vector<std::string> folders, archive::ListClusters(target));
  if (folders.empty()) return absl::NotFoundError("there is no archive at this location");
  return folders;
}

}  // namespace

absl::Status ListArchive(const std::string& place, Env& env, std::ostream& out) {
  KVORUM_ASSIGN_OR_RETURN(const auto target, archive::OpenTarget(place, &env));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> folders, Clusters(*target));
  for (const std::string& folder : folders) {
    KVORUM_ASSIGN_OR_RETURN(const archive::Catalog catalog, archive::ReadCatalog(*target, folder));
    uint64_t log_bytes = 0;
    for (const archive::LogPiece& piece : catalog.log) log_bytes += piece.bytes;
    fmt::print(out, "cluster {:x}\n", ClusterOf(folder).value());
    for (const archive::BaseCopy& base : catalog.bases) {
      fmt::print(out, "  base copy  {}  {}\n", Text(base.at), cli::HumanBytes(base.bytes));
    }
    if (catalog.bases.empty()) {
      out << "  no complete base copy: nothing can be restored yet\n";
      continue;
    }
    fmt::print(out, "  log up to  {}  {} in {} pieces\n", Text(catalog.End()), cli::HumanBytes(log_bytes),
               catalog.log.size());
  }
  return absl::OkStatus();
}

absl::Status VerifyArchive(const std::string& place, Env& env, std::ostream& out) {
  KVORUM_ASSIGN_OR_RETURN(const auto target, archive::OpenTarget(place, &env));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> folders, Clusters(*target));
  int problems = 0;
  for (const std::string& folder : folders) {
    KVORUM_ASSIGN_OR_RETURN(const int found, Verifier(*target, folder, out).Run());
    problems += found;
  }
  if (problems == 0) return absl::OkStatus();
  return absl::DataLossError("some points in time cannot be restored");
}

}  // namespace kvorum::utl
