// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool export: an RDB file. Without --for, Redis 7.0 and everything newer loads it.
#include <iostream>

#include "base/crc64.h"
#include "server/tool/commands.h"
#include "server/tool/history.h"
#include "server/tool/new_file.h"
#include "server/tool/state.h"
#include "store/entry/import.h"

namespace kvorum::server {

Status ExportRdb(const ToolArguments& arguments) {
  constexpr size_t kWriteBytes = size_t{1} << 20;
  constexpr char kDeadline = '\xFC';
  constexpr char kDatabase = '\xFE';
  constexpr char kEnd = '\xFF';
  const std::string reader = arguments.Option("--for");
  if (!reader.empty() && reader != "redis" && reader != "valkey")
    return {StatusCode::kInvalid, "--for takes redis or valkey"};
  const auto state = LoadState(arguments.words[0], arguments.Option("--index"));
  if (!state.ok()) return state.status();
  NewFile file(arguments.words[1]);
  std::string bytes = reader.empty() ? "REDIS0010" : reader == "redis" ? "REDIS0012" : "VALKEY080";
  bytes += DumpFunctions(*state.value());
  uint64_t checksum = 0;
  size_t keys = 0;
  uint8_t database = store::kDatabases;
  Status status = VisitKeys(*state.value(), arguments.Option("--match", "*"), [&](DumpedKey& key) {
    if (key.type == store::RdbType::kHashWithDeadlines) {
      if (reader.empty()) {
        return Status(StatusCode::kInvalid,
                      "fields of '" + store::PlainLine(key.name) +
                          "' have deadlines, which each server writes in its own way: add --for "
                          "redis (7.4 and newer) or --for valkey (9.0 and newer)");
      }
      if (reader == "redis") RewriteDeadlines(key, 0, store::RdbType::kHashWithDeadlinesOfRedis);
    }
    if (std::exchange(database, key.database) != key.database)
      store::PutRdbLength(bytes += kDatabase, database);
    if (key.deadline != 0) PutFixed(bytes += kDeadline, key.deadline);
    PutU8(bytes, static_cast<uint8_t>(key.type));
    store::PutRdbString(bytes, key.name);
    bytes += key.value;
    ++keys;
    if (bytes.size() < kWriteBytes) return Status::Ok();
    checksum = Crc64Jones(bytes, checksum);
    return file.Append(std::exchange(bytes, {}));
  });
  bytes += kEnd;
  PutU64(bytes, Crc64Jones(bytes, checksum));
  if (status.ok()) status = file.Append(bytes);
  if (status.ok()) status = file.Keep();
  if (status.ok()) std::cout << arguments.words[1] << ": " << keys << " keys\n";
  return status;
}

}  // namespace kvorum::server
