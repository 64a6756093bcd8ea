// SPDX-License-Identifier: Apache-2.0
#include "server/node/redis_sync/replica_links.h"

#include <algorithm>
#include <utility>

#include "server/config/cluster_id.h"
#include "server/node/redis_sync/rdb_copy.h"
#include "store/command/opcode.h"

namespace kvorum::server {
namespace {

constexpr uint64_t kLeastBacklogBytes = uint64_t{16} << 20;
// For a connected replica the backlog grows to so many times its size.
constexpr uint64_t kBacklogsForReplica = 4;
constexpr uint64_t kReplicaWindowBytes = uint64_t{4} << 20;
constexpr Micros kNewlineEveryUs = 1'000'000;
constexpr Micros kStreamPatienceUs = 20'000'000;
constexpr Micros kCopyPatienceUs = 60'000'000;
constexpr Micros kSameTroubleUs = 60'000'000;

std::string HostOfReplica(const Session& session) {
  return session.peer_address.substr(0, session.peer_address.rfind(':'));
}

std::string NameOfReplica(const Session& session) {
  return "replica " + (session.replica.port == 0
                           ? session.peer_address
                           : HostOfReplica(session) + ":" + std::to_string(session.replica.port));
}

}  // namespace

// While `busy` is set, the other fields belong to the background thread.
struct ReplicaLinks::Copy {
  explicit Copy(RdbCopy from) : source(std::move(from)) {}

