// SPDX-License-Identifier: Apache-2.0
//
// WAIT and WAITAOF. An acknowledged write is on the disks of a majority already. These commands
// wait for more copies.
#include <algorithm>
#include <limits>
#include <memory>

#include "resp/reply_reader.h"
#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/config/limits.h"
#include "server/node/cluster/leader_watch.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/execute/wait_list.h"
#include "server/node/session/inner_clients.h"

namespace kvorum::server {
namespace {

// The deadline for the timeout in argv[at]; 0: never. Nothing: the error was written.
std::optional<Micros> DeadlineArgument(LocalCall& call, size_t at) {
  const auto timeout_ms =
      IntegerArgument(call, at, "ERR timeout is not an integer or out of range");
  if (!timeout_ms) return std::nullopt;
  if (*timeout_ms < 0) {
    call.reply.Error("ERR timeout is negative");
    return std::nullopt;
  }
  const Micros now = call.node.now().boot_us;
  if (*timeout_ms > (std::numeric_limits<Micros>::max() - now - kBlockingGraceUs) / 1000) {
    call.reply.Error("ERR timeout is out of range");
    return std::nullopt;
  }
  return *timeout_ms == 0 ? 0 : now + *timeout_ms * 1000;
}

// How many followers have this entry on their disks.
size_t FollowersAt(const raft::Core& core, Index index) {
  // A majority has everything that was acknowledged. Only the leader knows more.
  if (!core.IsLeader()) return core.configuration().voters.size() / 2;
  const raft::Configuration::Ids voters = core.configuration().AllVoters();
  return static_cast<size_t>(std::count_if(voters.begin(), voters.end(), [&](NodeId voter) {
    const raft::Progress* const progress = core.ProgressOf(voter);
    return progress != nullptr && progress->match() >= index;
  }));
}

void ReplyWith(size_t followers, bool array, resp::Reply& reply) {
  if (array) {
    reply.Array(2);
    reply.Integer(1);
  }
  reply.Integer(static_cast<int64_t>(followers));
}

// Only the leader knows how far the others are, so it gets the command with the rest of the
// timeout.
void AskLeader(LocalCall& call, Micros deadline) {
  int64_t left_ms = 0;
  if (deadline != 0) {
    left_ms = std::max<int64_t>((deadline - call.node.now().boot_us + 999) / 1000, 1);
  }
  std::vector<std::string> argv(call.argv.begin(), call.argv.end());
  argv.back() = std::to_string(left_ms);
  call.next = next::AtLeader{std::move(argv)};
}

// Each shard with a write of the client waits for the end of its log. The reply is the least
// count, and a shard that does not answer in time counts 0.
void AskShards(LocalCall& call, size_t wanted, Micros deadline, bool array) {
  constexpr Micros kAnswerUs = 1'000'000;
  Session& session = call.session;
  const ShardMapCache& groups = call.node.groups();
  if (session.last_write != Index()) session.across.written.insert(groups.branch());
  const OwnedRequest request{.argv = {call.argv.begin(), call.argv.end()}};
  const auto asked = std::make_shared<std::vector<InnerClients::Handle>>();
  for (const Branch shard : session.across.written)
    asked->push_back(call.node.inner_clients().Ask(session.login, shard, request));
  const auto check = [asked, &session, wanted, array](resp::Reply& reply, bool last) {
    size_t least = SIZE_MAX;
    for (const InnerClients::Handle& shard : *asked) {
      if (shard->output.empty() && !last) return Wait::Answer::kNotYet;
      if (shard->output.starts_with('-')) return reply.Raw(shard->output), Wait::Answer::kReplied;
      const std::vector<std::string> counts = resp::ValuesIn(shard->output);
      least = std::min(least, counts.empty() ? 0 : resp::ParseUnsigned(counts.back()).value_or(0));
    }
    if (least >= wanted) session.across.written.clear();
    ReplyWith(least, array, reply);
    return Wait::Answer::kReplied;
  };
  call.node.waits().Begin(
      call, deadline == 0 ? 0 : deadline + std::min(kAnswerUs, INT64_MAX - deadline), check);
}

void WaitFor(LocalCall& call, size_t wanted, Micros deadline, bool array) {
  Session& session = call.session;
  absl::erase_if(session.across.written,
                 [&](Branch shard) { return !call.node.groups().records().contains(shard); });
  if (session.IsStandalone() && !session.across.written.empty()) {
    return call.in_transaction ? ReplyWith(0, array, call.reply)
                               : AskShards(call, wanted, deadline, array);
  }
  deadline = session.retries.Deadline(call.sequence).value_or(deadline);
  session.retries.SetDeadline(call.sequence, deadline);
  const raft::Core& core = call.node.member().core();
  // This session stands for a client whose writes it may not have seen.
  if (core.IsLeader() && !IsOwnClient(session.source) && session.last_write == Index())
    session.last_write = core.log().last_index();
  const size_t have = FollowersAt(core, session.last_write);
  const bool expired = deadline != 0 && call.node.now().boot_us >= deadline;
  const bool patient = !expired && !call.in_transaction && !call.node.leader_watch().cut_off();
  if (!core.IsLeader() && patient && !call.node.neighbours().Removed()) {
    if (core.leader() != NodeId()) return AskLeader(call, deadline);
    call.next = next::Again{Stall::kSoon};  // there will be a leader soon
    return;
  }
  if (core.IsLeader() && have < wanted && !call.in_transaction) {
    return call.node.waits().Begin(
        call, deadline, [&core, &session, wanted, array](resp::Reply& reply, bool last) {
          const size_t followers = FollowersAt(core, session.last_write);
          if (followers < wanted && !last) {
            // The client's node knows the deadline, so it asks the next leader.
            return core.IsLeader() ? Wait::Answer::kNotYet : Wait::Answer::kElsewhere;
          }
          ReplyWith(followers, array, reply);
          return Wait::Answer::kReplied;
        });
  }
  ReplyWith(have, array, call.reply);
}

void WaitForFollowers(LocalCall& call) {
  const std::optional<int64_t> wanted = IntegerArgument(call, 1);
  if (!wanted) return;
  const std::optional<Micros> deadline = DeadlineArgument(call, 2);
  if (!deadline) return;
  WaitFor(call, static_cast<size_t>(std::max<int64_t>(*wanted, 0)), *deadline, false);
}

// numlocal is always met: an acknowledged write is on this disk or on a majority of others.
void Waitaof(LocalCall& call) {
  const std::optional<int64_t> local = IntegerArgument(call, 1);
  if (!local) return;
  if (*local < 0 || *local > 1) {
    return call.reply.Error("ERR value is out of range, must be between 0 and 1");
  }
  const std::optional<int64_t> wanted = IntegerArgument(call, 2);
  if (!wanted) return;
  if (*wanted < 0) return call.reply.Error("ERR value is out of range, must be positive");
  const std::optional<Micros> deadline = DeadlineArgument(call, 3);
  if (!deadline) return;
  WaitFor(call, static_cast<size_t>(*wanted), *deadline, true);
}

constexpr CommandRow kRows[] = {
    {.name = "wait",
     .arity = 3,
     .flags = store::kFlagBlocking,
     .scope = Scope::kAllShards,
     .docs = {"Waits until that many followers have the connection's writes, or for the timeout.",
              "3.0.0", "connection", "O(N), for N nodes."},
     .syntax = "numreplicas timeout:integer",
     .tips = "request_policy:all_shards response_policy:agg_min",
     .local = WaitForFollowers},
    {.name = "waitaof",
     .arity = 4,
     .flags = store::kFlagBlocking | store::kFlagNoScript,
     .scope = Scope::kAllShards,
     .docs = {"Waits until this node and that many followers have the connection's writes on disk.",
              "7.2.0", "connection", "O(N), for N nodes."},
     .syntax = "numlocal numreplicas timeout:integer",
     .tips = "request_policy:all_shards response_policy:agg_min",
     .local = Waitaof},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> WaitCommands() { return kRows; }

}  // namespace kvorum::server
