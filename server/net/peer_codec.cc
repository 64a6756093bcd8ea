// SPDX-License-Identifier: Apache-2.0
//
// Each message has one description, which serves both directions. A message without one does not
// compile. The kinds are the peer protocol, so their numbers never change.
#include "server/net/peer_codec.h"

#include <algorithm>
#include <array>
#include <concepts>
#include <utility>
#include <variant>

#include "base/check.h"
#include "server/net/peer_fields.h"
#include "store/command/opcode.h"
#include "store/entry/envelope.h"
#include "store/keyspace/limits.h"

namespace kvorum::server {
namespace {

constexpr size_t kMostNodes = size_t{1} << 20;  // more than any cluster has

// ---- Raft messages and forwarded commands, by hand ----------------------------------------------

constexpr uint8_t kRaftKind = 1;
constexpr uint8_t kForwardKind = 2;
constexpr uint8_t kForwardWithLoginsKind = 12;
constexpr uint8_t kForwardWithTokensKind = 22;
constexpr uint8_t kRelayedKind = 15;
constexpr uint8_t kRelayedWithTokensKind = 23;

void Describe(FieldWriter& io, const raft::Message& m) {
  io.Kind(kRaftKind);
  raft::Encode(m, io.out(), io.left_out());
}

void Describe(FieldReader& io, raft::Message& m) {
  io.Kind(kRaftKind);
  std::optional<raft::Message> decoded =
      raft::Decode(io.in().Take(io.in().remaining()), io.whole());
  if (!decoded) return io.in().Fail();
  m = std::move(*decoded);
  const auto* const append = std::get_if<raft::Append>(&m);
  if (append == nullptr) return;
  // Hostile entries must not get into a log, so they are checked first.
  for (const raft::Entry& entry : append->entries) {
    io.Require(entry.type != raft::EntryType::kBatch ||
               store::EnvelopeReader::Validate(entry.payload.view()).ok());
  }
}

// Added to the protocol of a forwarded command.
constexpr uint8_t kRefusesPartialMark = 128;

bool HasTokens(const Forward& forward) {
  return std::ranges::any_of(forward.commands,
                             [](const ForwardedCommand& one) { return one.token != Index(); });
}

void PutForward(std::string& out, const Forward& m, uint8_t plain, uint8_t with_tokens) {
  const bool has_tokens = HasTokens(m);
  PutU8(out, has_tokens ? with_tokens : plain);
  PutU64(out, m.term.value());
  PutU8(out, m.repeated ? 1 : 0);
  PutU64(out, m.start);
  PutVarint(out, m.commands.size());
  for (const ForwardedCommand& command : m.commands) {
    PutVarint(out, command.sequence);
    PutVarint(out, command.client);
    PutU8(out, command.database);
    PutU8(out, static_cast<uint8_t>(static_cast<int>(command.protocol) +
                                    (command.refuses_partial ? kRefusesPartialMark : 0)));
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
    const uint8_t marked = in.U8();
    const int protocol = marked % kRefusesPartialMark;
    command.refuses_partial = marked >= kRefusesPartialMark;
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

void Describe(FieldWriter& io, const Forward& m) {
  PutForward(io.out(), m, m.has_logins ? kForwardWithLoginsKind : kForwardKind,
             kForwardWithTokensKind);
}

void Describe(FieldReader& io, Forward& m) {
  const uint8_t kind = io.TakeKind({kForwardKind, kForwardWithLoginsKind, kForwardWithTokensKind});
  m.has_logins = kind != kForwardKind;
  io.Require(GetForward(io.in(), kind == kForwardWithTokensKind, &m));
}

void Describe(FieldWriter& io, const Relayed& m) {
  PutForward(io.out(), m.forward, kRelayedKind, kRelayedWithTokensKind);
}

void Describe(FieldReader& io, Relayed& m) {
  const uint8_t kind = io.TakeKind({kRelayedKind, kRelayedWithTokensKind});
  m.forward.has_logins = true;
  io.Require(GetForward(io.in(), kind == kRelayedWithTokensKind, &m.forward));
}

// ---- all others, by their fields ----------------------------------------------------------------

// A writer has the message as a constant.
template <class Given, class Message>
concept Is = std::same_as<std::remove_const_t<Given>, Message>;

void Describe(auto& io, Is<ForwardReply> auto& m) {
  io.Kind(3);
  io.Fixed(m.start);
  io.Counted(m.replies, [&](auto& reply) {
    io.Varint(reply.sequence);
    io.Flag(reply.refused);
    io.Varint(reply.position.index, reply.position.rank);
    io.Bytes(reply.bytes);
  });
}

void Describe(auto& io, Is<ForwardClose> auto& m) {
  io.Kind(4, 49, m.may_read);
  io.Varint(m.client);
}

void Describe(auto& io, Is<StateDigest> auto& m) {
  io.Kind(5);
  io.Varint(m.index);
  io.Fixed(m.digest);
  io.Flag(m.odd);
}

void Describe(auto& io, Is<Published> auto& m) {
  io.Kind(6, 27, m.far_event);
  io.Varint(m.seen);
  io.Flag(m.shard);
  io.Bytes(m.channel, m.text);
}

void Describe(auto& io, Is<Busy> auto& m) {
  bool leads = m.term != Term();
  io.Kind(7, 10, leads);
  if (!leads) return;
  io.Fixed(m.term, m.commit);
  io.Require(m.term != Term());
}

void Describe(auto& io, Is<FeatureAbility> auto& m) {
  io.Kind(8);
  io.Varint(m.level);
  io.Require(m.level > 0);
}

void Describe(auto& io, Is<KeyUses> auto& m) {
  io.Kind(9);
  io.Varint(m.memory);
  io.Counted(m.keys, [&](auto& key) { io.Fixed(key); });
}

void Describe(auto& io, Is<TlsPorts> auto& m) {
  io.Kind(11);
  io.Fixed(m.port, m.proxy_port);
}

void Describe(auto& io, Is<OnBranch> auto& m) {
  io.Kind(13);
  io.Fixed(m.branch);
}

void Describe(auto& io, Is<GroupNews> auto& m) {
  bool has_report = m.report.has_value();
  io.Kind(14, 24, has_report);
  io.Varint(m.term, m.leader);
  io.LooseFlag(m.hosts);
  for (auto& hash : m.shared) io.Fixed(hash);
  io.Optional(has_report, m.report, [&](auto& report) {
    io.Fixed(report.level);
    io.Varint(report.token);
    io.LooseFlag(report.healthy);
    io.LooseFlag(report.wants_events);
    for (auto& hash : report.stamped) io.Fixed(hash);
  });
  io.Rest(m.records, [&](auto& record) { io.Record(record); });
}

void Describe(auto& io, Is<RelayLeft> auto& m) {
  io.Kind(16, 28, m.recall);
  io.Fixed(m.start);
  io.Varint(m.visit);
}

void Describe(auto& io, Is<RelayReplies> auto& m) {
  io.Kind(17);
  io.Rest(m.replies, [&](auto& reply) {
    io.Fixed(reply.start);
    io.Varint(reply.visit, reply.before, reply.count);
    io.Enum(reply.state, VisitState::kBlocked);
    io.Varint(reply.position.index);
    io.Fixed(reply.position.rank);
    io.Bytes(reply.bytes);
  });
}

void Describe(auto& io, Is<SilentNodes> auto& m) {
  io.Kind(18);
  io.Rest(m.nodes, [&](auto& id) { io.Varint(id); }, kMostNodes);
}

void Describe(auto& io, Is<VoteWish> auto& m) {
  io.Kind(19);
  io.Flag(m.vote);
}

void Describe(auto& io, Is<ShardMap> auto& m) {
  io.Kind(20);
  io.Varint(m.logged);
  io.LooseFlag(m.asker_is_running);
  io.Rest(m.records, [&](auto& record) { io.Record(record); });
}

void Describe(auto& io, Is<NewAddress> auto& m) {
  io.Kind(21);
  io.Bytes(m.text);
}

void Describe(auto& io, Is<Fence> auto& m) {
  io.Kind(25);
  io.Varint(m.asker, m.host, m.token);
  io.LooseFlag(m.done);
}

void Describe(auto& io, Is<SplitRiskReport> auto& m) {
  io.Kind(26);
  io.Fixed(m.settings);
  io.Rest(m.risks, [&](auto& risk) {
    io.Varint(risk.age_s);
    io.Bytes(risk.effect, risk.request);
  });
}

void Describe(auto& io, Is<RivalAddress> auto& m) {
  io.Kind(29);
  io.Bytes(m.text);
}

void Describe(auto& io, Is<SnapshotNotice> auto& /*m*/) { io.Kind(30); }

void Describe(auto& io, Is<LinkProbe> auto& m) {
  io.Kind(31);
  io.Fixed(m.id);
  io.Varint(m.next);
  io.Bytes(m.padding);
}

void Describe(auto& io, Is<SubscriberQuery> auto& m) {
  io.Kind(32);
  io.Fixed(m.stream);
  io.Varint(m.round, m.left_out_us);
}

void Describe(auto& io, Is<SubscriberReport> auto& m) {
  io.Kind(33);
  io.Fixed(m.stream);
  io.Varint(m.sequence);
  io.Bytes(m.counts);
  io.Varint(m.round);
  io.LooseFlag(m.leads);
  io.Rest(m.absent, [&](auto& id) { io.Varint(id); }, kMostNodes);
}

void Describe(auto& io, Is<EntryMessage> auto& m) {
  bool has_origin = m.message.origin.has_value();
  io.Kind(34, 50, has_origin);
  io.Optional(has_origin, m.message.origin, [&](auto& origin) {
    io.Varint(origin.slot, origin.epoch);
    io.Require(origin.slot <= kLastHashSlot);
  });
  io.Fixed(m.shard);
  io.Varint(m.term);
  io.Enum(m.use, EntryMessage::Use::kProgress);
  Describe(io, m.message);
}

void Describe(auto& io, Is<UpgradeHold> auto& m) {
  io.Kind(35);
  io.Fixed(m.serial, m.level);
}

void Describe(auto& io, Is<LastBackup> auto& m) {
  io.Kind(36);
  io.Fixed(m.shard, m.time_ms);
}

void Describe(auto& io, Is<SlotPiece> auto& m) {
  io.Kind(37);
  io.Varint(m.round);
  io.Fixed(m.piece.run);
  io.Varint(m.piece.number);
  io.Enum(m.piece.kind, store::MigrationPiece::Kind::kProbe);
  io.Bytes(m.piece.body);
}

void Describe(auto& io, Is<SlotAck> auto& m) {
  io.Kind(38);
  io.Fixed(m.run);
  io.Enum(m.state, SlotAck::State::kReady);
  io.Bytes(m.why);
  io.Varint(m.pieces, m.broken_round, m.term);
  io.Fixed(m.log_time);
}

void Describe(auto& io, Is<MemoryOverhead> auto& m) {
  io.Kind(39);
  io.Varint(m.bytes);
}

void Describe(auto& io, Is<Waiters> auto& m) {
  io.Kind(40);
  io.Varint(m.term);
  io.Enum(m.step, Waiters::Step::kEnds);
  io.Rest(m.items, [&](auto& item) {
    io.Varint(item.client);
    io.Fixed(item.database);
    io.Require(item.database < store::kDatabases);
    io.Counted(item.argv, [&](auto& argument) { io.Bytes(argument); });
  });
}

void Describe(auto& io, Is<WaiterCalls> auto& m) {
  io.Kind(41);
  io.Enum(m.again, WaiterCalls::Again::kLater);
  io.Counted(m.clients, [&](auto& client) { io.Varint(client); });
}

void Describe(auto& io, Is<ClientQuery> auto& m) {
  io.Kind(42);
  io.Fixed(m.id);
  io.Counted(m.argv, [&](auto& argument) { io.Bytes(argument); });
}

void Describe(auto& io, Is<ClientAnswer> auto& m) {
  io.Kind(43);
  io.Fixed(m.id);
  io.Bytes(m.reply);
}

void Describe(auto& io, Is<CommitWish> auto& /*m*/) { io.Kind(44); }

void Describe(auto& io, Is<CommitNotice> auto& m) {
  io.Kind(45);
  io.Varint(m.term, m.commit);
}

void DescribeCursor(auto& io, auto& cursor) { io.Varint(cursor.part, cursor.slot, cursor.offset); }

void Describe(auto& io, Is<UseQuery> auto& m) {
  io.Kind(46);
  DescribeCursor(io, m.from);
}

void Describe(auto& io, Is<UseAnswer> auto& m) {
  bool has_page = m.page.has_value();
  io.Kind(47, 48, has_page);
  io.Optional(has_page, m.page, [&](auto& page) {
    io.Flag(m.is_last);
    DescribeCursor(io, page.from);
    DescribeCursor(io, page.next);
    io.Varint(page.tick, page.all_fingerprints);
    io.Counted(page.history, [&](auto& age) { io.Varint(age.ticks, age.seconds); });
    io.Counted(page.keys, [&](auto& key) { io.Fixed(key.place, key.use); });
    io.Counted(page.fingerprints, [&](auto& fingerprint) { io.Fixed(fingerprint); });
  });
}

void DescribeStream(auto& io, auto& stream) {
  io.Varint(stream.sender, stream.receiver);
  io.Fixed(stream.start);
}

void DescribeBody(auto& /*io*/, Is<std::monostate> auto& /*probe*/) {}
void DescribeBody(auto& io, Is<Published> auto& body) { Describe(io, body); }
void DescribeBody(auto& io, Is<EntryMessage> auto& body) {
  io.Varint(body.ordinal);
  Describe(io, body);
}
void DescribeBody(auto& io, Is<MissedSlot> auto& body) {
  io.Varint(body.slot);
  io.Require(body.slot <= kLastHashSlot);
}

void Describe(auto& io, Is<NumberedMessage> auto& m) {
  io.Kind(51);
  DescribeStream(io, m.stream);
  io.Varint(m.first, m.lost_age_us, m.number, m.age_us);
  io.Fixed(m.shard);
  io.OneOf(m.body, [&](auto& body) { DescribeBody(io, body); });
}

void Describe(auto& io, Is<MessageReceipt> auto& m) {
  io.Kind(52);
  DescribeStream(io, m.stream);
  io.Varint(m.next);
}

void Describe(auto& io, Is<SubscriberSync> auto& m) {
  io.Kind(53);
  io.Fixed(m.round);
  io.Flag(m.is_answer);
}

void Describe(auto& io, Is<KeyCounts> auto& m) {
  io.Kind(54);
  io.Counted(m.databases, [&](auto& database) {
    io.Fixed(database.number);
    io.Require(database.number < store::kDatabases);
    io.Varint(database.keys, database.with_ttl, database.average_ttl_ms, database.with_field_ttls);
  });
}

// ---- from a kind to its message -----------------------------------------------------------------

using MessageReader = void (*)(FieldReader&, PeerMessage&);
using ReadersByKind = std::array<MessageReader, UINT8_MAX + 1>;

template <size_t kAlternative>
void ReadAlternative(FieldReader& io, PeerMessage& message) {
  Describe(io, message.emplace<kAlternative>());
}

// Offers each kind to each description.
template <size_t... kAlternatives>
ReadersByKind FindReaders(std::index_sequence<kAlternatives...> /*all*/) {
  ReadersByKind readers{};
  const raft::Whole none;
  PeerMessage message;
  for (size_t kind = 0; kind < readers.size(); ++kind) {
    const auto byte = static_cast<char>(kind);
    for (const MessageReader read : {&ReadAlternative<kAlternatives>...}) {
      FieldReader io({&byte, 1}, none);
      read(io, message);
      if (io.knows_kind()) KV_CHECK(std::exchange(readers[kind], read) == nullptr);
    }
  }
  return readers;
}

}  // namespace

void EncodeMessage(const PeerMessage& message, std::string& out,
                   std::vector<raft::LeftOut>* left_out) {
  FieldWriter io(out, left_out);
  std::visit([&io](const auto& one) { Describe(io, one); }, message);
}

bool DecodeMessage(std::string_view body, const raft::Whole& whole, PeerMessage* message) {
  static const ReadersByKind readers =
      FindReaders(std::make_index_sequence<std::variant_size_v<PeerMessage>>());
  const MessageReader read = body.empty() ? nullptr : readers[static_cast<uint8_t>(body.front())];
  if (read == nullptr) return false;
  FieldReader io(body, whole);
  read(io, *message);
  return io.in().Done();
}

}  // namespace kvorum::server
