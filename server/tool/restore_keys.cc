// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool restore --to: brings keys back into a running cluster. Keys and hash fields keep
// their deadlines, as when Redis loads a file, so that no expired token or lock returns.
#include <algorithm>
#include <iostream>

#include "resp/format.h"
#include "resp/reply_reader.h"
#include "server/net/clocks.h"
#include "server/tool/commands.h"
#include "server/tool/history.h"
#include "server/tool/index_commands.h"
#include "server/tool/large_key.h"
#include "server/tool/manifest.h"
#include "server/tool/redis_file.h"
#include "server/tool/restore_keys.h"
#include "server/tool/slot_merge.h"
#include "server/tool/state.h"
#include "store/keyspace/glob.h"
#include "store/keyspace/index_definitions.h"
#include "store/keyspace/record.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {
namespace {

constexpr size_t kMostCommands = 500;
constexpr size_t kMostBytes = size_t{1} << 20;
constexpr int64_t kLargeKeyBytes = int64_t{1} << 20;
constexpr int64_t kNeverLargeBytes = int64_t{kMostBytes} / 4;
constexpr size_t kMostNamedKeys = 20;
constexpr size_t kMostCopyTries = 5;

std::string NameOf(uint8_t database, const std::string& key) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string name = "db" + std::to_string(database) + " ";
  for (const char letter : key) {
    const auto byte = static_cast<uint8_t>(letter);
    if (byte >= ' ' && byte <= '~' && byte != '\\') {
      name += letter;
    } else {
      name += {'\\', 'x', kDigits[byte >> 4], kDigits[byte & 15]};
    }
  }
  return name;
}

class KeyRestorer {
 public:
  KeyRestorer(store::Machine& source, const KeyChoice& choice, RoutedClient& target)
      : source_(source), choice_(choice), target_(target) {
    const bool held = source.holds_expiry() && !source.import().active();
    then_ = held ? source.expiry_time() : source.log_time();
  }

  Status Run() {
    Status status;
    for (uint8_t database = 0; database < store::kDatabases && status.ok(); ++database) {
      if ((choice_.databases >> database & 1) != 0) status = RestoreDatabase(database);
    }
    if (Report() || !status.ok()) return status;
    return {StatusCode::kInvalid, "some keys are too large: raise proto-max-bulk-len, and repeat"};
  }

 private:
  Status RestoreDatabase(uint8_t database) {
    database_ = database;
    const Status status =
        VisitKeys(source_, database, choice_.pattern, [this](const std::string& key) {
          return choice_.slots.Has(store::SlotOf(key)) ? Add(key) : Status::Ok();
        });
    return status.ok() ? Flush() : status;
  }

  // Whether all keys could be sent.
  [[nodiscard]] bool Report() const {
    if (!choice_.is_dry_run && kept_ > kMostNamedKeys)
      std::cerr << "and " << kept_ - kMostNamedKeys << " more; --dry-run lists all keys\n";
    if (expired_ > 0)
      std::cout << expired_ << " keys have expired since; --restart-ttls would restore them\n";
    std::cout << restored_
              << (choice_.is_dry_run ? " keys would be restored, " : " keys restored, ") << kept_
              << (choice_.is_dry_run ? " exist and would be" : " exist and were")
              << " left as they are\n";
    return too_large_ == 0;
  }

  Status Add(const std::string& name, size_t tries = 1) {
    const store::Record* const record = source_.Find(database_, name);
    const UnixMs now = ReadClocks().wall_ms;
    // With REPLACE, such a key would also delete a newer one of its name.
    if (record == nullptr || (!choice_.restarts_ttls && record->ExpiredAt(now))) {
      ++expired_;
      if (choice_.is_dry_run) std::cout << "expired " << NameOf(database_, name) << '\n';
      return Status::Ok();
    }
    if (choice_.is_dry_run) return Queue({"EXISTS", name});
    const UnixMs deadline = record->deadline().value_or(0);
    const bool large = IsLarge(name);
    const UnixMs ttl = choice_.restarts_ttls ? deadline - then_ : deadline;
    const UnixMs later = choice_.restarts_ttls ? now - then_ : 0;
    const KeyCopy key{.database = database_,
                      .name = name,
                      .ttl = deadline <= 0 ? 0 : std::max<UnixMs>(ttl, 1),
                      .absolute = !choice_.restarts_ttls,
                      .later = std::max<UnixMs>(later, 0),
                      .replace = choice_.replaces};
    if (large && CanTravelInParts(source_, key)) {
      const Result<bool> copied = CopyInParts(source_, key, target_);
      if (copied.ok()) return Count(name, copied.value());
      // The temporary key vanishes when all fields that it has so far expire.
      if (key.absolute && tries < kMostCopyTries && record->PartlyExpiredAt(ReadClocks().wall_ms))
        return Add(name, tries + 1);
      // A user who may only send RESTORE can still restore what fits into one argument.
      if (!copied.status().message().starts_with("NOPERM")) return Failure(name, copied.status());
    }
    Command command{"RESTORE", name, std::to_string(key.ttl)};
    command.push_back(DumpOf(source_, database_, name, key.later));
    if (command.back().size() > kMostBytes / 2 &&
        std::ssize(command.back()) > MostArgumentBytes()) {
      ++too_large_;
      std::cerr << "too large for proto-max-bulk-len: " << NameOf(database_, name) << '\n';
      return Status::Ok();
    }
    if (choice_.replaces) command.emplace_back("REPLACE");
    if (key.absolute) command.emplace_back("ABSTTL");
    return Queue(std::move(command));
  }

  bool IsLarge(const std::string& name) {
    const int64_t bytes = MemoryOf(source_, database_, name);
    return bytes > kNeverLargeBytes && bytes > std::min(kLargeKeyBytes, MostArgumentBytes() / 4);
  }

