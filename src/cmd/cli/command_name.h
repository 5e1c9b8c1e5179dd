#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/arguments.h"

namespace kvorum::cli {

/// Removes and returns the next word of a command's name; empty if there is none. Flags and their values are
/// skipped, so `flags` must list the flags of all commands.
std::string TakeCommandName(std::vector<std::string>* words, std::span<const CommandFlag> flags);

/// Whether `word` is a flag whose value is the next word.
bool TakesValue(const std::string& word, std::span<const CommandFlag> flags);

}  // namespace kvorum::cli
