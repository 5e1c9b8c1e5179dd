#include "cmd/chart/secrets.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/arguments.h"
#include "base/clock.h"
#include "base/status.h"
#include "cmd/cli/ca.h"
#include "fmt/format.h"
#include "fmt/ranges.h"

// The secrets have the same layout as in release 0.3, whose chart rendered them:
//
//   NAME-authority-N  two CAs with their keys, one for servers and one for peers
//   NAME-server, -peer  a certificate, its key, and the trusted CAs of its kind
//   NAME-tls          the trusted server CAs, for clients
//
// A bundle of CAs is in the order of the numbers in its secret's annotation, so a CA stays trusted if its own
// secret is lost. NAME-tls is written last, and its numbers are the state of a rotation. Number 0 is the CA
// of release 0.2, which has no key; the only certificate of that CA is in NAME-tls.

namespace kvorum::chart {
namespace {

using CaNumbers = std::vector<std::string>;

constexpr int kCaDays = 7300;
constexpr size_t kPasswordBytes = 16;
constexpr const char* kCaOfRelease02 = "0";
constexpr const char* kNumbersAnnotation = "kvorum/authorities";
constexpr const char* kFormerSignersAnnotation = "kvorum/former-signers";
/// "authorities NUMBERS; DAYS days; HOSTS": what a certificate was issued for.
constexpr const char* kTermsAnnotation = "kvorum/terms";
constexpr std::string_view kTermsPrefix = "authorities ";
/// When a certificate was issued, in days since 1970.
constexpr const char* kDayAnnotation = "kvorum/day";

std::string WithCommas(const std::vector<std::string>& words) {
  return fmt::format("{}", fmt::join(words, ","));
}

bool HasNumber(const CaNumbers& numbers, const std::string& number) {
  return std::ranges::contains(numbers, number);
}

int64_t Today() {
  return std::chrono::duration_cast<std::chrono::days>(SystemClock().WallNow().time_since_epoch()).count();
}

/// The secret with the server or the peer certificate.
struct LeafSecret {
  std::string kind;
  std::vector<std::string> hosts;
  KubernetesSecret secret;

  CaNumbers numbers() const {
    const std::string terms = secret.Annotation(kTermsAnnotation);
    if (!terms.starts_with(kTermsPrefix)) return {};
    return SplitList(terms.substr(kTermsPrefix.size(), terms.find(';') - kTermsPrefix.size()));
  }
};

/// One call of ReconcileSecrets, for the certificates.
class CertificatePass {
 public:
  CertificatePass(const ChartSecrets& wanted, Kubernetes& kubernetes)
      : wanted_(wanted), kubernetes_(kubernetes) {}

  absl::Status Run() {
    KVORUM_RETURN_IF_ERROR(Read());
    CaNumbers goal = !wanted_.ca_numbers.empty() ? wanted_.ca_numbers
                     : !present_.empty()         ? present_
                                                 : CaNumbers{"1"};
    absl::Status obstacle = CheckGoal(goal);
    if (!obstacle.ok() && present_.empty()) return obstacle;
    // Whatever holds a rotation up, missing secrets are still created and certificates still renewed.
    CaNumbers step = obstacle.ok() ? NextStep(goal) : present_;
    KVORUM_ASSIGN_OR_RETURN(std::vector<KubernetesSecret> leaves, PrepareLeaves(step));
    if (obstacle.ok() && NeedsMembers(step)) obstacle = CheckMembers(leaves.back());
    if (!obstacle.ok() && step != present_) {
      step = present_;
      KVORUM_ASSIGN_OR_RETURN(leaves, PrepareLeaves(step));
    }
    for (size_t i = 0; i < leaves.size(); ++i) KVORUM_RETURN_IF_ERROR(Write(leaves_[i].secret, leaves[i]));
    KVORUM_RETURN_IF_ERROR(Publish(step, leaves.front().Data("ca.crt")));
    KVORUM_RETURN_IF_ERROR(obstacle);
    if (step != goal) return absl::UnavailableError("waiting for the members to load the new certificates");
    return cannot_renew_;
  }

