#include "net/http/tls/constraints.h"

#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>
#include <string_view>

#include "base/free_with.h"
#include "fmt/format.h"
#include "net/http/text.h"
#include "net/http/tls/certificate.h"

namespace kvorum::http {

namespace {

using NamesPtr = std::unique_ptr<GENERAL_NAMES, FreeWith<GENERAL_NAMES_free>>;
using ConstraintsPtr = std::unique_ptr<NAME_CONSTRAINTS, FreeWith<NAME_CONSTRAINTS_free>>;
using Subtrees = STACK_OF(GENERAL_SUBTREE);

struct Name {
  int kind = GEN_DNS;  // GEN_DNS, GEN_EMAIL, GEN_URI, GEN_IPADD
  std::string value;   // raw bytes for an IP address
};

ConstraintsPtr ConstraintsOf(const X509* certificate) {
  return ConstraintsPtr(
      static_cast<NAME_CONSTRAINTS*>(X509_get_ext_d2i(certificate, NID_name_constraints, nullptr, nullptr)));
}

bool IsKnown(int kind) {
  return kind == GEN_DNS || kind == GEN_EMAIL || kind == GEN_URI || kind == GEN_IPADD;
}

std::string_view KindText(int kind) {
  switch (kind) {
    case GEN_DNS:
      return "DNS name";
    case GEN_EMAIL:
      return "email address";
    case GEN_URI:
      return "URI";
    default:
      return "IP address";
  }
}

Name NameFrom(const GENERAL_NAME* general) {
  int kind = 0;
  const void* value = GENERAL_NAME_get0_value(general, &kind);
  if (!IsKnown(kind)) return {.kind = kind, .value = {}};
  const auto* text = static_cast<const ASN1_STRING*>(value);
  return {.kind = kind,
          .value = {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                    static_cast<size_t>(ASN1_STRING_length(text))}};
}

/// Returns the certificate's alternative names of the supported kinds.
std::vector<Name> NamesOf(const X509* certificate) {
  const NamesPtr all(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<Name> names;
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
    Name name = NameFrom(sk_GENERAL_NAME_value(all.get(), i));
    if (IsKnown(name.kind)) names.push_back(std::move(name));
  }
  return names;
}

/// "a.example.com" is under "example.com", and "example.com" too, but not under ".example.com".
bool IsUnder(std::string_view domain, std::string_view name) {
  if (name.size() < domain.size()) return false;
  const size_t before = name.size() - domain.size();
  if (!EqualsIgnoreCase(name.substr(before), domain)) return false;
  return before == 0 || domain.empty() || domain.front() == '.' || name[before - 1] == '.';
}

/// Whether constraints can be matched against `text`, which must have no empty label and no space.
bool IsDomain(std::string_view text) {
  const bool printable = std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
  return printable && !text.starts_with('.') && !text.ends_with('.') && !text.contains("..");
}

/// Returns the host of "scheme://user@host:port/path", or an empty string if the host is missing or an IP
/// address.
std::string_view HostOf(std::string_view uri) {
  const size_t start = uri.find("://");
  if (start == std::string_view::npos) return {};
  uri.remove_prefix(start + 3);
  uri = uri.substr(0, uri.find_first_of("/?#"));
  uri.remove_prefix(uri.rfind('@') + 1);  // npos + 1 is 0
  if (uri.starts_with('[')) return {};
  uri = uri.substr(0, uri.find(':'));
  return uri.find_first_not_of("0123456789.") == std::string_view::npos ? std::string_view() : uri;
}

std::string_view DomainOf(const Name& name) {
  if (name.kind == GEN_URI) return HostOf(name.value);
  return std::string_view(name.value).substr(name.kind == GEN_EMAIL ? name.value.rfind('@') + 1 : 0);
}

/// `range`: an address and its mask.
bool IsIn(std::string_view range, std::string_view address) {
  if (range.size() != 2 * address.size()) return false;
  for (size_t i = 0; i < address.size(); ++i) {
    if (((address[i] ^ range[i]) & range[address.size() + i]) != 0) return false;
  }
  return true;
}

bool Covers(const std::string& base, const Name& name, bool excluded) {
  if (name.kind == GEN_IPADD) return IsIn(base, name.value);
  const std::string_view domain = DomainOf(name);
  const size_t at = base.rfind('@') + 1;
  if (name.kind == GEN_EMAIL && at > 0) {  // one mailbox
    return name.value.starts_with(std::string_view(base).substr(0, at)) &&
           EqualsIgnoreCase(std::string_view(base).substr(at), domain);
  }
  // "*.example.com" would also match an excluded "a.example.com".
  if (name.kind == GEN_DNS && excluded && domain.starts_with("*.")) {
    const size_t dot = base.find('.');
    if (dot != std::string::npos && EqualsIgnoreCase(std::string_view(base).substr(dot), domain.substr(1))) {
      return true;
    }
  }
  return IsUnder(base, domain);
}

/// Whether a subtree covers the name. Sets `*any` if there is a subtree of the name's kind.
bool AnyCovers(const Subtrees* subtrees, const Name& name, bool excluded, bool* any) {
  for (int i = 0; i < sk_GENERAL_SUBTREE_num(subtrees); ++i) {
    const Name base = NameFrom(sk_GENERAL_SUBTREE_value(subtrees, i)->base);
    if (base.kind != name.kind) continue;
    *any = true;
    if (Covers(base.value, name, excluded)) return true;
  }
  return false;
}

std::string NameError(const NAME_CONSTRAINTS& constraints, const Name& name) {
  const auto describe = [&](std::string_view problem) {
    return fmt::format("{} \"{}\" {}", KindText(name.kind),
                       name.kind == GEN_IPADD ? AddressText(name.value) : name.value, problem);
  };
  const std::string_view domain = DomainOf(name);
  if (name.kind != GEN_IPADD && (!IsDomain(domain) || (name.kind == GEN_URI && domain.empty()))) {
    return describe("cannot be matched against constraints");
  }
  bool any = false;
  if (!AnyCovers(constraints.permittedSubtrees, name, false, &any) && any) {
    return describe("is not permitted by any constraint");
  }
  return AnyCovers(constraints.excludedSubtrees, name, true, &any) ? describe("is excluded by a constraint")
                                                                   : "";
}

}  // namespace

std::string NameConstraintError(const std::vector<X509*>& chain) {
  for (size_t issuer = 1; issuer < chain.size(); ++issuer) {
    const ConstraintsPtr constraints = ConstraintsOf(chain[issuer]);
    if (constraints == nullptr) continue;
    for (size_t i = 0; i < issuer; ++i) {
      for (const Name& name : NamesOf(chain[i])) {
        if (std::string why = NameError(*constraints, name); !why.empty()) return why;
      }
    }
  }
  return "";
}

bool HasMalformedNames(const X509* certificate) {
  const std::vector<Name> names = NamesOf(certificate);
  return std::ranges::any_of(names, [](const Name& name) {
    if (name.kind == GEN_IPADD) return name.value.size() != 4 && name.value.size() != 16;
    return std::ranges::any_of(name.value, [](char c) { return (c & '\x80') != 0; });
  });
}

bool SupportsConstraints(const X509* certificate) {
  const ConstraintsPtr constraints = ConstraintsOf(certificate);
  if (constraints == nullptr) return true;
  for (const Subtrees* subtrees : {constraints->permittedSubtrees, constraints->excludedSubtrees}) {
    for (int i = 0; i < sk_GENERAL_SUBTREE_num(subtrees); ++i) {
      if (!IsKnown(NameFrom(sk_GENERAL_SUBTREE_value(subtrees, i)->base).kind)) return false;
    }
  }
  return true;
}

}  // namespace kvorum::http
