// SPDX-License-Identifier: Apache-2.0
//
// Gives the outcomes of carried commands (server/node/forward/carrier.h) to their sessions.
#pragma once

#include "server/node/execute/replies.h"
#include "server/node/forward/carrier.h"
#include "server/node/push/notifications.h"

namespace kvorum::server {

// The node's thread.
class CarriedReplies final : public Carrier::Clients {
 public:
  CarriedReplies(Surroundings& around, Statistics& stats, Sessions& sessions,
                 Notifications& notifications, Replies& replies)
      : around_(around),
        stats_(stats),
        sessions_(sessions),
        notifications_(notifications),
        replies_(replies) {}

  void CarriedReply(Session& session, std::string_view bytes, bool mute,
                    Position position) override;
  void CarriedBack(Session& session, OwnedRequest request) override;
  void CarriedUnknown(Session& session, resp::Protocol protocol, bool mute) override;
  void CarriedRefused(Session& session, resp::Protocol protocol, bool mute) override;
  void ReadElsewhere(Session& session) override { notifications_.tracking().Distrust(session); }
  void BeforeCarried(const Session& session, uint64_t sequence) override {
    notifications_.BeforeCommand(session, sequence);
  }
  void AfterCarried(const Session& session) override {
    around_.machine().reads().ForgetMisses();  // the leader has reported them
    notifications_.AfterCommand(session);
  }
  void FoundInLog() override { stats_.count().forwards_from_log.Add(); }

 private:
  Surroundings& around_;
  Statistics& stats_;
  Sessions& sessions_;
  Notifications& notifications_;
  Replies& replies_;
};

}  // namespace kvorum::server