 private:
  absl::Status Read() {
    KVORUM_ASSIGN_OR_RETURN(clients_, kubernetes_.ReadSecret(wanted_.name + "-tls"));
    present_ = SplitList(clients_.Annotation(kNumbersAnnotation));
    if (present_.empty() && !clients_.Data("tls.key").empty()) present_ = {kCaOfRelease02};
    NoteBundle("server", present_, clients_);
    leaves_.push_back({.kind = "server", .hosts = wanted_.server_hosts, .secret = {}});
    if (!wanted_.peer_hosts.empty())
      leaves_.push_back({.kind = "peer", .hosts = wanted_.peer_hosts, .secret = {}});
    for (LeafSecret& leaf : leaves_) {
      KVORUM_ASSIGN_OR_RETURN(leaf.secret, kubernetes_.ReadSecret(wanted_.name + "-" + leaf.kind));
      NoteBundle(leaf.kind, leaf.numbers(), leaf.secret);
      if (present_.empty()) present_ = leaf.numbers();
    }
    return absl::OkStatus();
  }

  void NoteBundle(const std::string& kind, const CaNumbers& numbers, const KubernetesSecret& secret) {
    const std::vector<std::string> certificates = cli::SplitPemBundle(secret.Data("ca.crt"));
    if (certificates.size() != numbers.size()) return;
    for (size_t i = 0; i < numbers.size(); ++i) {
      trusted_[{kind, numbers[i]}] = certificates[i];
      if (numbers[i] == kCaOfRelease02) trusted_[{"peer", numbers[i]}] = certificates[i];
    }
  }

  std::string CaSecretName(const std::string& number) const {
    return fmt::format("{}-authority-{}", wanted_.name, number);
  }

  /// The steps of last resort, which work whatever is lost.
  std::string StepsWithOutage() const {
    return fmt::format(
        "Restore the secrets from a backup. Or, with an outage: delete the secrets {0}-server and {0}-peer, "
        "delete all pods with --now, set tls.authorities to one unused number, and give clients the new "
        "ca.crt",
        wanted_.name);
  }

  /// Forgets the present CAs if the members cannot start with them, and none is running.
  absl::Status CheckGoal(const CaNumbers& goal) {
    const CaNumbers former_signers = SplitList(clients_.Annotation(kFormerSignersAnnotation));
    for (const std::string& number : goal) {
      if (HasNumber(present_, number)) continue;
      if (number == kCaOfRelease02)
        return absl::FailedPreconditionError(
            "tls.authorities lists 0, the CA of release 0.2, which this release does not have: remove the 0");
      // After a rollback, the values may name a CA that was replaced because its key was stolen.
      if (!HasNumber(former_signers, number)) continue;
      KVORUM_ASSIGN_OR_RETURN(const KubernetesSecret former, kubernetes_.ReadSecret(CaSecretName(number)));
      if (!former.exists()) continue;
      return absl::FailedPreconditionError(fmt::format(
          "CA {} was replaced, and is not trusted again: set tls.authorities to {{{}}}. To use that "
          "number for a new CA, delete the secret {} first",
          number, WithCommas(present_), former.name));
    }
    if (HasNumber(present_, goal.front())) return absl::OkStatus();
    KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> running, kubernetes_.RunningMembers(wanted_.name));
    const bool lacks_leaf =
        std::ranges::any_of(leaves_, [](const LeafSecret& leaf) { return !leaf.secret.exists(); });
    if (running.empty() && (lacks_leaf || present_.empty())) {
      present_.clear();
      trusted_.clear();
      return absl::OkStatus();
    }
    if (present_.empty())
      return absl::UnavailableError(
          "members are running with certificates whose secrets are missing, and a new "
          "CA would cut them off. " +
          StepsWithOutage());
    return absl::FailedPreconditionError(fmt::format(
        "clients do not trust CA {0} yet: set tls.authorities to {{{1},{0}}}, give clients the new "
        "ca.crt, and only then put {0} first",
        goal.front(), WithCommas(present_)));
  }

  /// The old signer stays trusted until all members have a certificate from the new signer.
  CaNumbers NextStep(CaNumbers goal) const {
    if (present_.empty() || present_.front() == goal.front()) return goal;
    for (const std::string& number : present_) {
      if (!HasNumber(goal, number)) goal.push_back(number);
    }
    return goal;
  }

  /// Only adding a CA is safe whatever files the members have loaded.
  bool NeedsMembers(const CaNumbers& step) const {
    const auto is_dropped = [&step](const std::string& number) { return !HasNumber(step, number); };
    return !present_.empty() &&
           (present_.front() != step.front() || std::ranges::any_of(present_, is_dropped));
  }

