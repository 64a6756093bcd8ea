// SPDX-License-Identifier: Apache-2.0
#include "server/node/cross_shard/script_spread.h"

#include <algorithm>
#include <utility>

#include "resp/format.h"
#include "resp/reply_reader.h"
#include "server/node/acl/access.h"
#include "store/command/opcode.h"
#include "store/keyspace/script_cache.h"
#include "store/users/selector.h"

namespace kvorum::server {
namespace {

constexpr size_t kSha1Digits = 40;
constexpr size_t kMostCheckedScripts = 4096;
constexpr size_t kMostCopies = 64;
// A slow shard delays only the first call of a script, and not for longer than this.
constexpr Micros kCopyTimeoutUs = 2'000'000;
// A shard may have been down, or may have dropped the script to make room.
constexpr Micros kCheckAgainUs = 60'000'000;
constexpr Micros kCopyAgainUs = 3'000'000;

}  // namespace

std::optional<Stall> ScriptSpread::PrepareScript(const Session& session, const Request& request,
                                                 const store::CommandRow& row) {
  if (!session.IsStandalone() || !session.authenticated) return std::nullopt;
  if (row.opcode == store::Opcode::kScriptFlush) {
    checked_.clear();
    copies_.clear();
  }
  if (row.opcode == store::Opcode::kEval && !checked_.empty()) {
    const auto known = checked_.find(store::ScriptName(request.argv[1]));
    if (known != checked_.end() &&
        (!known->second.is_everywhere || around_.machine().FindScript(known->first) == nullptr))
      checked_.erase(known);
  }
  if (!row.name.starts_with("evalsha") || request.argv[1].size() != kSha1Digits)
    return std::nullopt;
  const std::string name = store::LowerCase(request.argv[1]);
  const auto known = checked_.find(name);
  const bool is_first = known == checked_.end();
  if ((!is_first && around_.now().boot_us < known->second.again_at) ||
      Access::Check(session, row, request))
    return std::nullopt;
  // An earlier EVAL of this client must have reached its shard.
  if (is_first && session.Owed()) return Stall::kOrder;
  if (!copies_.contains(name) && copies_.size() < kMostCopies) Begin(name);
  return is_first ? std::optional(Stall::kSoon) : std::nullopt;
}

void ScriptSpread::Begin(const std::string& name) {
  Copy& copy = copies_[name];
  copy.ends_at = around_.now().boot_us + kCopyTimeoutUs;
  for (const auto& [branch, record] : groups_.records()) {
    const bool is_own = branch == groups_.branch();
    if (!is_own && !groups_.IsUp(record)) {
      copy.is_complete = false;
      continue;
    }
    copy.requests[branch] = inner_.Ask({}, branch, {.argv = {"script", "show", name}});
  }
}

bool ScriptSpread::Advance(Copy& copy) {
  const Micros now = around_.now().boot_us;
  const auto is_open = [](const auto& one) { return one.second->output.empty(); };
  if (now < copy.ends_at && std::ranges::any_of(copy.requests, is_open)) return false;
  std::optional<std::string> body;
  std::vector<Branch> lacking;
  for (const auto& [branch, request] : std::exchange(copy.requests, {})) {
    if (request->output.starts_with('$')) {
      body = resp::ValuesIn(request->output).front();
    } else if (request->output.starts_with("-NOSCRIPT")) {
      lacking.push_back(branch);
    } else {
      copy.is_complete = false;
    }
  }
  copy.is_complete &= body.has_value();
  if (std::exchange(copy.loads, true) || !body || lacking.empty()) return true;
  copy.ends_at = now + kCopyTimeoutUs;
  for (const Branch branch : lacking)
    copy.requests[branch] = inner_.Ask({}, branch, {.argv = {"script", "load", *body}});
  return false;
}

bool ScriptSpread::Tend() {
  const size_t before = copies_.size();
  for (auto it = copies_.begin(); it != copies_.end();) {
    if (!Advance(it->second)) {
      ++it;
      continue;
    }
    if (checked_.size() >= kMostCheckedScripts) checked_.clear();
    const bool is_everywhere = it->second.is_complete;
    checked_[it->first] = {around_.now().boot_us + (is_everywhere ? kCheckAgainUs : kCopyAgainUs),
                           is_everywhere};
    it = copies_.erase(it);
  }
  return copies_.size() < before;
}

}  // namespace kvorum::server
