#include "cmd/kvorumctl/rollback_report.h"

#include <tuple>

#include "base/counted.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/differences.h"
#include "cmd/kvorumctl/history_commands.h"
#include "fmt/format.h"
#include "fmt/ostream.h"
#include "store/undo/kubernetes_keys.h"

namespace kvorum::ctl {

void RollbackReport::Change(const KeyValue* now, const KeyValue* then) {
  ++(now == nullptr ? restored_ : then == nullptr ? deleted_ : modified_);
  progress_.Set(static_cast<uint64_t>(changes()), 0);
  if (!is_preview_) return;
  cli::JsonObject object;
  std::string text;
  for (const auto& [sign, name, pair] : {std::tuple('-', "before", now), std::tuple('+', "after", then)}) {
    if (pair == nullptr) continue;
    if (text.empty()) object.Text("key", pair->key);
    if (session_.json()) object.Text(name, pair->value);
    const bool shows_value = !undo::KubernetesKeys::Of(pair->key, pair->value);
    text += fmt::format("{} {}{}{}\n", sign, cli::ReadableKey(pair->key),
                        shows_value ? ": " + ShortValue(pair->value) : "",
                        pair->lease == 0 ? "" : fmt::format("  (lease {:016x})", pair->lease));
  }
  session_.json() ? session_.PrintJson(object.text()) : static_cast<void>(session_.out << Colored(text));
}

void RollbackReport::LeftOut(const std::string& key, std::string_view reason) {
  session_.PrintResult(fmt::format("~ {}: left out, because {}", cli::ReadableKey(key), reason),
                       cli::JsonObject().Text("key", key).Add("left_out", true).Text("reason", reason));
}

void RollbackReport::LeftOutInBulk(const std::string& prefix, const std::string& key,
                                   std::string_view reason) {
  if (session_.json()) return LeftOut(key, reason);
  Bulk& bulk = bulks_[prefix];
  ++bulk.keys;
  bulk.reason = reason;
}

void RollbackReport::Unchecked(const std::string& key, std::string_view doubt) {
  session_.PrintResult(fmt::format("? {}: cannot check {}", cli::ReadableKey(key), doubt),
                       cli::JsonObject().Text("key", key).Text("unchecked", doubt));
}

void RollbackReport::Refused(const std::string& key, std::string_view reason) {
  session_.PrintResult(fmt::format("! {}: {}", cli::ReadableKey(key), reason),
                       cli::JsonObject().Text("key", key).Text("refused", reason));
}

absl::Status RollbackReport::Finish(const RollbackResult& result, const Goal& goal) {
  for (const auto& [prefix, bulk] : bulks_) {
    fmt::print(session_.out, "~ {}: {} left out, because {}\n", cli::ReadableKey(prefix),
               Counted(bulk.keys, "key"), bulk.reason);
  }
  const bool has_next_step = is_preview_ && result.changed > 0;
  cli::JsonObject object;
  object.Add("changed", result.changed);
  if (goal.revision != 0) object.Add("revision", goal.revision);
  object.Add("as_of", result.as_of).Add("dry_run", is_preview_).Add("transactions", result.transactions);
  if (is_preview_) object.Add("restored", restored_).Add("modified", modified_).Add("deleted", deleted_);
  if (has_next_step && !session_.json())
    fmt::print(session_.out, "{} restored, {} changed, {} deleted\n", restored_, modified_, deleted_);
  if (result.transactions > 1 && !session_.json()) {
    fmt::print(session_.out, "This is not atomic: the keys {} {} transactions.\n",
               is_preview_ ? "need" : "needed", result.transactions);
  }
  session_.PrintResult(
      fmt::format("{} {}{}",
                  is_preview_ ? Counted(result.changed, "key") + " would be"
                              : Counted(result.changed, "key was", "keys were"),
                  goal.revision == 0 ? "restored" : fmt::format("rolled back to revision {}", goal.revision),
                  has_next_step ? "; to do it, add --yes" : ""),
      object);
  if (has_next_step) {
    session_.out.flush();
    cli::PrintNotice(fmt::format("to skip keys that change after this preview, use: {} --as-of {} --yes\n",
                                 goal.flags, result.as_of));
  }
  if (result.conflicts.empty()) return absl::OkStatus();
  for (const std::string& key : result.conflicts)
    session_.PrintResult("! " + cli::ReadableKey(key),
                         cli::JsonObject().Text("key", key).Add("conflict", true));
  return cli::ExitWith(cli::kExitError, Counted(result.conflicts.size(), "key was", "keys were") +
                                            " changed in the meantime and not rolled back");
}

}  // namespace kvorum::ctl
