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

enum class Target : uint8_t {
  kFiles,
  kNode,     // its address is the first word, or --to
  kCluster,  // its addresses are the first word, which --cluster may replace
};

struct ToolCommand {
  std::string_view name;  // one word or two
  size_t words;
  std::string_view options;
  Target target;
  Status (*run)(const ToolArguments&);
  bool takes_more = false;          // words
  std::string_view chosen_by = {};  // the option that selects this form
};

constexpr ToolCommand kCommands[] = {
    {"call", 2, "--follow --all-shards ", Target::kCluster, CallNode, true},
    {"status", 1, "--json ", Target::kCluster, ShowStatus},
    {"backup", 2, "--rate= --all-shards --all-groups --recent-log ", Target::kCluster, TakeBackup},
    {"restore", 1,
     "--to= --match= --index= --before= --skip= --history= --replace --db= --dry-run ",
     Target::kNode, RestoreKeys, false, "--to"},
    {"restore", 1,
     "--config= --dir= --new-members --cluster-id= --yes --index= --before= --skip= --history= "
     "--allow-idle --hold-expiry --reset-users ",
     Target::kFiles, RestoreByConfig, false, "--config"},
    {"export", 2, "--match= --index= --before= --skip= --history= --for= ", Target::kFiles,
     ExportRdb},
    {"verify", 1, "--history= ", Target::kFiles, VerifySource},
    {"migrate", 2,
     "--yes --force --compare= --from-tls --from-cacert= --from-cert= --from-key= --from-sni= "
     "--from-tls-verify= --from-user= ",
     Target::kNode, Migrate},
    {"log", 1, "--match= --index= --history= ", Target::kFiles, ListCommands},
    {"init", 2, "--tls --shards= --balancer= ", Target::kFiles, InitCluster, true},
    {"reset", 1, "--yes ", Target::kFiles, ResetNode},
    {"member add", 2, "--shard= --learner --files= --yes --timeout= ", Target::kCluster, AddMember},
    {"member replace", 3, "--shard= --learner --files= --yes --timeout= ", Target::kCluster,
     ReplaceMember},
    {"member remove", 2, "--yes --timeout= ", Target::kCluster, RemoveMember},
    {"split", 2, "--shard= --keys= --slots= --empty --dry-run --force --files= --yes --timeout= ",
     Target::kCluster, SplitShard, true},
    {"rebalance", 1, "--by= --drain= --retire --dry-run --force --timeout= ", Target::kCluster,
     Rebalance},
    {"upgrade hold", 1, "--yes --timeout= ", Target::kCluster, HoldUpgrade},
    {"upgrade finalize", 1, "--yes --timeout= ", Target::kCluster, FinalizeUpgrade},
    {"reload-secrets", 1, "", Target::kCluster, ReloadSecrets},
    {"undo-flush", 1, "--since= --dry-run --yes ", Target::kCluster, UndoFlush},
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

int RunRestore(std::span<const std::string> line) {
  auto parsed = ToolArguments::Parse(
      line,
      "--members= --cluster-id= --index= --before= --skip= --history= --hold-expiry "
      "--reset-users --shard= --group= ",
      SIZE_MAX);
  if (!parsed.ok()) std::cerr << "kvorum-tool: " << parsed.status().message() << '\n';
  if (!parsed.ok() || parsed.value().words.size() != 3) return kUsageError;
  store::LuaRegion::Get();
  return TakeStandardInput(parsed.value().words[0]) ? BeginCluster(parsed.value()) : 1;
}

const ToolCommand* FindCommand(std::span<const std::string> line) {
  const std::string both = line.size() > 1 ? line[0] + " " + line[1] : "";
  for (const ToolCommand& command : kCommands) {
    const bool is_chosen =
        command.chosen_by.empty() || std::ranges::count(line, command.chosen_by) > 0;
    if (is_chosen && (command.name == line[0] || command.name == both)) return &command;
  }
  return nullptr;
}

bool LacksAddress(const ToolCommand& command, const ToolArguments& arguments) {
  const std::vector<std::string>& words = arguments.words;
  if (command.run != CallNode) return command.takes_more || words.size() < command.words;
  // No command's name has a colon.
  return arguments.Has("--cluster") && !words.empty() && words[0].find(':') == std::string::npos;
}

Result<ToolArguments> ArgumentsOf(const ToolCommand& command, std::span<const std::string> line) {
  const auto wrong = [](const std::string& why) { return Status(StatusCode::kInvalid, why); };
  const bool of_cluster = command.target == Target::kCluster;
  std::string connection(command.target == Target::kFiles ? "" : kRemoteOptions);
  if (of_cluster) connection += "--cluster= ";
  auto parsed = ToolArguments::Parse(line.subspan(command.name == line[0] ? 1 : 2),
                                     std::string(command.options) + connection,
                                     command.run == CallNode ? 1 : SIZE_MAX);
  if (!parsed.ok()) return parsed;
  ToolArguments& arguments = parsed.value();
  std::vector<std::string>& words = arguments.words;
  const bool names_cluster = arguments.Has("--cluster");
  arguments.AddFromEnvironment(connection + "--files= ");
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
  if (command.target != Target::kFiles && !AreAddresses(address, of_cluster))
    return wrong("'" + address + "' is not of the form host:port");
  return parsed;
}

// The exit code. Nothing: the command is one of disk/inspect.h.
std::optional<int> RunOwnCommand(std::span<const std::string> line) {
  if (line.empty()) return std::nullopt;
  const ToolCommand* const command = FindCommand(line);
  if (command == nullptr)
    return line[0] == "restore" ? std::optional(RunRestore(line.subspan(1))) : std::nullopt;
  auto parsed = ArgumentsOf(*command, line);
  if (!parsed.ok()) {
    std::cerr << "kvorum-tool: " << parsed.status().message() << '\n';
    return kUsageError;
  }
  // Scripts in a log run at fixed addresses. Later, other mappings may have taken them.
  if (command->run != CallNode) store::LuaRegion::Get();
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
