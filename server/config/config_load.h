// SPDX-License-Identifier: Apache-2.0
//
// Reads directives at the start. The tables behind directives.h have everything that is known of a
// directive.
//
// Command line wins over environment (KVORUM_<DIRECTIVE>, '-' becomes '_'), environment over file,
// file over default. The file has redis.conf's grammar: one directive a line, '#' comments, quotes
// and escapes, include, and units (1k = 1000, 1kb = 1024, ...).
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/config/config.h"
#include "server/config/directives.h"

namespace kvorum::server {

// What has become of a directive that was given.
struct Finding {
  const Directive* directive = nullptr;
  std::string where;  // file and line, variable or option
  std::string given;  // name and value; only the name if the value is a secret
  bool differs = false;
};

struct CommandLine {
  bool help = false;
  bool version = false;
  bool check = false;  // --check-config: say what becomes of each directive, and do not start
  std::vector<Finding> findings;
};

// Parses all and checks the whole. The error has a line for each fault, with the file and line, the
// variable or the option. `environment`: "NAME=value" strings.
Status LoadConfig(std::span<const std::string> arguments, std::span<const std::string> environment,
                  Config* config, CommandLine* line);

// For --help. It fits one screen.
std::string ShortUsage();
// For --help all: every directive with its default and one line about it.
std::string Usage();

// One line about the directives that mean something else than in Redis, or "".
std::string WhatDiffers(const CommandLine& line);
// The answer to --check-config. `status` is what LoadConfig returned.
std::string Report(const CommandLine& line, const Config& config, const Status& status);

}  // namespace kvorum::server