  // At least kMostBytes. The default if the user may not ask.
  int64_t MostArgumentBytes() {
    if (most_argument_bytes_ != 0) return most_argument_bytes_;
    const auto setting = target_.Demand(database_, {{"CONFIG", "GET", "proto-max-bulk-len"}});
    const bool known = setting.ok() && setting.value().size() == 2;
    most_argument_bytes_ = resp::ParseInteger(known ? setting.value()[1] : "")
                               .value_or(int64_t{store::kMaxStringBytes});
    return most_argument_bytes_;
  }

  Status Queue(Command command) {
    for (const std::string& word : command) bytes_ += word.size();
    commands_.push_back(std::move(command));
    return commands_.size() == kMostCommands || bytes_ >= kMostBytes ? Flush() : Status::Ok();
  }

  Status Flush() {
    bytes_ = 0;
    const std::vector<Command> commands = std::exchange(commands_, {});
    const auto replies = target_.Pipeline(database_, commands);
    if (!replies.ok()) return replies.status();
    Status first;
    for (size_t i = 0; i < commands.size(); ++i) {
      const std::string& reply = replies.value()[i];
      const std::string& name = commands[i][1];
      const bool exists = reply.starts_with("-BUSYKEY") || reply == ":1\r\n";
      const Status status = exists || !reply.starts_with('-')
                                ? Count(name, choice_.replaces || !exists)
                                : Failure(name, ErrorOf(resp::ValuesIn(reply)[0]));
      if (first.ok()) first = status;
    }
    return first;
  }

  Status Count(const std::string& name, bool restored) {
    ++(restored ? restored_ : kept_);
    if (choice_.is_dry_run) {
      std::cout << (restored ? "restore " : "skip ") << NameOf(database_, name) << '\n';
    } else if (!restored && kept_ <= kMostNamedKeys) {
      std::cerr << "skipped, because it exists: " << NameOf(database_, name) << '\n';
    }
    return Status::Ok();
  }

  [[nodiscard]] Status Failure(const std::string& name, const Status& why) const {
    return {why.code(), NameOf(database_, name) + ": " + why.message()};
  }

  store::Machine& source_;
  const KeyChoice& choice_;
  RoutedClient& target_;
  UnixMs then_ = 0;  // TTLs count from here
  uint8_t database_ = 0;
  int64_t most_argument_bytes_ = 0;
  std::vector<Command> commands_;
  size_t bytes_ = 0;
  size_t restored_ = 0;
  size_t kept_ = 0;
  size_t expired_ = 0;
  size_t too_large_ = 0;
};

Status RestoreKeysIn(const std::string& source, const RecoveryPoint& point, const KeyChoice& choice,
                     RoutedClient& target, bool is_only_source) {
  if (choice.restarts_ttls && IsRdbFile(source))
    return {StatusCode::kInvalid, "--restart-ttls needs a backup or an archive, not an RDB file"};
  const store::Glob pattern(choice.pattern);
  const auto state = LoadState(source, point, [&](uint8_t database, std::string_view key) {
    return (choice.databases >> database & 1) != 0 && choice.slots.Has(store::SlotOf(key)) &&
           (choice.pattern == "*" || pattern.Matches(key));
  });
  if (!state.ok()) return state.status();
  if (state.value()->import().hides_data())
    return {StatusCode::kInvalid, "this state contains an unfinished import"};
  if (is_only_source) std::cerr << MissingSlots(state.value()->group().own.slots);
  return RestoreKeysOf(*state.value(), choice, target);
}

}  // namespace

Status RestoreKeysOf(store::Machine& state, const KeyChoice& choice, RoutedClient& target) {
  Status status = KeyRestorer(state, choice, target).Run();
  if (status.ok() && choice.prints_indexes && (choice.databases & 1) != 0) {
    PrintIndexCommands(std::cout, "Search indexes are not restored. These commands define them:",
                       state.indexes().Commands());
  }
  return status;
}

Status RestoreKeys(const ToolArguments& arguments) {
  const std::optional<uint64_t> only = resp::ParseUnsigned(arguments.Option("--db"));
  if (arguments.options.contains("--db") && only.value_or(store::kDatabases) >= store::kDatabases)
    return {StatusCode::kInvalid, "--db takes a number from 0 to 15"};
  const Result<SlotSet> slots = SlotsIn(arguments.Option("--slots", "0-16383"));
  const Result<RecoveryPoint> point = slots.ok() ? RecoveryPoint::From(arguments) : slots.status();
  if (!point.ok()) return point.status();
  KeyChoice choice{.databases = only ? uint64_t{1} << *only : UINT64_MAX,
                   .pattern = arguments.Option("--match", "*"),
                   .slots = slots.value(),
                   .replaces = arguments.Has("--replace"),
                   .is_dry_run = arguments.Has("--dry-run"),
                   .restarts_ttls = arguments.Has("--restart-ttls")};
  ClusterClient cluster(Credentials::From(arguments), arguments.Option("--to"));
  RoutedClient target(cluster);
  const auto sources = SourcesIn(arguments.words[0]);
  if (!sources.ok()) return sources.status();
  // A failure in one shard does not keep the keys of the others back.
  Status result;
  for (const std::string& source : sources.value()) {
    choice.prints_indexes = &source == &sources.value().back();  // all shards have the same ones
    const Status status =
        RestoreKeysIn(source, point.value(), choice, target, sources.value().size() == 1);
    if (status.ok()) continue;
    if (!result.ok()) std::cerr << result.message() << '\n';
    result = status;
  }
  return result;
}

}  // namespace kvorum::server
