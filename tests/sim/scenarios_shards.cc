// SPDX-License-Identifier: Apache-2.0
//
// The promises between two shards, under random faults: relayed writes keep their order, revoked
// passwords stay revoked, users, functions and settings converge, and one degraded follower stalls
// nobody (docs/decisions/0028-state-across-shards.md and 0029-relay-fences.md).
#include <algorithm>
#include <list>
#include <map>
#include <optional>
#include <set>

#include "store/users/user.h"
#include "tests/model/model.h"
#include "tests/sim/operator.h"
#include "tests/sim/scenario.h"
#include "tests/sim/talker.h"

namespace kvorum::sim {
namespace {

using Words = Talker::Words;

constexpr Micros kMsUs = 1'000;
// Keys with the tag {b} stay at nodes 1 to 3, and those with {a} move to nodes 4 to 6.
constexpr const char* kSplitLine = "RAFT DIVIDE 4 5 6 SLOTS 8192 16383 FORCE";

void BeginWithSixNodes(Lab& lab) {
  lab.Begin();
  for (int i = 0; i < 3; ++i) {
    const NodeId id = lab.world().AddNode();
    lab.Start(id);
    MustTell(lab, AddLine(id) + " LEARNER");
  }
  lab.Run(300 * kMsUs);
}

bool HasFailed(const std::string& reply) { return reply.empty() || reply.starts_with('-'); }

// Clients that repeat a step, with pauses, until the story stops them.
class Crowd {
 public:
  using Step = std::function<void(Talker& talker, const std::function<void()>& next)>;

  explicit Crowd(Lab& lab) : lab_(lab) {}

  Talker& Add(NodeId at) { return talkers_.emplace_back(lab_, at); }
  void Repeat(NodeId at, Micros longest_pause, const Step& step) {
    Continue(Add(at), longest_pause, step);
  }
  void After(Micros delay, std::function<void()> run) {
    lab_.world().events().After(delay, [running = std::weak_ptr(running_), run = std::move(run)] {
      if (!running.expired()) run();
    });
  }
  // Lets the open requests end.
  void Stop() {
    running_.reset();
    lab_.Until([this] { return std::ranges::all_of(busy_, &Talker::closed); }, 20'000 * kMsUs);
    lab_.Expect(std::ranges::all_of(busy_, &Talker::closed), "each request gets a reply");
  }

 private:
  void Continue(Talker& talker, Micros longest_pause, const Step& step) {
    std::erase(busy_, &talker);
    After(lab_.Random(0, longest_pause), [this, &talker, longest_pause, step] {
      if (talker.closed()) return;
      busy_.push_back(&talker);
      step(talker, [this, &talker, longest_pause, step] { Continue(talker, longest_pause, step); });
    });
  }

  Lab& lab_;
  std::list<Talker> talkers_;
  std::vector<Talker*> busy_;
  std::shared_ptr<int> running_ = std::make_shared<int>();
};

// A script publishes numbers. The subscriber gets none twice.
class ScriptMessages {
 public:
  ScriptMessages(Lab& lab, Crowd& crowd, NodeId subscriber, NodeId publisher,
                 const std::string& key)
      : lab_(lab) {
    crowd.Add(subscriber).Say({"SUBSCRIBE", "news"}, [this](const std::string& bytes) {
      heard_ += bytes;
    });
    lab.Run(20 * kMsUs);
    crowd.Repeat(publisher, pause_, [this, key](Talker& talker, const auto& next) {
      const std::string text = "m" + std::to_string(++sent_);
      talker.Say({"EVAL", std::string(model::kPublishNews), "1", key, text},
                 [=, this](const std::string& reply) {
                   if (!HasFailed(reply)) acknowledged_.push_back(text);
                   next();
                 });
    });
  }
  void Check(bool none_lost) {
    const std::vector<std::string> words = BulksIn(heard_);
    for (const std::string& text : acknowledged_) {
      const auto times = std::ranges::count(words, text);
      lab_.Expect(times == 1 || (times == 0 && !none_lost),
                  "message " + text + " came " + std::to_string(times) + " times");
    }
  }

