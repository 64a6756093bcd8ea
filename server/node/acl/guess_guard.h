// SPDX-License-Identifier: Apache-2.0
//
// Slows down clients that guess passwords. After some wrong passwords from an address, each further
// attempt from there waits, up to a second. Right passwords wait, too, or a fast answer would
// reveal them. No address is locked out, because a misconfigured program must not stop others
// behind the same address.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "base/time.h"

namespace kvorum::server {

class GuessGuard {
 public:
  // How many addresses are remembered; how many wrong passwords cost nothing; the delay for each
  // further one, and the longest; and the time without wrong passwords after which all is
  // forgotten.
  static constexpr size_t kAddresses = 1024;
  static constexpr uint32_t kFree = 10;
  static constexpr Micros kEachUs = 20'000;
  static constexpr Micros kMostUs = 1'000'000;
  static constexpr Micros kForgetUs = 60'000'000;

  // `client` is address:port.
  void Wrong(std::string_view client, Micros now) {
    if (guessers_.size() >= kAddresses) ForgetOldest();
    Guesser& guesser = guessers_[HostOf(client)];
    if (now - guesser.last > kForgetUs) guesser.wrong = 0;
    ++guesser.wrong;
    guesser.last = now;
  }
  // How long the next attempt has to wait. The client's `untested` earlier attempts count as wrong.
  [[nodiscard]] Micros Delay(std::string_view client, Micros now, uint32_t untested) const {
    Micros wrong = untested;
    const auto it = guessers_.empty() ? guessers_.end() : guessers_.find(HostOf(client));
    if (it != guessers_.end() && now - it->second.last <= kForgetUs) wrong += it->second.wrong;
    return std::clamp<Micros>((wrong - kFree) * kEachUs, 0, kMostUs);
  }

 private:
  struct Guesser {
    uint32_t wrong = 0;
    Micros last = 0;
  };
  static std::string HostOf(std::string_view client) {
    return std::string(client.substr(0, client.rfind(':')));
  }
  void ForgetOldest() {
    guessers_.erase(std::min_element(
        guessers_.begin(), guessers_.end(),
        [](const auto& a, const auto& b) { return a.second.last < b.second.last; }));
  }

  absl::flat_hash_map<std::string, Guesser> guessers_;
};

}  // namespace kvorum::server
