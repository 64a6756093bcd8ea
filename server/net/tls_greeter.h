// SPDX-License-Identifier: Apache-2.0
//
// The thread that shakes hands with TLS clients. A handshake costs as much as a hundred requests,
// and after a change of leader all clients come at once. So the reactor hands each new socket over,
// and gets it back when requests can be read. The header of the PROXY protocol comes before TLS,
// so this thread reads that too, also for clients without TLS.
//
// The newest client is served first. In a long queue the oldest have given up already, and serving
// them would make the others give up, too.
//
// The thread has the usual priority. With a lower one, clients of a busy machine would not get in.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "base/stats.h"
#include "base/status.h"
#include "base/thread.h"
#include "base/time.h"
#include "server/net/arrival.h"
#include "server/tls/certificates.h"

namespace kvorum::server {

// Any thread.
class TlsGreeter {
 public:
  explicit TlsGreeter(Certificates& certificates) : certificates_(certificates) {}
  ~TlsGreeter();
  TlsGreeter(const TlsGreeter&) = delete;
  TlsGreeter& operator=(const TlsGreeter&) = delete;

  Status Start();
  // Takes the socket. `lacks_room`: it displaces a stalled client, or is closed.
  void Greet(int socket, PortKind kind, Preamble preamble, bool lacks_room);
  // Closes the oldest sockets beyond this number soon, because other clients have their places.
  void ShrinkTo(size_t room);
  // A descriptor that is readable while TakeGreeted has clients.
  [[nodiscard]] int bell() const { return bell_; }
  std::vector<Arrival> TakeGreeted();
  // Lines for the log about refused clients: one a minute for each reason.
  std::vector<std::string> TakeComplaints();

  // Sockets between Greet and TakeGreeted.
  [[nodiscard]] size_t held() const { return held_; }
  [[nodiscard]] Certificates& certificates() const { return certificates_; }
  [[nodiscard]] const Counter& handshakes() const { return handshakes_; }
  [[nodiscard]] const Counter& failures() const { return failures_; }

 private:
  struct Guest {
    Arrival arrival;
    Preamble awaited;
    std::string address;
    Micros since = 0;
    size_t ahead = 0;  // the guests at its arrival
    bool lacks_room = false;
  };

  void Loop();
  void Admit();
  void DisplaceOldest();
  void Step(uint64_t number);
  // False: the guest waits, or was dropped.
  bool ReadProxyHeader(uint64_t number);
  bool ShakeHands(uint64_t number);
  void Drop(uint64_t number, const std::string& why);

  Certificates& certificates_;
  int set_ = -1;   // epoll
  int wake_ = -1;  // eventfd, for this thread
  int bell_ = -1;  // eventfd, for the taker
  std::atomic<bool> stop_ = false;
  std::atomic<size_t> held_ = 0;
  std::atomic<size_t> shrink_to_ = SIZE_MAX;

  std::mutex mutex_;  // guards these three
  std::vector<Guest> new_;
  std::vector<Arrival> greeted_;
  std::vector<std::string> complaints_;

  // The thread's own. Guests are numbered from 1 as they come.
  std::map<uint64_t, Guest> guests_;
  std::set<uint64_t> ready_;
  uint64_t last_number_ = 0;
  std::map<std::string, Micros> complained_at_;  // by reason
  Counter handshakes_;
  Counter failures_;
  Thread thread_;
};

}  // namespace kvorum::server
