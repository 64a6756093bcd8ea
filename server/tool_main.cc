// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool: parses the command line, and runs a command of server/tool/command_table.h.
#include <iostream>
#include <string>
#include <vector>

#include <algorithm>
#include <span>
#include "server/config/cluster_nodes.h"
#include "server/config/version.h"
#include "server/crash_report.h"
#include "server/health.h"
#include "server/tool/command_table.h"
#include "server/tool/commands.h"
#include "server/tool/remote.h"
#include "server/tool/spool.h"
#include "store/lua/lua_check.h"

namespace kvorum::server {
namespace {

constexpr int kUsageError = 2;

using Target = CommandForm::Target;

bool TakeStandardInput(std::string& source) {
  if (source != "-") return true;
  const Result<std::string> path = SpoolStandardInput();
  if (!path.ok()) std::cerr << "kvorum-tool: " << path.status().message() << '\n';
  if (path.ok()) source = path.value();
  return path.ok();
}

bool AreAddresses(const std::string& text, bool several) {
  const size_t comma = several ? text.find(',') : std::string::npos;
  return ParseAddress(NodeId(), text.substr(0, comma)) &&
         (comma == std::string::npos || AreAddresses(text.substr(comma + 1), several));
}

bool LacksAddress(const CommandForm& command, const ToolArguments& arguments) {
  const std::vector<std::string>& words = arguments.words;
  if (command.run != CallNode) return command.takes_more || words.size() < command.words;
  // No command's name has a colon.
  return arguments.Has("--cluster") && !words.empty() && words[0].find(':') == std::string::npos;
}

Result<ToolArguments> ArgumentsOf(const CommandForm& command, std::span<const std::string> line) {
  const auto wrong = [](const std::string& why) { return Status(StatusCode::kInvalid, why); };
  const bool of_cluster = command.target == Target::kCluster;
  const bool connects = command.target >= Target::kNode;
  std::string connection(connects ? kRemoteOptions : "");
  if (of_cluster) connection += "--cluster= ";
  auto parsed = ToolArguments::Parse(line.subspan(command.action.empty() ? 1 : 2),
                                     std::string(command.options) + connection,
                                     command.run == CallNode ? 1 : SIZE_MAX);
  if (!parsed.ok()) return parsed;
  ToolArguments& arguments = parsed.value();
  std::vector<std::string>& words = arguments.words;
  const bool names_cluster = arguments.Has("--cluster");
  const bool names_certificate = arguments.Has("--cert") || arguments.Has("--key");
  arguments.AddFromEnvironment(connection + "--files= ");
  if (names_certificate && arguments.Has("--cert") != arguments.Has("--key"))
    return wrong("--cert and --key must be given together");
  if (of_cluster && (names_cluster || LacksAddress(command, arguments))) {
    if (!arguments.Has("--cluster"))
      return wrong("wrong number of arguments, or no --cluster HOST:PORT");
    if (command.run == TakeBackup && !words.empty() && words[0].find('/') == std::string::npos &&
        AreAddresses(words[0], /*several=*/true))
      return wrong("wrong number of arguments: name a file after the address");
    words.insert(words.begin(), arguments.Option("--cluster"));
  }
  if (command.takes_more ? words.size() < command.words : words.size() != command.words)
    return wrong("wrong number of arguments");
  const std::string address = arguments.Option("--to", words[0]);
  if (connects && !AreAddresses(address, of_cluster))
    return wrong("'" + address + "' is not of the form host:port");
  if (Status status = command.check == nullptr ? Status::Ok() : command.check(arguments);
      !status.ok())
    return status;
  return parsed;
}

// Returns the exit code.
int RunCommand(std::span<const std::string> line) {
  const CommandForm* const command = FindForm(line);
  if (command == nullptr) return kUsageError;
  auto parsed = ArgumentsOf(*command, line);
  if (!parsed.ok()) {
    std::cerr << "kvorum-tool: " << parsed.status().message() << '\n';
    return kUsageError;
  }
  Status status;
  if (command->target != Target::kRawFiles && command->run != CallNode) {
    // Scripts in a log run at fixed addresses. Later, other mappings may have taken them.
    status = store::CheckLuaBuild();
    if (!TakeStandardInput(parsed.value().words[0])) return 1;
  }
  if (status.ok()) status = command->run(parsed.value());
  if (!status.ok()) std::cerr << "kvorum-tool: " << status.message() << '\n';
  return status.ok() ? 0 : 1;
}

// `call` passes all words after the address to the node, so only the first ones count here.
bool AsksForHelp(std::span<const std::string> line) {
  if (!line.empty() && line[0] == "call") line = line.first(std::min<size_t>(line.size(), 2));
  return std::ranges::any_of(line, [](const std::string& word) { return word == "--help"; });
}

int RunCommandLine(const std::vector<std::string>& line) {
  if (line == std::vector<std::string>{"--version"}) {
    std::cout << "kvorum-tool " << VersionWithCommit() << '\n';
    return 0;
  }
  if (line == std::vector<std::string>{"alive"}) {
    std::string why;
    const int code = CheckHealth(&why);
    if (code != 0) std::cerr << "kvorum-tool: " << why << '\n';
    return code;
  }
  const std::string command = line.empty() ? "" : line[0];
  if (AsksForHelp(line) || command == "-h" || command == "help") {
    const std::string& topic =
        command.starts_with('-') || command == "help" ? line.back() : command;
    std::cout << (topic == "all" ? FullToolUsage() : ToolUsage(topic));
    return 0;
  }
  if (const std::string error = UnknownCommandError(line); !error.empty()) {
    std::cerr << "kvorum-tool: " << error << '\n';
    return kUsageError;
  }
  const int code = RunCommand(line);
  if (code == kUsageError) std::cerr << ToolUsage(command);
  return code;
}

}  // namespace
}  // namespace kvorum::server

int main(int argc, char** argv) {
  kvorum::server::ReportCrashes("kvorum-tool", ", stopping. It needs as much memory as a node");
  kvorum::server::ReportInterrupts();
  return kvorum::server::RunCommandLine({argv + (argc > 0 ? 1 : 0), argv + argc});
}
