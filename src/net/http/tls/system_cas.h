#pragma once

#include <string>
#include <vector>

#include "net/http/tls/files.h"

namespace kvorum::http {

/// The system's CAs, from the places where Go looks: the first bundle that exists, or SSL_CERT_FILE, and all
/// files in the certificate directories, or in those of SSL_CERT_DIR. The libraries of a static program know
/// only Debian's paths. Ignores whatever is not a readable certificate.
std::vector<X509Ptr> ReadSystemCas();
/// The same as one PEM text.
std::string ReadSystemCasAsPem();

}  // namespace kvorum::http
