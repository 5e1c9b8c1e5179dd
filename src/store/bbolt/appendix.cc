#include "store/bbolt/appendix.h"

#include "base/crc32c.h"
#include "base/status.h"
#include "store/backend/backend_format.h"

namespace kvorum::bbolt {
namespace {

constexpr uint64_t kAlignment = 4096;
constexpr std::string_view kAppendixMark = "Kvorum v2 keys 1";

/// The numbers at the end of an appendix, of eight bytes each. kAppendixMark follows.
enum Number : uint8_t { kIndex, kRevision, kSize, kChecksum, kNumbers };
constexpr uint64_t kFooterBytes = uint64_t{8} * kNumbers + kAppendixMark.size();

uint64_t AppendixBytes(uint64_t tree_bytes) {
  return (tree_bytes + kFooterBytes + kAlignment - 1) / kAlignment * kAlignment;
}

}  // namespace

std::string EncodeAppendix(uint64_t index, int64_t revision, std::string_view v2_tree) {
  std::string appendix(v2_tree);
  appendix.resize(AppendixBytes(v2_tree.size()) - kFooterBytes);
  for (const uint64_t number :
       {index, static_cast<uint64_t>(revision), uint64_t{v2_tree.size()}, uint64_t{Crc32c(0, v2_tree)}})
    appendix += backend::BigEndian64(number).view();
  return appendix += kAppendixMark;
}

absl::StatusOr<std::optional<Appendix>> ReadAppendix(Env& env, const std::string& path) {
  KVORUM_ASSIGN_OR_RETURN(const uint64_t file_bytes, env.FileSize(path));
  const uint64_t end = file_bytes / kAlignment * kAlignment;
  if (end == 0) return std::nullopt;
  std::string footer;
  KVORUM_RETURN_IF_ERROR(env.ReadRange(path, end - kFooterBytes, kFooterBytes, &footer));
  if (footer.size() != kFooterBytes || !footer.ends_with(kAppendixMark)) return std::nullopt;
  const auto number = [&footer](Number which) {
    return backend::DecodeBigEndian64(std::string_view(footer).substr(size_t{8} * which, 8));
  };
  Appendix appendix{
      .index = number(kIndex), .revision = static_cast<int64_t>(number(kRevision)), .v2_tree = {}};
  if (number(kSize) > end - kFooterBytes) return appendix;
  std::string tree;
  KVORUM_RETURN_IF_ERROR(env.ReadRange(path, end - AppendixBytes(number(kSize)), number(kSize), &tree));
  if (Crc32c(0, tree) == number(kChecksum)) appendix.v2_tree = std::move(tree);
  return appendix;
}

}  // namespace kvorum::bbolt
