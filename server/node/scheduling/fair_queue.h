// SPDX-License-Identifier: Apache-2.0
//
// The sessions that wait for one resource. Virtual time advances by the service that each of them
// would get if all shared the resource exactly, and the one that is furthest behind goes next.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <utility>

#include "server/node/session/session.h"

namespace kvorum::server {

// A session that is taken from the queue gets this much time, or one command.
inline constexpr Nanos kQuantumNs = 250'000;

class FairQueue {
 public:
  explicit FairQueue(Resource resource) : resource_(resource) {}

  [[nodiscard]] bool empty() const { return size_ == 0; }
  // `cost` is that of its next request. `continues`: the session has just had a quantum.
  void Join(Session& session, Nanos cost, bool continues, Micros now);
  void Leave(Session& session);
  [[nodiscard]] bool NextIsShort() const { return !empty() && &NextBand() == &bands_[kShort]; }
  // The queue must not be empty.
  Session& TakeNext(Micros now);
  // A negative cost corrects an estimate. Time that nobody else wants is free.
  void Charge(Session& session, Nanos cost) {
    if (!empty()) ChargeContended(session, cost);
  }
  // The session's client has closed the connection, probably after a timeout.
  void NoteGivenUp(Session& session, Micros now);
  // A client has timed out, and the rest of its pipeline is dropped.
  void NoteDroppedPipeline();

 private:
  enum BandName : uint8_t { kShort, kBulk, kLate };
  struct Band {
    Nanos stride;  // the inverse of its share
    Nanos served = 0;
    std::map<std::pair<Nanos, uint64_t>, Session*> sessions{};  // by rank and ticket
  };

  [[nodiscard]] FairPlace& PlaceOf(Session& session) const {
    return session.account.places[static_cast<size_t>(resource_)];
  }
  [[nodiscard]] const Band& NextBand() const;
  void ChargeContended(Session& session, Nanos cost);
  [[nodiscard]] Session& ShortestPipeline() const;
  void SetLateAside(Band& band, Micros now);

  Resource resource_;
  std::array<Band, 3> bands_{{{.stride = 1}, {.stride = 1}, {.stride = 16}}};
  size_t size_ = 0;
  Nanos virtual_time_ = 0;
  uint64_t last_ticket_ = 0;
  Micros patience_ = 0;       // the longest recent wait of a client that gave up
  size_t late_budget_ = 0;    // so many more sessions may be set aside
  Nanos shortest_first_ = 0;  // for so much more service
  uint32_t picks_ = 0;
};

}  // namespace kvorum::server
