#pragma once

#include <string_view>

namespace kvorum {

/// Whether these bytes are in memory, so that using them waits for no disk. Where they are a mapped file's
/// and are not, the system begins to read them. Costs a system call. True where the system does not tell.
bool BringIntoMemory(std::string_view bytes);

/// Waits for the disk where these bytes are not in memory.
void WaitUntilInMemory(std::string_view bytes);

}  // namespace kvorum
