#pragma once

#include <string_view>

namespace kvorum {

/// Whether `bytes` can be read without disk I/O. Costs a system call, and returns true if that call fails.
bool IsInMemory(std::string_view bytes);

/// Starts reading `bytes` from disk, if they belong to a mapped file.
void StartReadahead(std::string_view bytes);

/// Returns IsInMemory, and calls StartReadahead if the result is false.
bool BringIntoMemory(std::string_view bytes);

/// Faults in the pages of `bytes`.
void WaitUntilInMemory(std::string_view bytes);

/// Maps the pages of newly allocated memory with one system call, instead of one page fault each. Has no
/// effect before Linux 5.14.
void Prefault(std::string_view bytes);

}  // namespace kvorum
