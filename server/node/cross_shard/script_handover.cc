// SPDX-License-Identifier: Apache-2.0
#include "server/node/cross_shard/script_handover.h"

#include <utility>

#include "store/keyspace/script_cache.h"

namespace kvorum::server {
namespace {

constexpr size_t kHandoverRoundScripts = 256;
constexpr size_t kHandoverRoundBytes = size_t{1} << 20;
// After a longer break, the handover begins again, because the cache may have changed.
constexpr Micros kHandoverBreakUs = 10'000'000;

}  // namespace

bool ScriptHandover::CanInherit(Branch shard) const {
  const auto record = shards_.records().find(shard);
  return record != shards_.records().end() && shard != shards_.branch() &&
         !record->second.slots.empty() && shards_.IsUp(record->second);
}

bool ScriptHandover::Begin() {
  for (const auto& [branch, record] : shards_.records()) {
    if (!CanInherit(branch)) continue;
    heir_ = branch;
    session_ = inner_.Open({}, branch);
    unsent_ = around_.machine().script_cache().Names();
    return true;
  }
  return false;
}

// SCRIPT CACHE cannot push out the scripts that the heir has from SCRIPT LOAD.
void ScriptHandover::SendSome() {
  size_t bytes = 0;
  for (size_t i = 0; i < kHandoverRoundScripts && bytes < kHandoverRoundBytes && !unsent_.empty();
       ++i) {
    const std::string* const body = around_.machine().script_cache().Find(unsent_.front());
    unsent_.pop_front();
    if (body == nullptr) continue;
    bytes += body->size();
    inner_.Send(*session_, {.argv = {"script", "cache", *body}});
  }
}

bool ScriptHandover::Advance() {
  const Micros now = around_.now().boot_us;
  if (now - std::exchange(advanced_at_, now) > kHandoverBreakUs || !CanInherit(heir_))
    session_.reset();
  if (session_ == nullptr && around_.machine().script_cache().size() == 0) return true;
  if (session_ == nullptr && !Begin()) return false;
  // Other errors would only come again, and must not keep the shard from retiring.
  const std::string replies = std::exchange(session_->output, {});
  const bool has_failed = session_->killed() || replies.find("-CLUSTERDOWN") != std::string::npos ||
                          replies.find("-INDOUBT") != std::string::npos;
  if (!has_failed && (session_->Owed() || session_->HasWork())) return false;
  if (has_failed || unsent_.empty()) {
    session_.reset();
    return !has_failed;
  }
  SendSome();
  return false;
}

}  // namespace kvorum::server
