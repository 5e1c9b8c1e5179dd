#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kvorum::http {

/// What stands between a line "-----BEGIN TYPE-----" and its "-----END TYPE-----".
struct PemBlock {
  std::string type;        ///< "CERTIFICATE", "EC PRIVATE KEY"
  bool encrypted = false;  ///< by its headers, as keys of OpenSSL's old format say it
  std::string der;         ///< what its base64 stands for
};

/// The blocks of a file, by the rules of Go's encoding/pem: what stands around them, and blocks that are
/// damaged, are passed over; a BEGIN counts at the start of a line alone.
std::vector<PemBlock> ReadPem(std::string_view text);

/// Why a file has no such block: "it is empty", "it is DER, and not PEM".
std::string WhyNoPem(std::string_view content);

}  // namespace kvorum::http