  RdbCopy source;
  Result<bool> more = true;
  std::string bytes;
  size_t sent = 0;  // of `bytes`
  bool busy = false;
};

bool ReplicaLinks::HasStream() const {
  return stream().on() && stream().cluster() == ClusterIdOf(around_.config());
}

uint64_t ReplicaLinks::BacklogBytes() const {
  return std::max(around_.config().repl_backlog_bytes, kLeastBacklogBytes);
}

// A session above the soft limit would be closed as a slow client.
size_t ReplicaLinks::RoomIn(const Session& session) const {
  const size_t window = std::min(kReplicaWindowBytes, around_.config().output_soft_limit / 2);
  return window - std::min(window, session.output.size());
}

bool ReplicaLinks::TakesCopy(const Copy& copy, const Session& session) const {
  constexpr size_t kStepsAhead = 2;
  return RoomIn(session) > 0 && session.output.size() < kStepsAhead * copy.source.StepBytes();
}

size_t ReplicaLinks::Send(Session& session, std::string_view bytes) {
  bytes = bytes.substr(0, RoomIn(session));
  if (!bytes.empty()) sessions_.Push(session, bytes);
  return bytes.size();
}

void ReplicaLinks::Attach(Session& session, std::optional<Place> place) {
  const ReplicaTraits& traits = session.replica;
  session.reply_mode = ReplyMode::kOff;
  Replica replica{.session = session.id,
                  .psync = place.has_value(),
                  .streams = !traits.rdb_only,
                  .form = traits.form.value_or(around_.config().repl_rdb_form),
                  .moved_at = around_.now().boot_us,
                  .newline_at = around_.now().boot_us};
  // A file does no harm: a server that cannot read it says so.
  if (traits.rdb_only && replica.form == store::RdbForm::kCommon)
    replica.form = store::RdbForm::kRedis;
  if (place && place->next > 0 && replica.streams) {
    Replica known = replica;
    known.stage = Stage::kFollows;
    known.id = place->id;
    known.offset = static_cast<uint64_t>(place->next - 1);
    known.in_data = true;
    if (known.offset <= stream().offset() && Obstacle(known, session).empty()) {
      sessions_.Push(session, traits.psync2 ? "+CONTINUE " + known.id + "\r\n" : "+CONTINUE\r\n");
      stats_.partial_syncs.Add();
      around_.host().Log(Host::Level::kNotice, NameOfReplica(session) +
                                                   " continues with a partial resync at offset " +
                                                   std::to_string(known.offset));
      replica = std::move(known);
    }
  }
  replicas_.push_back(std::move(replica));
}

void ReplicaLinks::Tend(std::string_view retired) {
  if (replicas_.empty() && !pings_ && !stream().on()) return;
  const auto is_gone = [this](const Replica& replica) {
    const Session* const session = sessions_.FindClient(replica.session);
    return session == nullptr || session->closing();
  };
  for (Replica& replica : replicas_) {
    if (is_gone(replica)) continue;
    Session& session = *sessions_.FindClient(replica.session);
    std::string why = retired.empty() ? Obstacle(replica, session) : std::string(retired);
    if (why.empty()) why = Serve(replica, session);
    if (!why.empty()) HangUp(replica, session, why);
  }
  std::erase_if(replicas_, is_gone);
  TendStream();
  stats_.connected.Set(static_cast<int64_t>(replicas_.size()));
  stats_.offset.Set(static_cast<int64_t>(stream().offset()));
}

bool ReplicaLinks::WantsTurn() const {
  return std::ranges::any_of(replicas_, [this](const Replica& replica) {
    const bool copies = replica.stage == Stage::kCopies;
    const bool has_bytes =
        copies ? !replica.copy->busy
               : replica.stage == Stage::kFollows && replica.offset < stream().offset();
    const Session* const session = has_bytes ? sessions_.FindClient(replica.session) : nullptr;
    return session != nullptr &&
           (copies ? TakesCopy(*replica.copy, *session) : RoomIn(*session) > 0);
  });
}

std::string ReplicaLinks::Obstacle(const Replica& replica, const Session& session) const {
  const store::Machine& machine = around_.machine();
  if (session.reply_mode != ReplyMode::kOff) return "a replica must not ask for replies";
  if (machine.import().hides_data()) return "only a part of an import has come";
  if (!machine.meets_minimum()) return "this node does not serve its data yet";
  if (!replica.streams) return {};
  // The replica may be the import's source. Each write would then go round for ever.
  if (machine.import().active())
    return "this cluster follows another server: send REPLICAOF NO ONE first";
  const bool placed = replica.stage >= Stage::kAwaitsFile;
  if (placed && (!HasStream() || stream().id() != replica.id))
    return "its stream has ended, so it needs a new copy";
  if (placed && (replica.offset < stream().first() ||
                 (stream().offset() - replica.offset) / kBacklogsForReplica > BacklogBytes()))
    return "it is behind this node's backlog: see repl-backlog-size";
  if (replica.form == store::RdbForm::kCommon &&
      (placed ? replica.offset < stream().field_deadlines_to() : machine.HasFieldDeadlines())) {
    return "fields of a hash have deadlines, which need Redis 8 or Valkey 9; for Redis 7.4 and for "
           "tools, set repl-field-deadlines";
  }
  if (!placed && !HasStream() && around_.now().boot_us - replica.moved_at > kStreamPatienceUs)
    return "the log takes no writes, so the stream cannot begin";
  return {};
}

std::string ReplicaLinks::Serve(Replica& replica, Session& session) {
  const Micros now = around_.now().boot_us;
  session.last_active = now;
  std::string why;
  if (replica.stage == Stage::kAwaitsStream) AwaitStream(replica);
  if (replica.stage == Stage::kAwaitsCut) AwaitCut(replica, session);
  if (replica.stage == Stage::kAwaitsFile) why = AwaitFile(replica, session);
  if (replica.stage == Stage::kCopies) why = SendCopy(replica, session);
  while (replica.stage == Stage::kFollows && replica.offset < stream().offset() &&
         RoomIn(session) > 0) {
    replica.offset += Send(session, stream().BytesAt(replica.offset));
  }
  // A replica hangs up on a silent master, and skips newlines before the copy.
  if (!replica.in_data && now - replica.newline_at >= kNewlineEveryUs) {
    replica.newline_at = now;
    Send(session, "\n");
  }
  return why;
}

void ReplicaLinks::AwaitStream(Replica& replica) const {
  if (replica.streams && !HasStream()) return;
  replica.stage = Stage::kAwaitsCut;
  replica.snapshot = around_.machine().applied();
  // Replicas share a snapshot, because two newer ones would remove the file that is being sent.
  const store::ReplicationStream::Cut cut = stream().cut();
  const bool shares = std::ranges::any_of(replicas_, [](const Replica& other) {
    return other.stage == Stage::kAwaitsFile || other.stage == Stage::kCopies;
  });
  if (shares && replica.streams && cut.index != Index() && cut.offset >= stream().first())
    replica.snapshot = cut.index;
}

void ReplicaLinks::AwaitCut(Replica& replica, Session& session) {
  if (replica.streams && !HasStream()) {
    replica.stage = Stage::kAwaitsStream;
    return;
  }
  replica::Member& member = around_.member();
  const store::ReplicationStream::Cut cut = stream().cut();
  const bool running = member.taker().running();
  if (cut.index < replica.snapshot || (!running && cut.index != member.core().snapshot().index)) {
    if (!running) member.RequestSnapshot();
    return;
  }
  replica.stage = Stage::kAwaitsFile;
  replica.snapshot = cut.index;
  replica.offset = cut.offset;
  replica.id =
      replica.streams ? stream().id() : std::string(store::ReplicationStream::kIdBytes, '0');
  if (replica.psync)
    sessions_.Push(session,
                   "+FULLRESYNC " + replica.id + " " + std::to_string(cut.offset) + "\r\n");
  stats_.full_syncs.Add();
  around_.host().Log(Host::Level::kNotice, NameOfReplica(session) + " gets a full sync at index " +
                                               std::to_string(cut.index.value()));
}

std::string ReplicaLinks::AwaitFile(Replica& replica, const Session& session) {
  const raft::SnapshotMeta& newest = around_.member().core().snapshot();
  if (newest.index != replica.snapshot) {
    const bool comes = newest.index < replica.snapshot && around_.member().taker().running();
    return comes ? "" : "the snapshot for its copy was not written";
  }
  around_.host().ReleaseFreedMemory();  // the buffers that wrote the snapshot
  replica.stage = Stage::kCopies;
  replica.moved_at = around_.now().boot_us;
  replica.copy =
      std::make_shared<Copy>(RdbCopy(newest, replica.form, !session.replica.functions_only));
  return {};
}

std::string ReplicaLinks::SendCopy(Replica& replica, Session& session) {
  const std::shared_ptr<Copy> copy = replica.copy;
  if (copy->busy) return {};
  if (!copy->more.ok()) return "its copy has failed: " + copy->more.status().message();
  readers_.Keep(copy->source.index());
  if (!TakesCopy(*copy, session))
    return around_.now().boot_us - replica.moved_at > kCopyPatienceUs ? "it does not read its copy"
                                                                      : "";
  replica.moved_at = around_.now().boot_us;
  // The first pass is over. The allocator would not reuse its aligned blocks for the second one.
  if (!copy->bytes.empty() && !std::exchange(replica.in_data, true))
    around_.host().ReleaseFreedMemory();
  copy->sent += Send(session, std::string_view(copy->bytes).substr(copy->sent));
  if (copy->sent < copy->bytes.size()) return {};
  if (copy->more.value()) {
    copy->bytes.clear();
    copy->sent = 0;
    copy->busy = true;
    background_.Run(
        [copy, &snapshots = snapshots_] { copy->more = copy->source.Step(snapshots, copy->bytes); },
        [copy] { copy->busy = false; });
  } else if (replica.streams) {
    replica.stage = Stage::kFollows;
    replica.copy.reset();
  } else {
    sessions_.Close(session, Closing::kAfterReplies);
  }
  return {};
}

// After NOMASTERLINK a Redis keeps its data and its offset, logs the text, and tries again.
void ReplicaLinks::HangUp(const Replica& replica, Session& session, const std::string& why) {
  if (replica.in_data) {
    sessions_.Close(session, Closing::kNow);
  } else {
    resp::Reply(&session.output).Error("NOMASTERLINK " + why);
    sessions_.Close(session, Closing::kAfterReplies);
  }
  stats_.hung_up.Add();
  const bool known =
      last_trouble_.ends_with(why) && around_.now().boot_us - logged_at_ < kSameTroubleUs;
  last_trouble_ = NameOfReplica(session) + " is hung up on: " + why;
  if (known) return;
  logged_at_ = around_.now().boot_us;
  around_.host().Log(Host::Level::kWarning, last_trouble_);
}

void ReplicaLinks::TendStream() {
  uint64_t needed = stream().offset() - std::min(stream().offset(), BacklogBytes());
  bool wanted = false;
  for (const Replica& replica : replicas_) {
    wanted |= replica.streams;
    if (replica.streams && replica.stage >= Stage::kAwaitsFile)
      needed = std::min(needed, replica.offset);
  }
  stream().DropBefore(needed);
  if (pings_ != stream().pings()) pinged_at_ = around_.now().boot_us;
  pings_ = stream().pings();
  if (!stream().on()) pings_.reset();
  if (!client_.IsReady()) return;
  (void)client_.TakeReply();
  const Config& config = around_.config();
  const auto silent_s = static_cast<uint64_t>(around_.now().boot_us - pinged_at_) / 1'000'000;
  const uint64_t period_s = std::max<uint64_t>(config.repl_ping_period_s, 1);
  const bool unused =
      config.repl_backlog_ttl_s != 0 && silent_s >= config.repl_backlog_ttl_s + period_s;
  if (wanted && (!HasStream() || silent_s >= period_s)) {
    client_.SendIfDue({"keep-stream", std::to_string(ClusterIdOf(config))},
                      store::Opcode::kKeepStream);
  } else if (stream().on() && (unused || !HasStream()) && around_.member().Serves() &&
             around_.member().KnowsFeatureLevel()) {
    client_.SendIfDue({"raft", "end-stream"}, store::Opcode::kEndStream);
  }
}

std::vector<std::string> ReplicaLinks::Describe() const {
  std::vector<std::string> lines;
  for (const Replica& replica : replicas_) {
    const Session* const session = sessions_.FindClient(replica.session);
    if (session == nullptr) continue;
    const char* const early = replica.in_data ? "send_bulk" : "wait_bgsave";
    lines.push_back("ip=" + HostOfReplica(*session) +
                    ",port=" + std::to_string(session->replica.port) +
                    ",state=" + (replica.stage == Stage::kFollows ? "online" : early) +
                    ",offset=" + std::to_string(session->replica.acknowledged));
  }
  return lines;
}

}  // namespace kvorum::server
