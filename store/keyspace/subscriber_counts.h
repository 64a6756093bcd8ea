// SPDX-License-Identifier: Apache-2.0
//
// How many subscribers each channel and pattern has (docs/decisions/0035-one-server.md).
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "store/keyspace/glob.h"
#include "store/keyspace/prices.h"
#include "store/keyspace/subscriber_view.h"

namespace kvorum::store {

// A list of counts is the same in entries, snapshots and peer messages (docs/formats/entry.md).
using CountVisitor = absl::FunctionRef<void(Subject, std::string_view name, uint64_t count)>;
void PutCount(std::string& list, Subject subject, std::string_view name, uint64_t count);
// False: the rest of the list is malformed.
bool ForEachCount(std::string_view list, CountVisitor visit);

[[nodiscard]] inline uint64_t PriceOfMatch(const Glob& pattern, std::string_view channel) {
  return price::Lookups(2) + price::Walks(channel.size()) / 8 + pattern.Price(4 * channel.size());
}

class SubscriberCounts final : public SubscriberView {
 public:
  // Returns the count before. 0 removes the name.
  uint64_t Set(Subject subject, std::string_view name, uint64_t count);
  // In the order of the names.
  void ForEach(CountVisitor visit) const;

  [[nodiscard]] uint64_t Subscribers(Subject subject, std::string_view name) const override;
  [[nodiscard]] std::vector<std::string_view> Names(Subject subject) const override;
  [[nodiscard]] uint64_t Receivers(std::string_view channel, bool shard) const override;
  // Of matching all patterns, in nominal nanoseconds.
  [[nodiscard]] uint64_t PriceOfPatterns(std::string_view channel) const;

  // At least the size of the saved list.
  [[nodiscard]] size_t bytes() const { return bytes_; }
  [[nodiscard]] bool exists() const { return bytes_ != 0; }
  [[nodiscard]] uint64_t Fingerprint() const { return fingerprint_; }
  void Save(std::string& out) const;
  [[nodiscard]] bool Load(std::string_view list);

 private:
  std::array<absl::flat_hash_map<std::string, uint64_t>, kSubjects.size()> counts_;
  std::map<std::string, Glob, std::less<>> globs_;
  size_t bytes_ = 0;
  uint64_t fingerprint_ = 0;  // a sum
};

}  // namespace kvorum::store
