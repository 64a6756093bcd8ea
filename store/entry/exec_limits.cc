// SPDX-License-Identifier: Apache-2.0
#include "store/entry/exec_limits.h"

#include <algorithm>
#include <string>
#include <vector>

#include "store/command/families.h"
#include "store/command/keys.h"
#include "store/entry/exec.h"

namespace kvorum::store {

void StepLimits::Run(const InnerCalls::Inner& step, size_t number) {
  Bounds& bounds = exec_.bounds();
  const CommandRow& row = *step.row;
  if (!bounds.owed.exists()) return exec_.RunInner(step, number, exec_.reply);
  // Writes and scripts meet the same limits on all replicas. A read may skip unwanted work.
  const bool is_read = row.route == Route::kRead && row.script == ScriptBy::kNone;
  if (is_read && !LosesItsKeys(step, number)) return exec_.RunInner(step, number, exec_.reply);
  bounds.has_refused = false;
  if (!is_read) {
    const auto loses_keys = [&] { return LosesItsKeys(step, number); };
    const absl::FunctionRef<bool()> question = loses_keys;
    bounds.step_loses_keys = &question;
    exec_.RunInner(step, number, exec_.reply);
    bounds.step_loses_keys = nullptr;
  } else if (ReserveReplyOf(step, number)) {
    exec_.RunInner(step, number, exec_.reply);
  }
  if (!bounds.has_refused) return;
  spared_.AddThoseReadBy(row, step.argv, step.database);
  bounds.spared = &spared_;
}

StepLimits::Destroyers StepLimits::FindDestroyers(size_t first) const {
  Destroyers found;
  std::vector<std::string_view> argv;
  uint8_t database = 0;
  for (size_t number = first; number < steps_.size(); ++number) {
    if (!DecodeStep(steps_[number], database, argv)) continue;
    const CommandRow* const row = StoreIndex().FindFor(argv);
    if (row == nullptr || row->route != Route::kWrite || !CheckArity(*row, argv.size())) continue;
    if (IsScript(*row) || DestroysUnnamedKeys(*row, argv)) found.of_any = number;
    ForEachKeyUse(*row, argv, [&](std::string_view key, KeyFlags flags) {
      if (Destroys(flags)) found.last = found.by_key[{database, key}] = number;
    });
  }
  return found;
}

bool StepLimits::LosesItsKeys(const InnerCalls::Inner& read, size_t number) {
  if (!destroyers_) destroyers_ = FindDestroyers(number + 1);
  bool loses = destroyers_->last > number && PrefixOfPatterns(*read.row, read.argv).has_value();
  ForEachKeyUse(*read.row, read.argv, [&](std::string_view key, KeyFlags flags) {
    const auto last = destroyers_->by_key.find({read.database, key});
    const size_t of_key = last == destroyers_->by_key.end() ? 0 : last->second;
    loses |= (flags & kKeyAccess) != 0 && std::max(of_key, destroyers_->of_any) > number;
  });
  return loses;
}

bool StepLimits::ReserveReplyOf(const InnerCalls::Inner& read, size_t number) {
  Bounds& bounds = exec_.bounds();
  const uint64_t most = std::min(bounds.owed.left(), most_rehearsed_);
  std::string bytes;
  resp::Reply reply(&bytes);
  reply.Limit(most);
  reply.LimitValues(most, 0);
  exec_.RehearseInner(read, number, reply);
  if (!reply.too_large() && bytes.size() <= most) {
    const size_t size = std::exchange(bytes, {}).size();
    bounds.owed.Add(size);
    exec_.reply.Guarantee(size);
    return true;
  }
  // Otherwise each of many such reads would be rehearsed up to the limit.
  constexpr uint64_t kAlwaysRehearsedBytes = 4096;
  most_rehearsed_ = std::max(most / 2, kAlwaysRehearsedBytes);
  bounds.has_refused = true;
  exec_.stats().replies_too_large.Add();
  exec_.reply.Error(resp::kErrReplyTooLarge);
  return false;
}

}  // namespace kvorum::store
