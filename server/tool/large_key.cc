// SPDX-License-Identifier: Apache-2.0
#include "server/tool/large_key.h"

#include <random>
#include <utility>

#include "disk/files.h"
#include "server/net/clocks.h"
#include "store/command/type_row.h"
#include "store/keyspace/record.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {
namespace {

constexpr const char* kTemporaryTtlMs = "600000";

std::string TemporaryNameBeside(const std::string& key) {
  int tag = 0;
  while (store::SlotOf(std::to_string(tag)) != store::SlotOf(key)) ++tag;
  std::random_device random;
  return "kvorum-restore:{" + std::to_string(tag) +
         "}:" + disk::Hex16(uint64_t{random()} << 32 | random());
}

Status SendParts(store::Machine& source, const KeyCopy& key, const std::string& temporary,
                 RoutedClient& target) {
  bool begun = false;
  const auto send = [&](std::vector<Command> commands) -> Status {
    if (commands.empty()) return Status::Ok();
    commands.push_back({"PEXPIRE", temporary, kTemporaryTtlMs});
    // A key that was evicted and created again by this part has no TTL.
    if (std::exchange(begun, true)) commands.back().emplace_back("XX");
    const auto renewed = target.Demand(key.database, commands);
    if (!renewed.ok() || renewed.value()[0] == "1") return renewed.status();
    return {StatusCode::kInvalid, "its temporary key was evicted or deleted"};
  };
  const store::Record& record = *source.Find(key.database, key.name);
  // A part of only expired fields would delete the temporary key.
  const UnixMs now = key.absolute ? ReadClocks().wall_ms : source.expiry_time();
  return store::FindType(record.type())
      ->rebuild(*record.collection(), {temporary, now, key.later, send});
}

// In one transaction, so that the temporary key never stays without a TTL.
Result<bool> Publish(const KeyCopy& key, const std::string& temporary, RoutedClient& target) {
  const char* const expire = key.absolute ? "PEXPIREAT" : "PEXPIRE";
  const Command ttl = key.ttl == 0 ? Command{"PERSIST", temporary}
                                   : Command{expire, temporary, std::to_string(key.ttl)};
  const auto results =
      target.Demand(key.database, {{"MULTI"},
                                   ttl,
                                   {key.replace ? "RENAME" : "RENAMENX", temporary, key.name},
                                   {"UNLINK", temporary},
                                   {"EXEC"}});
  if (!results.ok()) return results.status();
  const std::string& renamed = results.value()[1];
  if (renamed == "OK" || renamed == "1" || renamed == "0") return renamed != "0";
  // The key has expired on its way.
  if (results.value()[0] == "1" && renamed.ends_with("no such key")) return true;
  return Status(StatusCode::kInvalid, renamed);
}

}  // namespace

bool CanTravelInParts(store::Machine& source, const KeyCopy& key) {
  const store::Record* const record = source.Find(key.database, key.name);
  if (record == nullptr) return false;
  const store::TypeRow& type = *store::FindType(record->type());
  return type.rebuild != nullptr &&
         (type.can_rebuild == nullptr || type.can_rebuild(*record->collection()));
}

Result<bool> CopyInParts(store::Machine& source, const KeyCopy& key, RoutedClient& target) {
  if (!key.replace) {
    const auto exists = target.Demand(key.database, {{"EXISTS", key.name}});
    if (!exists.ok()) return exists.status();
    if (exists.value()[0] == "1") return false;
  }
  const std::string temporary = TemporaryNameBeside(key.name);
  const Status sent = SendParts(source, key, temporary, target);
  Result<bool> published = sent.ok() ? Publish(key, temporary, target) : sent;
  if (!published.ok()) (void)target.Demand(key.database, {{"UNLINK", temporary}});
  return published;
}

}  // namespace kvorum::server
