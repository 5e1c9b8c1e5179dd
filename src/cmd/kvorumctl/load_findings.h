#pragma once

#include <vector>

#include "cmd/kvorumctl/findings.h"

namespace kvorum::ctl {

/// Names the clients that overload a member or fill the quota. Only recent refusals are a warning: a member
/// that is merely busy gets a note.
std::vector<Finding> ExamineLoads(const std::vector<Patient>& patients,
                                  const std::vector<etcdserverpb::AlarmMember>& alarms);

}  // namespace kvorum::ctl
