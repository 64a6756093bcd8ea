// SPDX-License-Identifier: Apache-2.0
//
// The commands of kvorum-tool, each with its forms, its options and its help.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "server/tool/arguments.h"

namespace kvorum::server {

struct CommandForm {
  enum class Target : uint8_t {
    kRawFiles,  // it loads no state
    kFiles,
    kNode,     // its address is the first word, or --to
    kCluster,  // its addresses are the first word, which --cluster may replace
  };

  Status (*run)(const ToolArguments&) = nullptr;
  Target target = Target::kFiles;
  size_t words = 1;
  std::string_view options = {};                    // as for ToolArguments::Parse
  std::string_view action = {};                     // the second word of its name
  std::string_view chosen_by = {};                  // the option that selects this form
  bool takes_more = false;                          // words
  Status (*check)(const ToolArguments&) = nullptr;  // its error is a usage error
};

// The first form that fits the command line, or nullptr.
const CommandForm* FindForm(std::span<const std::string> line);
// The help for that command, or the overview if there is no such command.
std::string ToolUsage(std::string_view command);
// The forms of all commands, and the options that they share.
std::string FullToolUsage();
// The error has one line, with a suggestion. Empty: the command's name is not mistyped.
std::string UnknownCommandError(std::span<const std::string> line);

}  // namespace kvorum::server
