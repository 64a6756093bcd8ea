// SPDX-License-Identifier: Apache-2.0
//
// The command line behind the name of a command.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace kvorum::server {

struct ToolArguments {
  std::vector<std::string> words;
  std::map<std::string, std::string> options;  // "--tls" has the value ""

  // `known`: options, each followed by a blank, or by "= " if it takes a value. Behind `most_words`
  // words nothing is an option.
  static Result<ToolArguments> Parse(std::span<const std::string> line, std::string_view known,
                                     size_t most_words);
  // Takes each of these options from KVORUMTOOL_NAME, unless it is given. A node would refuse an
  // unknown variable that begins with KVORUM_.
  void AddFromEnvironment(std::string_view known);
  // Asks at standard input, unless there is --yes. Print the plan first.
  Status Confirm() const;

  [[nodiscard]] bool Has(const std::string& name) const { return options.contains(name); }
  [[nodiscard]] std::string Option(const std::string& name,
                                   const std::string& by_default = "") const {
    const auto found = options.find(name);
    return found == options.end() ? by_default : found->second;
  }
};

}  // namespace kvorum::server
