// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_frame.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "raft/codec.h"
#include "server/config/limits.h"
#include "store/command/opcode.h"
#include "store/entry/envelope.h"
#include "store/keyspace/limits.h"

namespace kvorum::server {
namespace {

constexpr size_t kHeaderBytes = 8;                    // length and its CRC
constexpr size_t kMostSilentNodes = size_t{1} << 20;  // more than any cluster has

// Append-only: the numbers are the peer protocol.
enum class Kind : uint8_t {
  kRaft = 1,
  kForward = 2,
  kForwardReply = 3,
  kForwardClose = 4,
  kStateDigest = 5,
  kPublished = 6,
  kBusy = 7,
  kFeatureAbility = 8,
  kKeyUses = 9,
  kBusyLeader = 10,
  kTlsPorts = 11,
  kForwardWithLogins = 12,
  kOnBranch = 13,
  kGroupNews = 14,
  kRelayed = 15,
  kRelayLeft = 16,
  kRelayReplies = 17,
  kSilentNodes = 18,
  kVoteWish = 19,
  kShardMap = 20,
  kNewAddress = 21,
  kForwardWithTokens = 22,
  kRelayedWithTokens = 23,
  kGroupNewsWithReport = 24,
  kFence = 25,
  kSplitRisks = 26,
  kFarEvent = 27,
  kRelayRecall = 28,
  kRivalAddress = 29,
  kSnapshotNotice = 30,
  kLinkProbe = 31,
  kSubscriberQuery = 32,
  kSubscriberReport = 33,
  kEntryMessage = 34,
  kUpgradeHold = 35,
  kLastBackup = 36,
  kSlotPiece = 37,
  kSlotAck = 38,
  kMemoryOverhead = 39,
};

// Fills in the header of the bytes behind `at` and adds the tag. The tag also covers payloads that
// were left out.
void Seal(std::string& out, size_t at, std::span<const raft::LeftOut> left_out, FrameSeal& seal) {
  size_t length = out.size() - at - kHeaderBytes;
  for (const raft::LeftOut& part : left_out) length += part.payload.size();
  PatchU32(out, at, static_cast<uint32_t>(length));
  PatchU32(out, at + 4, Crc32c(0, std::string_view(out).substr(at, 4)));
  seal.Add(std::string_view(out).substr(at, kHeaderBytes));
  at += kHeaderBytes;
  for (const raft::LeftOut& part : left_out) {
    seal.Add(std::string_view(out).substr(at, part.at - at));
    seal.Add(part.payload.view());
    at = part.at;
  }
  const FrameSeal::Tag tag = seal.Finish(std::span(out).subspan(at));
  out.append(tag.data(), tag.size());
}

// About the size of a message that may be large. Without a reservation, the few bytes behind a
// large payload would double the buffer, and need three times its memory.
struct ExpectedBytes {
  static constexpr size_t kAroundPayload = 128;

  template <class List, class SizeOf>
  static size_t Sum(const List& list, SizeOf size_of) {
    size_t bytes = kAroundPayload;
    for (const auto& one : list) bytes += size_of(one) + kAroundPayload;
    return bytes;
  }
  size_t operator()(const raft::Message& message) const {
    const auto* append = std::get_if<raft::Append>(&message);
    if (append == nullptr || !copies_entries) return 0;
    return Sum(append->entries, [](const raft::Entry& entry) { return entry.payload.size(); });
  }
  size_t operator()(const Forward& forward) const {
    return Sum(forward.commands, [](const ForwardedCommand& command) {
      size_t bytes = command.login.size();
      for (const std::string& argument : command.argv) bytes += argument.size() + sizeof(uint32_t);
      return bytes;
    });
  }
  size_t operator()(const Relayed& relayed) const { return (*this)(relayed.forward); }
  size_t operator()(const ForwardReply& all) const {
    return Sum(all.replies, [](const ForwardedReply& reply) { return reply.bytes.size(); });
  }
  size_t operator()(const RelayReplies& all) const {
    return Sum(all.replies, [](const RelayedReply& reply) { return reply.bytes.size(); });
  }
  size_t operator()(const auto& /*small*/) const { return 0; }

