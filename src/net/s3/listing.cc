#include "net/s3/listing.h"

#include <optional>

#include "absl/strings/numbers.h"
#include "base/percent.h"
#include "base/status.h"
#include "fmt/format.h"
#include "net/s3/xml.h"

namespace kvorum::s3 {
namespace {

/// S3 escapes as HTML forms do, with a plus for a space.
std::string Unescaped(std::string_view text) {
  return PercentDecode(text, Plus::kSpace).value_or(std::string(text));
}

}  // namespace

absl::StatusOr<Page> ParseListing(std::string_view xml, std::string_view prefix) {
  KVORUM_ASSIGN_OR_RETURN(const XmlElement root, ParseXml(xml));
  const std::string truncated = root.TextOf("IsTruncated");
  if (truncated != "true" && truncated != "false")
    return absl::UnavailableError("the response is not a bucket listing");
  Page page;
  if (truncated == "true") {
    page.next = root.TextOf("NextContinuationToken");
    if (page.next.empty())
      return absl::UnavailableError("the listing is truncated, but has no continuation token");
  }
  const bool is_escaped = root.TextOf("EncodingType") == "url";
  for (const XmlElement& child : root.children) {
    if (child.name != "Contents") continue;
    Object object{.key = is_escaped ? Unescaped(child.TextOf("Key")) : child.TextOf("Key")};
    if (!object.key.starts_with(prefix) || !absl::SimpleAtoi(child.TextOf("Size"), &object.bytes)) {
      return absl::UnavailableError(
          fmt::format("the listing has \"{}\" without a size, or outside the prefix", object.key));
    }
    page.objects.push_back(std::move(object));
  }
  return page;
}

}  // namespace kvorum::s3
