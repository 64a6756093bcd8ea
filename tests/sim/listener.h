// SPDX-License-Identifier: Apache-2.0
//
// A client that subscribes, and keeps copies of values with CLIENT TRACKING, on one RESP3
// connection to any node. It also writes and publishes, so that the others have something to hear.
// What must hold on each connection:
//
//   copies         a reply never differs from a copy, unless the node has invalidated the copy
//   messages       those of one publisher come in order, and none twice. Whoever gets one has no
//                  copy of a value that is older than the message
//   notifications  a write and its expiry are told once each. The write is told before messages
//                  that were published after it
//
// A node that has loaded a snapshot invalidates all copies. It has missed the events before that.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "base/time.h"
#include "tests/model/text.h"

namespace kvorum::sim {

class World;

class Listener {
 public:
  // `wild`: other clients empty whole databases, so keys may vanish without an event.
  Listener(World& world, int number, uint64_t seed, bool wild);

  void Start() { Connect(); }
  // Writes and reads no more.
  void Stop() { stopped_ = true; }
  [[nodiscard]] bool idle() const { return sent_.empty(); }
  // All replicas are equal. Reads every copied value once more, and publishes a last message until
  // all listeners have heard it.
  void TakeLeave();
  // What this listener still has to hear after TakeLeave. Empty: nothing.
  [[nodiscard]] std::string Missing() const;

 private:
  using Done = std::function<void(const model::Reply&)>;
  // How often the events of a key were told.
  struct Told {
    int written = 0;
    int gone = 0;
    bool missed = false;  // the key is gone, and that may not be told yet
  };

  void Connect();
  void Disconnect();
  void Begin();
  void Later(Micros delay, void (Listener::*next)());
  void Next();
  void Act();
  void Read(const std::string& key);
  // The reply to GET must equal the copy.
  void Check(const std::string& key, const model::Reply& reply);
  void Write();
  void WriteInTransaction();
  void SayGoodbye();
  void Send(const std::vector<std::string>& argv, Done done);
  bool Succeeded(const model::Reply& reply);

  void OnBytes(const std::string& bytes);
  void OnPush(const model::Reply& push);
  void OnInvalidate(const model::Reply& keys);
  void OnMessage(const std::string& text);
  void OnEvent(const std::string& event, const std::string& key);
  void Trace(const std::string& line) const;
  void Fail(const std::string& what);

  World& world_;
  int number_;
  Rng rng_;
  bool wild_;
  bool stopped_ = false;
  bool leaving_ = false;

  // ---- of the connection
  NodeId node_;
  uint64_t connection_ = 0;
  uint64_t generation_ = 0;
  std::string input_;
  std::deque<Done> sent_;  // waiting for replies
  uint64_t replies_ = 0;
  // Events of writes that began later must be heard. kNever: not subscribed yet.
  Micros since_ = kNever;
  std::map<std::string, std::string> copies_;
  std::map<std::string, Told> told_;        // by key
  std::map<std::string, uint64_t> newest_;  // message, by its publisher
  std::set<std::string> goodbyes_;          // by publisher

  // ---- as a publisher. A new name begins when it is not known whether a write has taken effect.
  std::string name_;
  uint64_t names_ = 0;
  uint64_t count_ = 0;

  static constexpr Micros kNever = INT64_MAX;
};

}  // namespace kvorum::sim