  bool copies_entries;
};

// Reads the header of the body that begins here.
FrameState ReadHeader(std::string_view stream, size_t* length, std::string* why) {
  if (stream.size() < kHeaderBytes) return FrameState::kNeedMore;
  Reader header(stream.substr(0, kHeaderBytes));
  *length = header.U32();
  if (header.U32() != Crc32c(0, stream.substr(0, 4))) {
    *why = "a frame whose length is corrupt";
    return FrameState::kBroken;
  }
  if (*length == 0 || *length > kMaxFrameBytes) {
    *why = "a frame of " + std::to_string(*length) + " bytes";
    return FrameState::kBroken;
  }
  return FrameState::kReady;
}

bool HasTokens(const Forward& forward) {
  return std::ranges::any_of(forward.commands,
                             [](const ForwardedCommand& one) { return one.token != Index(); });
}

struct PutMessage {
  std::string& out;
  std::vector<raft::LeftOut>* left_out;

  void operator()(const raft::Message& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kRaft));
    raft::Encode(m, out, left_out);
  }
  void operator()(const Forward& m) const {
    const Kind plain = m.has_logins ? Kind::kForwardWithLogins : Kind::kForward;
    PutCommands(m, plain, Kind::kForwardWithTokens);
  }
  void operator()(const Relayed& m) const {
    PutCommands(m.forward, Kind::kRelayed, Kind::kRelayedWithTokens);
  }
  void PutCommands(const Forward& m, Kind plain, Kind with_tokens) const {
    const bool has_tokens = HasTokens(m);
    PutU8(out, static_cast<uint8_t>(has_tokens ? with_tokens : plain));
    PutU64(out, m.term.value());
    PutU8(out, m.repeated ? 1 : 0);
    PutU64(out, m.start);
    PutVarint(out, m.commands.size());
    for (const ForwardedCommand& command : m.commands) {
      PutVarint(out, command.sequence);
      PutVarint(out, command.client);
      PutU8(out, command.database);
      PutU8(out, static_cast<uint8_t>(command.protocol));
      PutVarint(out, static_cast<uint64_t>(command.form));
      PutVarint(out, command.argv.size());
      for (const std::string& arg : command.argv) PutString(out, arg);
      if (m.has_logins || has_tokens) PutString(out, command.login);
      if (has_tokens) PutVarint(out, command.token.value());
    }
    for (size_t i = 0; i < m.commands.size(); ++i) {
      const std::optional<Caller>& caller = m.commands[i].caller;
      if (!caller) continue;
      PutVarint(out, i);
      PutString(out, caller->address);
      PutString(out, caller->name);
    }
  }
  void operator()(const ForwardReply& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kForwardReply));
    PutU64(out, m.start);
    PutVarint(out, m.replies.size());
    for (const ForwardedReply& reply : m.replies) {
      PutVarint(out, reply.sequence);
      PutU8(out, reply.refused ? 1 : 0);
      PutVarint(out, reply.position.index.value());
      PutVarint(out, reply.position.rank);
      PutString(out, reply.bytes);
    }
  }
  void operator()(const Published& m) const {
    PutU8(out, static_cast<uint8_t>(m.far_event ? Kind::kFarEvent : Kind::kPublished));
    PutVarint(out, m.seen.value());
    PutU8(out, m.shard ? 1 : 0);
    PutString(out, m.channel);
    PutString(out, m.text);
  }
  void operator()(const EntryMessage& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kEntryMessage));
    PutU64(out, m.shard.value());
    PutVarint(out, m.term.value());
    PutU8(out, static_cast<uint8_t>(m.use));
    (*this)(m.message);
  }
  void operator()(const ForwardClose& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kForwardClose));
    PutVarint(out, m.client);
  }
  void operator()(const FeatureAbility& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kFeatureAbility));
    PutVarint(out, m.level);
  }
  void operator()(const KeyUses& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kKeyUses));
    PutVarint(out, m.memory);
    PutVarint(out, m.keys.size());
    for (const uint64_t key : m.keys) PutU64(out, key);
  }
  void operator()(const MemoryOverhead& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kMemoryOverhead));
    PutVarint(out, m.bytes);
  }
  void operator()(const SilentNodes& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kSilentNodes));
    for (const NodeId id : m.nodes) PutVarint(out, id.value());
  }
  void operator()(const VoteWish& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kVoteWish));
    PutU8(out, m.vote ? 1 : 0);
  }
  void operator()(const Busy& m) const {
    if (m.term == Term()) return PutU8(out, static_cast<uint8_t>(Kind::kBusy));
    PutU8(out, static_cast<uint8_t>(Kind::kBusyLeader));
    PutU64(out, m.term.value());
    PutU64(out, m.commit.value());
  }
  void operator()(const TlsPorts& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kTlsPorts));
    PutU16(out, m.port);
    PutU16(out, m.proxy_port);
  }
  void operator()(const OnBranch& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kOnBranch));
    PutU64(out, m.branch.value());
  }
  void operator()(const GroupNews& m) const {
    PutU8(out, static_cast<uint8_t>(m.report ? Kind::kGroupNewsWithReport : Kind::kGroupNews));
    PutVarint(out, m.term.value());
    PutVarint(out, m.leader.value());
    PutU8(out, m.hosts ? 1 : 0);
    for (const uint64_t hash : m.shared) PutU64(out, hash);
    if (m.report) {
      PutU16(out, m.report->level);
      PutVarint(out, m.report->token.value());
      PutU8(out, m.report->healthy ? 1 : 0);
      PutU8(out, m.report->wants_events ? 1 : 0);
      for (const uint64_t hash : m.report->stamped) PutU64(out, hash);
    }
    for (const store::GroupRecord& record : m.records) record.Save(out);
  }
  void operator()(const ShardMap& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kShardMap));
    PutVarint(out, m.logged.value());
    PutU8(out, m.asker_is_running ? 1 : 0);
    for (const store::GroupRecord& record : m.records) record.Save(out);
  }
  void operator()(const NewAddress& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kNewAddress));
    PutString(out, m.text);
  }
  void operator()(const RivalAddress& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kRivalAddress));
    PutString(out, m.text);
  }
  void operator()(const UpgradeHold& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kUpgradeHold));
    PutU32(out, m.serial);
    PutU16(out, m.level);
  }
  void operator()(const LastBackup& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kLastBackup));
    PutU64(out, m.shard.value());
    PutU64(out, m.time_ms);
  }
  void operator()(const SlotPiece& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kSlotPiece));
    PutVarint(out, m.round);
    PutU64(out, m.piece.run);
    PutVarint(out, m.piece.number);
    PutU8(out, static_cast<uint8_t>(m.piece.kind));
    PutString(out, m.piece.body);
  }
  void operator()(const SlotAck& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kSlotAck));
    PutU64(out, m.run);
    PutU8(out, static_cast<uint8_t>(m.state));
    PutString(out, m.why);
    for (const uint64_t number : {m.pieces, m.broken_round, m.term.value()}) PutVarint(out, number);
    PutFixed(out, m.log_time);
  }
  void operator()(const SnapshotNotice& /*m*/) const {
    PutU8(out, static_cast<uint8_t>(Kind::kSnapshotNotice));
  }
  void operator()(const LinkProbe& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kLinkProbe));
    PutU64(out, m.id);
    PutVarint(out, m.next.value());
    PutString(out, m.padding);
  }
  void operator()(const SubscriberQuery& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kSubscriberQuery));
    PutU64(out, m.stream);
    PutVarint(out, m.round);
    PutVarint(out, m.left_out_us);
  }
  void operator()(const SubscriberReport& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kSubscriberReport));
    PutU64(out, m.stream);
    PutVarint(out, m.sequence);
    PutString(out, m.counts);
    PutVarint(out, m.round);
    PutU8(out, m.leads ? 1 : 0);
    for (const NodeId id : m.absent) PutVarint(out, id.value());
  }
  void operator()(const RelayLeft& m) const {
    PutU8(out, static_cast<uint8_t>(m.recall ? Kind::kRelayRecall : Kind::kRelayLeft));
    PutU64(out, m.start);
    PutVarint(out, m.visit);
  }
  void operator()(const Fence& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kFence));
    for (const uint64_t number : {m.asker.value(), m.host.value(), m.token.value()})
      PutVarint(out, number);
    PutU8(out, m.done ? 1 : 0);
  }
  void operator()(const SplitRiskReport& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kSplitRisks));
    PutU8(out, m.settings);
    for (const SplitRisk& risk : m.risks) {
      PutVarint(out, risk.age_s);
      PutString(out, risk.effect);
      PutString(out, risk.request);
    }
  }
  void operator()(const RelayReplies& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kRelayReplies));
    for (const RelayedReply& reply : m.replies) {
      PutU64(out, reply.start);
      for (const uint64_t number : {reply.visit, reply.before, reply.count}) PutVarint(out, number);
      PutU8(out, static_cast<uint8_t>(reply.state));
      PutVarint(out, reply.position.index.value());
      PutU32(out, reply.position.rank);
      PutString(out, reply.bytes);
    }
  }
  void operator()(const StateDigest& m) const {
    PutU8(out, static_cast<uint8_t>(Kind::kStateDigest));
    PutVarint(out, m.index.value());
    PutU64(out, m.digest);
    PutU8(out, m.odd ? 1 : 0);
  }
};