  /// The kubelet updates each pod's files at a different time. So every running member must already accept a
  /// connection from a member that has `next`.
  absl::Status CheckMembers(const KubernetesSecret& next) const {
    const bool is_peer = leaves_.back().kind == "peer";
    if (!is_peer && !wanted_.has_client_tls) return absl::OkStatus();
    const http::PemPair own =
        is_peer ? http::PemPair{next.Data("tls.crt"), next.Data("tls.key")} : http::PemPair();
    KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> running, kubernetes_.RunningMembers(wanted_.name));
    for (const std::string& pod : running) {
      const absl::Status checked = kubernetes_.CheckPodTls(pod, is_peer ? kPodPeerPort : kPodClientPort,
                                                           wanted_.members_domain, own, next.Data("ca.crt"));
      if (checked.ok()) continue;
      return absl::UnavailableError(
          fmt::format("waiting for the member at {} to load its current secrets: {}", pod, checked));
    }
    return absl::OkStatus();
  }

  /// Creates a CA that is not trusted yet. Without its secret, a trusted CA is returned without its key.
  absl::StatusOr<http::PemPair> FindCa(const std::string& kind, const std::string& number, bool needs_key) {
    const auto known = trusted_.find({kind, number});
    if (known != trusted_.end() && (!needs_key || number == kCaOfRelease02))
      return http::PemPair{.certificate = known->second};
    absl::StatusOr<KubernetesSecret> read = kubernetes_.ReadSecret(CaSecretName(number));
    if (absl::IsPermissionDenied(read.status()) && !present_.empty() && wanted_.ca_numbers.empty())
      return absl::FailedPreconditionError(
          fmt::format("cannot read the secret {}: set tls.authorities to {{{}}}", CaSecretName(number),
                      WithCommas(present_)));
    KVORUM_ASSIGN_OR_RETURN(KubernetesSecret secret, std::move(read));
    if (!secret.exists() && known == trusted_.end() && !HasNumber(present_, number)) {
      for (const char* each : {"server", "peer"}) {
        KVORUM_ASSIGN_OR_RETURN(http::PemPair ca,
                                cli::CreateCa(fmt::format("Kvorum {} authority {}", each, number), kCaDays));
        secret.data[fmt::format("{}.crt", each)] = std::move(ca.certificate);
        secret.data[fmt::format("{}.key", each)] = std::move(ca.key);
      }
      KVORUM_RETURN_IF_ERROR(Write({}, secret));
    }
    const std::vector<std::string> stored = cli::SplitPemBundle(secret.Data(kind + ".crt"));
    if (known != trusted_.end() && stored != std::vector{known->second})
      return http::PemPair{.certificate = known->second};
    if (stored.size() == 1)
      return http::PemPair{.certificate = stored.front(), .key = secret.Data(kind + ".key")};
    return absl::FailedPreconditionError(
        fmt::format("the {} CA in the secret {} is lost. {}", kind, CaSecretName(number), StepsWithOutage()));
  }

  /// Returns the contents that `leaves_` should have with these CAs.
  absl::StatusOr<std::vector<KubernetesSecret>> PrepareLeaves(const CaNumbers& numbers) {
    std::vector<KubernetesSecret> secrets;
    for (const LeafSecret& leaf : leaves_) {
      KubernetesSecret& secret = secrets.emplace_back(leaf.secret);
      std::string bundle;
      for (const std::string& number : numbers) {
        KVORUM_ASSIGN_OR_RETURN(const http::PemPair ca, FindCa(leaf.kind, number, /*needs_key=*/false));
        bundle += ca.certificate;
      }
      secret.data["ca.crt"] = bundle;
      KVORUM_ASSIGN_OR_RETURN(const std::string purpose, RenewIfDue(leaf, numbers.front(), secret));
      secret.annotations[kTermsAnnotation] =
          fmt::format("{}{}{}", kTermsPrefix, WithCommas(numbers), purpose);
    }
    return secrets;
  }

