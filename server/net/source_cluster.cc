// SPDX-License-Identifier: Apache-2.0
#include "server/net/source_cluster.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <deque>
#include <list>
#include <mutex>
#include <thread>

#include "base/thread.h"
#include "resp/reply_reader.h"
#include "server/config/cluster_nodes.h"
#include "server/import/redis_cluster.h"
#include "server/import/slot_filter.h"
#include "server/net/source_link.h"

namespace kvorum::server {
namespace {

using PieceKind = PieceWriter::Kind;

constexpr std::chrono::seconds kNodePatience{3};
constexpr const char* kResharded =
    "the source's masters have other slots than before: start again when no resharding runs";

// Sends one subcommand of CLUSTER on a new connection.
Result<std::string> AskClusterCommand(const Config& config, const NodeAddress& node,
                                      const char* subcommand, BlockingClient& client) {
  if (Status status = EnterSource(config, node.host, node.port, client); !status.ok())
    return status;
  const std::string argv[] = {"CLUSTER", subcommand};
  return client.Call(argv);
}

Result<RedisCluster> AskRedisNode(const Config& config, const std::string& address) {
  const std::optional<NodeAddress> node = ParseAddress(NodeId(), address);
  if (!node) return Status(StatusCode::kInvalid, "this is no address");
  BlockingClient client(kNodePatience);
  const Result<std::string> reply = AskClusterCommand(config, *node, "SLOTS", client);
  auto cluster = reply.ok() ? RedisCluster::Parse(reply.value(), node->host) : reply.status();
  if (!cluster.ok()) return cluster;
  for (const std::string& named : cluster.value().nodes) {
    // At a loopback address of another machine, the wrong server would get the password.
    const std::optional<NodeAddress> other = ParseAddress(NodeId(), named);
    if (!other || (IsLoopback(other->host) && !IsLoopback(client.there())))
      return Status(StatusCode::kInvalid, "it names " + named + ", which this node cannot reach");
  }
  return cluster;
}

// kIo: the master has not answered.
Status CheckForOpenSlots(const Config& config, const std::string& address) {
  const NodeAddress node = ParseAddress(NodeId(), address).value_or(NodeAddress());
  BlockingClient client(kNodePatience);
  const Result<std::string> reply = AskClusterCommand(config, node, "NODES", client);
  if (!reply.ok()) return {StatusCode::kIo, reply.status().message()};
  const resp::ReplyView nodes(reply.value());
  if (nodes.IsError()) {
    return {StatusCode::kInvalid,
            "CLUSTER NODES, which tells whether a resharding runs, was answered with " +
                store::PlainLine(nodes.Text())};
  }
  if (!HasOpenSlot(nodes.Text())) return Status::Ok();
  return {StatusCode::kInvalid, "finish the resharding of the source first"};
}

// One attempt, which ends when all masters must begin again.
class ClusterImport {
 public:
  ClusterImport(const Config& config, const SlotSet& slots, std::string seed,
                ClusterPosition& position, PieceSink& sink)
      : config_(config), slots_(slots), seed_(std::move(seed)), sink_(sink), position_(position) {}

  // True: try again, with full syncs.
  bool Run() {
    const Result<RedisCluster> cluster = Discover();
    if (!cluster.ok()) {
      End({PieceKind::kLinkLost, cluster.status().message()});
      return false;
    }
    for (const RedisMaster& master : cluster.value().masters) {
      // A shard without slots still needs the functions.
      if (slots_.Minus(master.slots) == slots_ && !(slots_.empty() && links_.empty())) continue;
      links_.emplace_back(*this, master);
      if (!position_.streams.empty() && !position_.streams.contains(master.Name()))
        End({PieceKind::kFailure, kResharded});
    }
    Follow(cluster.value());
    if (position_.streams.empty()) sink_.Put({PieceKind::kBegin, position_.Text()});
    std::list<Thread> threads;
    for (Link& link : links_) {
      const Status started =
          threads.emplace_back().Start("kvorum-source", [this, &link] { KeepLinked(link); });
      if (started.ok()) continue;
      const std::lock_guard lock(mutex_);
      End({PieceKind::kLinkLost, started.message()});
    }
    while (Pause()) {
      if (const Result<RedisCluster> now = Discover(); now.ok()) Follow(now.value());
    }
    for (Thread& thread : threads) thread.Join();
    return begins_again_ && sink_.wanted();
  }