bool GetForward(Reader& in, bool has_tokens, Forward* m) {
  m->term = Term(in.U64());
  const uint8_t repeated = in.U8();
  if (repeated > 1) return false;
  m->repeated = repeated == 1;
  m->start = in.U64();
  const uint64_t count = in.Varint();
  if (count > in.remaining()) return false;
  for (uint64_t i = 0; in.ok() && i < count; ++i) {
    ForwardedCommand command;
    command.sequence = in.Varint();
    command.client = in.Varint();
    command.database = in.U8();
    const uint8_t protocol = in.U8();
    const uint64_t form = in.Varint();
    const uint64_t args = in.Varint();
    if (protocol < 2 || protocol > 3 || form >= store::kOpcodeEnd ||
        command.database >= store::kDatabases || args == 0 || args > in.remaining()) {
      return false;
    }
    command.protocol = static_cast<resp::Protocol>(protocol);
    command.form = static_cast<store::Opcode>(form);
    for (uint64_t a = 0; in.ok() && a < args; ++a) command.argv.emplace_back(in.String());
    if (m->has_logins) command.login = in.String();
    if (has_tokens) command.token = Index(in.Varint());
    m->commands.push_back(std::move(command));
  }
  while (in.ok() && in.remaining() > 0) {
    const uint64_t number = in.Varint();
    if (number >= m->commands.size()) return false;
    m->commands[number].caller = {std::string(in.String()), std::string(in.String())};
  }
  return in.Done();
}

