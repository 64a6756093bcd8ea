// SPDX-License-Identifier: Apache-2.0
#include "server/tool/state.h"

#include <algorithm>
#include <format>

#include "resp/format.h"
#include "resp/reply_reader.h"
#include "server/tool/remote.h"
#include "store/command/families.h"
#include "store/command/index.h"
#include "store/command/memory_usage.h"
#include "store/rdb/rdb.h"

namespace kvorum::server {
namespace {

// `value` is a hash of RdbType::kHashWithDeadlines, without its type.
void AppendWithLaterDeadlines(std::string& out, std::string_view value, UnixMs later) {
  std::string room;
  store::RdbReader in(value);
  const uint64_t fields = in.Length();
  store::PutRdbLength(out, fields);
  for (uint64_t i = 0; i < fields; ++i) {
    store::PutRdbString(out, in.String(room));
    store::PutRdbString(out, in.String(room));
    const auto deadline = in.raw().Fixed<UnixMs>();  // -1: none
    PutFixed(out, deadline < 0 ? deadline : deadline + std::min(later, INT64_MAX - deadline));
  }
}

std::vector<std::string> Read(store::Machine& machine, const store::CommandRow& row,
                              uint8_t database, store::Argv argv) {
  std::string bytes;
  resp::Reply reply(&bytes, resp::Protocol::kResp2);
  machine.Read(row, argv, database, machine.log_time(), reply);
  return resp::ValuesIn(bytes);
}

}  // namespace

std::vector<std::string> ReadFrom(store::Machine& machine, uint8_t database,
                                  std::initializer_list<std::string_view> argv) {
  return Read(machine, *store::StoreIndex().FindFor(argv), database, argv);
}

int64_t NumberFrom(store::Machine& machine, uint8_t database,
                   std::initializer_list<std::string_view> argv) {
  return resp::ParseInteger(ReadFrom(machine, database, argv)[0]).value_or(0);
}

int64_t MemoryOf(store::Machine& machine, uint8_t database, const std::string& key) {
  const std::string_view argv[] = {"memory", "usage", key};
  return resp::ParseInteger(Read(machine, store::kMemoryUsageRow, database, argv)[0]).value_or(0);
}

int64_t CountKeys(store::Machine& machine) {
  int64_t keys = 0;
  for (uint8_t database = 0; database < store::kDatabases; ++database)
    keys += NumberFrom(machine, database, {"dbsize"});
  return keys;
}

std::string MissingSlots(const SlotSet& own) {
  const SlotSet missing = SlotSet().Minus(own);
  if (missing.ranges.empty()) return {};
  return "This is one shard of several: the keys of the slots " + missing.Text() +
         " are not included.\n";
}

Status DemandAllSlots(const SlotSet& own, const ToolArguments& arguments, std::string_view advice) {
  if (MissingSlots(own).empty() || arguments.Has("--one-shard")) return Status::Ok();
  return {StatusCode::kInvalid,
          std::format("the file was written, but has only one shard's keys. {}, or add --one-shard",
                      advice)};
}

Status VisitKeys(store::Machine& machine, uint8_t database, const std::string& pattern,
                 const std::function<Status(const std::string& key)>& visit) {
  std::string cursor = "0";
  do {
    const std::vector<std::string> found =
        ReadFrom(machine, database, {"scan", cursor, "match", pattern, "count", "1000"});
    cursor = found[0];
    for (const std::string& key : std::span(found).subspan(1)) {
      if (Status status = visit(key); !status.ok()) return status;
    }
  } while (cursor != "0");
  return Status::Ok();
}

std::string DumpOf(store::Machine& machine, uint8_t database, const std::string& key,
                   UnixMs later) {
  const std::string whole = std::move(ReadFrom(machine, database, {"dump", key})[0]);
  const std::string_view bytes =
      store::WithoutRdbFooter(whole, store::kFeatureLevel).value_or(store::RdbPayload()).bytes;
  KV_CHECK(!bytes.empty());
  const bool has_deadlines =
      static_cast<store::RdbType>(bytes[0]) == store::RdbType::kHashWithDeadlines;
  std::string dump(has_deadlines ? bytes.substr(0, 1) : bytes);
  if (has_deadlines) AppendWithLaterDeadlines(dump, bytes.substr(1), later);
  store::PutRdbFooter(dump, has_deadlines ? store::kRdbVersionOfValkey : store::kRdbVersion);
  return dump;
}

}  // namespace kvorum::server
