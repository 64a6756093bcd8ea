// SPDX-License-Identifier: Apache-2.0
//
// Talks to the targets of MIGRATE. Each call has a thread of its own, because a name lookup or a
// silent server may take any time. Connections are kept for a while, or a loop over many keys would
// use up the local ports.
#pragma once

#include <functional>
#include <memory>

#include "server/net/event_loop.h"
#include "server/node/context/seams.h"

namespace kvorum::server {

// The loop's thread only. Its end does not wait for running calls, whose results are dropped.
class OutsideCalls {
 public:
  OutsideCalls(EventLoop& loop, const Config& config);
  OutsideCalls(const OutsideCalls&) = delete;
  OutsideCalls& operator=(const OutsideCalls&) = delete;

  // As Host::CallOutside.
  void Start(OutsideCall call, const std::function<void(OutsideCall::Replies)>& done);
  // Call it now and then.
  void CloseUnused();
  [[nodiscard]] size_t idle_connections() const;

 private:
  struct Shared;  // with the threads

  std::shared_ptr<LoopHandle> loop_;
  const Config& config_;
  std::shared_ptr<Shared> shared_;
};

}  // namespace kvorum::server
