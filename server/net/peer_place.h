// SPDX-License-Identifier: Apache-2.0
//
// The addresses behind a peer's name. They are kept, the one that worked first, and used again at
// once. Only after a failure is the name looked up again, in the background. So a slow or missing
// name server does not separate nodes that have met before.
//
// Each lookup has a thread of its own while it takes. A name that cannot be resolved must not delay
// the others.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/time.h"

namespace kvorum::server {

class LoopHandle;

// Loop's thread only.
class PeerPlace : public std::enable_shared_from_this<PeerPlace> {
 public:
  using Endpoints = std::vector<boost::asio::ip::tcp::endpoint>;
  using Found = std::function<void(const boost::system::error_code&, const Endpoints&)>;
  using Resolve =
      std::function<Endpoints(const std::string&, uint16_t, boost::system::error_code&)>;

  PeerPlace(std::shared_ptr<LoopHandle> way_back, std::string host, uint16_t port,
            Resolve resolve = LookUp);

  // Finds the addresses to try: at once if some are known, else after a lookup.
  void Find(Found found);
  void Worked(const boost::asio::ip::tcp::endpoint& endpoint);
  // No peer was reached there, or a wrong one.
  void Failed() { doubtful_ = true; }
  [[nodiscard]] const std::string& host() const { return host_; }
  [[nodiscard]] uint16_t port() const { return port_; }

  // Blocks the calling thread.
  static Endpoints LookUp(const std::string& host, uint16_t port, boost::system::error_code& error);

 private:
  void Begin();
  void Learned(const boost::system::error_code& error, Endpoints endpoints);

  std::shared_ptr<LoopHandle> way_back_;
  std::string host_;
  uint16_t port_;
  Resolve resolve_;
  Endpoints known_;  // the one that worked last comes first
  bool doubtful_ = false;
  bool looking_ = false;
  Micros looked_at_ = 0;
  std::vector<Found> waiting_;
};

}  // namespace kvorum::server
