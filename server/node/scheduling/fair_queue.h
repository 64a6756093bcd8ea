// SPDX-License-Identifier: Apache-2.0
//
// The sessions that wait for one resource. Virtual time advances by the service that each of them
// would get if all shared the resource exactly, and the one that is furthest behind goes next.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <utility>

#include "server/node/scheduling/facts.h"

namespace kvorum::server {

class FairQueue {
 public:
  FairQueue(Resource resource, const SchedulerFacts& facts) : resource_(resource), facts_(facts) {}

  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] size_t size() const { return size_; }
  // `cost` is that of its next request. `continues`: the session has just had a quantum.
  void Join(Account& account, Nanos cost, bool continues);
  void Leave(Account& account);
  [[nodiscard]] bool NextIsShort() const { return !empty() && &NextBand() == &bands_[kShort]; }
  // The queue must not be empty.
  Account& TakeNext();
  // A negative cost corrects an estimate. Time that nobody else wants is free.
  void Charge(Account& account, Nanos cost) {
    if (!empty()) ChargeContended(account, cost);
  }
  // The session's client has closed the connection, probably after a timeout.
  void NoteGivenUp(Account& account);
  // A client has timed out, and the rest of its pipeline is dropped.
  void NoteDroppedPipeline();
  // Each account is where its place says.
  [[nodiscard]] bool IsConsistent() const;

 private:
  enum BandName : uint8_t { kShort, kBulk, kLate };
  struct Band {
    Nanos stride;  // the inverse of its share
    Nanos served = 0;
    std::map<std::pair<Nanos, uint64_t>, Account*> accounts{};  // by rank and ticket
  };

  [[nodiscard]] FairPlace& PlaceOf(Account& account) const {
    return account.places[static_cast<size_t>(resource_)];
  }
  [[nodiscard]] const Band& NextBand() const;
  void ChargeContended(Account& account, Nanos cost);
  [[nodiscard]] Account& ShortestPipeline() const;
  void SetLateAside(Band& band, Micros now);

  Resource resource_;
  const SchedulerFacts& facts_;
  std::array<Band, 3> bands_{{{.stride = 1}, {.stride = 1}, {.stride = kLateStride}}};
  size_t size_ = 0;
  Nanos virtual_time_ = 0;
  uint64_t last_ticket_ = 0;
  Micros patience_ = 0;       // the longest recent wait of a client that gave up
  size_t late_budget_ = 0;    // so many more sessions may be set aside
  Nanos shortest_first_ = 0;  // for so much more service
  uint32_t picks_ = 0;
};

}  // namespace kvorum::server
