#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace kvorum::ctl {

/// Up to etcd 3.5, etcdctl had `snapshot status` and `snapshot restore`, and backup jobs still call them. If
/// `words` name one, this process becomes the etcdutl that lies beside `program`. Errors: it cannot be run.
absl::Status RunIfMoved(const std::string& program, std::vector<std::string> words);

}  // namespace kvorum::ctl
