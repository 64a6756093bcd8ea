// SPDX-License-Identifier: Apache-2.0
#include "server/node/migration/key_holds.h"

#include <algorithm>
#include <utility>

#include "server/node/session/blocked_command.h"
#include "store/command/keys.h"
#include "store/entry/envelope.h"
#include "store/entry/exec.h"
#include "store/entry/hold_keys.h"

namespace kvorum::server {
namespace {

// A waiting write is routed again this often, because its slot may have moved.
constexpr Micros kRetryHeldWritesUs = 50'000;

bool ReplacesDatabase(const store::CommandRow& write) {
  return write.Has(store::kFlagWholeDatabase) || write.opcode == store::Opcode::kSwapdb;
}

}  // namespace

bool KeyHolds::Lease::Covers(const store::CommandRow& write, store::Argv argv,
                             uint8_t number) const {
  if (ReplacesDatabase(write)) return write.opcode != store::Opcode::kFlushdb || number == database;
  if (number != database && write.reach != store::Reach::kOtherDatabase) return false;
  store::KeyList named;
  store::KeysOf(write, argv, named);
  return std::ranges::any_of(named, [this](std::string_view key) { return keys.contains(key); });
}

bool KeyHolds::Decide(Session& session, const Request& request, const store::CommandRow& row) {
  if (row.opcode == store::Opcode::kHoldKeys) {
    if (request.argv[store::kHoldSwitchAt] == store::kHoldOff ||
        holds_.contains(request.argv[store::kHoldOwnerAt]))
      return false;
    const auto is_wanted = [this](std::string_view key) { return wanted_.contains(key); };
    if (flush_waits_ || std::ranges::any_of(request.argv.subspan(store::kHoldKeysAt), is_wanted))
      return true;
  } else if (session.login.name.empty()) {
    return false;  // a node deletes the keys that it has moved
  }
  bool waits = false;
  store::ForEachStep(
      row, request.argv, request.database,
      [&](const store::CommandRow& step, store::Argv words, uint8_t number) {
        const auto covers = [&](const auto& hold) {
          return hold.second.Covers(step, words, number);
        };
        if (step.route != store::Route::kWrite || std::ranges::none_of(holds_, covers)) return;
        waits = true;
        flush_waits_ |= ReplacesDatabase(step);
      });
  if (!waits) return false;
  store::ForEachCommandIn(row, request.argv,
                          [this](const store::CommandRow& step, store::Argv words) {
                            store::KeyList keys;
                            store::KeysOf(step, words, keys);
                            for (const std::string_view key : keys) wanted_.emplace(key);
                          });
  // A blocking command whose timeout has passed must not take this wait for a missing leader.
  if (session.blocked != nullptr)
    session.blocked->timed_out_at = around_.member().answer_clock().Now() + kLeaseUs;
  return true;
}

void KeyHolds::Take(uint8_t database, store::Argv argv) {
  if (argv[store::kHoldSwitchAt] != store::kHoldOn) return;
  Lease& lease = holds_[std::string(argv[store::kHoldOwnerAt])];
  lease.ends_at = around_.now().boot_us + kLeaseUs;
  if (!lease.keys.empty()) return;
  lease.database = database;
  for (const std::string_view key : argv.subspan(store::kHoldKeysAt)) lease.keys.emplace(key);
}

void KeyHolds::EntryApplied(const raft::Entry& entry) {
  const uint64_t executed = around_.machine().stats().key_holds.Get();
  if (std::exchange(commands_seen_, executed) == executed) return;
  store::EnvelopeReader reader(entry.payload.view());
  for (store::EnvelopeCommand command; reader.Next(command);) {
    if (command.opcode != store::Opcode::kHoldKeys) continue;
    if (command.args[store::kHoldSwitchAt] == store::kHoldOn) {
      Take(command.database, command.args);
    } else if (holds_.erase(std::string(command.args[store::kHoldOwnerAt])) > 0) {
      RetryWrites();
    }
  }
}

void KeyHolds::LeadershipChanged() {
  for (auto& [owner, lease] : holds_) lease.ends_at = around_.now().boot_us + kLeaseUs;
  RetryWrites();
}

void KeyHolds::Tend() {
  const Micros now = around_.now().boot_us;
  if (holds_.empty() || now < retry_at_ || around_.member().core().leader() == NodeId()) return;
  std::erase_if(holds_, [now](const auto& hold) { return now >= hold.second.ends_at; });
  retry_at_ = now + kRetryHeldWritesUs;
  RetryWrites();
}

// The writes come back in the order in which they began to wait.
void KeyHolds::RetryWrites() {
  flush_waits_ = false;
  wanted_.clear();
  replies_.Resume(Stall::kMoving);
}

}  // namespace kvorum::server
