#include "cmd/kvorumutl/archive_commands.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <ostream>
#include <tuple>
#include <utility>
#include <vector>

#include "base/config/config_file.h"
#include "base/config/time_text.h"
#include "base/counted.h"
#include "base/status.h"
#include "cmd/cli/output.h"
#include "cmd/cli/readable.h"
#include "fmt/format.h"
#include "fmt/ostream.h"
#include "operations/archive/format/encryption.h"
#include "operations/archive/reader/verify.h"

namespace kvorum::utl {
namespace {

using archive::Catalog;
using archive::Timeline;

std::string TimeText(int64_t unix_ms) {
  return unix_ms == 0 ? "time unknown" : config::TimeText(WallTime(std::chrono::milliseconds(unix_ms)));
}

std::string Text(const archive::Position& at) {
  return fmt::format("{}  revision {}  log entry {}", TimeText(at.unix_ms), at.revision, at.index);
}

/// "timeline 2-0123abcd branches from timeline 1 after log entry 17".
std::string TitleOf(const Timeline& timeline) {
  const kvorumpb::Parting& parting = timeline.head.parting();
  std::string title = "timeline " + timeline.catalog.timeline.Name();
  if (parting.is_gap()) {
    title += fmt::format(" follows timeline {} after a gap", parting.parent());
  } else if (parting.has_common()) {
    title += fmt::format(" branches from timeline {} after log entry {} ({})", parting.parent(),
                         parting.common().index(), TimeText(parting.common().unix_ms()));
  } else if (parting.is_raised()) {
    title += fmt::format(" follows timeline {} after a recovery", parting.parent());
  } else if (!parting.parent().empty()) {
    title += fmt::format(" replaces timeline {}; no common log entry is known", parting.parent());
  }
  if (const std::string& origin = timeline.head.origin(); !origin.empty()) {
    title += origin.starts_with(std::string(archive::kForcedOrigin)) ? "; the cluster continues from "
                                                                     : "; the cluster was restored to ";
    title += origin;
  }
  if (timeline.head.has_undecided())
    title += fmt::format("; it lacks writes of timeline {}", timeline.head.undecided().timeline());
  return cli::ReadableKey(title);
}

/// A forced start also leaves a gap if the member had changes that the archive had not received.
bool HasGapAfter(const Catalog& parent, const kvorumpb::TimelineHead& head) {
  if (parent.timeline.Name() != head.parting().parent()) return false;
  const int64_t forced_at = head.parting().is_raised() ? archive::ForcedRevisionOf(head.origin()) : 0;
  return head.parting().is_gap() || forced_at > parent.End().revision;
}

struct Archive {
  std::unique_ptr<archive::Target> target;
  std::vector<Catalog> timelines;  ///< the selected timelines: by cluster, newest first

