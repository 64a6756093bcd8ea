// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/subscriber_counts.h"

#include <xxhash.h>
#include <algorithm>
#include <utility>

#include "base/coding.h"

namespace kvorum::store {

void PutCount(std::string& list, Subject subject, std::string_view name, uint64_t count) {
  PutU8(list, static_cast<uint8_t>(subject));
  PutString(list, name);
  PutVarint(list, count);
}

bool ForEachCount(std::string_view list, CountVisitor visit) {
  for (Reader in(list); in.remaining() > 0;) {
    const uint8_t subject = in.U8();
    const std::string_view name = in.String();
    const uint64_t count = in.Varint();
    if (!in.ok() || subject >= kSubjects.size() || count > UINT32_MAX) return false;
    visit(kSubjects[subject], name, count);
  }
  return true;
}

uint64_t SubscriberCounts::Set(Subject subject, std::string_view name, uint64_t count) {
  constexpr size_t kAroundName = 16;
  auto& counts = counts_[static_cast<size_t>(subject)];
  const auto [it, is_new] = counts.try_emplace(std::string(name), 0);
  const uint64_t before = std::exchange(it->second, count);
  fingerprint_ += (count - before) *
                  XXH3_64bits_withSeed(name.data(), name.size(), static_cast<uint64_t>(subject));
  if (is_new) {
    bytes_ += name.size() + kAroundName;
    if (subject == Subject::kPattern) globs_.emplace(name, Glob(name));
  }
  if (count == 0) {
    bytes_ -= name.size() + kAroundName;
    if (subject == Subject::kPattern) globs_.erase(it->first);
    counts.erase(it);
    if (counts.capacity() > 8 * counts.size() + 1024) counts.rehash(0);
  }
  return before;
}

void SubscriberCounts::ForEach(CountVisitor visit) const {
  for (const Subject subject : kSubjects) {
    const auto& counts = counts_[static_cast<size_t>(subject)];
    std::vector<std::pair<std::string_view, uint64_t>> sorted(counts.begin(), counts.end());
    std::ranges::sort(sorted);
    for (const auto& [name, count] : sorted) visit(subject, name, count);
  }
}

uint64_t SubscriberCounts::Subscribers(Subject subject, std::string_view name) const {
  const auto& counts = counts_[static_cast<size_t>(subject)];
  const auto found = counts.find(absl::string_view(name.data(), name.size()));
  return found == counts.end() ? 0 : found->second;
}

std::vector<std::string_view> SubscriberCounts::Names(Subject subject) const {
  std::vector<std::string_view> names;
  for (const auto& [name, count] : counts_[static_cast<size_t>(subject)]) names.emplace_back(name);
  return names;
}

uint64_t SubscriberCounts::Receivers(std::string_view channel, bool shard) const {
  if (shard) return Subscribers(Subject::kShardChannel, channel);
  uint64_t receivers = Subscribers(Subject::kChannel, channel);
  for (const auto& [pattern, glob] : globs_) {
    if (glob.Matches(channel)) receivers += Subscribers(Subject::kPattern, pattern);
  }
  return receivers;
}

uint64_t SubscriberCounts::PriceOfPatterns(std::string_view channel) const {
  uint64_t sum = 0;
  for (const auto& [pattern, glob] : globs_) sum += PriceOfMatch(glob, channel);
  return sum;
}

void SubscriberCounts::Save(std::string& out) const {
  ForEach([&out](Subject subject, std::string_view name, uint64_t count) {
    PutCount(out, subject, name, count);
  });
}

bool SubscriberCounts::Load(std::string_view list) {
  return ForEachCount(list, [this](Subject subject, std::string_view name, uint64_t count) {
    Set(subject, name, count);
  });
}

}  // namespace kvorum::store
