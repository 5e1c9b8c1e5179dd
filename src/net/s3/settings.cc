#include "net/s3/settings.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "base/text.h"
#include "fmt/format.h"

namespace kvorum::s3 {
namespace {

std::string FirstOf(std::initializer_list<std::string> texts) {
  for (const std::string& text : texts) {
    if (!text.empty()) return text;
  }
  return "";
}

/// "[name]" before lines of "key = value". A key without a value has its own keys on indented lines. Returns
/// whether there is such a section.
bool ReadSection(std::string_view content, const std::string& section, Profile& profile) {
  bool has_section = false;
  bool inside = false;
  std::string parent;
  size_t parent_indent = 0;
  for (const absl::string_view whole : absl::StrSplit(std::string(WithoutByteOrderMark(content)), '\n')) {
    const std::string line(absl::StripAsciiWhitespace(whole));
    if (line.starts_with('[')) {
      const std::string name = line.substr(1, line.find(']') - 1);
      inside =
          absl::StrJoin(absl::StrSplit(name, absl::ByAnyChar(" \t\"'"), absl::SkipEmpty()), " ") == section;
      has_section = has_section || inside;
      parent.clear();
    }
    const size_t equals = line.find_first_of("=:");
    if (!inside || equals == std::string::npos || line[0] == '#' || line[0] == ';') continue;
    const std::string key = absl::AsciiStrToLower(absl::StripAsciiWhitespace(line.substr(0, equals)));
    const std::string value(absl::StripAsciiWhitespace(line.substr(equals + 1)));
    const size_t indent = whole.find_first_not_of(" \t");
    if (!parent.empty() && indent > parent_indent) {
      profile[parent + key] = value;
      continue;
    }
    parent = value.empty() ? key + "." : "";
    parent_indent = indent;
    profile[key] = value;
  }
  return has_section;
}

/// A part of AWS, with the domains of its endpoints.
struct Partition {
  std::string_view regions;  ///< the prefix of the region names
  std::string_view domain;
  std::string_view dual_stack_domain;  ///< not used by S3
};

Partition PartitionOf(const std::string& region) {
  constexpr std::array<Partition, 7> kPartitions = {{
      {"cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn"},
      {"eusc-", "amazonaws.eu", "api.amazonwebservices.eu"},
      {"us-iso-", "c2s.ic.gov", "api.aws.ic.gov"},
      {"us-isob-", "sc2s.sgov.gov", "api.aws.scloud"},
      {"eu-isoe-", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk"},
      {"us-isof-", "csp.hci.ic.gov", "api.aws.hci.ic.gov"},
      {"", "amazonaws.com", "api.aws"},
  }};
  return *std::ranges::find_if(
      kPartitions, [&](const Partition& partition) { return region.starts_with(partition.regions); });
}

bool IsTrue(const std::string& text) { return absl::EqualsIgnoreCase(text, "true"); }

/// AWS's certificate covers only one label before its own name.
bool IsLabel(const std::string& bucket) {
  return bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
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

std::string Settings::Get(const char* variable, const std::string& setting) const {
  return FirstOf({variable_(variable), ReadProfile(ProfileName())[setting]});
}

bool Settings::IsOn(const char* variable, const std::string& setting) const {
  return IsTrue(Get(variable, setting));
}

std::string Settings::Expanded(const std::string& path) const {
  return path.starts_with("~/") ? variable_("HOME") + path.substr(1) : path;
}

std::string Settings::ConfigFile() const {
  return Expanded(FirstOf({variable_("AWS_CONFIG_FILE"), "~/.aws/config"}));
}

std::string Settings::CredentialsFile() const {
  return Expanded(FirstOf({variable_("AWS_SHARED_CREDENTIALS_FILE"), "~/.aws/credentials"}));
}

Profile Settings::ReadProfile(const std::string& name) const {
  Profile profile;
  const std::string config = env_->ReadFile(ConfigFile()).value_or("");
  if (name == "default") ReadSection(config, name, profile);
  ReadSection(config, "profile " + name, profile);
  ReadSection(env_->ReadFile(CredentialsFile()).value_or(""), name, profile);
  if (profile.contains("services")) ReadSection(config, "services " + profile["services"], profile);
  return profile;
}

absl::Status Settings::CheckProfile() const {
  const std::string name = ProfileName();
  bool has_section = name == "default";
  for (const auto& [file, section] :
       {std::pair(ConfigFile(), "profile " + name), std::pair(CredentialsFile(), name)}) {
    // A service may have no access to its home directory.
    if (!env_->Exists(file).value_or(false)) continue;
    const absl::StatusOr<std::string> content = env_->ReadFile(file);
    if (!content.ok()) return absl::FailedPreconditionError(content.status().message());
    if (const absl::Status text = DecodeText(*content).status(); !text.ok())
      return absl::FailedPreconditionError(fmt::format("{}: {}", file, text));
    Profile unused;
    has_section = ReadSection(*content, section, unused) || has_section;
  }
  if (has_section) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("the profile {} is neither in {} nor in {}", name, ConfigFile(), CredentialsFile()));
}

std::string Settings::Region() const {
  return FirstOf({variable_("AWS_REGION"), Get("AWS_DEFAULT_REGION", "region"), "us-east-1"});
}

std::string Settings::CustomEndpoint(const std::string& service) const {
  if (IsOn("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "ignore_configured_endpoint_urls")) return "";
  Profile profile = ReadProfile(ProfileName());
  const std::string own = "AWS_ENDPOINT_URL_" + absl::AsciiStrToUpper(service);
  std::string url = FirstOf({Variable({own.c_str(), "AWS_ENDPOINT_URL"}), profile[service + ".endpoint_url"],
                             profile["endpoint_url"]});
  while (url.ends_with('/')) url.pop_back();
  return url;
}

bool Settings::UsesDualStack(const std::string& service) const {
  return IsOn("AWS_USE_DUALSTACK_ENDPOINT", "use_dualstack_endpoint") ||
         IsTrue(ReadProfile(ProfileName())[service + ".use_dualstack_endpoint"]);
}

absl::StatusOr<std::string> Settings::Endpoint(const std::string& service, const std::string& region) const {
  if (std::string custom = CustomEndpoint(service); !custom.empty()) return custom;
  const std::string services = ReadProfile(ProfileName())["services"];
  if (Profile unused; !services.empty() &&
                      !ReadSection(env_->ReadFile(ConfigFile()).value_or(""), "services " + services, unused))
    return absl::FailedPreconditionError(
        fmt::format("{} has no section [services {}]", ConfigFile(), services));
  const bool is_dual = UsesDualStack(service);
  // In GovCloud, the default STS endpoint is the FIPS endpoint.
  const bool is_fips = IsOn("AWS_USE_FIPS_ENDPOINT", "use_fips_endpoint") &&
                       (service == "s3" || is_dual || !region.starts_with("us-gov-"));
  const Partition partition = PartitionOf(region);
  return fmt::format("https://{}{}{}.{}.{}", service, is_fips ? "-fips" : "",
                     is_dual && service == "s3" ? ".dualstack" : "", region,
                     is_dual && service != "s3" ? partition.dual_stack_domain : partition.domain);
}

absl::StatusOr<std::string> Settings::UrlOfBucket(const std::string& bucket,
                                                  const std::string& region) const {
  if (bucket.starts_with("arn:") || bucket.ends_with("--x-s3")) {
    return absl::FailedPreconditionError(fmt::format(
        "{}: directory buckets and ARNs are not supported; for an access point, use its alias", bucket));
  }
  const bool suits_host = CustomEndpoint("s3").empty() && IsLabel(bucket);
  if (suits_host && IsTrue(ReadProfile(ProfileName())["s3.use_accelerate_endpoint"])) {
    return fmt::format("https://{}.s3-accelerate{}.{}/", bucket, UsesDualStack("s3") ? ".dualstack" : "",
                       PartitionOf(region).domain);
  }
  KVORUM_ASSIGN_OR_RETURN(std::string url, Endpoint("s3", region));
  const std::string style = absl::AsciiStrToLower(Get("AWS_S3_ADDRESSING_STYLE", "s3.addressing_style"));
  if (style == "path" || (style != "virtual" && !suits_host)) return fmt::format("{}/{}/", url, bucket);
  const size_t scheme = url.find("://");
  return url.insert(scheme == std::string::npos ? 0 : scheme + 3, bucket + ".") + "/";
}

std::string Settings::CaFile() const {
  return Expanded(
      FirstOf({Get("AWS_CA_BUNDLE", "ca_bundle"), Variable({"SSL_CERT_FILE", "CURL_CA_BUNDLE"})}));
}

}  // namespace kvorum::s3
