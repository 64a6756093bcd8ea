// SPDX-License-Identifier: Apache-2.0
#include "server/tool/arguments.h"

#include <cctype>
#include <cstdlib>
#include <iostream>
#include <sstream>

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
  return arguments;
}

void ToolArguments::AddFromEnvironment(std::string_view known) {
  std::istringstream names{std::string(known)};
  for (std::string name; names >> name;) {
    const bool takes_value = name.ends_with('=');
    if (takes_value) name.pop_back();
    std::string variable = "KVORUMTOOL";
    for (const char c : name.substr(1))
      variable += c == '-' ? '_' : static_cast<char>(std::toupper(c));
    const char* const found = std::getenv(variable.c_str());
    const std::string value = found == nullptr ? "" : found;
    const bool is_off = !takes_value && (value == "no" || value == "0" || value == "false");
    if (!value.empty() && !is_off) options.try_emplace(name, value);
  }
}

Status ToolArguments::Confirm() const {
  if (Has("--yes")) return Status::Ok();
  std::cerr << "Continue? (yes/no) ";
  std::string answer;
  if (std::getline(std::cin, answer) && answer == "yes") return Status::Ok();
  return {StatusCode::kInvalid, "not confirmed: answer yes, or add --yes"};
}

}  // namespace kvorum::server
