#include "cmd/cli/extra_words.h"

#include "base/config/go_text.h"
#include "cmd/cli/exit.h"

namespace kvorum::cli {

absl::Status RefuseExtraWords(const Arguments& arguments, size_t max_words) {
  if (arguments.rest().size() <= max_words) return absl::OkStatus();
  return ExitWith(kExitBadArguments, "unexpected argument " + config::Quoted(arguments.rest()[max_words]),
                  "Put quotes around an argument with spaces, as in 'Good morning'. Separate endpoints with "
                  "commas, and write a switch's value as in --hex=false.");
}

}  // namespace kvorum::cli
