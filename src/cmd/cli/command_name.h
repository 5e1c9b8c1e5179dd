#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/arguments.h"

namespace kvorum::cli {

/// Takes the next word of a command's name out of `*words`; empty if there is none. Flags may stand before
/// it: `flags` are those of all commands, and tell which take a value.
std::string TakeCommandName(std::vector<std::string>* words, std::span<const CommandFlag> flags);

/// Whether the word behind this one is its value.
bool TakesValue(const std::string& word, std::span<const CommandFlag> flags);

}  // namespace kvorum::cli
