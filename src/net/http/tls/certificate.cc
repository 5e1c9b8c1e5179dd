#include "net/http/tls/certificate.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <vector>

#include "base/free_with.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "net/http/text.h"

namespace kvorum::http {

namespace {

/// From this many names on, a mismatch error gives their count instead of a list.
constexpr size_t kMaxNamesListed = 100;
constexpr int kMinRsaBits = 1024;

void ReadNames(const X509* certificate, TlsPeer* names) {
  const std::unique_ptr<GENERAL_NAMES, FreeWith<GENERAL_NAMES_free>> all(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {  // empty without the extension
    int type = 0;
    const auto* value =
        static_cast<const ASN1_STRING*>(GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(all.get(), i), &type));
    if (type != GEN_DNS && type != GEN_IPADD) continue;
    const std::string_view bytes(reinterpret_cast<const char*>(ASN1_STRING_get0_data(value)),
                                 static_cast<size_t>(ASN1_STRING_length(value)));
    if (type == GEN_DNS) {
      names->dns_names.emplace_back(bytes);
    } else {
      names->addresses.push_back(AddressText(bytes));
    }
  }
}

std::vector<std::string_view> Labels(std::string_view name) {
  std::vector<std::string_view> labels;
  for (size_t dot; (dot = name.find('.')) != std::string_view::npos; name.remove_prefix(dot + 1)) {
    labels.push_back(name.substr(0, dot));
  }
  labels.push_back(name);
  return labels;
}

/// Letters, digits, "_", and "-" inside; "*" as the first label of a pattern.
bool IsHostName(const std::vector<std::string_view>& labels, bool pattern) {
  if (pattern && labels.size() == 1 && labels[0] == "*") return false;
  for (size_t i = 0; i < labels.size(); ++i) {
    if (pattern && i == 0 && labels[i] == "*") continue;
    if (labels[i].empty() || labels[i][0] == '-') return false;
    const bool good = std::ranges::all_of(labels[i], [](char c) {
      return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
    });
    if (!good) return false;
  }
  return true;
}

bool IsNameOf(const std::string& certified, const std::string& host) {
  const std::string pattern = LowerCase(certified);
  const std::string name = LowerCase(host);
  std::string_view stem = name;
  if (stem.ends_with('.')) stem.remove_suffix(1);
  std::vector<std::string_view> labels = Labels(pattern);
  std::vector<std::string_view> wanted = Labels(stem);
  // Strings that are not valid DNS names must match exactly.
  if (!IsHostName(wanted, false) || !IsHostName(labels, true)) {
    return !pattern.empty() && pattern != "." && pattern == name;
  }
  if (labels.size() != wanted.size()) return false;
  if (labels[0] == "*") wanted[0] = "*";
  return labels == wanted;
}

}  // namespace

std::string AddressBytes(const std::string& host) {
  in6_addr address{};
  const auto* bytes = reinterpret_cast<const char*>(&address);
  if (inet_pton(AF_INET, host.c_str(), &address) == 1) return {bytes, sizeof(in_addr)};
  if (inet_pton(AF_INET6, host.c_str(), &address) != 1) return {};
  if (IN6_IS_ADDR_V4MAPPED(&address)) return {bytes + 12, sizeof(in_addr)};
  return {bytes, sizeof address};
}

std::string AddressText(std::string_view bytes) {
  constexpr std::string_view kMapped("\0\0\0\0\0\0\0\0\0\0\xff\xff", 12);
  if (bytes.size() == 16 && bytes.starts_with(kMapped)) bytes.remove_prefix(kMapped.size());
  if (bytes.size() != 4 && bytes.size() != 16) return "?";
  char text[INET6_ADDRSTRLEN];
  return inet_ntop(bytes.size() == 4 ? AF_INET : AF_INET6, bytes.data(), text, sizeof text);
}

TlsPeer PeerOf(const X509* certificate) {
  TlsPeer peer;
  if (certificate == nullptr) return peer;
  peer.has_certificate = true;
  ReadNames(certificate, &peer);
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  // As in Go, the last common name wins.
  int position = -1;
  for (int next = -1; (next = X509_NAME_get_index_by_NID(subject, NID_commonName, next)) >= 0;) {
    position = next;
  }
  if (position < 0) return peer;
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, position)));
  if (size > 0) peer.common_name.assign(reinterpret_cast<const char*>(text), static_cast<size_t>(size));
  OPENSSL_free(text);
  return peer;
}

