// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/sim_client.h"

#include <algorithm>
#include <charconv>
#include <tuple>
#include <utility>

#include "tests/model/text.h"
#include "tests/sim/sim_node.h"
#include "tests/sim/world.h"

namespace kvorum::sim {
namespace {

constexpr Micros kPatienceUs = 3'000'000;
// So long after all faults have ended, every command must have a reply.
constexpr Micros kWellUs = 1'500'000;
constexpr size_t kMostAtOnce = 6;
constexpr Micros kMostBetweenUs = 2000;
constexpr Micros kLongestWriteUs = 600'000;

// The commands that are sent for the operation. A transaction with the watched key begins by
// reading it.
std::vector<std::vector<std::string>> OnTheWire(const std::vector<std::string>& argv) {
  if (argv.front() != "EXEC") return {argv};
  std::vector<std::vector<std::string>> commands;
  if (argv[2] == check::kWatchedKey) commands = {{"WATCH", argv[2]}, {"GET", argv[2]}};
  commands.push_back({"MULTI"});
  commands.emplace_back();
  for (size_t i = 1; i < argv.size(); ++i) {
    if (argv[i] == "|") {
      commands.emplace_back();
    } else {
      commands.back().push_back(argv[i]);
    }
  }
  commands.push_back({"EXEC"});
  return commands;
}

// The length of the first whole reply, or 0.
size_t ReplyLength(std::string_view bytes) {
  std::string_view rest = bytes;
  return model::TakeReply(rest).has_value() ? bytes.size() - rest.size() : 0;
}

std::string FirstLine(const std::string& reply) { return reply.substr(0, reply.find('\r')); }

}  // namespace

SimClient::SimClient(World& world, int number, uint64_t seed, Mix mix)
    : world_(world), number_(number), rng_(seed), mix_(mix) {}

// ---- the workload -----------------------------------------------------------------------------

void SimClient::Start() {
  running_ = true;
  Next();
}

void SimClient::Next() {
  if (!running_ || stopped_ || std::exchange(thinking_, true)) return;
  world_.events().After(rng_.Between(100, world_.plan().think_most_us), [this] {
    thinking_ = false;
    if (stopped_) return;
    const Plan& plan = world_.plan();
    const bool several = rng_.OneIn(static_cast<uint64_t>(plan.pipeline_percent), 100);
    std::vector<std::vector<std::string>> commands(several ? 2 + rng_.Below(kMostAtOnce - 1) : 1);
    for (auto& command : commands) {
      const std::string unique = Unique();
      command = DrawOperation(rng_, mix_, plan.keys, unique);
      // Some clients must read at the old leader, and not wait for a write there.
      if (plan.duel && number_ % 2 == 1) command = {"GET", "key0"};
      if (rng_.OneIn(static_cast<uint64_t>(plan.long_per_mille), 1000)) {
        command = LongWrite(rng_.Between(10'000, kLongestWriteUs), unique);
      }
    }
    AskAll(commands);
  });
}

std::string SimClient::Unique() {
  return "c" + std::to_string(number_) + "." + std::to_string(++values_) + ";";
}

SimClient::Pending SimClient::Begin(std::vector<std::string> argv) const {
  Pending pending;
  pending.op.argv = std::move(argv);
  pending.op.client = number_;
  pending.op.invoked = world_.events().now();
  pending.owner = world_.OwnerOf(pending.op.argv);
  pending.committed = world_.watcher(pending.owner).committed();
  return pending;
}

void SimClient::Ask(std::vector<std::string> argv, std::function<void(const check::Op&)> done) {
  std::deque<Pending> one;
  one.push_back(Begin(std::move(argv)));
  one.back().done = std::move(done);
  Send(std::move(one));
}

void SimClient::AskAll(const std::vector<std::vector<std::string>>& commands) {
  std::deque<Pending> batch;
  ++chains_;
  for (const std::vector<std::string>& argv : commands) {
    batch.push_back(Begin(argv));
    if (commands.size() > 1) batch.back().op.chain = chains_;
  }
  Send(std::move(batch));
}

// ---- sending ----------------------------------------------------------------------------------

void SimClient::Use(NodeId node, server::PortKind kind) {
  Disconnect();
  node_ = node;
  kind_ = kind;
  chosen_ = true;
}

bool SimClient::Connect() {
  if (connection_ != 0) return true;
  if (!chosen_) {
    // Mostly choose a member, because many nodes may never have become one.
    const std::vector<NodeId> known = rng_.OneIn(1, 4) ? world_.Ids() : world_.MembersOfAllGroups();
    node_ = known[rng_.Below(known.size())];
    kind_ = rng_.OneIn(1, 2) ? server::PortKind::kProxy : server::PortKind::kCluster;
  }
  chosen_ = false;
  replies_.clear();
  positions_.clear();
  newest_ = {};
  // Ignore bytes that an earlier connection still delivers.
  const uint64_t generation = ++generation_;
  connection_ = world_.node(node_).Connect(
      kind_,
      [this, generation](const std::string& bytes) {
        if (generation == generation_ && connection_ != 0) OnReply(bytes);
      },
      [this, generation] {
        if (generation == generation_) OnClosed();
      },
      [this, generation](server::Position position) {
        if (generation == generation_) positions_.push_back(position);
      });
  return connection_ != 0;
}

void SimClient::Disconnect() {
  if (connection_ != 0) world_.node(node_).Disconnect(connection_);
  connection_ = 0;
  ++generation_;
}

// Local commands are immediate, deferred or barriers in the request queue.
std::vector<std::string> SimClient::DrawCompanion() {
  switch (rng_.Below(12)) {
    case 0:
    case 1:
      return {"ECHO", "e" + std::to_string(rng_.Next())};
    case 2:
      return {"PUBLISH", "nobody", "x"};
    case 3:
      return {"CLIENT", "ID"};
    default:
      return {};
  }
}

void SimClient::Send(std::deque<Pending> batch) {
  KV_CHECK(sent_.empty());
  if (!Connect()) {
    std::move(batch.begin(), batch.end(), std::front_inserter(again_));
    return SendAgain(20'000);
  }
  // Pipelined commands may arrive in pieces.
  const bool piecemeal = batch.size() > 1 && rng_.OneIn(1, 2);
  Micros delay = 0;
  std::string bytes;
  for (Pending& pending : batch) {
    world_.Trace("client " + std::to_string(number_) + " -> " + world_.node(node_).Name() +
                 (kind_ == server::PortKind::kProxy ? " (proxy) " : " ") +
                 check::Describe(pending.op));
    ++pending.attempts;
    const std::vector<std::vector<std::string>> commands = OnTheWire(pending.op.argv);
    pending.replies.clear();
    pending.owed = commands.size();
    pending.companion = batch.size() > 1 ? DrawCompanion() : std::vector<std::string>();
    if (!pending.companion.empty()) bytes += Encode(pending.companion);
    for (const std::vector<std::string>& command : commands) bytes += Encode(command);
    if (!piecemeal) continue;
    pending.op.invoked = world_.events().now() + delay;
    world_.events().After(delay,
                          [this, generation = generation_, piece = std::exchange(bytes, {})] {
                            if (generation != generation_ || connection_ == 0) return;
                            world_.node(node_).SendBytes(connection_, piece);
                          });
    delay += rng_.Below(kMostBetweenUs);
  }
  sent_ = std::move(batch);
  if (!piecemeal) world_.node(node_).SendBytes(connection_, std::move(bytes));
  world_.events().After(kPatienceUs, [this, attempt = ++attempt_] { OnTimeout(attempt); });
  if (const Micros after = world_.plan().resend_us; after != 0 && running_) {
    world_.events().After(after, [this, attempt = attempt_] { Resend(attempt); });
  }
}

void SimClient::SendAgain(Micros delay) {
  world_.events().After(delay, [this, attempt = ++attempt_] {
    if (attempt != attempt_ || again_.empty() || !sent_.empty()) return;
    std::deque<Pending> one;
    one.push_back(std::move(again_.front()));
    again_.pop_front();
    Send(std::move(one));
  });
}

void SimClient::Drop() {
  Disconnect();
  OnClosed();
}

// ---- what comes back --------------------------------------------------------------------------

void SimClient::OnTimeout(uint64_t attempt) {
  if (attempt != attempt_ || sent_.empty()) return;
  // A node that was removed serves nobody.
  if (world_.WellFor(kWellUs) && std::ranges::count(world_.MembersOfAllGroups(), node_) > 0) {
    world_.Fail(check::Describe(sent_.front().op) + " has no reply, although all is well" +
                world_.States());
  }
  Disconnect();
  OnClosed();
}

// The copies get new values, so that the checkers can tell them from the originals. After the
// faults the client is patient again, so that a lost reply is noticed.
void SimClient::Resend(uint64_t attempt) {
  if (attempt != attempt_ || sent_.empty() || stopped_ || world_.WellFor(0)) return;
  const std::string own = "c" + std::to_string(number_) + ".";
  for (const Pending& pending : sent_) {
    std::vector<std::string> argv = pending.op.argv;
    for (std::string& argument : argv) {
      const size_t at = argument.rfind(own);
      if (at != std::string::npos && argument.ends_with(';'))
        argument.replace(at, argument.size(), Unique());
    }
    again_.push_back(Begin(std::move(argv)));
  }
  Drop();
}

void SimClient::OnClosed() {
  connection_ = 0;
  replies_.clear();
  if (sent_.size() > 1) world_.watcher().Hit(Mark::kPipelineSplit);
  for (Pending& pending : std::exchange(sent_, {})) Finish(std::move(pending), false);
  Proceed();
}

void SimClient::OnReply(const std::string& bytes) {
  replies_ += bytes;
  for (size_t length = ReplyLength(replies_); length != 0 && !sent_.empty();
       length = ReplyLength(replies_)) {
    Pending& first = sent_.front();
    std::string reply = replies_.substr(0, length);
    replies_.erase(0, length);
    const server::Position position = positions_.at(0);
    positions_.pop_front();
    if (const auto companion = std::exchange(first.companion, {}); !companion.empty()) {
      const bool right =
          companion[0] == "ECHO" ? reply.ends_with(companion[1] + "\r\n") : reply.starts_with(':');
      if (!right && !reply.starts_with("-CLUSTERDOWN") && !reply.starts_with("-LOADING"))
        world_.Fail(companion[0] + " gets " + reply);
      continue;
    }
    CheckOrder(first, position);
    first.replies.push_back(std::move(reply));
    if (first.replies.size() == first.owed) OneReply(Outcome(first), position);
  }
  if (!replies_.empty() && sent_.empty()) world_.Fail("a reply to nothing: " + replies_);
  if (sent_.empty()) Proceed();
}

// Within one shard, no reply shows an older state than the reply before it.
void SimClient::CheckOrder(const Pending& pending, server::Position position) {
  if (position.index == Index() || world_.HasDivided()) return;
  if (std::tie(position.index, position.rank) < std::tie(newest_.index, newest_.rank)) {
    world_.Fail(check::Describe(pending.op) + " is answered from index " +
                std::to_string(position.index.value()) + ", before an earlier reply's state");
  }
  newest_ = position;
}

// The reply to the last of its commands. If an earlier one was refused, EXEC only says that nothing
// was executed.
std::string SimClient::Outcome(Pending& pending) {
  if (pending.owed == 1) return pending.replies.front();
  if (pending.op.argv[2] == check::kWatchedKey) {
    const std::string& read = pending.replies[1];
    pending.op.watched = read.starts_with("-") ? check::kNotRead : read;
  }
  const std::string& last = pending.replies.back();
  constexpr std::string_view kBecause = "-EXECABORT Transaction discarded because of: ";
  if (last.starts_with(kBecause)) return "-" + last.substr(kBecause.size());
  if (!last.starts_with("-EXECABORT")) return last;
  return *std::find_if(pending.replies.begin(), pending.replies.end(),
                       [](const std::string& reply) { return reply.starts_with("-"); });
}

void SimClient::OneReply(const std::string& reply, server::Position position) {
  Pending pending = std::move(sent_.front());
  sent_.pop_front();
  world_.Trace("client " + std::to_string(number_) + " <- " + FirstLine(reply));
  if (reply.starts_with("-INDOUBT")) return Finish(std::move(pending), false);
  if (Refused(reply)) {
    if (sent_.size() + again_.size() > 0) world_.watcher().Hit(Mark::kPipelineSplit);
    pending.op.chain = 0;  // later commands may have been executed
                           // The node that MOVED names may not have the keys of the other commands.
    const bool next = sent_.empty() && world_.HasDivided();
    again_.insert(next ? again_.begin() : again_.end(), std::move(pending));
    return;
  }
  // The client's own node answers an EXEC whose key has changed.
  if (reply == "*-1\r\n" && pending.op.argv.front() == "EXEC") position = {};
  pending.op.reply = reply;
  pending.op.position = position.index;
  pending.op.rank = position.rank;
  // Stricter than any client could notice: an answer must cover everything that was committed
  // before the question. Where slots migrate, JoinLogs checks that.
  if (position.index != Index() && position.index < pending.committed && !world_.plan().migrates &&
      world_.OwnerOf(pending.op.argv) == pending.owner) {
    world_.Fail(check::Describe(pending.op) + " is answered from index " +
                std::to_string(position.index.value()) + ", but " +
                std::to_string(pending.committed.value()) + " was committed when it was asked");
  }
  // A BLPOP without result changes nothing, so the log does not have it.
  if (reply == "*-1\r\n") pending.op.position = Index();
  Finish(std::move(pending), true);
}

// Whether the reply promises that nothing has happened.
bool SimClient::Refused(const std::string& reply) {
  if (reply.starts_with("-MOVED ")) {
    ++world_.figures().redirects;
    uint64_t target = 0;
    const size_t at = reply.find("node") + 4;
    std::from_chars(reply.data() + at, reply.data() + reply.size(), target);
    if (kind_ == server::PortKind::kProxy) world_.Fail("MOVED on a proxy port: " + reply);
    if (NodeId(target) == node_) world_.Fail("MOVED to the node that answers");
    if (target == 0 || target > world_.Ids().size()) world_.Fail("MOVED to nobody: " + reply);
    again_delay_ = 100;
    if (sent_.empty()) Use(NodeId(target), server::PortKind::kCluster);
    return true;
  }
  if (reply.starts_with("-CLUSTERDOWN") || reply.starts_with("-LOADING")) {
    again_delay_ = 10'000;
    // Perhaps only this node is cut off.
    if (sent_.empty() && ++downs_ % 4 == 0) Disconnect();
    return true;
  }
  if (reply.starts_with("-MISCONF")) {
    world_.watcher().Hit(Mark::kDiskFullRefused);
    again_delay_ = 50'000;
    return true;
  }
  // The last two are replies to commands about groups of streams.
  constexpr std::string_view kAnswers[] = {"-ERR", "-NOGROUP", "-BUSYGROUP"};
  if (!reply.starts_with("-") ||
      std::any_of(std::begin(kAnswers), std::end(kAnswers),
                  [&reply](std::string_view answer) { return reply.starts_with(answer); })) {
    return false;
  }
  world_.Fail("unexpected reply: " + reply);
  return false;
}

void SimClient::Finish(Pending pending, bool known) {
  check::Op& op = pending.op;
  if (known) {
    op.returned = world_.events().now();
    ++world_.figures().operations;
  } else {
    ++world_.figures().unknown;
  }
  world_.Record(op);
  if (pending.done) pending.done(op);
}

void SimClient::Proceed() {
  if (!sent_.empty()) return;
  ++attempt_;
  if (again_.empty()) return Next();
  SendAgain(std::max<Micros>(again_delay_, 100));
}

}  // namespace kvorum::sim