  /// Returns the end of kTermsAnnotation for the certificate that `secret` has afterwards.
  absl::StatusOr<std::string> RenewIfDue(const LeafSecret& leaf, const std::string& signer,
                                         KubernetesSecret& secret) {
    const std::string terms = secret.Annotation(kTermsAnnotation);
    std::string old_purpose = terms.substr(std::min(terms.find(';'), terms.size()));
    std::string purpose = fmt::format("; {} days; {}", wanted_.days, WithCommas(leaf.hosts));
    const CaNumbers numbers = leaf.numbers();
    const bool is_usable = !numbers.empty() && numbers.front() == signer && !secret.Data("tls.crt").empty() &&
                           !secret.Data("tls.key").empty();
    int64_t day = 0;
    const bool is_fresh =
        absl::SimpleAtoi(secret.Annotation(kDayAnnotation), &day) && day > Today() - (wanted_.days + 1) / 2;
    if (is_usable && is_fresh && old_purpose == purpose) return purpose;
    KVORUM_ASSIGN_OR_RETURN(const http::PemPair ca, FindCa(leaf.kind, signer, /*needs_key=*/true));
    absl::StatusOr<http::PemPair> pair = cli::IssueLeaf(ca, "Kvorum " + leaf.kind, leaf.hosts, wanted_.days);
    if (!is_usable && signer == kCaOfRelease02 && !clients_.Data("tls.key").empty())
      pair = http::PemPair{.certificate = clients_.Data("tls.crt"), .key = clients_.Data("tls.key")};
    if (pair.ok()) {
      secret.data["tls.crt"] = pair->certificate;
      secret.data["tls.key"] = pair->key;
      secret.annotations[kDayAnnotation] = std::to_string(Today());
      return purpose;
    }
    if (!absl::IsInvalidArgument(pair.status())) return pair.status();
    const std::string why =
        fmt::format("cannot issue the certificate in the secret {}, because the key of CA {} is missing",
                    secret.name, signer);
    if (!is_usable) return absl::FailedPreconditionError(fmt::format("{}. {}", why, StepsWithOutage()));
    cannot_renew_ = absl::FailedPreconditionError(
        fmt::format("{0}. The old certificate stays in use. Rotate the CA: with an unused number N, set "
                    "tls.authorities to {{{1},N}}, give clients the new ca.crt, and then set it to {{N}}",
                    why, signer));
    return old_purpose;
  }

  absl::Status Publish(const CaNumbers& numbers, const std::string& bundle) {
    const bool has_old_key = !clients_.Data("tls.key").empty();
    KubernetesSecret next = clients_;
    if (has_old_key && !HasNumber(numbers, kCaOfRelease02)) {
      // A secret's type cannot change, and the type kubernetes.io/tls requires a key.
      KVORUM_RETURN_IF_ERROR(kubernetes_.DeleteSecret(clients_));
      next = {.name = clients_.name};
    }
    CaNumbers former_signers = SplitList(clients_.Annotation(kFormerSignersAnnotation));
    if (!present_.empty() && present_.front() != numbers.front() &&
        !HasNumber(former_signers, present_.front()))
      former_signers.push_back(present_.front());
    if (!former_signers.empty()) next.annotations[kFormerSignersAnnotation] = WithCommas(former_signers);
    next.annotations[kNumbersAnnotation] = WithCommas(numbers);
    next.data["ca.crt"] = bundle;
    return Write(clients_, next);
  }

  absl::Status Write(const KubernetesSecret& old, const KubernetesSecret& next) const {
    if (old.data == next.data && old.annotations == next.annotations) return absl::OkStatus();
    KVORUM_RETURN_IF_ERROR(kubernetes_.WriteSecret(next, wanted_.metadata));
    wanted_.on_written(next.name);
    return absl::OkStatus();
  }

  const ChartSecrets& wanted_;
  Kubernetes& kubernetes_;
  KubernetesSecret clients_;
  std::vector<LeafSecret> leaves_;  // the server's first
  CaNumbers present_;
  std::map<std::pair<std::string, std::string>, std::string> trusted_;  // CA certificates, by kind and number
  absl::Status cannot_renew_;
};

absl::Status EnsureRootPassword(const ChartSecrets& wanted, Kubernetes& kubernetes) {
  KVORUM_ASSIGN_OR_RETURN(KubernetesSecret secret, kubernetes.ReadSecret(wanted.name + "-root"));
  if (secret.exists()) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(secret.data["password"], cli::GenerateSecret(kPasswordBytes));
  KVORUM_RETURN_IF_ERROR(kubernetes.WriteSecret(secret, wanted.metadata));
  wanted.on_written(secret.name);
  return absl::OkStatus();
}

}  // namespace

absl::Status ReconcileSecrets(const ChartSecrets& wanted, Kubernetes& kubernetes) {
  if (wanted.has_root_password) KVORUM_RETURN_IF_ERROR(EnsureRootPassword(wanted, kubernetes));
  return wanted.server_hosts.empty() ? absl::OkStatus() : CertificatePass(wanted, kubernetes).Run();
}

}  // namespace kvorum::chart