bool IsFor(const TlsPeer& names, const std::string& host) {
  const std::string address = AddressBytes(host);
  if (address.empty()) {
    return std::ranges::any_of(names.dns_names,
                               [&](const std::string& name) { return IsNameOf(name, host); });
  }
  return std::ranges::any_of(names.addresses,
                             [&](const std::string& text) { return AddressBytes(text) == address; });
}

std::string WrongNameText(const X509* certificate, const std::string& host) {
  const TlsPeer names = PeerOf(certificate);
  const bool by_address = !AddressBytes(host).empty();
  if (X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) < 0 && IsNameOf(names.common_name, host)) {
    return "x509: certificate relies on legacy Common Name field, use SANs instead";
  }
  if (by_address && names.addresses.empty()) {
    return fmt::format("x509: cannot validate certificate for {} because it doesn't contain any IP SANs",
                       host);
  }
  const std::vector<std::string>& valid = by_address ? names.addresses : names.dns_names;
  if (valid.empty()) {
    return fmt::format("x509: certificate is not valid for any names, but wanted to match {}", host);
  }
  if (valid.size() >= kMaxNamesListed) {
    return fmt::format("x509: certificate is valid for {} {}, but none matched {}", valid.size(),
                       by_address ? "IP SANs" : "names", host);
  }
  return fmt::format("x509: certificate is valid for {}, not {}", fmt::join(valid, ", "), host);
}

std::string_view MlDsaNameOf(const ASN1_OBJECT* algorithm) {
  // OpenSSL has names for these object IDs only from 3.5 on.
  constexpr std::pair<std::string_view, std::string_view> kAlgorithms[] = {
      {"2.16.840.1.101.3.4.3.17", "ML-DSA-44"},
      {"2.16.840.1.101.3.4.3.18", "ML-DSA-65"},
      {"2.16.840.1.101.3.4.3.19", "ML-DSA-87"}};
  char id[80] = "";
  OBJ_obj2txt(id, sizeof id, algorithm, /*no_name=*/1);
  for (const auto& [known, name] : kAlgorithms) {
    if (known == id) return name;
  }
  return {};
}

std::string KeyError(const X509* certificate) {
  const EVP_PKEY* const key = X509_get0_pubkey(certificate);
  ERR_clear_error();
  ASN1_OBJECT* algorithm = nullptr;
  X509_PUBKEY_get0_param(&algorithm, nullptr, nullptr, nullptr, X509_get_X509_PUBKEY(certificate));
  if (const std::string_view name = MlDsaNameOf(algorithm); !name.empty()) {
    if (key != nullptr) return "";
    return fmt::format("x509: cannot use an {} key: that needs OpenSSL 3.5 or later, and this is OpenSSL {}",
                       name, OpenSSL_version(OPENSSL_VERSION_STRING));
  }
  switch (key == nullptr ? EVP_PKEY_NONE : EVP_PKEY_get_base_id(key)) {
    case EVP_PKEY_RSA:
      if (EVP_PKEY_get_bits(key) >= kMinRsaBits) return "";
      return fmt::format("crypto/rsa: {}-bit keys are insecure, TLS takes {} bits and more",
                         EVP_PKEY_get_bits(key), kMinRsaBits);
    case EVP_PKEY_EC: {
      char curve[80] = "";
      size_t size = 0;
      if (EVP_PKEY_get_group_name(key, curve, sizeof curve, &size) != 1)
        return "x509: invalid ECDSA parameters";
      const std::string_view name(curve, size);
      if (name == "prime256v1" || name == "secp384r1" || name == "secp521r1") return "";
      return fmt::format("x509: unsupported elliptic curve {}, TLS takes P-256, P-384 and P-521", name);
    }
    case EVP_PKEY_ED25519:
      return "";
    default: {
      const char* name = key == nullptr ? nullptr : EVP_PKEY_get0_type_name(key);
      return fmt::format("tls: unknown public key algorithm{}{}", name == nullptr ? "" : " ",
                         name == nullptr ? "" : name);
    }
  }
}

std::string KeyDigestOf(const X509* certificate) {
  std::string digest(EVP_MAX_MD_SIZE, '\0');
  unsigned size = 0;
  X509_pubkey_digest(certificate, EVP_sha256(), reinterpret_cast<unsigned char*>(digest.data()), &size);
  digest.resize(size);
  return digest;
}

std::string SerialOf(const ASN1_INTEGER* number) {
  const std::string_view bytes(reinterpret_cast<const char*>(ASN1_STRING_get0_data(number)),
                               static_cast<size_t>(ASN1_STRING_length(number)));
  return std::string(bytes.substr(std::min(bytes.find_first_not_of('\0'), bytes.size())));
}

}  // namespace kvorum::http
