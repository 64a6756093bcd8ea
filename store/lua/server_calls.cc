// SPDX-License-Identifier: Apache-2.0
#include "store/lua/server_calls.h"

#include <algorithm>
#include <string>

#include "base/node_name.h"
#include "resp/format.h"
#include "store/command/errors.h"
#include "store/keyspace/slot.h"

namespace kvorum::store {
namespace {

// As far as the check of rights needs them.
constexpr CommandRow kScriptInfoRow = {.name = "info", .arity = -1, .flags = kAclDangerous};
constexpr CommandRow kScriptWaitRow = {
    .name = "wait", .arity = 3, .flags = kFlagBlocking | kAclConnection};
constexpr CommandRow kScriptKeyslotRow = {.name = "cluster|keyslot", .arity = 3};

std::string InfoLine(std::string_view name, std::string_view value) {
  return std::string(name).append(":").append(value).append("\r\n");
}

// A limit in percent refers to the machines, which are no part of the state.
std::string MemorySection(const Call& call) {
  const int64_t maxmemory = call.setting(Setting::kMaxmemory);
  const int64_t policy = call.setting(Setting::kMaxmemoryPolicy);
  return InfoLine("used_memory", std::to_string(call.data_bytes())) +
         (maxmemory < 0 ? "" : InfoLine("maxmemory", std::to_string(maxmemory))) +
         InfoLine("maxmemory_policy", SettingText(RowOf(Setting::kMaxmemoryPolicy), policy));
}

std::string KeyspaceSection(const Call& call) {
  const SlotSet missing = SlotSet().Minus(call.group().own.slots);
  if (call.context().refuses_partial && call.feature_level() >= kWholeClusterLevel &&
      !missing.empty())
    return InfoLine("missing_slots", missing.Text());
  std::string text;
  for (size_t number = 0; number < kDatabases; ++number) {
    const Database* const db = call.keyspace().Get(number);
    if (db == nullptr || db->size() == 0) continue;
    text += InfoLine(
        "db" + std::to_string(number),
        "keys=" + std::to_string(db->size()) + ",expires=" + std::to_string(db->with_deadline()));
  }
  return text;
}

std::string ScriptInfo(const Call& call, Argv names) {
  std::string text;
  const auto add = [&](std::string_view title, const std::string& lines) {
    const auto selects = [title](std::string_view name) {
      return std::ranges::equal(name, title, {}, resp::ToLower, resp::ToLower) ||
             resp::EqualsIgnoreCase(name, "all") || resp::EqualsIgnoreCase(name, "everything") ||
             resp::EqualsIgnoreCase(name, "default");
    };
    if (!names.empty() && std::ranges::none_of(names, selects)) return;
    text.append(text.empty() ? "# " : "\r\n# ").append(title).append("\r\n").append(lines);
  };
  add("Server", "redis_version:7.4.0\r\nredis_mode:standalone\r\narch_bits:64\r\n" +
                    InfoLine("run_id", ClusterNodeName(call.keyspace().cluster_id(), NodeId())));
  add("Memory", MemorySection(call));
  add("Persistence", "loading:0\r\naof_enabled:1\r\n");
  add("Replication", "role:master\r\nconnected_slaves:0\r\n");
  add("Cluster", "cluster_enabled:0\r\n");
  add("Keyspace", KeyspaceSection(call));
  return text;
}

// No replica has the script's own writes yet, and a script cannot wait.
void ScriptWait(Argv argv, resp::Reply& reply) {
  const std::optional<int64_t> timeout = resp::ParseInteger(argv[2]);
  if (!resp::ParseInteger(argv[1])) return reply.Error(kErrNotInteger);
  if (!timeout) return reply.Error("ERR timeout is not an integer or out of range");
  *timeout < 0 ? reply.Error("ERR timeout is negative") : reply.Integer(0);
}

}  // namespace

const CommandRow* ServerCallRowOf(Argv argv, FeatureLevel level) {
  if (level < kScriptInfoLevel) return nullptr;
  if (resp::EqualsIgnoreCase(argv[0], "info")) return &kScriptInfoRow;
  if (resp::EqualsIgnoreCase(argv[0], "wait")) return &kScriptWaitRow;
  const bool is_keyslot = argv.size() > 1 && resp::EqualsIgnoreCase(argv[0], "cluster") &&
                          resp::EqualsIgnoreCase(argv[1], "keyslot");
  return is_keyslot ? &kScriptKeyslotRow : nullptr;
}

void ReplyToServerCall(const Call& script, const CommandRow& row, Argv argv, resp::Reply& reply) {
  if (&row == &kScriptKeyslotRow) return reply.Integer(SlotOf(argv[2]));
  if (&row == &kScriptWaitRow) return ScriptWait(argv, reply);
  reply.Verbatim("txt", ScriptInfo(script, argv.subspan(1)));
}

}  // namespace kvorum::store