bool GetForwardReply(Reader& in, ForwardReply* m) {
  m->start = in.U64();
  const uint64_t count = in.Varint();
  if (count > in.remaining()) return false;
  for (uint64_t i = 0; in.ok() && i < count; ++i) {
    ForwardedReply reply;
    reply.sequence = in.Varint();
    const uint8_t refused = in.U8();
    if (refused > 1) return false;
    reply.refused = refused == 1;
    reply.position.index = Index(in.Varint());
    const uint64_t rank = in.Varint();
    if (rank > Position::kWhole) return false;
    reply.position.rank = static_cast<uint32_t>(rank);
    reply.bytes = std::string(in.String());
    m->replies.push_back(std::move(reply));
  }
  return in.Done();
}

bool GetPublished(Reader& in, Published* m) {
  m->seen = Index(in.Varint());
  const uint8_t shard = in.U8();
  m->shard = shard == 1;
  m->channel = in.String();
  m->text = in.String();
  return in.Done() && shard <= 1;
}

bool GetEntryMessage(Reader& in, EntryMessage* m) {
  *m = {Branch(in.U64()), Term(in.Varint()), static_cast<EntryMessage::Use>(in.U8())};
  const auto kind = static_cast<Kind>(in.U8());
  m->message.far_event = kind == Kind::kFarEvent;
  return m->use <= EntryMessage::Use::kExpired &&
         (m->message.far_event || kind == Kind::kPublished) && GetPublished(in, &m->message);
}

