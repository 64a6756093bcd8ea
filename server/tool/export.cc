// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool export: an RDB file. Without --for, Redis 7.0 and everything newer loads it.
#include <filesystem>

#include "server/tool/commands.h"
#include "server/tool/history.h"
#include "server/tool/index_commands.h"
#include "server/tool/manifest.h"
#include "server/tool/new_file.h"
#include "server/tool/state.h"
#include "store/entry/import.h"
#include "store/keys/rdb_writer.h"
#include "store/keyspace/glob.h"
#include "store/keyspace/index_definitions.h"

namespace kvorum::server {

namespace {

Status WriteKeys(const store::Machine& machine, const ToolArguments& arguments,
                 const KeyFilter& filter, store::RdbWriter& writer, NewFile& file) {
  if (machine.import().hides_data())
    return {StatusCode::kInvalid, "this state contains an unfinished import"};
  Status status;
  machine.ForEachRecord([&](uint8_t database, const store::Record& record) {
    if (!status.ok() || !filter(database, record.key())) return;
    writer.Write(database, record);
    if (writer.newer_key() && arguments.Option("--for").empty()) {
      status = {StatusCode::kInvalid,
                "fields of '" + store::PlainLine(*writer.newer_key()) +
                    "' have TTLs, which Redis and Valkey encode differently: add --for redis (7.4 "
                    "and newer) or --for valkey (9.0 and newer)"};
    }
    while (writer.HasMore()) {
      const std::string bytes = writer.Take();
      if (status.ok()) status = file.Append(bytes);
    }
  });
  return status;
}

}  // namespace

Status ExportRdb(const ToolArguments& arguments) {
  const std::string reader = arguments.Option("--for");
  store::RdbForm form = store::RdbForm::kCommon;
  if (reader == "redis") form = store::RdbForm::kRedis;
  if (reader == "valkey") form = store::RdbForm::kValkey;
  if (!reader.empty() && form == store::RdbForm::kCommon)
    return {StatusCode::kInvalid, "--for takes redis or valkey"};
  std::error_code ignored;
  if (std::filesystem::equivalent(arguments.words[0], arguments.words[1], ignored))
    return {StatusCode::kInvalid, "the RDB file would replace its source: choose another name"};
  const Result<RecoveryPoint> point = RecoveryPoint::From(arguments);
  if (!point.ok()) return point.status();
  NewFile file(arguments.words[1]);
  if (Status status = file.Begin(); !status.ok()) return status;
  const auto sources = SourcesIn(arguments.words[0]);
  if (!sources.ok()) return sources.status();
  store::RdbWriter writer(form);
  SlotSet slots;
  const store::Glob pattern(arguments.Option("--match", "*"));
  const bool takes_all = !arguments.options.contains("--match");
  const KeyFilter filter = [&](uint8_t /*database*/, std::string_view key) {
    return takes_all || pattern.Matches(key);
  };
  for (const std::string& source : sources.value()) {
    const auto state = LoadState(source, point.value(), filter);
    if (!state.ok()) return state.status();
    if (Status status = WriteKeys(*state.value(), arguments, filter, writer, file); !status.ok())
      return status;
    if (sources.value().size() == 1) slots = state.value()->group().own.slots;
    if (&source != &sources.value().back()) continue;
    PrintIndexCommands(file.report(), "The file has no search indexes. These commands define them:",
                       state.value()->indexes().Commands());
    writer.Finish(state.value()->functions());
  }
  Status status = file.Append(writer.Take());
  if (status.ok()) status = file.Keep();
  if (!status.ok()) return status;
  file.report() << MissingSlots(slots) << arguments.words[1] << ": " << writer.keys() << " keys\n";
  return DemandAllSlots(slots, arguments, "Export a backup of all shards");
}

}  // namespace kvorum::server
