#pragma once

#include <iosfwd>

#include "operations/restore/salvage.h"

namespace kvorum::utl {

/// Prints one line for each loss of a salvage, and a summary.
void PrintLosses(const restore::Losses& losses, restore::Uncertain uncertain, std::ostream& out);

}  // namespace kvorum::utl
