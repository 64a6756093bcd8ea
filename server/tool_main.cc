// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool: reads the files of a node that is not running (disk/inspect.h), asks whether a
// server lives (server/health.h), and sends it a command (server/tool_call.h).
#include <iostream>
#include <string>
#include <vector>

#include <cstdlib>
#include <span>
#include "disk/inspect.h"
#include "disk/posix_files.h"
#include "server/config/version.h"
#include "server/health.h"
#include "server/tool_call.h"

int main(int argc, char** argv) {
  const std::vector<std::string> arguments(argv + (argc > 0 ? 1 : 0), argv + argc);
  if (arguments == std::vector<std::string>{"--version"}) {
    std::cout << "kvorum-tool " << kvorum::server::kVersion << '\n';
    return 0;
  }
  if (arguments == std::vector<std::string>{"alive"}) {
    std::string why;
    const int code = kvorum::server::CheckHealth(&why);
    if (code != 0) std::cerr << "kvorum-tool: " << why << '\n';
    return code;
  }
  if (!arguments.empty() && arguments[0] == "call") {
    return kvorum::server::RunCall(std::span(arguments).subspan(1), std::getenv("REDISCLI_AUTH"),
                                   std::cout, std::cerr);
  }
  kvorum::disk::PosixFiles files("");
  return kvorum::disk::RunTool(files, arguments, std::cout, std::cerr);
}