bool GetKeyUses(Reader& in, KeyUses* m) {
  m->memory = in.Varint();
  const uint64_t count = in.Varint();
  if (!in.ok() || count > in.remaining() / sizeof(uint64_t)) return false;
  for (uint64_t i = 0; i < count; ++i) m->keys.push_back(in.U64());
  return in.Done();
}

bool GetNodeIds(Reader& in, std::vector<NodeId>& ids) {
  while (in.ok() && in.remaining() > 0 && ids.size() < kMostSilentNodes) {
    ids.emplace_back(in.Varint());
  }
  return in.Done();
}

GroupNews GetGroupNews(Reader& in, bool has_report) {
  GroupNews news{
      Term(in.Varint()), NodeId(in.Varint()), in.U8() != 0, {in.U64(), in.U64(), in.U64()}, {}};
  if (has_report) {
    news.report = HostReport{
        in.U16(), Index(in.Varint()), in.U8() != 0, in.U8() != 0, {in.U64(), in.U64(), in.U64()}};
  }
  while (in.ok() && in.remaining() > 0) news.records.push_back(store::GroupRecord::Load(in));
  return news;
}

SlotPiece GetSlotPiece(Reader& in) {
  using PieceKind = store::MigrationPiece::Kind;
  SlotPiece m{in.Varint(),
              {in.U64(), in.Varint(), static_cast<PieceKind>(in.U8()), std::string(in.String())}};
  if (m.piece.kind > PieceKind::kProbe) in.Fail();
  return m;
}

SlotAck GetSlotAck(Reader& in) {
  SlotAck m{in.U64(),
            static_cast<SlotAck::State>(in.U8()),
            std::string(in.String()),
            in.Varint(),
            in.Varint(),
            Term(in.Varint()),
            in.Fixed<UnixMs>()};
  if (m.state > SlotAck::State::kReady) in.Fail();
  return m;
}

RelayReplies GetRelayReplies(Reader& in) {
  RelayReplies all;
  while (in.ok() && in.remaining() > 0) {
    all.replies.push_back({in.U64(),
                           in.Varint(),
                           in.Varint(),
                           in.Varint(),
                           static_cast<VisitState>(in.U8()),
                           {Index(in.Varint()), in.U32()},
                           std::string(in.String())});
    if (all.replies.back().state > VisitState::kBlocked) in.Fail();
  }
  return all;
}

// The messages of a cluster with several groups.
bool GetBetweenGroups(Kind kind, Reader& in, PeerMessage* message) {
  if (kind == Kind::kRelayed || kind == Kind::kRelayedWithTokens) {
    return GetForward(in, kind == Kind::kRelayedWithTokens,
                      &message->emplace<Relayed>(Relayed{{.has_logins = true}}).forward);
  }
  if (kind == Kind::kOnBranch) {
    *message = OnBranch{Branch(in.U64())};
  } else if (kind == Kind::kRelayLeft || kind == Kind::kRelayRecall) {
    *message = RelayLeft{in.U64(), in.Varint(), kind == Kind::kRelayRecall};
  } else if (kind == Kind::kGroupNews || kind == Kind::kGroupNewsWithReport) {
    *message = GetGroupNews(in, kind == Kind::kGroupNewsWithReport);
  } else if (kind == Kind::kFence) {
    *message = Fence{NodeId(in.Varint()), NodeId(in.Varint()), Index(in.Varint()), in.U8() != 0};
  } else if (kind == Kind::kSplitRisks) {
    std::vector<SplitRisk>& risks =
        message->emplace<SplitRiskReport>(SplitRiskReport{in.U8(), {}}).risks;
    while (in.ok() && in.remaining() > 0)
      risks.push_back({in.Varint(), std::string(in.String()), std::string(in.String())});
  } else if (kind == Kind::kShardMap) {
    ShardMap map{Index(in.Varint()), in.U8() != 0, {}};
    while (in.ok() && in.remaining() > 0) map.records.push_back(store::GroupRecord::Load(in));
    *message = std::move(map);
  } else if (kind == Kind::kNewAddress) {
    *message = NewAddress{std::string(in.String())};
  } else if (kind == Kind::kRivalAddress) {
    *message = RivalAddress{std::string(in.String())};
  } else if (kind == Kind::kUpgradeHold) {
    *message = UpgradeHold{in.U32(), in.U16()};
  } else if (kind == Kind::kLastBackup) {
    *message = LastBackup{Branch(in.U64()), in.U64()};
  } else if (kind == Kind::kSlotPiece) {
    *message = GetSlotPiece(in);
  } else if (kind == Kind::kSlotAck) {
    *message = GetSlotAck(in);
  } else if (kind == Kind::kSnapshotNotice) {
    *message = SnapshotNotice{};
  } else if (kind == Kind::kLinkProbe) {
    *message = LinkProbe{in.U64(), NodeId(in.Varint()), std::string(in.String())};
  } else if (kind == Kind::kSubscriberQuery) {
    *message = SubscriberQuery{in.U64(), in.Varint(), in.Varint()};
  } else if (kind == Kind::kSubscriberReport) {
    *message = SubscriberReport{in.U64(), in.Varint(), std::string(in.String()), in.Varint(),
                                in.U8() != 0};
    return GetNodeIds(in, std::get<SubscriberReport>(*message).absent);
  } else if (kind == Kind::kEntryMessage) {
    return GetEntryMessage(in, &message->emplace<EntryMessage>());
  } else if (kind == Kind::kRelayReplies) {
    *message = GetRelayReplies(in);
  } else {
    return false;
  }
  return in.Done();
}

