#include "net/s3/xml.h"

#include <expat.h>

#include <climits>
#include <memory>

#include "base/check.h"
#include "base/free_with.h"
#include "fmt/format.h"

namespace kvorum::s3 {
namespace {

constexpr size_t kMaxDepth = 32;

struct Builder {
  XML_Parser parser;
  std::vector<XmlElement> open{1};  ///< the first element is the root's parent
};

void OnStart(void* data, const char* name, const char** /*attributes*/) {
  Builder& builder = *static_cast<Builder*>(data);
  builder.open.emplace_back().name = name;
  if (builder.open.size() > kMaxDepth) XML_StopParser(builder.parser, XML_FALSE);
}

void OnEnd(void* data, const char* /*name*/) {
  std::vector<XmlElement>& open = static_cast<Builder*>(data)->open;
  open[open.size() - 2].children.push_back(std::move(open.back()));
  open.pop_back();
}

void OnText(void* data, const char* text, int length) {
  static_cast<Builder*>(data)->open.back().text.append(text, static_cast<size_t>(length));
}

}  // namespace

const XmlElement* XmlElement::Find(std::string_view wanted) const {
  for (const XmlElement& child : children) {
    if (const XmlElement* found = child.name == wanted ? &child : child.Find(wanted)) return found;
  }
  return nullptr;
}

std::string XmlElement::TextOf(std::string_view wanted) const {
  const XmlElement* const found = Find(wanted);
  return found == nullptr ? "" : found->text;
}

absl::StatusOr<XmlElement> ParseXml(std::string_view document) {
  const std::unique_ptr<XML_ParserStruct, FreeWith<XML_ParserFree>> parser(XML_ParserCreate(nullptr));
  KVORUM_CHECK(parser != nullptr && document.size() <= INT_MAX, "no memory for XML of {} bytes",
               document.size());
  Builder builder{.parser = parser.get()};
  XML_SetUserData(parser.get(), &builder);
  XML_SetElementHandler(parser.get(), &OnStart, &OnEnd);
  XML_SetCharacterDataHandler(parser.get(), &OnText);
  if (XML_Parse(parser.get(), document.data(), static_cast<int>(document.size()), XML_TRUE) !=
      XML_STATUS_OK) {
    return absl::UnavailableError(fmt::format("the response is incomplete or not XML: {}",
                                              XML_ErrorString(XML_GetErrorCode(parser.get()))));
  }
  return std::move(builder.open.front().children.front());
}

}  // namespace kvorum::s3
