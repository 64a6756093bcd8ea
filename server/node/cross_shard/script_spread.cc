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
// A slow shard delays a call no longer than this. Then known scripts wait for no check for a while.
constexpr Micros kCopyTimeoutUs = 2'000'000;
// A shard may have been down, or may have dropped the script to make room.
constexpr Micros kCheckAgainUs = 60'000'000;
constexpr Micros kCopyAgainUs = 3'000'000;

// Of one script. For clients that mix EVAL and EVALSHA, or call a script that does not exist.
constexpr int kRepeatedChecksPerSecond = 5;

std::optional<std::string_view> BodyIn(const Request& request, const store::CommandRow& row) {
  if (row.opcode == store::Opcode::kEval) return request.argv[1];
  if (row.opcode == store::Opcode::kScriptLoad || row.opcode == store::Opcode::kScriptCache)
    return request.argv[2];
  return std::nullopt;
}

}  // namespace

void ScriptSpread::NoteBody(std::string_view body) {
  if (checked_.empty() && copies_.empty()) return;
  const std::string name = store::ScriptName(body);
  if (const auto known = checked_.find(name); known != checked_.end())
    known->second.has_new_body = true;
  if (const auto copy = copies_.find(name); copy != copies_.end()) copy->second.has_new_body = true;
}

bool ScriptSpread::NeedsCheck(const Session& session, Checked& known) const {
  const Micros now = around_.now().boot_us;
  if ((known.is_found && !known.has_new_body) || now < slow_until_) return false;
  // The client has reacted to NOSCRIPT, or could not do so without repeating a transaction.
  if (!known.is_found && (known.has_new_body || session.transaction != nullptr)) return true;
  if (now >= known.more_checks_at) {
    known.more_checks_at = now + 1'000'000;
    known.checks_left = kRepeatedChecksPerSecond;
  }
  return known.checks_left > 0;
}

std::optional<Stall> ScriptSpread::PrepareScript(Session& session, const Request& request,
                                                 const store::CommandRow& row) {
  if (!session.IsStandalone() || !session.authenticated) return std::nullopt;
  if (row.opcode == store::Opcode::kScriptFlush) {
    checked_.clear();
    copies_.clear();
  }
  if (const auto body = BodyIn(request, row)) NoteBody(*body);
  if (row.script != store::ScriptBy::kSha1 || request.argv[1].size() != kSha1Digits)
    return std::nullopt;
  const std::string name = store::LowerCase(request.argv[1]);
  if (session.retries.AwaitsScript(request.sequence))
    return copies_.contains(name) ? std::optional(Stall::kSoon) : std::nullopt;
  const auto known = checked_.find(name);
  const bool waits = known == checked_.end() || NeedsCheck(session, known->second);
  if ((!waits && around_.now().boot_us < known->second.again_at) ||
      Access::Check(session, row, request))
    return std::nullopt;
  // An earlier EVAL of this client must have reached its shard before the check begins.
  if (waits && session.Owed()) return Stall::kOrder;
  if (!copies_.contains(name) && copies_.size() < kMostCopies) {
    Begin(name);
    if (waits) session.retries.AwaitScript(request.sequence);
    if (waits && known != checked_.end()) --known->second.checks_left;
  }
  return waits ? std::optional(Stall::kSoon) : std::nullopt;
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

void ScriptSpread::Load(Session& session, const Request& eval) {
  Copy& copy = copies_[store::ScriptName(eval.argv[1])];
  copy = {.ends_at = around_.now().boot_us + kCopyTimeoutUs, .loads = true};
  copy.requests[groups_.branch()] =
      inner_.Ask({}, groups_.branch(), {.argv = {"script", "cache", std::string(eval.argv[1])}});
  session.retries.AwaitScript(eval.sequence);
}

bool ScriptSpread::Advance(Copy& copy) {
  const Micros now = around_.now().boot_us;
  const auto is_open = [](const auto& one) { return one.second->output.empty(); };
  if (std::ranges::any_of(copy.requests, is_open)) {
    if (now < copy.ends_at) return false;
    slow_until_ = now + kCheckAgainUs;
  }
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
  copy.is_found |= body.has_value();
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
    const bool is_everywhere = it->second.is_found && it->second.is_complete;
    Checked& checked = checked_[it->first];
    checked.again_at = around_.now().boot_us + (is_everywhere ? kCheckAgainUs : kCopyAgainUs);
    checked.is_found = it->second.is_found;
    checked.has_new_body = it->second.has_new_body && !checked.is_found;
    it = copies_.erase(it);
  }
  return copies_.size() < before;
}

}  // namespace kvorum::server