 private:
  struct Link final : PieceSink {
    Link(ClusterImport& its_owner, const RedisMaster& master)
        : owner(its_owner),
          name(master.Name()),
          filter(owner.slots_, master.slots, /*takes_functions=*/owner.links_.empty()) {}

    void Put(store::ImportPiece piece) override { owner.Merge(*this, std::move(piece)); }
    [[nodiscard]] bool wanted() const override { return owner.IsWanted() && !has_moved; }
    [[nodiscard]] bool has_modules() const override { return owner.sink_.has_modules(); }
    [[nodiscard]] uint64_t applied() const override { return owner.AppliedAt(*this); }

    ClusterImport& owner;
    uint32_t name;
    SlotFilter filter;
    std::atomic<bool> has_moved = false;
    uint64_t unreported_orphans = 0;
    // Guarded by the owner's mutex.
    std::string address;
    std::string trouble;
    bool has_begun = false;  // its copy
  };

  [[nodiscard]] bool IsWanted() const { return !has_ended_ && sink_.wanted(); }

  // False: the attempt has ended.
  [[nodiscard]] bool Pause() const {
    constexpr std::chrono::milliseconds kStep{20};
    for (int step = 0; step < 25 && IsWanted(); ++step) std::this_thread::sleep_for(kStep);
    return IsWanted();
  }

  // Only this thread changes the known nodes. It stays with the one that has answered.
  Result<RedisCluster> Discover() {
    Result<RedisCluster> first = AskRedisNode(config_, seed_);
    if (first.ok()) return first;
    for (const std::string& node : position_.nodes) {
      if (node == seed_ || !IsWanted()) continue;
      Result<RedisCluster> other = AskRedisNode(config_, node);
      if (!other.ok()) continue;
      seed_ = node;
      return other;
    }
    return Status(first.status().code(), seed_ + ": " + first.status().message());
  }

  void Follow(const RedisCluster& cluster) {
    const std::lock_guard lock(mutex_);
    position_.nodes = cluster.nodes;
    for (Link& link : links_) {
      const auto master = std::ranges::find(cluster.masters, link.name, &RedisMaster::Name);
      if (master == cluster.masters.end()) return End({PieceKind::kFailure, kResharded});
      if (std::exchange(link.address, master->address) != master->address) link.has_moved = true;
    }
  }

  store::ImportState StartOf(Link& link) {
    const std::lock_guard lock(mutex_);
    link.has_moved = false;
    const NodeAddress master = ParseAddress(NodeId(), link.address).value_or(NodeAddress());
    store::ImportState from{.source = master.host, .port = master.port, .from_cluster = true};
    if (const auto known = position_.streams.find(link.name); known != position_.streams.end()) {
      from.stage = store::ImportState::Stage::kFollowing;
      from.stream_id = known->second.id;
      from.offset = known->second.offset;
      from.database = known->second.database;
    }
    return from;
  }

  void KeepLinked(Link& link) {
    for (bool goes_on = IsWanted(); goes_on; goes_on = Pause())
      FollowSource(config_, StartOf(link), link);
  }

  std::string AddressOf(const Link& link) {
    const std::lock_guard lock(mutex_);
    return link.address;
  }

