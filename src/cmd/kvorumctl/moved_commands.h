#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace kvorum::ctl {

/// Up to etcd 3.5, etcdctl had `snapshot status` and `snapshot restore`, and backup jobs still call them. If
/// `words` name one, executes the etcdutl next to `program`. Returns an error if that exec fails.
absl::Status RunIfMoved(const std::string& program, std::vector<std::string> words);

}  // namespace kvorum::ctl