 private:
  Lab& lab_;
  Micros pause_ = lab_.world().HasDivided() ? 600 * kMsUs : 2 * kMsUs;
  int sent_ = 0;
  std::string heard_;
  std::vector<std::string> acknowledged_;
};

class TwoShardStory {
 public:
  explicit TwoShardStory(Lab& lab) : lab_(lab), crowd_(lab) {
    lab.plan.election_ms = 300;
    lab.plan.heartbeat_ms = 90;
    BeginWithSixNodes(lab);
    if (lab.rng.OneIn(1, 2)) MustTell(lab, "ACL SETUSER app on >p0 ~* +@all");
    MustTell(lab, kSplitLine);
    shards_[1] = lab.world().OwnerOf({"GET", "a"});
    for (const NodeId id : lab.world().Ids()) lab.node(id).config().indoubt_timeout_ms = 1'000;
    lab.Run(300 * kMsUs);
  }

  void Tell() {
    ScriptMessages messages(lab_, crowd_, NodeIn(0), NodeIn(0), "{a}script");
    for (const size_t shard : {size_t{0}, ClientShard()}) Write(shard);
    Read();
    for (int i = 0; i < 2; ++i)
      crowd_.Repeat(NodeIn(ClientShard()), 1'500 * kMsUs, Administrator());
    lab_.Run(100 * kMsUs);
    Intrude();
    for (uint64_t left = one_follower_ ? 1 : 1 + lab_.rng.Below(3); left > 0; --left) {
      one_follower_ ? DegradeFollower() : Disturb();
      lab_.Run(lab_.rng.OneIn(1, 2) ? lab_.Random(0, 1'200 * kMsUs)
                                    : lab_.Random(0, 5'500 * kMsUs));
      if (lab_.rng.OneIn(1, 2)) lab_.world().HealAll();
    }
    lab_.world().HealAll();
    lab_.Run(500 * kMsUs);
    crowd_.Stop();
    CheckConvergence();
    CheckWrites();
    CheckStream();
    messages.Check(/*none_lost=*/one_follower_);
  }

 private:
  struct Log {
    std::string key;
    int sent = 0;
    std::set<int> acknowledged{};
    std::set<int> refused{};
  };
  struct Setting {
    Micros began;
    Micros acknowledged = 0;
  };

  [[nodiscard]] Micros now() const { return lab_.world().events().now(); }
  NodeId NodeIn(size_t shard) { return NodeId(1 + 3 * shard + lab_.rng.Below(3)); }
  size_t ClientShard() { return one_follower_ ? 0 : lab_.rng.Below(2); }
  static std::string TagOf(size_t shard) { return shard == 0 ? "{b}" : "{a}"; }

  // A node that was cut off refuses commands for a moment longer.
  std::string Insist(const Words& command) {
    std::string reply;
    for (int tries = 0; tries < 10 && HasFailed(reply); ++tries) {
      if (tries > 0) lab_.Run(300 * kMsUs);
      reply = crowd_.Add(NodeIn(lab_.rng.Below(2))).Ask(command);
    }
    lab_.Expect(!HasFailed(reply), command[0] + " works after the faults, not: " + reply);
    return reply;
  }

  // ---- faults -----------------------------------------------------------------------------------

  void DegradeFollower() {
    const NodeId leader = lab_.world().Leader(shards_[1]);
    NodeId victim = leader;
    while (victim == leader) victim = NodeIn(1);
    const uint64_t how = lab_.rng.Below(5);
    if (how == 0) return lab_.node(victim).Pause(6'000 * kMsUs);
    if (how == 1) return lab_.Kill(victim);
    if (how == 2) return lab_.Power(victim);
    how == 3 ? lab_.network().Cut(victim, leader) : lab_.network().Clog(leader, victim);
  }

  void Disturb() {
    const size_t shard = lab_.rng.Below(2);
    const NodeId victim = NodeIn(shard);
    const NodeId other = NodeIn(lab_.rng.Below(2));
    const uint64_t how = lab_.rng.Below(7);
    if (!lab_.node(victim).alive()) return lab_.Start(victim);
    if (how == 0) return lab_.node(victim).Pause(lab_.Random(100 * kMsUs, 6'000 * kMsUs));
    if (how == 1) return lab_.Kill(victim);
    if (how == 2)
      return lab_.network().Reset(victim, NodeIn(1 - shard), lab_.Random(0, 500 * kMsUs));
    if (how == 3 && victim != other) return lab_.network().Clog(other, victim);
    for (const NodeId a : lab_.world().Ids()) {
      for (const NodeId b : lab_.world().Ids()) {
        const bool between = (a <= NodeId(3)) != (b <= NodeId(3));
        if (how == 4 && between) lab_.network().Cut(a, b);
        if (how == 5 && between && b == victim) lab_.network().Clog(a, b);
        if (how == 6 && !between && a == victim && b != victim) lab_.network().Clog(a, b);
      }
    }
  }

  // ---- relayed writes and reads -----------------------------------------------------------------

  void Write(size_t from) {
    Log& log = logs_.emplace_back(Log{TagOf(1 - from) + "log" + std::to_string(logs_.size())});
    crowd_.Repeat(NodeIn(from), 300 * kMsUs, [&log](Talker& talker, const auto& next) {
      const int number = ++log.sent;
      talker.Say({"RPUSH", log.key, std::to_string(number)},
                 [&log, number, next](const auto& reply) {
                   if (reply.starts_with(':')) log.acknowledged.insert(number);
                   if (reply.starts_with("-CLUSTERDOWN")) log.refused.insert(number);
                   next();
                 });
    });
  }

  void CheckWrites() {
    for (Log& log : logs_) {
      const std::string list = Insist({"LRANGE", log.key, "0", "-1"});
      int last = 0;
      for (const std::string& text : BulksIn(list)) {
        const int number = std::stoi(text);
        lab_.Expect(std::exchange(last, number) < number, "write " + text + " came late");
        lab_.Expect(!log.refused.contains(number), "write " + text + " was refused, and has run");
        log.acknowledged.erase(number);
      }
      lab_.Expect(log.acknowledged.empty(), "no acknowledged write is lost");
    }
  }

  void Read() {
    crowd_.Repeat(NodeIn(0), 400 * kMsUs, [this](Talker& talker, const auto& next) {
      talker.Say({"GET", "{a}none"}, [this, next, since = now()](const std::string& reply) {
        lab_.Expect(!one_follower_ || (reply == "$-1\r\n" && now() - since <= 2'000 * kMsUs),
                    "a read took " + std::to_string(now() - since) + " us: " + reply);
        next();
      });
    });
    stream_reader_ = &crowd_.Add(NodeIn(0));
    stream_reader_->Say({"XREAD", "BLOCK", "0", "STREAMS", "{a}stream", "$"},
                        [this](const std::string& reply) { stream_reply_ += reply; });
    crowd_.After(lab_.Random(150 * kMsUs, 1'500 * kMsUs), [this] {
      crowd_.Repeat(NodeIn(1), 1'000 * kMsUs, [](Talker& talker, const auto& next) {
        talker.Say({"XADD", "{a}stream", "*", "f", "v"}, [next](const auto&) { next(); });
      });
    });
  }

  void CheckStream() {
    Insist({"XADD", "{a}stream", "*", "f", "v"});
    const Words first = BulksIn(Insist({"XRANGE", "{a}stream", "-", "+", "COUNT", "1"}));
    lab_.Until([this] { return !stream_reply_.empty() || stream_reader_->closed(); }, kAnswerUs);
    if (!one_follower_ && (stream_reader_->closed() || stream_reply_.starts_with('-'))) return;
    const Words got = BulksIn(stream_reply_);
    lab_.Expect(got.size() > 1 && !first.empty() && got[1] == first[0],
                "XREAD gets the first entry, not: " + stream_reply_);
  }

  // ---- users, functions and settings ------------------------------------------------------------

  Words SomeChange() {
    const std::string number = std::to_string(++changes_);
    const std::string password = "p" + number;
    const std::string older = "<p" + std::to_string(lab_.rng.Below(changes_));
    const std::string function = "f" + std::to_string(lab_.rng.Below(2));
    const std::string code = "#!lua name=l" + std::to_string(lab_.rng.Below(2)) +
                             "\nredis.register_function('" + function + "', function() return " +
                             number + " end)";
    const std::vector<Words> all = {
        {"ACL", "SETUSER", "app", "on", "resetpass", ">" + password, "~*", "+@all"},
        {"ACL", "SETUSER", "app", "on", ">" + password, "~*", "+@all"},
        {"ACL", "SETUSER", "app", older},
        {"ACL", "SETUSER", "app", "resetpass"},
        {"ACL", "SETUSER", "app", "-debug"},
        {"ACL", "DELUSER", "app"},
        {"CONFIG", "SET", "stream-node-max-entries", number},
        {"CONFIG", "SET", "stream-node-max-entries", number},
        {"FUNCTION", "LOAD", "REPLACE", code},
        {"FUNCTION", lab_.rng.OneIn(1, 2) ? "DELETE" : "FLUSH"}};
    Words change = all[lab_.rng.Below(all.size())];
    if (change.back() == "DELETE") change.emplace_back("l0");
    return change;
  }

  Crowd::Step Administrator() {
    return [this](Talker& talker, const std::function<void()>& next) {
      const Words change = SomeChange();
      const int64_t value = change[0] == "CONFIG" ? std::stoi(change.back()) : 0;
      if (value != 0) settings_[value] = {now()};
      talker.Say(change, [this, value, next](const std::string& reply) {
        if (value != 0 && reply == "+OK\r\n") settings_[value].acknowledged = now();
        next();
      });
    };
  }

  // Looks which passwords each shard has revoked, and tries one of them at any node.
  void Intrude() {
    const size_t shard = lab_.rng.Below(2);
    const NodeId leader = lab_.world().Leader(shards_[shard]);
    if (leader != NodeId() && lab_.node(leader).node().member().KnowsFeatureLevel()) {
      const store::Machine& machine = lab_.node(leader).node().machine();
      if (machine.applied() >= looked_at_[shard]) LookAtPasswords(shard, machine);
    }
    if (!revoked_[shard].empty() && lab_.rng.OneIn(1, 3)) {
      const std::string password = "p" + std::to_string(*revoked_[shard].rbegin());
      crowd_.After(10 * kMsUs, [this, shard, password] { TryPassword(shard, password); });
    }
    crowd_.After(100 * kMsUs, [this] { Intrude(); });
  }

  void LookAtPasswords(size_t shard, const store::Machine& machine) {
    looked_at_[shard] = machine.applied();
    const auto user = store::FindUser(machine.users(), "app");
    for (uint64_t number = 0; number <= changes_; ++number) {
      if (user != nullptr && user->HasPassword(store::HashPassword("p" + std::to_string(number)))) {
        lab_.Expect(!revoked_[shard].contains(number), "a revoked password has returned");
        known_[shard].insert(number);
      } else if (known_[shard].contains(number)) {
        revoked_[shard].insert(number);
      }
    }
  }

  void TryPassword(size_t shard, const std::string& password) {
    const NodeId at = NodeIn(lab_.rng.Below(2));
    if (!lab_.node(at).alive()) return;
    Talker& talker = crowd_.Add(at);
    const Words command = lab_.rng.OneIn(1, 2) ? Words{"GET", TagOf(shard) + "secret"}
                                               : Words{"DEL", TagOf(shard) + "secret"};
    talker.Say({"AUTH", "app", password}, [this, &talker, command, password](const auto& reply) {
      if (HasFailed(reply)) return;
      talker.Say(command, [this, password](const std::string& answer) {
        lab_.Expect(HasFailed(answer), "the revoked password " + password + " reaches a key");
      });
    });
  }

  void CheckConvergence() {
    const auto state_of = [this](NodeId id) {
      const store::Machine& machine = lab_.node(id).node().machine();
      const auto user = store::FindUser(machine.users(), "app");
      return std::tuple(user == nullptr ? "" : user->Text(), machine.FunctionsHash(),
                        machine.settings().Get(store::Setting::kStreamNodeMaxEntries));
    };
    const auto equal = [&] {
      return std::ranges::all_of(lab_.world().Ids(), [&](NodeId id) {
        return lab_.node(id).alive() && lab_.node(NodeId(1)).alive() &&
               lab_.node(id).node().machine().shared_changes().Hashes() ==
                   lab_.node(NodeId(1)).node().machine().shared_changes().Hashes();
      });
    };
    lab_.Expect(lab_.Until(equal, 10'000 * kMsUs), "the shards have the same changes");
    if (lab_.failed()) return;
    for (const NodeId id : lab_.world().Ids())
      lab_.Expect(state_of(id) == state_of(NodeId(1)), "the same users, functions and settings");
    const auto last = settings_.find(std::get<int64_t>(state_of(NodeId(1))));
    for (const auto& [value, setting] : settings_) {
      if (setting.acknowledged == 0) continue;
      const bool is_older = last == settings_.end() || (last->second.acknowledged != 0 &&
                                                        last->second.acknowledged < setting.began);
      lab_.Expect(!is_older, "setting " + std::to_string(value) + " has lost to an earlier one");
    }
  }

  Lab& lab_;
  Crowd crowd_;
  bool one_follower_ = lab_.rng.OneIn(1, 4);
  std::array<Branch, 2> shards_{};
  std::list<Log> logs_;
  Talker* stream_reader_ = nullptr;
  std::string stream_reply_;
  uint64_t changes_ = 0;
  std::map<int64_t, Setting> settings_;  // by value
  std::array<Index, 2> looked_at_{};
  std::array<std::set<uint64_t>, 2> known_;
  std::array<std::set<uint64_t>, 2> revoked_;
};

void ShardsKeepTheirPromises(Lab& lab) {
  TwoShardStory story(lab);
  if (!lab.failed()) story.Tell();
}

// Returns the new shard, with nodes 4 to 6.
Branch BeginWithTwoShards(Lab& lab) {
  BeginWithSixNodes(lab);
  MustTell(lab, kSplitLine);
  for (const NodeId id : lab.world().Ids()) lab.node(id).config().indoubt_timeout_ms = 1'000;
  lab.Run(1'000 * kMsUs);
  return lab.world().OwnerOf({"GET", "a"});
}

// A relay host reads an abandoned write only when the next leader has taken over.
void FenceOutlivesItsLeader(Lab& lab) {
  const Branch shard = BeginWithTwoShards(lab);
  const NodeId origin(1 + lab.rng.Below(3));
  NodeId host;
  std::optional<server::PeerMessage> held;
  lab.Tap([&](NodeId from, NodeId to, server::PeerMessage& message) {
    if (from != origin || !std::holds_alternative<server::Relayed>(message)) return true;
    host = to;
    held = message;
    return false;
  });
  Talker client(lab, origin);
  std::string reply;
  client.Say({"SET", "a", "abandoned"}, [&reply](const std::string& bytes) { reply += bytes; });
  lab.Until([&held] { return held.has_value(); }, kAnswerUs);
  lab.Untap();
  if (!held) return lab.Expect(false, "the write is relayed");
  lab.network().Reset(origin, host, 0);
  lab.Until([&reply] { return !reply.empty(); }, kAnswerUs);
  lab.Expect(reply.starts_with("-INDOUBT"), "the write is given up, not: " + reply);
  lab.Expect(client.Ask({"SET", "a", "last"}) == "+OK\r\n", "the next write");
  Tell(lab, lab.world().Leader(shard), "RAFT TRANSFER");
  lab.network().Inject(origin, host, *held, lab.Random(0, 300 * kMsUs));
  lab.Run(1'000 * kMsUs);
  lab.Expect(client.Ask({"GET", "a"}) == "$4\r\nlast\r\n", "the abandoned write is not executed");
}

// One shard revokes a password. The other has not heard of it, accepts it, and changes the user.
void RevocationWinsOverAStaleShard(Lab& lab) {
  BeginWithTwoShards(lab);
  const NodeId informed(1 + lab.rng.Below(3));
  const NodeId stale(4 + lab.rng.Below(3));
  const auto accepts = [&lab](NodeId at, const std::string& password) {
    return !HasFailed(Talker(lab, at).Ask({"AUTH", "app", password}));
  };
  Talker(lab, informed).Ask({"ACL", "SETUSER", "app", "on", ">old", "~*", "+@all"});
  for (uint64_t i = 0; i < 9; ++i) lab.CutBoth(NodeId(1 + i / 3), NodeId(4 + i % 3));
  Talker(lab, informed).Ask({"ACL", "SETUSER", "app", "resetpass", ">new"});
  Talker late(lab, stale);
  lab.Expect(!HasFailed(late.Ask({"AUTH", "app", "old"})), "the stale shard has the old password");
  for (const char* const rule : {"-debug", "-keys"})
    Talker(lab, stale).Ask({"ACL", "SETUSER", "app", rule});
  lab.world().HealAll();
  lab.Run(5'000 * kMsUs);
  lab.Expect(HasFailed(late.Ask({"GET", "b"})), "a login after the revocation ends");
  for (const NodeId id : lab.world().Ids())
    lab.Expect(accepts(id, "new") && !accepts(id, "old"), "only the new password works");
}

void SplitOffOneNode(Lab& lab) {
  const NodeId id = lab.world().AddNode();
  lab.Start(id);
  MustTell(lab, AddLine(id) + " LEARNER");
  lab.Run(300 * kMsUs);
  MustTell(lab, "RAFT DIVIDE 7 SLOTS 0 2047 FORCE");
  lab.Run(1'000 * kMsUs);
}

// Counts, lists and flushes while the shard splits, and pipelines across all slots.
void WholeDatabaseCrossesASplit(Lab& lab) {
  BeginWithSixNodes(lab);
  // If there is another shard already, the commands run in parts from the start.
  if (lab.rng.OneIn(1, 2)) SplitOffOneNode(lab);
  for (const NodeId id : lab.world().Ids()) {
    lab.node(id).config().proxy_split_commands = true;
    lab.node(id).config().proxy_parallel_pipelines = true;
  }
  Crowd crowd(lab);
  const auto any_node = [&lab] { return NodeId(1 + lab.rng.Below(lab.world().Ids().size())); };
  Words keys;
  Words mset{"MSET"};
  for (int i = 10; i < 50; ++i) keys.push_back("k" + std::to_string(i));
  for (const std::string& key : keys) mset.insert(mset.end(), {key, key});
  crowd.Add(any_node()).Ask(mset);
  const auto repeat = [&](const Words& command,
                          const std::function<bool(const std::string&)>& is_right) {
    crowd.Repeat(any_node(), 3 * kMsUs,
                 [&lab, command, is_right](Talker& talker, const auto& next) {
                   talker.Say(command, [&lab, command, is_right, next](const std::string& reply) {
                     lab.Expect(is_right(reply), command[0] + " got " + reply);
                     next();
                   });
                 });
  };
  const auto are_all = [&keys](Words found) {
    std::ranges::sort(found);
    return found == keys;
  };
  Words mget = keys;
  mget.insert(mget.begin(), "MGET");
  repeat({"DBSIZE"}, [](const std::string& reply) { return reply == ":40\r\n"; });
  repeat({"KEYS", "*"}, [&](const std::string& reply) { return are_all(BulksIn(reply)); });
  repeat({"RANDOMKEY"}, [](const std::string& reply) { return reply.starts_with("$3\r\nk"); });
  repeat(mget, [&](const std::string& reply) { return BulksIn(reply) == keys; });
  Words scanned;
  std::string cursor = "0";
  crowd.Repeat(any_node(), 3 * kMsUs, [&](Talker& talker, const auto& next) {
    talker.Say({"SCAN", cursor, "COUNT", "5"}, [&, next](const std::string& reply) {
      const Words words = BulksIn(reply);
      lab.Expect(!words.empty(), "SCAN got " + reply);
      if (words.empty()) return;
      cursor = words[0];
      scanned.insert(scanned.end(), words.begin() + 1, words.end());
      if (cursor == "0") lab.Expect(are_all(std::exchange(scanned, {})), "SCAN has each key once");
      next();
    });
  });
  // In half of the runs, a paused new member keeps the split open, and another new member listens.
  const bool slow = lab.rng.OneIn(1, 2);
  const NodeId subscriber = slow ? NodeId(5) : any_node();
  const NodeId publisher = any_node();
  ScriptMessages messages(lab, crowd, subscriber, publisher,
                          slow || lab.rng.OneIn(1, 2) ? "b" : "a");
  if (slow) lab.node(NodeId(6)).Pause(20 * kMsUs);
  MustTell(lab, kSplitLine);
  lab.Run(60 * kMsUs);
  MustTell(lab, "RAFT TRANSFER");
  lab.Run(30 * kMsUs);
  crowd.Stop();
  lab.Run(100 * kMsUs);
  messages.Check(/*none_lost=*/true);
  Talker& talker = crowd.Add(any_node());
  lab.Expect(talker.Ask({"FLUSHALL"}) == "+OK\r\n" && talker.Ask({"DBSIZE"}) == ":0\r\n",
             "a flush");
}

// Each INCR is executed once, and in its client's order within its slot.
void ParallelPipelinesCrossASplit(Lab& lab) {
  constexpr int kRounds = 40;
  BeginWithSixNodes(lab);
  const NodeId at(1 + lab.rng.Below(6));
  lab.node(at).config().proxy_parallel_pipelines = true;
  const auto replies = std::make_shared<std::string>();
  const uint64_t connection = lab.node(at).Connect(
      server::PortKind::kProxy, [replies](const std::string& some) { *replies += some; }, [] {});
  Talker operator_client(lab, lab.leader());
  std::string expected;
  for (int i = 1; i <= kRounds; ++i) {
    if (i == kRounds / 4)
      operator_client.Say({"RAFT", "DIVIDE", "4", "5", "6", "SLOTS", "8192", "16383", "FORCE"}, {});
    lab.node(at).SendBytes(connection, "INCR a\r\nINCR b\r\nPING\r\nINCRBY a 0\r\nSTRLEN c\r\n");
    const std::string count = ":" + std::to_string(i) + "\r\n";
    expected.append(count).append(count).append("+PONG\r\n").append(count).append(":0\r\n");
    lab.Run(lab.Random(100, 5 * kMsUs));
  }
  lab.Until([&] { return replies->size() >= expected.size(); }, kAnswerUs);
  lab.Expect(*replies == expected, "all replies in their order, not: " + *replies);
}

constexpr Scenario kScenarios[] = {
    {220, "two shards keep their promises under random faults", ShardsKeepTheirPromises},
    {221, "whole-database commands and script messages cross a split", WholeDatabaseCrossesASplit},
    {222, "parallel pipelines cross a split in order", ParallelPipelinesCrossASplit},
    {223, "a fence outlives the leader that has set it", FenceOutlivesItsLeader},
    {224, "a revocation wins over a login and changes at a stale shard",
     RevocationWinsOverAStaleShard},
};

}  // namespace

std::span<const Scenario> ShardScenarios() { return kScenarios; }

}  // namespace kvorum::sim