  // Foreign keys stay dropped only if they are orphans. False: that cannot be told now.
  bool SettleForeignKeys(Link& link, const SlotFilter::Findings& found, store::ImportPiece& piece) {
    if (found.foreign_writes > 0) {
      const std::string master = AddressOf(link);
      const Status status = CheckForOpenSlots(config_, master);
      if (status.code() == StatusCode::kIo) return false;
      if (!status.ok()) {
        piece = {PieceKind::kFailure, "the key '" + found.foreign_key + "' at " + master +
                                          " is outside of its master's slots: " + status.message()};
      }
      link.unreported_orphans += found.foreign_writes;
    }
    if (piece.kind == PieceKind::kStream && link.unreported_orphans > 0) {
      piece.warning += (piece.warning.empty() ? "" : "; ") + AddressOf(link) +
                       " has orphan keys outside of its slots, which no client sees; skipped: " +
                       std::to_string(std::exchange(link.unreported_orphans, 0));
    }
    return true;
  }

  void Merge(Link& link, store::ImportPiece piece) {
    const SlotFilter::Findings found = link.filter.Apply(piece);
    const bool is_unusable = found.flushes || !SettleForeignKeys(link, found, piece);
    const std::lock_guard lock(mutex_);
    if (has_ended_) return;
    const bool streams = position_.streams.contains(link.name);
    if (is_unusable || (piece.kind == PieceKind::kBegin && streams)) {
      has_ended_ = begins_again_ = true;
    } else if (piece.kind == PieceKind::kBegin) {
      link.has_begun = true;
    } else if (piece.kind == PieceKind::kLinkLost && (streams || !link.has_begun)) {
      if (std::exchange(link.trouble, piece.text) != piece.text) PassOn(link, {});
    } else if (piece.kind == PieceKind::kLinkLost || piece.kind == PieceKind::kFailure) {
      End(std::move(piece));
    } else {
      if (piece.kind == PieceKind::kStream)
        position_.streams[link.name] = {piece.text, piece.offset, piece.database};
      link.trouble.clear();
      PassOn(link, std::move(piece));
    }
  }

  // The data are whole only when all masters have sent their copies.
  void PassOn(const Link& from, store::ImportPiece piece) {
    const auto down =
        std::ranges::find_if(links_, [](const Link& one) { return !one.trouble.empty(); });
    const std::string trouble = down == links_.end() ? "" : "\n" + down->trouble;
    if (position_.streams.size() < links_.size()) {
      piece.kind = PieceKind::kCopy;
      piece.text = from.address + trouble;
      piece.offset = copied_bytes_ += piece.steps.size();
      return sink_.Put(std::move(piece));
    }
    piece.kind = PieceKind::kStream;
    piece.offset = position_.SumOfOffsets();
    piece.text = position_.Text() + trouble;
    under_way_.push_back({position_.streams, {}});
    sink_.Put(std::move(piece));
  }

  uint64_t AppliedAt(const Link& link) {
    const std::lock_guard lock(mutex_);
    const auto applied =
        std::ranges::find(under_way_, sink_.applied(), &ClusterPosition::SumOfOffsets);
    if (applied == under_way_.end()) return 0;
    under_way_.erase(under_way_.begin(), applied);
    return under_way_.front().streams[link.name].offset;
  }

  void End(store::ImportPiece last) {
    if (!has_ended_.exchange(true)) sink_.Put(std::move(last));
  }

  const Config& config_;
  const SlotSet& slots_;
  std::string seed_;
  PieceSink& sink_;
  std::list<Link> links_;
  std::atomic<bool> has_ended_ = false;
  std::mutex mutex_;  // guards the rest, and keeps pieces in the order of their positions
  ClusterPosition& position_;
  std::deque<ClusterPosition> under_way_;  // from the newest applied one on
  bool begins_again_ = false;
  uint64_t copied_bytes_ = 0;
};

}  // namespace

void FollowCluster(const Config& config, const store::ImportState& from, const SlotSet& slots,
                   PieceSink& sink) {
  ClusterPosition position = ClusterPosition::Parse(from.masters);
  const std::string seed = AddressText({NodeId(), from.source, from.port});
  while (ClusterImport(config, slots, seed, position, sink).Run()) position.streams.clear();
}

}  // namespace kvorum::server
