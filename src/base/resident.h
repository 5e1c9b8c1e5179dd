#pragma once

#include <string_view>

namespace kvorum {

/// Whether these bytes are in memory, so that using them waits for no disk. Costs a system call. True where
/// the system does not tell.
bool IsInMemory(std::string_view bytes);

/// Where these bytes are a mapped file's, the system begins to read them.
void AskDiskFor(std::string_view bytes);

/// IsInMemory, and where they are not, AskDiskFor.
bool BringIntoMemory(std::string_view bytes);

/// Waits for the disk where these bytes are not in memory.
void WaitUntilInMemory(std::string_view bytes);

/// Maps the pages of newly allocated memory with one system call, instead of one page fault each. Has no
/// effect before Linux 5.14.
void Prefault(std::string_view bytes);

}  // namespace kvorum
