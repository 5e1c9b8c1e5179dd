#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "net/http/handler.h"
#include "node/member/greeting.h"

namespace kvorum::peer {

// The wire format of the join handshake (docs/internals/formats.md, "Greetings").

inline constexpr std::string_view kGreetPath = "/kvorum/greet";
inline constexpr std::string_view kProofHeader = "x-kvorum-proof";

std::string EncodeGreeting(const member::Greeting& greeting);
/// Errors: InvalidArgument.
absl::StatusOr<member::Greeting> DecodeGreeting(const std::string& encoded);

/// The secrets of --join-secret-file. A proof shows that the sender has one, without revealing it.
class JoinSecrets {
 public:
  /// Without secrets, every proof is accepted.
  JoinSecrets() = default;
  /// One secret per line. Errors: InvalidArgument.
  static absl::StatusOr<JoinSecrets> Parse(std::string_view content);

  const std::vector<std::string>& all() const { return secrets_; }
  /// Uses the first secret. `response` is empty for the proof of a request.
  std::string Prove(std::string_view request, std::string_view response) const;
  bool Accepts(std::string_view proof, std::string_view request, std::string_view response) const;

 private:
  std::vector<std::string> secrets_;
};

/// `answer` runs on the peer loop, and returns null while the member cannot respond yet.
std::unique_ptr<http::Handler> NewGreetingHandler(
    JoinSecrets secrets, std::function<std::optional<member::Greeting>(const member::Greeting&)> answer);

}  // namespace kvorum::peer
