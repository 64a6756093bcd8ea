// SPDX-License-Identifier: Apache-2.0
//
// MIGRATE: moves keys to a server outside of the cluster. The client's own node does that through
// inner clients, so the keys may be in any shard, and only writes of these keys wait for the
// target.
//
//   hold  ->  WATCH, DUMP, PTTL here  ->  RESTORE there  ->  MULTI, DEL, EXEC here  ->  release
//
// A key can change in spite of the hold (server/node/migration/key_holds.h): a script may not have
// declared it, or the hold may have lapsed. Then EXEC deletes nothing, and the steps from WATCH on
// begin again. So a key is deleted only if the target has acknowledged its last value.
#pragma once

#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/node/capacity/room.h"
#include "server/node/execute/replies.h"
#include "server/node/session/inner_clients.h"
#include "server/node/session/local_call.h"
#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {

struct KeyTransfer {
  OutsideCall target{};  // without commands
  std::vector<std::string> keys{};
  bool copies = false;
  bool replaces = false;
};

// The node's thread.
class KeyTransfers {
 public:
  KeyTransfers(Surroundings& around, Sessions& sessions, Replies& replies, InnerClients& inner,
               const Room& room, uint64_t start)
      : around_(around),
        sessions_(sessions),
        replies_(replies),
        inner_(inner),
        room_(room),
        start_(start) {}

  // The client waits for its reply. The transfer goes on if the client leaves.
  void Begin(store::LocalCall& call, KeyTransfer transfer);
  // Call it once a turn.
  void Tend();
  [[nodiscard]] bool empty() const { return jobs_.empty(); }

 private:
  enum class Step : uint8_t { kQueued, kHolding, kReading, kSending, kDeleting, kReleasing, kDone };
  struct Job {
    Session* client = nullptr;
    Request request{};  // without arguments
    KeyTransfer transfer{};
    Step step = Step::kQueued;
    int attempts = 0;
    InnerClients::Handle session{};
    std::vector<std::string> replies{};  // of `session`, in this step
    size_t expected_replies = 0;
    size_t bytes = 0;                  // of the values that it holds
    std::vector<bool> is_at_target{};  // for each key: this job has created it there
    std::vector<size_t> sent{};        // for each command to the target: its key
    std::shared_ptr<std::optional<OutsideCall::Replies>> answer{};
    std::string first_error{};  // of the target, for one key
    // The hold has its own session, so that no step delays a renewal. Null: it has no hold.
    InnerClients::Handle holder{};
    std::vector<InnerClients::Handle> stuck_holders{};
    std::string owner{};
    Micros hold_sent_at = 0;
    Micros released_at = 0;
  };

  void Advance(Job& job);
  [[nodiscard]] bool LacksHold(const Job& job) const;
  void Start(Job& job);
  void SendHold(Job& job, std::string_view on_or_off);
  void RepeatHoldIfStuck(Job& job);
  void TendHold(Job& job);
  void Send(Job& job, std::vector<std::string> argv);
  // False: more replies are to come, or the job has failed.
  bool CollectReplies(Job& job);
  void Read(Job& job);
  void SendToTarget(Job& job);
  void Delete(Job& job, const std::vector<std::string>& acknowledgements);
  void FinishOrRepeat(Job& job);
  void Finish(Job& job, std::string reply);
  void Fail(Job& job, std::string_view error);

  Surroundings& around_;
  Sessions& sessions_;
  Replies& replies_;
  InnerClients& inner_;
  const Room& room_;
  const uint64_t start_;  // identifies this start of the node
  std::list<Job> jobs_;   // the oldest first
};

}  // namespace kvorum::server