bool GetRaft(std::string_view bytes, const raft::Whole& whole, PeerMessage* message) {
  std::optional<raft::Message> raft = raft::Decode(bytes, whole);
  if (!raft) return false;
  // Hostile entries must not get into a log, so they are checked first.
  if (const auto* append = std::get_if<raft::Append>(&*raft)) {
    for (const raft::Entry& entry : append->entries) {
      if (entry.type == raft::EntryType::kBatch &&
          !store::EnvelopeReader::Validate(entry.payload.view()).ok()) {
        return false;
      }
    }
  }
  *message = std::move(*raft);
  return true;
}

bool GetMessage(std::string_view body, const raft::Whole& whole, PeerMessage* message) {
  Reader in(body.substr(1));
  switch (static_cast<Kind>(body.front())) {
    case Kind::kRaft:
      return GetRaft(body.substr(1), whole, message);
    case Kind::kForward:
    case Kind::kForwardWithLogins:
    case Kind::kForwardWithTokens: {
      const auto kind = static_cast<Kind>(body.front());
      Forward forward{.has_logins = kind != Kind::kForward};
      if (!GetForward(in, kind == Kind::kForwardWithTokens, &forward)) return false;
      *message = std::move(forward);
      return true;
    }
    case Kind::kForwardReply: {
      ForwardReply reply;
      if (!GetForwardReply(in, &reply)) return false;
      *message = std::move(reply);
      return true;
    }
    case Kind::kForwardClose: {
      *message = ForwardClose{in.Varint()};
      return in.Done();
    }
    case Kind::kFeatureAbility: {
      const uint64_t level = in.Varint();
      *message = FeatureAbility{static_cast<uint16_t>(level)};
      return in.Done() && level > 0 && level <= UINT16_MAX;
    }
    case Kind::kKeyUses:
      return GetKeyUses(in, &message->emplace<KeyUses>());
    case Kind::kMemoryOverhead:
      *message = MemoryOverhead{in.Varint()};
      return in.Done();
    case Kind::kPublished:
      return GetPublished(in, &message->emplace<Published>());
    case Kind::kFarEvent:
      return GetPublished(in, &message->emplace<Published>(Published{.far_event = true}));
    case Kind::kStateDigest: {
      StateDigest digest{Index(in.Varint()), in.U64()};
      const uint8_t odd = in.U8();
      if (!in.Done() || odd > 1) return false;
      digest.odd = odd == 1;
      *message = digest;
      return true;
    }
    case Kind::kSilentNodes:
      return GetNodeIds(in, message->emplace<SilentNodes>().nodes);
    case Kind::kVoteWish: {
      const uint8_t vote = in.U8();
      *message = VoteWish{vote == 1};
      return in.Done() && vote <= 1;
    }
    case Kind::kTlsPorts:
      *message = TlsPorts{in.U16(), in.U16()};
      return in.Done();
    case Kind::kBusy:
      *message = Busy{};
      return in.Done();
    case Kind::kBusyLeader: {
      const Term term(in.U64());
      *message = Busy{term, Index(in.U64())};
      return in.Done() && term != Term();
    }
    default:
      return GetBetweenGroups(static_cast<Kind>(body.front()), in, message);
  }
}

}  // namespace

