// SPDX-License-Identifier: Apache-2.0
#include "server/tool/arguments.h"

namespace kvorum::server {

Result<ToolArguments> ToolArguments::Parse(std::span<const std::string> line,
                                           std::string_view known, size_t most_words) {
  const auto wrong = [](const std::string& why) { return Status(StatusCode::kInvalid, why); };
  const auto knows = [known](const std::string& option) {
    return option.starts_with("--") && known.find(option) != std::string_view::npos;
  };
  ToolArguments arguments;
  for (size_t i = 0; i < line.size(); ++i) {
    const std::string& word = line[i];
    if (!word.starts_with('-') || word == "-" || arguments.words.size() >= most_words) {
      arguments.words.push_back(word);
    } else if (knows(word + "= ")) {
      if (++i == line.size()) return wrong(word + " needs a value");
      // The last value of an option wins, which would silently shorten a list.
      if (word == "--skip" && arguments.options.contains(word))
        return wrong("give --skip once, with commas between the positions");
      arguments.options[word] = line[i];
    } else if (knows(word + " ") && !word.ends_with('=')) {
      arguments.options[word] = "";
    } else {
      return wrong("there is no option " + word);
    }
  }
  if (arguments.options.contains("--cert") != arguments.options.contains("--key"))
    return wrong("--cert and --key must be given together");
  return arguments;
}

}  // namespace kvorum::server
