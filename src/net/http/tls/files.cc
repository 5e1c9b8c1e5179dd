#include "net/http/tls/files.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_split.h"
#include "base/piped_input.h"
#include "base/status.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "net/http/io/listener.h"
#include "net/http/tls/certificate.h"
#include "net/http/tls/pem.h"

namespace kvorum::http {

namespace {

constexpr size_t kMaxFileBytes = 16 << 20;
constexpr std::string_view kCertificate = "CERTIFICATE";
constexpr std::string_view kKey = "PRIVATE KEY";

absl::Status TlsFileError(std::string_view problem, std::string_view file, std::string_view why = {}) {
  return absl::InvalidArgumentError(fmt::format("{} ({}{}{})", problem, file, why.empty() ? "" : ": ", why));
}

absl::StatusOr<std::string> ReadWhole(const std::string& path) {
  const auto failed = [&path](std::string_view call) {
    return absl::InvalidArgumentError(fmt::format("{} {}: {}", call, path, ErrnoText(errno)));
  };
  const int fd = ::open(Rereadable(path).c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return failed("open");
  std::string content;
  char piece[16 << 10];
  ssize_t n;
  while ((n = ::read(fd, piece, sizeof piece)) > 0 && content.size() < kMaxFileBytes) {
    content.append(piece, static_cast<size_t>(n));
  }
  absl::Status read = n < 0 ? failed("read") : absl::OkStatus();
  ::close(fd);
  if (!read.ok()) return read;
  if (n > 0) return TlsFileError("a file that is too long", path);
  return content;
}

size_t Count(std::string_view text, std::string_view part) {
  size_t count = 0;
  for (size_t at = 0; (at = text.find(part, at)) != std::string_view::npos; at += part.size()) ++count;
  return count;
}

std::vector<PemBlock> ReadBlocks(const std::string& path, std::string_view content, Logger& logger) {
  std::vector<PemBlock> blocks = ReadPem(content);
  const size_t begun = Count(content, "-----BEGIN ");
  if (!blocks.empty() && blocks.size() < begun) {
    KVORUM_LOG(logger, kWarn, "skipping malformed PEM blocks", {"path", path},
               {"damaged", begun - blocks.size()}, {"read", blocks.size()});
  }
  return blocks;
}

/// Whether a PEM file has more than `blocks` intact blocks and comments: a malformed block, or binary data.
bool HasUnreadParts(std::string_view content, size_t blocks) {
  const auto is_binary = [](unsigned char byte) { return byte < '\t'; };  // the tags of DER, and UTF-16
  std::string active;  // without the blocks that were commented out on purpose
  for (const absl::string_view line :
       absl::StrSplit(absl::string_view(content.data(), content.size()), '\n')) {
    if (line.empty() || line.front() != '#') active.append(line.data(), line.size()).push_back('\n');
  }
  return std::ranges::any_of(content, is_binary) ||
         std::max({Count(active, "-----BEGIN"), Count(active, "-----END"), Count(active, "BEGIN X509")}) >
             blocks;
}

/// Returns the object, or null, and the bytes that follow the object.
template <auto Parse>
auto Parsed(const std::string& der) {
  const auto* const begin = reinterpret_cast<const unsigned char*>(der.data());
  const auto* bytes = begin;
  auto* const object = Parse(nullptr, &bytes, static_cast<long>(der.size()));
  ERR_clear_error();
  return std::pair(object, std::string_view(der).substr(static_cast<size_t>(bytes - begin)));
}

absl::StatusOr<X509Ptr> ParseCertificate(const PemBlock& block, const std::string& path) {
  auto [object, rest] = Parsed<d2i_X509>(block.der);
  X509Ptr certificate(object);
  if (certificate != nullptr && rest.empty()) return certificate;
  return TlsFileError(
      "x509: malformed certificate", path,
      block.type == kCertificate ? "" : fmt::format("it has a block of the type {}", block.type));
}

bool IsKey(const PemBlock& block) {
  return block.type == kKey || block.type.ends_with(fmt::format(" {}", kKey));
}

/// The error for a file that has no block of the wanted kind.
absl::Status Missing(const std::vector<PemBlock>& blocks, bool key, const std::string& path,
                     std::string_view content) {
  if (blocks.empty()) {
    return TlsFileError(
        fmt::format("tls: failed to find any PEM data in {} input", key ? "key" : "certificate"), path,
        WhyNoPem(content));
  }
  if (!key && blocks.size() == 1 && IsKey(blocks[0])) {
    return TlsFileError(
        "tls: failed to find certificate PEM data in certificate input, but did find a private key; PEM "
        "inputs may have been switched",
        path);
  }
  if (key && blocks.size() == 1 && blocks[0].type == kCertificate) {
    return TlsFileError("tls: found a certificate rather than a key in the PEM for the private key", path);
  }
  std::vector<std::string_view> types;
  types.reserve(blocks.size());
  for (const PemBlock& block : blocks) types.push_back(block.type);
  return TlsFileError(
      fmt::format("tls: failed to find {} in {} input after skipping PEM blocks of the following types: [{}]",
                  key ? "PEM block with type ending in \"PRIVATE KEY\"" : "\"CERTIFICATE\" PEM block",
                  key ? "key" : "certificate", fmt::join(types, " ")),
      path);
}

absl::StatusOr<std::vector<X509Ptr>> ReadChain(const std::string& path, Logger& logger) {
  KVORUM_ASSIGN_OR_RETURN(const std::string content, ReadWhole(path));
  const std::vector<PemBlock> blocks = ReadBlocks(path, content, logger);
  std::vector<X509Ptr> chain;
  for (const PemBlock& block : blocks) {
    if (block.type != kCertificate) continue;
    KVORUM_ASSIGN_OR_RETURN(X509Ptr parsed, ParseCertificate(block, path));
    chain.push_back(std::move(parsed));
  }
  if (chain.empty()) return Missing(blocks, /*key=*/false, path, content);
  return chain;
}

absl::StatusOr<KeyPtr> ReadKey(const std::string& path, Logger& logger) {
  KVORUM_ASSIGN_OR_RETURN(const std::string content, ReadWhole(path));
  const std::vector<PemBlock> blocks = ReadBlocks(path, content, logger);
  const auto block = std::ranges::find_if(blocks, IsKey);
  if (block == blocks.end()) return Missing(blocks, /*key=*/true, path, content);
  KeyPtr key(Parsed<d2i_AutoPrivateKey>(block->der).first);
  if (key != nullptr) return key;
  const bool encrypted = block->encrypted || block->type.starts_with("ENCRYPTED");
  return TlsFileError("tls: failed to parse private key", path,
                      encrypted                             ? "it is encrypted with a pass phrase"
                      : block->type.starts_with("OPENSSH ") ? "it is in OpenSSH format"
                                                            : "");
}

}  // namespace

absl::StatusOr<CertificateAndKey> ReadCertificateAndKey(const std::string& cert_file,
                                                        const std::string& key_file, Logger& logger) {
  CertificateAndKey both;
  KVORUM_ASSIGN_OR_RETURN(both.chain, ReadChain(cert_file, logger));
  if (const std::string why = KeyError(both.chain.front().get()); !why.empty())
    return TlsFileError(why, cert_file);
  KVORUM_ASSIGN_OR_RETURN(both.key, ReadKey(key_file, logger));
  const std::string files = fmt::format("{}, {}", cert_file, key_file);
  const EVP_PKEY* const public_key = X509_get0_pubkey(both.chain.front().get());
  const auto owner = std::ranges::find_if(both.chain, [&](const X509Ptr& parsed) {
    return X509_check_private_key(parsed.get(), both.key.get()) == 1;
  });
  ERR_clear_error();
  if (owner == both.chain.begin()) return both;
  const bool same_type = EVP_PKEY_get_base_id(public_key) == EVP_PKEY_get_base_id(both.key.get());
  return TlsFileError(
      same_type ? "tls: private key does not match public key"
                : "tls: private key type does not match public key type",
      files,
      owner == both.chain.end()
          ? ""
          : fmt::format("the key belongs to certificate {} of the file, which must come first",
                        owner - both.chain.begin() + 1));
}

absl::StatusOr<std::vector<X509Ptr>> ReadCas(const std::string& path, Logger& logger) {
  KVORUM_ASSIGN_OR_RETURN(const std::string content, ReadWhole(path));
  const std::vector<PemBlock> blocks = ReadBlocks(path, content, logger);
  if (blocks.empty()) return Missing(blocks, /*key=*/false, path, content);
  std::vector<X509Ptr> cas;
  for (const PemBlock& block : blocks) {
    KVORUM_ASSIGN_OR_RETURN(X509Ptr parsed, ParseCertificate(block, path));
    if (X509_get0_pubkey(parsed.get()) == nullptr) {
      KVORUM_LOG(logger, kWarn, "the certificates of a trusted CA cannot be verified", {"path", path},
                 {"common-name", PeerOf(parsed.get()).common_name}, {"error", KeyError(parsed.get())});
    }
    cas.push_back(std::move(parsed));
  }
  return cas;
}

absl::StatusOr<std::vector<CrlPtr>> ReadRevocationLists(const std::string& path) {
  KVORUM_ASSIGN_OR_RETURN(const std::string content, ReadWhole(path));
  return ParseRevocationLists(content, path);
}

absl::StatusOr<std::vector<CrlPtr>> ParseRevocationLists(const std::string& content,
                                                         const std::string& path) {
  std::vector<PemBlock> blocks = ReadPem(content);
  const bool pem = !blocks.empty();
  if (pem && HasUnreadParts(content, blocks.size()))
    return TlsFileError("x509: malformed crl", path, "only a part of the file is valid PEM");
  if (!pem) blocks.push_back({.type = "X509 CRL", .encrypted = false, .der = content});
  std::vector<CrlPtr> lists;
  for (const PemBlock& block : blocks) {
    const auto [object, rest] = Parsed<d2i_X509_CRL>(block.der);
    CrlPtr list(object);
    if (list == nullptr) {
      return TlsFileError("x509: malformed crl", path,
                          pem ? fmt::format("it has a block of the type {}", block.type)
                          : content.starts_with('0') ? ""  // DER of something else
                                                     : WhyNoPem(content));
    }
    // A DER file may end with a line break or with padding, as etcd allows.
    if (rest.find_first_not_of(std::string_view(" \t\r\n\0", 5)) != std::string_view::npos)
      return TlsFileError("x509: malformed crl", path,
                          "data follows the CRL; several CRLs need a PEM block each");
    lists.push_back(std::move(list));
  }
  return lists;
}

}  // namespace kvorum::http
