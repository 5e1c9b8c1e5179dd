#include "sim/storage/vault.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "operations/archive/format/timeline.h"

namespace kvorum::sim {

class Vault::View final : public archive::Target {
 public:
  explicit View(Vault* vault) : vault_(*vault) {}

  absl::StatusOr<std::vector<Object>> List(const std::string& prefix) override {
    if (!vault_.reachable_) return UnreachableError();
    std::vector<Object> objects;
    for (auto it = vault_.objects_.lower_bound(prefix); it != vault_.objects_.end(); ++it) {
      if (!it->first.starts_with(prefix)) break;
      objects.push_back({.name = it->first, .bytes = it->second.size()});
    }
    return objects;
  }
  absl::StatusOr<std::string> Read(const std::string& name) override {
    if (!vault_.reachable_) return UnreachableError();
    const auto found = vault_.objects_.find(name);
    if (found == vault_.objects_.end()) return absl::NotFoundError(name);
    return found->second;
  }
  absl::Status Write(const std::string& name, std::string_view content) override {
    if (!vault_.reachable_) return UnreachableError();
    const Fate fate = vault_.fate_ ? vault_.fate_() : Fate::kStored;
    if (fate == Fate::kRefused) return UnreachableError();
    if (fate != Fate::kDropped) vault_.objects_[name] = content;
    if (fate == Fate::kCorrupted) vault_.objects_[name][content.size() / 2] ^= 1;
    return fate == Fate::kStoredButFailed ? UnreachableError() : absl::OkStatus();
  }
  absl::Status Remove(const std::string& name) override {
    if (!vault_.reachable_) return UnreachableError();
    vault_.objects_.erase(name);
    return absl::OkStatus();
  }

 private:
  static absl::Status UnreachableError() { return absl::UnavailableError("the archive is out of reach"); }

  Vault& vault_;
};

std::unique_ptr<archive::Target> Vault::NewTarget() { return std::make_unique<View>(this); }

restore::Ports Vault::PortsWith(Env& env, const Clock& clock, restore::DatabaseFactory& databases) {
  return {.env = env,
          .logger = NullLogger(),
          .clock = clock,
          .databases = databases,
          .open_archive = [this](const std::string&, const std::string&, Env*) { return NewTarget(); },
          .may_wait = false};
}

uint64_t Vault::End() {
  View view(this);
  uint64_t end = 0;
  for (const archive::Catalog& catalog :
       archive::ReadCatalogs(view).value_or(std::vector<archive::Catalog>()))
    end = std::max(end, catalog.End().index);
  return end;
}

Violations Vault::Check(const History& history, Losses losses) {
  Violations violations;
  std::map<uint64_t, uint64_t> terms;  // of the entries that were applied
  for (const DurabilityEvent& event : history.durability) {
    if (event.kind == DurabilityEvent::Kind::kApplied) terms[event.index] = event.term;
  }
  View view(this);
  const auto catalogs = archive::ReadCatalogs(view);
  if (!catalogs.ok()) return {"the archive cannot be listed in the end"};
  for (const archive::Catalog& catalog : *catalogs) {
    const std::vector<archive::Catalog::RestorableRange> stretches = catalog.RestorableRanges();
    if (stretches.size() > 1 && losses == Losses::kNone) {
      violations.push_back(fmt::format("the archive has a gap between entries {} and {}",
                                       stretches[0].to.index, stretches[1].from.index));
    }
    if (!stretches.empty() && catalog.LastIndex() > catalog.End().index && losses == Losses::kNone)
      violations.push_back(fmt::format("the archive has a gap behind entry {}", catalog.End().index));
    const kvorumpb::Parting parting = archive::ReadHead(view, catalog)->parting();
    if (!parting.parent().empty() && (!parting.is_gap() || losses == Losses::kNone)) {
      violations.push_back(fmt::format("the archive has a {} before timeline {}",
                                       parting.is_gap() ? "gap" : "fork", catalog.timeline.Name()));
    }
    for (const archive::LogPiece& piece : catalog.log) {
      const auto part = archive::ReadPiece(view, catalog.cluster, piece);
      if (!part.ok()) {
        violations.push_back(fmt::format("the archive's {}: {}", piece.name, part.status().ToString()));
        continue;
      }
      for (const raft::Entry& entry : part->entries) {
        const auto applied = terms.find(entry.index.value());
        if (applied == terms.end() || applied->second == entry.term.value()) continue;
        violations.push_back(fmt::format("the archive has entry {} of term {}, which was applied of term {}",
                                         entry.index, entry.term, applied->second));
        break;
      }
    }
  }
  return violations;
}

}  // namespace kvorum::sim
