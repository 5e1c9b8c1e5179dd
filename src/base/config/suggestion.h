#pragma once

#include <string>
#include <string_view>

#include "base/config/flag_table.h"

namespace kvorum::config {

// What to tell an operator about a name that no setting has.

/// The flag whose name or variable `name` is, in any case and with dashes or underscores; or null.
const Flag* FlagNamed(std::string_view name);

/// The key of the configuration file that was probably meant, with dots between its sections; or empty.
/// `section` is where `key` stands: empty, or with a trailing dot.
std::string SimilarKey(std::string_view section, std::string_view key);

/// The environment variable that was probably meant; or empty.
std::string SimilarVariable(std::string_view variable);

/// `name` in quotes and shortened. The text from a colon, an equals sign or a space on is left out, because
/// `password:secret` without a space is a key in YAML.
std::string ShownName(std::string_view name);

}  // namespace kvorum::config
