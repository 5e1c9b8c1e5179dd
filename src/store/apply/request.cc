#include "store/apply/request.h"

#include "base/check.h"
#include "base/wire.h"
#include "fmt/format.h"

namespace kvorum::apply {
namespace {

size_t FieldSize(uint32_t field, size_t body) {
  return wire::VarintSize(wire::Tag(field, wire::Type::kLength)) + wire::VarintSize(body) + body;
}

void AppendField(BufferWriter& out, uint32_t field, std::string_view body) {
  wire::AppendVarint(out, wire::Tag(field, wire::Type::kLength));
  wire::AppendVarint(out, body.size());
  out.Append(body);
}

}  // namespace

Bytes BuildEntry(RequestKind kind, std::string_view encoded_request, RequestId id,
                 const auth::Caller& caller) {
  KVORUM_CHECK(id != RequestId(0));
  std::string header;
  wire::AppendUint(header, 1, id.value());
  if (!caller.user.empty()) wire::AppendBytes(header, 2, caller.user);
  if (caller.revision != 0) wire::AppendUint(header, 3, caller.revision);

  const auto field = static_cast<uint32_t>(kind);
  const size_t size = FieldSize(field, encoded_request.size()) + FieldSize(kHeaderField, header.size());
  return Bytes::Write(size, [&](BufferWriter& out) {
    // Fields in ascending order, as etcd writes them.
    if (field > kHeaderField) AppendField(out, kHeaderField, header);
    AppendField(out, field, encoded_request);
    if (field < kHeaderField) AppendField(out, kHeaderField, header);
  });
}

Bytes BuildLegacyPut(std::string_view path, std::string_view value, RequestId id) {
  KVORUM_CHECK(id != RequestId(0));
  return v2store::Encode({.id = id.value(), .method = "PUT", .path = path, .value = value});
}

std::string LegacyAttributesPath(MemberId member) {
  return fmt::format("/0/members/{:x}/attributes", member.value());
}

}  // namespace kvorum::apply
