// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool export: an RDB file. Without --for, Redis 7.0 and everything newer loads it.
#include <filesystem>

#include "server/tool/commands.h"
#include "server/tool/history.h"
#include "server/tool/new_file.h"
#include "server/tool/state.h"
#include "store/command/glob.h"
#include "store/entry/import.h"
#include "store/keys/rdb_writer.h"

namespace kvorum::server {

Status ExportRdb(const ToolArguments& arguments) {
  constexpr size_t kWriteBytes = size_t{1} << 20;
  const std::string reader = arguments.Option("--for");
  store::RdbForm form = store::RdbForm::kCommon;
  if (reader == "redis") form = store::RdbForm::kRedis;
  if (reader == "valkey") form = store::RdbForm::kValkey;
  if (!reader.empty() && form == store::RdbForm::kCommon)
    return {StatusCode::kInvalid, "--for takes redis or valkey"};
  std::error_code ignored;
  if (std::filesystem::equivalent(arguments.words[0], arguments.words[1], ignored))
    return {StatusCode::kInvalid, "the RDB file would replace its source: choose another name"};
  NewFile file(arguments.words[1]);
  if (Status status = file.Begin(); !status.ok()) return status;
  const auto state = LoadState(arguments.words[0], arguments);
  if (!state.ok()) return state.status();
  store::Machine& machine = *state.value();
  if (machine.import().hides_data())
    return {StatusCode::kInvalid, "this state contains an unfinished import"};
  const store::Glob wanted(arguments.Option("--match", "*"));
  store::RdbWriter writer(form, [&](const store::Record& record) {
    return !arguments.options.contains("--match") || wanted.Matches(record.key());
  });
  Status status;
  machine.BeginSnapshot();
  for (bool more = true; more && status.ok();) {
    std::string records;
    more = machine.SnapshotStep(kWriteBytes, records);
    status = writer.Add(records);
    if (status.ok() && !more) status = writer.Finish();
    if (status.ok()) status = file.Append(writer.Take());
  }
  if (reader.empty() && writer.newer_key()) {
    return {StatusCode::kInvalid,
            "fields of '" + store::PlainLine(*writer.newer_key()) +
                "' have TTLs, which Redis and Valkey encode differently: add --for redis (7.4 and "
                "newer) or --for valkey (9.0 and newer)"};
  }
  if (status.ok()) status = file.Keep();
  if (status.ok())
    file.report() << MissingSlots(machine) << arguments.words[1] << ": " << writer.keys()
                  << " keys\n";
  return status;
}

}  // namespace kvorum::server