  bool HasSeveral(ClusterId cluster) const {
    return std::ranges::count(timelines, cluster, &Catalog::cluster) > 1;
  }
};

absl::StatusOr<Archive> Open(const restore::Source& source, Env& env) {
  Archive opened;
  KVORUM_ASSIGN_OR_RETURN(opened.target, archive::OpenTarget(source.place, source.key_file, &env));
  const bool wants_all = source.cluster.empty() && source.timeline.empty();
  KVORUM_ASSIGN_OR_RETURN(opened.timelines, wants_all ? archive::ReadCatalogs(*opened.target)
                                                      : archive::FindCluster(*opened.target, source.cluster));
  if (opened.timelines.empty()) return absl::NotFoundError("there is no archive at this location");
  // A timeline whose first base backup is unfinished is shown only if there is no other.
  if (std::vector<Catalog> existing = archive::Existing(opened.timelines); !existing.empty())
    opened.timelines = std::move(existing);
  if (!source.timeline.empty()) {
    KVORUM_ASSIGN_OR_RETURN(const size_t chosen, archive::FindTimeline(opened.timelines, source.timeline));
    opened.timelines = {Catalog(opened.timelines[chosen])};
  }
  std::ranges::sort(opened.timelines, [](const Catalog& a, const Catalog& b) {
    return std::pair(a.cluster, b.timeline) < std::pair(b.cluster, a.timeline);
  });
  return opened;
}

std::string ConfiguredKeyFile(Env& env) {
  const char* const path = std::getenv("ETCD_CONFIG_FILE");
  const absl::StatusOr<std::string> text = env.ReadFile(path != nullptr ? path : "/etc/kvorum/kvorum.yaml");
  if (!text.ok()) return "";
  std::vector<absl::Status> errors;
  const absl::StatusOr<config::ConfigFile> file = config::ParseConfigFile(*text, &errors);
  if (!file.ok()) return "";
  config::Config config;
  for (const auto& [flag, value] : file->settings) config::Assign(*flag, value, &config);
  return config.archive_key_file;
}

/// Whether any of the selected timelines is encrypted. REQUIRES: the source has no key file
bool IsEncrypted(const restore::Source& source, Env& env) {
  const absl::StatusOr<restore::SourceKind> kind = restore::KindOf(env, source.place);
  if (!kind.ok() || *kind != restore::SourceKind::kArchive) return false;
  const absl::StatusOr<Archive> opened = Open(source, env);
  const auto is_encrypted = [&opened](const archive::BaseBackup& base) {
    return opened->target->Read(base.folder + "info").value_or("").starts_with(archive::kEncryptedMagic);
  };
  return opened.ok() && std::ranges::any_of(opened->timelines, [&](const Catalog& timeline) {
           return std::ranges::any_of(timeline.bases, is_encrypted);
         });
}

void Print(const Timeline& timeline, std::ostream& out) {
  const Catalog& catalog = timeline.catalog;
  for (const archive::BaseBackup& base : catalog.bases)
    fmt::print(out, "  base backup  {}  {}\n", Text(base.at), cli::HumanBytes(base.bytes));
  if (catalog.bases.empty()) {
    out << "  no complete base backup: nothing can be restored yet\n";
    return;
  }
  uint64_t log_bytes = 0;
  for (const archive::LogPiece& piece : catalog.log) log_bytes += piece.bytes;
  for (const Catalog::RestorableRange& stretch : catalog.RestorableRanges()) {
    if (stretch.to.index < timeline.LastIndex()) fmt::print(out, "  gap after    {}\n", Text(stretch.to));
  }
  fmt::print(out, "  log up to    {}  {} in {}\n", Text(catalog.End()), cli::HumanBytes(log_bytes),
             Counted(catalog.log.size(), "piece"));
  if (timeline.head.complete_unix_ms() > catalog.End().unix_ms && catalog.End().index == timeline.LastIndex())
    fmt::print(out, "  idle until   {}\n", TimeText(timeline.head.complete_unix_ms()));
}

/// Returns the timeline and the problems that verification finds.
std::pair<absl::StatusOr<Timeline>, absl::StatusOr<std::vector<std::string>>> Read(archive::Target& target,
                                                                                   const Catalog& catalog) {
  absl::StatusOr<Timeline> timeline = archive::ReadTimeline(target, catalog);
  auto problems = timeline.ok() ? archive::Verify(target, &*timeline) : timeline.status();
  return {std::move(timeline), std::move(problems)};
}

}  // namespace

std::string DefaultKeyFile(const restore::Source& source, Env& env) {
  const std::string key_file = ConfiguredKeyFile(env);
  return !key_file.empty() && IsEncrypted(source, env) ? key_file : "";
}

absl::Status ListArchive(const restore::Source& source, Env& env, std::ostream& out) {
  KVORUM_ASSIGN_OR_RETURN(const Archive opened, Open(source, env));
  std::optional<ClusterId> last;
  for (const Catalog& catalog : opened.timelines) {
    if (std::exchange(last, catalog.cluster) != catalog.cluster)
      fmt::print(out, "cluster {:x}\n", catalog.cluster.value());
    const absl::StatusOr<Timeline> read = archive::ReadTimeline(*opened.target, catalog);
    // Without the key, the object names still supply most of the listing.
    const bool lacks_key = archive::IsLocked(read.status());
    if (!read.ok() && !lacks_key) return read.status();
    Timeline timeline = read.value_or(Timeline{.catalog = catalog, .head = {}});
    timeline.EraseCorrupt();
    if (opened.HasSeveral(catalog.cluster) || catalog.timeline.number > 1)
      fmt::print(out, " {}\n", TitleOf(timeline));
    if (lacks_key) fmt::print(out, "  ({})\n", read.status());
    Print(timeline, out);
  }
  return absl::OkStatus();
}

absl::Status VerifyArchive(const restore::Source& source, Env& env, std::ostream& out) {
  KVORUM_ASSIGN_OR_RETURN(const Archive opened, Open(source, env));
  bool is_intact = true;
  bool is_checked = true;
  for (const Catalog& catalog : opened.timelines) {
    absl::StatusOr<Timeline> timeline;
    absl::StatusOr<std::vector<std::string>> found;
    std::tie(timeline, found) = Read(*opened.target, catalog);
    const bool is_earlier = std::ranges::any_of(opened.timelines, [&catalog](const Catalog& other) {
      return other.cluster == catalog.cluster && other.timeline > catalog.timeline;
    });
    if (is_earlier && archive::ConditionOf(found.status()) ==
                          archive::Condition::kForeign) {  // written before encryption was enabled
      KVORUM_ASSIGN_OR_RETURN(const auto plain, archive::OpenTarget(source.place, "", &env));
      fmt::print(out, "timeline {} is not encrypted\n", catalog.timeline.Name());
      std::tie(timeline, found) = Read(*plain, catalog);
    }
    if (absl::IsInvalidArgument(found.status())) return found.status();  // the key file
    is_checked = is_checked && (found.ok() || archive::IsLost(found.status()));
    std::vector<std::string> problems = found.value_or(std::vector{std::string(found.status().message())});
    if (timeline.ok() && std::ranges::any_of(opened.timelines, [&](const Catalog& other) {
          return other.cluster == catalog.cluster && HasGapAfter(other, timeline->head);
        })) {
      problems.push_back("gap: " + TitleOf(*timeline));
    }
    const std::string folder = catalog.folder();
    for (const std::string& problem : problems)
      fmt::print(out, "{}: {}\n", folder.substr(0, folder.size() - 1), problem);
    is_intact = is_intact && problems.empty();
    if (!problems.empty() || timeline->catalog.bases.empty()) continue;
    const archive::Position& start = timeline->catalog.bases.front().at;
    const auto lacks_time = [&start](const archive::LogPiece& piece) {
      return piece.last.unix_ms == 0 && piece.last.revision > start.revision;
    };
    out << (std::ranges::any_of(timeline->catalog.log, lacks_time)
                ? "every revision can be restored, but some have no time: use --to-revision\n"
                : "every point in time can be restored\n");
    if (opened.HasSeveral(catalog.cluster) || catalog.timeline.number > 1)
      fmt::print(out, "  in    {}\n", TitleOf(*timeline));
    fmt::print(out, "  from  {}\n  to    {}\n", Text(start), Text(timeline->catalog.End()));
  }
  if (!is_checked)
    return absl::UnavailableError("a part of the archive could not be read, and was not checked");
  return is_intact ? absl::OkStatus() : absl::DataLossError("some points in time cannot be restored");
}

}  // namespace kvorum::utl
