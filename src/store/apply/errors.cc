#include "store/apply/errors.h"

#include "fmt/format.h"

namespace kvorum::apply {

absl::Status MalformedError(std::string_view what) {
  return absl::UnimplementedError(fmt::format("etcdserver: malformed request: {}", what));
}
bool IsMalformed(const absl::Status& status) { return status.code() == absl::StatusCode::kUnimplemented; }
absl::Status NoSpaceError() { return absl::ResourceExhaustedError("etcdserver: no space"); }
absl::Status CorruptError() { return absl::DataLossError("etcdserver: corrupt cluster"); }
absl::Status RemovedError() {
  return absl::FailedPreconditionError("the member has been permanently removed from the cluster");
}

}  // namespace kvorum::apply
