// SPDX-License-Identifier: Apache-2.0
#include "server/tool/large_key.h"

#include <algorithm>
#include <random>

#include "disk/files.h"
#include "server/tool/state.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {
namespace {

constexpr int64_t kPartBytes = int64_t{1} << 20;
// An element takes several times its size while it is sent, so a part is a small share of the key.
constexpr int64_t kPartsPerKey = 100;
constexpr int64_t kUsualElementsInPart = 2'000;
constexpr int64_t kMostElementsInPart = 10'000;
constexpr const char* kTemporaryTtlMs = "600000";

struct CollectionType {
  std::string_view name;
  std::string_view size;
  std::string_view scan;  // empty: LRANGE
  const char* add;
};
constexpr CollectionType kTypes[] = {{"list", "llen", "", "RPUSH"},
                                     {"set", "scard", "sscan", "SADD"},
                                     {"zset", "zcard", "zscan", "ZADD"},
                                     {"hash", "hlen", "hscan", "HSET"}};

const CollectionType* TypeOf(store::Machine& source, const KeyCopy& key) {
  const std::string name = ReadFrom(source, key.database, {"type", key.name})[0];
  const CollectionType* const type = std::ranges::find(kTypes, name, &CollectionType::name);
  return type == std::end(kTypes) ? nullptr : type;
}

std::string TemporaryNameBeside(const std::string& key) {
  int tag = 0;
  while (store::SlotOf(std::to_string(tag)) != store::SlotOf(key)) ++tag;
  std::random_device random;
  return "kvorum-restore:{" + std::to_string(tag) +
         "}:" + disk::Hex16(uint64_t{random()} << 32 | random());
}

class PartReader {
 public:
  PartReader(store::Machine& source, const KeyCopy& key, std::string temporary)
      : source_(source),
        key_(key),
        temporary_(std::move(temporary)),
        type_(*TypeOf(source, key)),
        size_(NumberFrom(source, key.database, {type_.size, key.name})) {
    const int64_t bytes = MemoryOf(source, key.database, key.name);
    const int64_t most =
        std::clamp(size_ / kPartsPerKey, kUsualElementsInPart, kMostElementsInPart);
    step_ = std::clamp<int64_t>(kPartBytes / (bytes / size_ + 1), 1, most);
  }

  [[nodiscard]] bool ended() const { return ended_; }

  // The commands that add the next elements. There may be none.
  std::vector<Command> Next() {
    Command add = type_.scan.empty() ? NextRange() : NextScan();
    if (add.empty()) return {};
    std::vector<Command> commands(1);
    for (size_t i = 0; i + 1 < add.size(); i += 2) {
      if (type_.name == "zset") std::swap(add[i], add[i + 1]);
      if (type_.name == "hash") AddDeadline(add[i], commands);
    }
    add.insert(add.begin(), {type_.add, temporary_});
    commands[0] = std::move(add);
    return commands;
  }

 private:
  std::vector<std::string> NextRange() {
    const int64_t first = std::exchange(position_, position_ + step_);
    ended_ = position_ >= size_;
    return ReadFrom(source_, key_.database,
                    {"lrange", key_.name, std::to_string(first), std::to_string(position_ - 1)});
  }

  std::vector<std::string> NextScan() {
    std::vector<std::string> values = ReadFrom(
        source_, key_.database, {type_.scan, key_.name, cursor_, "count", std::to_string(step_)});
    cursor_ = values[0];
    ended_ = cursor_ == "0";
    values.erase(values.begin());
    return values;
  }

  void AddDeadline(const std::string& field, std::vector<Command>& commands) {
    if (!source_.HasFieldDeadlines()) return;
    const UnixMs deadline =
        NumberFrom(source_, key_.database, {"hpexpiretime", key_.name, "fields", "1", field});
    if (deadline <= 0) return;
    commands.push_back(
        {"HPEXPIREAT", temporary_, std::to_string(deadline + key_.later), "FIELDS", "1", field});
  }

  store::Machine& source_;
  const KeyCopy& key_;
  std::string temporary_;
  const CollectionType& type_;
  int64_t size_;
  int64_t step_ = 1;
  int64_t position_ = 0;
  std::string cursor_ = "0";
  bool ended_ = false;
};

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
  if (key.stream != nullptr) return RebuildStream(*key.stream, temporary, send);
  Status status;
  for (PartReader parts(source, key, temporary); status.ok() && !parts.ended();)
    status = send(parts.Next());
  return status;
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
  return key.stream != nullptr ? CanRebuild(*key.stream) : TypeOf(source, key) != nullptr;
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
