// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_place.h"

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <utility>

#include "base/thread.h"
#include "server/net/clocks.h"
#include "server/net/event_loop.h"

namespace kvorum::server {

using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {
// A peer that is down is dialled more often than its name is looked up.
constexpr Micros kLookUpEveryUs = 1'000'000;
}  // namespace

PeerPlace::PeerPlace(std::shared_ptr<LoopHandle> way_back, std::string host, uint16_t port,
                     Resolve resolve)
    : way_back_(std::move(way_back)),
      host_(std::move(host)),
      port_(port),
      resolve_(std::move(resolve)) {
  error_code error;
  const auto address = boost::asio::ip::make_address(host_, error);
  if (error) return;
  known_ = {tcp::endpoint(address, port_)};
  looking_ = true;  // for good: an address needs no lookup
}

PeerPlace::Endpoints PeerPlace::LookUp(const std::string& host, uint16_t port, error_code& error) {
  boost::asio::io_context context;
  Endpoints endpoints;
  for (const auto& entry : tcp::resolver(context).resolve(host, std::to_string(port), error)) {
    endpoints.push_back(entry.endpoint());
  }
  return endpoints;
}

void PeerPlace::Find(Found found) {
  const bool soon = looked_at_ != 0 && BootMicros() - looked_at_ < kLookUpEveryUs;
  if (!looking_ && (known_.empty() || (doubtful_ && !soon))) Begin();
  if (known_.empty()) {
    waiting_.push_back(std::move(found));
  } else {
    found({}, known_);
  }
}

void PeerPlace::Begin() {
  looking_ = true;
  looked_at_ = BootMicros();
  const auto report = [self = weak_from_this(), way_back = way_back_](error_code error,
                                                                      Endpoints endpoints) {
    way_back->Post([self, error, endpoints = std::move(endpoints)]() mutable {
      if (const auto place = self.lock()) place->Learned(error, std::move(endpoints));
    });
  };
  const Status started = Thread::StartDetached(
      "kvorum-lookup", [report, host = host_, port = port_, resolve = resolve_] {
        error_code error;
        Endpoints endpoints = resolve(host, port, error);
        report(error, std::move(endpoints));
      });
  // Unlike host_not_found, this error does not say that the peer is gone.
  if (!started.ok()) report(boost::asio::error::try_again, {});
}

// If the name cannot be resolved now, the known addresses stay.
void PeerPlace::Learned(const error_code& error, Endpoints endpoints) {
  looking_ = false;
  if (!error && !endpoints.empty()) {
    const auto worked = known_.empty() ? endpoints.end() : std::ranges::find(endpoints, known_[0]);
    if (worked != endpoints.end()) std::iter_swap(endpoints.begin(), worked);
    known_ = std::move(endpoints);
    doubtful_ = false;
  }
  for (const Found& found : std::exchange(waiting_, {})) found(error, known_);
}

void PeerPlace::Worked(const tcp::endpoint& endpoint) {
  doubtful_ = false;
  const auto it = std::ranges::find(known_, endpoint);
  if (it != known_.end()) std::iter_swap(known_.begin(), it);
}

}  // namespace kvorum::server
