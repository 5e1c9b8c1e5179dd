#include "cmd/cli/command_name.h"

#include <algorithm>

namespace kvorum::cli {

bool TakesValue(const std::string& word, std::span<const CommandFlag> flags) {
  if (word.size() < 2 || word[0] != '-' || word == "--" || word == "-h" || word == "--help") return false;
  if (word.contains('=') || (word.size() > 2 && word[1] != '-')) return false;
  return std::ranges::none_of(flags, [&](const CommandFlag& flag) {
    return flag.is_switch && (word[1] == '-' ? word.substr(2) == flag.name : word[1] == flag.shorthand);
  });
}

std::string TakeCommandName(std::vector<std::string>* words, std::span<const CommandFlag> flags) {
  for (size_t i = 0; i < words->size() && (*words)[i] != "--"; ++i) {
    std::string word = (*words)[i];
    if (word.size() < 2 || word[0] != '-') {
      words->erase(words->begin() + static_cast<ptrdiff_t>(i));
      return word;
    }
    if (TakesValue(word, flags)) ++i;
  }
  return "";
}

}  // namespace kvorum::cli
