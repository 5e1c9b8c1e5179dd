#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kvorum::http {

/// The content between the lines "-----BEGIN TYPE-----" and "-----END TYPE-----".
struct PemBlock {
  std::string type;        ///< "CERTIFICATE", "EC PRIVATE KEY"
  bool encrypted = false;  ///< according to the headers of OpenSSL's legacy key format
  std::string der;         ///< the decoded base64
};

/// Follows Go's encoding/pem: surrounding text and malformed blocks are ignored, and BEGIN must start a line.
std::vector<PemBlock> ReadPem(std::string_view text);

/// Why a file has no such block: "it is empty", "it is DER, and not PEM".
std::string WhyNoPem(std::string_view content);

}  // namespace kvorum::http
