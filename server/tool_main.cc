// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool: reads the files of a node that is not running (disk/inspect.h), asks whether a
// server lives (server/health.h), takes backups and gives data out (server/tool/commands.h).
#include <iostream>
#include <string>
#include <vector>

#include <algorithm>
#include <optional>
#include <span>
#include "disk/inspect.h"
#include "disk/posix_files.h"
#include "server/config/cluster_nodes.h"
#include "server/config/version.h"
#include "server/crash_report.h"
#include "server/health.h"
#include "server/tool/commands.h"
#include "server/tool/remote.h"
#include "server/tool/spool.h"
#include "server/tool/usage.h"
#include "store/lua/lua_region.h"

namespace kvorum::server {
namespace {

constexpr int kUsageError = 2;

struct ToolCommand {
  std::string_view name;
  size_t words;
  std::string_view options;
  bool remote;
  Status (*run)(const ToolArguments&);
};

constexpr ToolCommand kCommands[] = {
    {"call", 2, "", true, CallNode},
    {"status", 1, "--json ", true, ShowStatus},
    {"backup", 2, "--rate= --all-groups ", true, TakeBackup},
    {"restore", 1,
     "--to= --match= --index= --before= --skip= --history= --replace --db= --dry-run ", true,
     RestoreKeys},
    {"export", 2, "--match= --index= --before= --skip= --history= --for= ", false, ExportRdb},
    {"verify", 1, "--history= ", false, VerifySource},
    {"migrate", 2,
     "--yes --compare= --from-tls --from-cacert= --from-cert= --from-key= --from-sni= "
     "--from-tls-verify= --from-user= ",
     true, Migrate},
    {"log", 1, "--match= --index= --history= ", false, ListCommands},
};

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

// Prints nothing if the line is wrong.
int RunRestore(std::span<const std::string> line) {
  auto parsed = ToolArguments::Parse(
      line,
      "--members= --cluster-id= --index= --before= --skip= --history= --hold-expiry "
      "--reset-users --group= ",
      SIZE_MAX);
  if (!parsed.ok() || parsed.value().words.size() != 3) return kUsageError;
  store::LuaRegion::Get();
  return TakeStandardInput(parsed.value().words[0]) ? BeginCluster(parsed.value()) : 1;
}

// The exit code. Nothing: the command is one of disk/inspect.h.
std::optional<int> RunOwnCommand(std::span<const std::string> line) {
  if (line.empty()) return std::nullopt;
  const ToolCommand* const command = std::ranges::find(kCommands, line[0], &ToolCommand::name);
  if (command == std::end(kCommands)) return std::nullopt;
  if (command->run == RestoreKeys && std::ranges::count(line, "--to") == 0)
    return RunRestore(line.subspan(1));
  const bool passes_on = command->run == CallNode;
  auto parsed = ToolArguments::Parse(
      line.subspan(1), std::string(command->options).append(command->remote ? kRemoteOptions : ""),
      passes_on ? 1 : SIZE_MAX);
  const size_t words = parsed.ok() ? parsed.value().words.size() : 0;
  if (passes_on ? words < command->words : words != command->words) {
    std::cerr << "kvorum-tool: "
              << (parsed.ok() ? "wrong number of arguments" : parsed.status().message()) << '\n';
    return kUsageError;
  }
  const std::string address = parsed.value().Option("--to", parsed.value().words[0]);
  if (command->remote && !AreAddresses(address, command->run == TakeBackup)) {
    std::cerr << "kvorum-tool: '" << address << "' is not of the form host:port\n";
    return kUsageError;
  }
  // Scripts in a log run at fixed addresses. Later, other mappings may have taken them.
  if (!passes_on) store::LuaRegion::Get();
  if (!TakeStandardInput(parsed.value().words[0])) return 1;
  const Status status = command->run(parsed.value());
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
  if (AsksForHelp(line)) {
    std::cout << ToolUsage(command);
    return 0;
  }
  disk::PosixFiles files("");
  std::optional<int> code = RunOwnCommand(line);
  if (!code) code = disk::RunTool(files, line, std::cout, std::cerr);
  if (*code == kUsageError) std::cerr << ToolUsage(command);
  return *code;
}

}  // namespace
}  // namespace kvorum::server

int main(int argc, char** argv) {
  kvorum::server::ReportCrashes("kvorum-tool", ", stopping. It needs as much memory as a node");
  kvorum::server::ReportInterrupts();
  return kvorum::server::RunCommandLine({argv + (argc > 0 ? 1 : 0), argv + argc});
}
