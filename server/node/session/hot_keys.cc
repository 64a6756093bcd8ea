// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/hot_keys.h"

#include <sys/resource.h>

#include <algorithm>
#include <tuple>

namespace kvorum::server {

void HeaviestKeys::Add(std::string_view key, uint64_t weight) {
  key = key.substr(0, kKeyBytes);
  auto found = weights_.find(absl::string_view(key.data(), key.size()));
  if (found == weights_.end()) found = weights_.emplace(key, Weight{.most = most_dropped_}).first;
  found->second.seen += weight;
  found->second.most += weight;
  if (weights_.size() < 2 * kKept) return;
  std::vector<decltype(found)> all;
  all.reserve(weights_.size());
  for (auto one = weights_.begin(); one != weights_.end(); ++one) all.push_back(one);
  const auto first_dropped = all.begin() + kKept;
  std::ranges::nth_element(all, first_dropped, std::greater(),
                           [](auto one) { return one->second.most; });
  most_dropped_ = (*first_dropped)->second.most;
  std::for_each(first_dropped, all.end(), [this](auto one) { weights_.erase(one); });
}

std::vector<std::pair<std::string_view, uint64_t>> HeaviestKeys::Top(size_t count) const {
  std::vector<std::pair<std::string_view, uint64_t>> top;
  top.reserve(weights_.size());
  for (const auto& [key, weight] : weights_) top.emplace_back(key, weight.seen);
  std::ranges::sort(top, [](const auto& a, const auto& b) {
    return std::tie(b.second, a.first) < std::tie(a.second, b.first);
  });
  top.resize(std::min(count, top.size()));
  return top;
}

HotKeys::Reading HotKeys::Reading::At(Now time) {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto ms = [](const timeval& spent) { return spent.tv_sec * 1000 + spent.tv_usec / 1000; };
  return {ms(usage.ru_utime), ms(usage.ru_stime), time};
}

void HotKeys::Note(std::span<const std::string_view> keys, CommandLoad load) {
  const auto add_to = [load](CommandLoad& sum) {
    sum = {sum.us + load.us, sum.bytes + load.bytes};
  };
  const auto is_selected = [this](std::string_view key) {
    return settings.slots[store::SlotOf(key)];
  };
  add_to(all);
  const bool any_slot = settings.slots.none();
  if (keys.empty() || (!any_slot && std::ranges::none_of(keys, is_selected))) return;
  add_to(in_slots);
  if (rng.Below(settings.sample_ratio) != 0) return;
  add_to(sampled);
  for (const std::string_view key : keys) {
    if (!any_slot && !is_selected(key)) continue;
    // Most commands take less than a microsecond for each key, so the shares are rounded at random.
    const uint64_t us = (load.us + rng.Below(keys.size())) / keys.size();
    if (settings.by_cpu) by_cpu.Add(key, us);
    if (settings.by_net) by_net.Add(key, load.bytes / keys.size());
  }
}

}  // namespace kvorum::server