void EncodeFrame(const PeerMessage& message, FrameSeal& seal, std::string& out,
                 std::vector<raft::LeftOut>* left_out) {
  if (seal.encrypts()) left_out = nullptr;
  out.reserve(out.size() + std::visit(ExpectedBytes{left_out == nullptr}, message));
  const size_t at = out.size();
  const size_t before = left_out == nullptr ? 0 : left_out->size();
  out.append(kHeaderBytes, '\0');
  std::visit(PutMessage{out, left_out}, message);
  Seal(out, at,
       left_out == nullptr ? std::span<raft::LeftOut>() : std::span(*left_out).subspan(before),
       seal);
}

LinkKind LinkFor(const PeerMessage& message) {
  const auto* reply = std::get_if<ForwardReply>(&message);
  if (reply != nullptr && reply->overtakes) return LinkKind::kControl;
  if (std::holds_alternative<SubscriberQuery>(message)) return LinkKind::kControl;
  const auto* probe = std::get_if<LinkProbe>(&message);
  if (probe != nullptr && probe->IsReport()) return LinkKind::kControl;
  const auto* raft = std::get_if<raft::Message>(&message);
  if (raft == nullptr) return LinkKind::kBulk;
  const bool bulk = std::holds_alternative<raft::Append>(*raft) ||
                    std::holds_alternative<raft::InstallSnapshot>(*raft);
  return bulk ? LinkKind::kBulk : LinkKind::kControl;
}

std::optional<LinkKind> ReturnLinkFor(const PeerMessage& message) {
  const auto* raft = std::get_if<raft::Message>(&message);
  if (std::get_if<raft::AppendReply>(raft) != nullptr) return LinkKind::kBulk;
  if (std::get_if<raft::ReadIndexReply>(raft) != nullptr) return LinkKind::kControl;
  return std::nullopt;
}

size_t FrameBytes(std::string_view stream) {
  size_t length = 0;
  std::string ignored;
  if (ReadHeader(stream, &length, &ignored) != FrameState::kReady) return 0;
  return kHeaderBytes + length + FrameSeal::kTagBytes;
}

std::string SealedFrame(std::string_view body, FrameSeal& seal) {
  std::string frame(kHeaderBytes, '\0');
  frame += body;
  Seal(frame, 0, {}, seal);
  return frame;
}

FrameState OpenFrame(std::span<char> stream, FrameSeal& seal, std::string_view* body, size_t* size,
                     std::string* why) {
  const std::string_view bytes(stream.data(), stream.size());
  size_t length = 0;
  const FrameState state = ReadHeader(bytes, &length, why);
  if (state != FrameState::kReady) return state;
  *size = kHeaderBytes + length + FrameSeal::kTagBytes;
  if (bytes.size() < *size) return FrameState::kNeedMore;
  if (!seal.Open(bytes.substr(0, kHeaderBytes), stream.subspan(kHeaderBytes, length),
                 bytes.substr(kHeaderBytes + length, FrameSeal::kTagBytes))) {
    *why = "a frame that fails authentication";
    return FrameState::kBroken;
  }
  *body = bytes.substr(kHeaderBytes, length);
  return FrameState::kReady;
}

FrameState DecodeFrame(std::span<char> stream, const raft::Whole& whole, FrameSeal& seal,
                       PeerMessage* message, size_t* size, std::string* why) {
  std::string_view body;
  const FrameState state = OpenFrame(stream, seal, &body, size, why);
  if (state != FrameState::kReady) return state;
  if (!GetMessage(body, whole, message)) {
    *why = "a malformed message of kind " + std::to_string(static_cast<uint8_t>(body.front()));
    return FrameState::kBroken;
  }
  return FrameState::kReady;
}

}  // namespace kvorum::server
