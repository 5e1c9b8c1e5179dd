#include "net/http/tls/system_cas.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <cstdlib>
#include <filesystem>
#include <set>

#include "absl/strings/str_split.h"
#include "base/env.h"
#include "net/http/tls/pem.h"

namespace kvorum::http {
namespace {

/// The paths in the variable `name`, or else `otherwise`.
std::vector<std::string> PathsIn(const char* name, std::vector<std::string> otherwise) {
  const char* const value = std::getenv(name);
  if (value == nullptr || *value == '\0') return otherwise;
  return absl::StrSplit(value, ':', absl::SkipEmpty());
}

/// The contents of the files that may have CAs.
std::vector<std::string> ReadSystemCaFiles() {
  std::vector<std::string> contents;
  const auto read = [&contents](const std::string& path) {
    std::error_code error;
    if (!std::filesystem::is_regular_file(path, error)) return false;
    absl::StatusOr<std::string> content = PosixEnv().ReadFile(path);
    if (!content.ok()) return false;
    contents.push_back(*std::move(content));
    return true;
  };
  for (const std::string& bundle :
       PathsIn("SSL_CERT_FILE", {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                                 "/etc/ssl/ca-bundle.pem", "/etc/pki/tls/cacert.pem",
                                 "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/cert.pem"})) {
    if (read(bundle)) break;
  }
  for (const std::string& directory : PathsIn("SSL_CERT_DIR", {"/etc/ssl/certs", "/etc/pki/tls/certs"})) {
    for (const std::string& name : PosixEnv().ListDirectory(directory).value_or(std::vector<std::string>()))
      read(std::filesystem::path(directory) / name);
  }
  return contents;
}

}  // namespace

std::vector<X509Ptr> ReadSystemCas() {
  // The directories repeat most of the bundle, and parsing a certificate is slow.
  std::set<std::string> distinct;
  for (const std::string& content : ReadSystemCaFiles()) {
    for (PemBlock& block : ReadPem(content)) {
      if (block.type == "CERTIFICATE") distinct.insert(std::move(block.der));
    }
  }
  std::vector<X509Ptr> cas;
  for (const std::string& der : distinct) {
    const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
    if (X509Ptr ca{d2i_X509(nullptr, &bytes, static_cast<long>(der.size()))}) cas.push_back(std::move(ca));
  }
  ERR_clear_error();
  return cas;
}

std::string ReadSystemCasAsPem() {
  const std::unique_ptr<BIO, FreeWith<BIO_free>> pem(BIO_new(BIO_s_mem()));
  for (const X509Ptr& ca : ReadSystemCas()) PEM_write_bio_X509(pem.get(), ca.get());
  const char* text = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(pem.get(), &text));
  return size == 0 ? std::string() : std::string(text, size);
}

}  // namespace kvorum::http
