#pragma once

#include <string_view>

namespace kvorum {

/// Gives the calling thread a stack for signal handlers until the thread ends, so that a stack overflow can
/// be reported. Keeps a stack that the thread already has, such as a sanitizer's.
void AddSignalStack();

/// The first call of each long-lived thread: sets the name, cut to 15 bytes, and calls AddSignalStack.
void BeginThread(std::string_view name);

}  // namespace kvorum
