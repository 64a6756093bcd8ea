// SPDX-License-Identifier: Apache-2.0
#include "server/node/migration/key_transfers.h"

#include <algorithm>
#include <utility>

#include "resp/reply_reader.h"
#include "server/config/limits.h"
#include "server/node/migration/key_holds.h"
#include "store/entry/hold_keys.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {
namespace {

constexpr size_t kMostRunningTransfers = 16;
constexpr int kMostTransferAttempts = 8;
// A relayed write waits for a hung host longer than a lease lasts. A new session picks another
// host.
constexpr Micros kHoldPatienceUs = KeyHolds::kRenewalUs / 2;
constexpr std::string_view kErrKeepsChanging =
    "IOERR a key kept changing during MIGRATE. It stays here, and the target has an older value";

}  // namespace

void KeyTransfers::Begin(store::LocalCall& call, KeyTransfer transfer) {
  Session& client = call.session;
  const size_t keys = transfer.keys.size();
  jobs_.push_back({.client = &client,
                   .request = {{}, client.database, client.protocol, call.mute, call.sequence},
                   .transfer = std::move(transfer),
                   .is_at_target = std::vector<bool>(keys)});
  sessions_.SetStall(client, Stall::kWait);
  client.queue.Hold();
  call.next = next::Later{};
}

void KeyTransfers::Tend() {
  size_t running = 0;
  for (auto job = jobs_.begin(); job != jobs_.end() && running < kMostRunningTransfers;) {
    Advance(*job);
    const bool is_done = job->step == Step::kDone;
    running += is_done ? 0 : 1;
    job = is_done ? jobs_.erase(job) : std::next(job);
  }
}

void KeyTransfers::Advance(Job& job) {
  if (job.holder != nullptr) TendHold(job);
  switch (job.step) {
    case Step::kQueued:
      return Start(job);
    case Step::kReading:
      if (!CollectReplies(job)) return;
      // The level of the keys' shard may not have been known at the start.
      return job.attempts == 1 && LacksHold(job) ? Start(job) : SendToTarget(job);
    case Step::kSending:
      if (const std::optional<OutsideCall::Replies>& answer = *job.answer)
        answer->ok() ? Delete(job, answer->value()) : Fail(job, answer->status().message());
      return;
    case Step::kDeleting:
      if (CollectReplies(job)) FinishOrRepeat(job);
      return;
    case Step::kHolding:
    case Step::kReleasing:
    case Step::kDone:
      return;
  }
}

bool KeyTransfers::LacksHold(const Job& job) const {
  return !job.transfer.copies && job.holder == nullptr;
}

void KeyTransfers::Start(Job& job) {
  job.session = inner_.Open({}, std::nullopt);
  job.attempts = 0;
  job.bytes = 0;
  if (!LacksHold(job)) return Read(job);
  job.step = Step::kHolding;
  job.holder = inner_.Open({}, std::nullopt);
  job.owner = std::to_string(start_) + "-" + std::to_string(job.holder->id);
  SendHold(job, store::kHoldOn);
}

void KeyTransfers::SendHold(Job& job, std::string_view on_or_off) {
  std::vector<std::string> argv{std::string(store::kHoldKeysName), job.owner,
                                std::string(on_or_off)};
  // A release needs a key only to find its shard.
  const std::vector<std::string>& keys = job.transfer.keys;
  argv.insert(argv.end(), keys.begin(),
              on_or_off == store::kHoldOn ? keys.end() : keys.begin() + 1);
  inner_.Send(*job.holder, {.argv = std::move(argv),
                            .database = job.request.database,
                            .form = store::Opcode::kHoldKeys});
  job.hold_sent_at = around_.now().boot_us;
}

// The stuck session stays open, because its command may only be slow. A late renewal holds the keys
// for one more lease at most.
void KeyTransfers::RepeatHoldIfStuck(Job& job) {
  const Micros now = around_.now().boot_us;
  if (job.step == Step::kHolding || now < job.hold_sent_at + kHoldPatienceUs) return;
  if (job.step == Step::kReleasing && now >= job.released_at + KeyHolds::kLeaseUs) return;
  job.stuck_holders.push_back(std::exchange(job.holder, inner_.Open({}, std::nullopt)));
  SendHold(job, job.step == Step::kReleasing ? store::kHoldOff : store::kHoldOn);
}

void KeyTransfers::TendHold(Job& job) {
  const auto waits = [](const Session& one) {
    return !one.killed() && (one.Owed() || one.HasWork());
  };
  std::erase_if(job.stuck_holders, [&](const InnerClients::Handle& one) { return !waits(*one); });
  Session& holder = *job.holder;
  if (waits(holder)) return RepeatHoldIfStuck(job);
  const std::string reply = std::exchange(holder.output, {});
  if (job.step == Step::kReleasing) {
    job.step = Step::kDone;
  } else if (job.step != Step::kHolding) {
    if (around_.now().boot_us >= job.hold_sent_at + KeyHolds::kRenewalUs && !holder.killed())
      SendHold(job, store::kHoldOn);
  } else if (reply.starts_with("-INDOUBT")) {
    SendHold(job, store::kHoldOn);
  } else if (reply.starts_with("-CLUSTERDOWN")) {
    Finish(job, reply);
  } else {
    Read(job);  // after another error too: a later step gets it again if it matters
  }
}

void KeyTransfers::Send(Job& job, std::vector<std::string> argv) {
  inner_.Send(*job.session, {.argv = std::move(argv), .database = job.request.database});
  ++job.expected_replies;
}

