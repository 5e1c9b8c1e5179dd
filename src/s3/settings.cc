#include "s3/settings.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "fmt/format.h"

namespace kvorum::s3 {
namespace {

std::string FirstOf(std::initializer_list<std::string> texts) {
  for (const std::string& text : texts) {
    if (!text.empty()) return text;
  }
  return "";
}

/// "[name]" before lines of "key = value". A key without a value has its own keys on indented lines.
void ReadSection(absl::string_view content, const std::string& section, Profile& profile) {
  bool inside = false;
  std::string parent;
  for (const absl::string_view whole : absl::StrSplit(absl::StripPrefix(content, "\xef\xbb\xbf"), '\n')) {
    const std::string line(absl::StripAsciiWhitespace(whole));
    if (line.starts_with('[')) {
      const std::string name = line.substr(1, line.find(']') - 1);
      inside =
          absl::StrJoin(absl::StrSplit(name, absl::ByAnyChar(" \t\""), absl::SkipEmpty()), " ") == section;
      parent.clear();
    }
    const size_t equals = line.find('=');
    if (!inside || equals == std::string::npos || line[0] == '#' || line[0] == ';') continue;
    const std::string key = absl::AsciiStrToLower(absl::StripAsciiWhitespace(line.substr(0, equals)));
    const std::string value(absl::StripAsciiWhitespace(line.substr(equals + 1)));
    const bool is_indented = whole[0] == ' ' || whole[0] == '\t';
    if (!is_indented) parent = value.empty() ? key + "." : "";
    profile[is_indented ? parent + key : key] = value;
  }
}

}  // namespace

std::string Settings::Variable(std::initializer_list<const char*> names) const {
  for (const char* name : names) {
    if (std::string value = variable_(name); !value.empty()) return value;
  }
  return "";
}

std::string Settings::ProfileName() const {
  return FirstOf({Variable({"AWS_PROFILE", "AWS_DEFAULT_PROFILE"}), "default"});
}

Profile Settings::ReadProfile(const std::string& name) const {
  const auto read = [this](const char* variable, const char* usual) {
    return env_->ReadFile(FirstOf({variable_(variable), variable_("HOME") + usual})).value_or("");
  };
  Profile profile;
  const std::string config = read("AWS_CONFIG_FILE", "/.aws/config");
  if (name == "default") ReadSection(config, name, profile);
  ReadSection(config, "profile " + name, profile);
  ReadSection(read("AWS_SHARED_CREDENTIALS_FILE", "/.aws/credentials"), name, profile);
  return profile;
}

std::string Settings::Region() const {
  return FirstOf(
      {Variable({"AWS_REGION", "AWS_DEFAULT_REGION"}), ReadProfile(ProfileName())["region"], "us-east-1"});
}

std::string Settings::CustomEndpoint(const std::string& service) const {
  Profile profile = ReadProfile(ProfileName());
  const std::string own = "AWS_ENDPOINT_URL_" + absl::AsciiStrToUpper(service);
  std::string url = FirstOf({Variable({own.c_str(), "AWS_ENDPOINT_URL"}), profile[service + ".endpoint_url"],
                             profile["endpoint_url"]});
  while (url.ends_with('/')) url.pop_back();
  return url;
}

std::string Settings::Endpoint(const std::string& service) const {
  const std::string region = Region();
  return FirstOf({CustomEndpoint(service), fmt::format("https://{}.{}.amazonaws.com{}", service, region,
                                                       region.starts_with("cn-") ? ".cn" : "")});
}

std::string Settings::UrlOfBucket(const std::string& bucket) const {
  const std::string style = absl::AsciiStrToLower(
      FirstOf({variable_("AWS_S3_ADDRESSING_STYLE"), ReadProfile(ProfileName())["s3.addressing_style"]}));
  // AWS's certificate covers only one label before its own name.
  const bool suits_host = CustomEndpoint("s3").empty() && bucket.find('.') == std::string::npos;
  std::string url = Endpoint("s3");
  if (style == "path" || (style != "virtual" && !suits_host)) return fmt::format("{}/{}/", url, bucket);
  const size_t scheme = url.find("://");
  return url.insert(scheme == std::string::npos ? 0 : scheme + 3, bucket + ".") + "/";
}

std::string Settings::Authorities() const {
  std::string chosen = FirstOf({variable_("AWS_CA_BUNDLE"), ReadProfile(ProfileName())["ca_bundle"],
                                Variable({"SSL_CERT_FILE", "CURL_CA_BUNDLE"})});
  if (!chosen.empty()) return chosen;
  // The tarball's libcurl knows only Debian's place.
  for (const char* path : {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                           "/etc/ssl/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"}) {
    if (env_->Exists(path).value_or(false)) return path;
  }
  return "";
}

}  // namespace kvorum::s3