bool KeyTransfers::CollectReplies(Job& job) {
  Session& session = *job.session;
  const std::string output = std::exchange(session.output, {});
  sessions_.memory().Count(session);
  if (!output.empty()) sessions_.MarkDirty(session);
  job.bytes += output.size();
  size_t all_bytes = 0;
  for (const Job& one : jobs_) all_bytes += one.bytes;
  const bool is_too_large = all_bytes > kAlwaysFitsBytes && room_.IsTooLarge(all_bytes, 0);
  if (session.killed() || (job.step == Step::kReading && !output.empty() && is_too_large)) {
    Fail(job, job.step == Step::kReading ? store::kErrMaxmemoryHard : kInDoubt);
    return false;
  }
  for (std::string_view rest = output; !rest.empty();) {
    const std::string& reply = job.replies.emplace_back(rest.substr(0, resp::ReplyLength(rest)));
    rest.remove_prefix(reply.size());
    if (!reply.starts_with('-')) continue;
    Finish(job, reply);
    return false;
  }
  return job.replies.size() == job.expected_replies;
}

void KeyTransfers::Read(Job& job) {
  job.step = Step::kReading;
  ++job.attempts;
  job.replies.clear();
  job.expected_replies = 0;
  job.first_error.clear();
  std::vector<std::string> watch = job.transfer.keys;
  watch.insert(watch.begin(), "watch");
  Send(job, std::move(watch));
  for (const std::string& key : job.transfer.keys) {
    Send(job, {"dump", key});
    Send(job, {"pttl", key});
  }
}

void KeyTransfers::SendToTarget(Job& job) {
  constexpr int64_t kNoTtl = -1;
  OutsideCall call = job.transfer.target;
  job.sent.clear();
  for (size_t i = 0; i < job.transfer.keys.size(); ++i) {
    const std::string& key = job.transfer.keys[i];
    const std::string dump = std::move(job.replies[1 + 2 * i]);
    const std::string_view payload = resp::ReplyView(dump).Text();
    const int64_t ttl = resp::ReplyView(job.replies[2 + 2 * i]).Number();
    // A key that has gone since the last attempt stays at the target: another MIGRATE may have
    // moved it there.
    if (payload.empty() || ttl < kNoTtl) continue;
    std::vector<std::string>& restore = call.commands.emplace_back();
    restore = {"RESTORE", key, std::to_string(ttl == kNoTtl ? 0 : std::max<int64_t>(ttl, 1))};
    restore.emplace_back(payload);
    if (job.transfer.replaces || job.is_at_target[i]) restore.emplace_back("REPLACE");
    job.sent.push_back(i);
  }
  if (job.sent.empty() && job.attempts == 1) return Finish(job, "+NOKEY\r\n");
  if (job.sent.empty()) return Finish(job, "+OK\r\n");
  job.step = Step::kSending;
  job.answer = std::make_shared<std::optional<OutsideCall::Replies>>();
  around_.host().CallOutside(std::move(call), [answer = job.answer](OutsideCall::Replies replies) {
    *answer = std::move(replies);
  });
}

void KeyTransfers::Delete(Job& job, const std::vector<std::string>& acknowledgements) {
  std::vector<std::string> del{"del"};
  for (size_t i = 0; i < job.sent.size(); ++i) {
    const size_t key = job.sent[i];
    const std::string& reply = acknowledgements[i];
    if (reply == "+OK\r\n") {
      job.is_at_target[key] = true;
      del.push_back(job.transfer.keys[key]);
    } else if (job.first_error.empty()) {
      job.first_error = OutsideCall::ErrorFor(reply);
    }
  }
  job.bytes = 0;
  job.replies.clear();
  job.expected_replies = 0;
  if (del.size() == 1 || job.transfer.copies) return FinishOrRepeat(job);
  job.step = Step::kDeleting;
  Send(job, {"multi"});
  Send(job, std::move(del));
  Send(job, {"exec"});
}

void KeyTransfers::FinishOrRepeat(Job& job) {
  constexpr std::string_view kOneReply = "*1\r\n";
  const std::string of_exec = job.replies.empty() ? "" : job.replies.back();
  if (of_exec.starts_with(kOneReply) && of_exec[kOneReply.size()] == '-')
    return Finish(job, of_exec.substr(kOneReply.size()));
  if (of_exec == "*-1\r\n")
    return job.attempts < kMostTransferAttempts ? Read(job) : Fail(job, kErrKeepsChanging);
  job.first_error.empty() ? Finish(job, "+OK\r\n") : Fail(job, job.first_error);
}

void KeyTransfers::Fail(Job& job, std::string_view error) {
  std::string bytes;
  resp::Reply(&bytes, job.request.protocol).Error(error);
  Finish(job, std::move(bytes));
}

void KeyTransfers::Finish(Job& job, std::string reply) {
  Session& client = *job.client;
  job.step = job.holder == nullptr ? Step::kDone : Step::kReleasing;
  job.bytes = 0;
  job.released_at = around_.now().boot_us;
  if (job.holder != nullptr) SendHold(job, store::kHoldOff);
  if (job.session != nullptr)
    client.last_write = std::max(client.last_write, job.session->last_write);
  if (!client.closed()) replies_.Answer(client, job.request, std::move(reply));
  sessions_.SetStall(client, Stall::kNone);
  replies_.Release(client);
}

}  // namespace kvorum::server
