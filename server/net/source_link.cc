// SPDX-License-Identifier: Apache-2.0
#include "server/net/source_link.h"

#include <chrono>
#include <sstream>
#include <utility>
#include <vector>

#include "resp/format.h"
#include "server/import/command_stream.h"
#include "server/import/rdb_file.h"
#include "server/net/blocking_client.h"
#include "server/net/clocks.h"

namespace kvorum::server {
namespace {

using PieceKind = PieceWriter::Kind;

constexpr std::chrono::milliseconds kStepPatience{3000};
constexpr std::chrono::milliseconds kLookEvery{10};
constexpr Micros kAcknowledgeUs = 250'000;
constexpr Micros kSilenceUs = 60'000'000;  // a master sends a PING every ten seconds

class SourceLink {
 public:
  SourceLink(const Config& config, const store::ImportState& from, PieceSink& sink)
      : config_(config), from_(from), sink_(sink) {}

  void Run() {
    link_ = EnterSource(config_, from_.source, from_.port, client_);
    if (link_.ok() && Greet()) Synchronize();
    if (link_.ok() && !in_.ok() && !in_.ended())
      return out_.Say(PieceKind::kFailure,
                      (streams_ ? "the stream, " : "the copy, ") + in_.fault());
    out_.Say(PieceKind::kLinkLost,
             from_.source + ":" + std::to_string(from_.port) + ": " + link_.message());
  }

 private:
  bool Greet() {
    if (from_.stage != store::ImportState::Stage::kFollowing && !from_.from_cluster)
      WarnOfCluster();
    // Older servers refuse these, and that does no harm. Without the version, Valkey cannot send
    // fields with deadlines.
    Ask({"REPLCONF", "listening-port",
         std::to_string(config_.port != 0 ? config_.port : config_.tls_port)});
    Ask({"REPLCONF", "capa", "eof", "capa", "psync2"});
    Ask({"REPLCONF", "version", "9.0.0"});
    return link_.ok();
  }

  // HELLO needs no permission. Its reply has no simple string, so that of REPLCONF ends it.
  void WarnOfCluster() {
    std::string line = Ask({"HELLO", "2"});
    if (!line.starts_with('*')) return;
    bool is_cluster = false;
    line = Ask({"REPLCONF", "capa", "psync2"});
    while (in_.ok() && !line.starts_with('+') && !line.starts_with('-')) {
      const bool is_mode = std::exchange(line, NextLine()) == "mode";
      if (is_mode) is_cluster = (line = NextLine()) == "cluster";
    }
    if (!is_cluster) return;
    out_.Warn(
        "the source is a node of a Redis Cluster, and only the keys of its own slots are copied. "
        "REPLICAOF host port CLUSTER copies all");
  }

  void Synchronize() {
    const bool known = from_.stage == store::ImportState::Stage::kFollowing;
    const std::string reply =
        known ? Ask({"PSYNC", from_.stream_id, std::to_string(from_.offset + 1)})
              : Ask({"PSYNC", "?", "-1"});
    std::istringstream words(reply);
    std::string verdict;
    std::string id;
    uint64_t offset = 0;
    words >> verdict >> id >> offset;
    if (known && verdict == "+CONTINUE")
      return Stream(id.empty() ? from_.stream_id : id, from_.offset, from_.database);
    if (verdict != "+FULLRESYNC" || words.fail()) return (void)Refused("PSYNC", reply);
    // "$<size>", or "$EOF:<mark>" with the same mark behind the copy.
    const std::string head = NextLine();
    if (!head.starts_with('$')) return (void)Refused("PSYNC", head);
    out_.Say(PieceKind::kBegin);
    out_.Begin(PieceKind::kCopy, "the copy");
    in_.CountFrom(0);
    copies_ = true;
    const uint8_t database = ReadRdb(in_, out_);
    in_.BeginRecord();
    constexpr std::string_view kMarked = "$EOF:";
    const bool whole = head.starts_with(kMarked)
                           ? in_.Take(head.size() - kMarked.size()) == head.substr(kMarked.size())
                           : head == "$" + std::to_string(in_.place());
    if (!whole) in_.Fail("the copy does not end where the source has said");
    if (in_.ok()) Stream(id, offset, database);
  }

  void Stream(const std::string& id, uint64_t offset, uint8_t database) {
    streams_ = true;
    spoke_at_ = 0;
    in_.CountFrom(offset);
    out_.Begin(PieceKind::kStream, id);
    out_.Add({}, offset, database);
    ReadCommands(in_, database, out_);
  }

  bool Refused(const std::string& what, const std::string& reply) {
    if (link_.ok()) link_ = {StatusCode::kInvalid, what + " was answered with " + reply};
    return false;
  }

  std::string Ask(const std::vector<std::string>& argv) {
    if (link_.ok()) link_ = client_.Send(RequestOf(argv));
    return NextLine();
  }

  // A master sends empty lines while it makes the copy.
  std::string NextLine() {
    std::string_view line;
    while (line.empty() && in_.ok()) {
      in_.BeginRecord();
      line = in_.Line();
    }
    return std::string(line);
  }

  // The stream begins only after an acknowledgement that comes when the source is ready for it. So
  // they are repeated.
  void Acknowledge() {
    const uint64_t applied = streams_ ? sink_.applied() : 0;
    if (!(copies_ || streams_) ||
        (applied == acknowledged_ && BootMicros() - spoke_at_ < kAcknowledgeUs))
      return;
    spoke_at_ = BootMicros();
    acknowledged_ = applied;
    const std::string argv[] = {"REPLCONF", "ACK", std::to_string(applied)};
    link_ = client_.Send(streams_ ? RequestOf(argv) : "\n");
  }

  bool Receive(std::string& to) {
    if (!client_.Speaks({})) out_.Flush();
    const Micros since = BootMicros();
    while (link_.ok() && sink_.wanted()) {
      Acknowledge();
      if (!client_.input().empty()) {
        to.append(client_.input());
        client_.input().clear();
        return true;
      }
      if (link_.ok() && client_.Speaks(kLookEvery)) {
        // With TLS, bytes may come that hold no data.
        if (Status status = client_.Receive(); status.code() != StatusCode::kBusy) link_ = status;
      } else if (BootMicros() - since > kSilenceUs) {
        link_ = {StatusCode::kIo, "it has been silent for a minute"};
      }
    }
    return false;
  }

  const Config& config_;
  const store::ImportState& from_;
  PieceSink& sink_;
  PieceWriter out_{sink_};
  BlockingClient client_{kStepPatience};
  SourceBytes in_{[this](std::string& to) { return Receive(to); }};
  Status link_;
  bool copies_ = false;
  bool streams_ = false;
  Micros spoke_at_ = 0;
  uint64_t acknowledged_ = 0;
};

}  // namespace

Status EnterSource(const Config& config, const std::string& host, uint16_t port,
                   BlockingClient& client) {
  Status status = client.Connect(host, port);
  if (status.ok() && config.tls_replication) {
    const Result<TlsContext> context = TlsContext::ForClient(TlsAsClient(config));
    status = context.ok() ? client.StartTls(context.value(), host) : context.status();
  }
  if (!status.ok() || config.masterauth.empty()) return status;
  std::vector<std::string> auth{"AUTH", config.masterauth};
  if (!config.masteruser.empty()) auth.insert(auth.begin() + 1, config.masteruser);
  const Result<std::string> reply = client.Call(auth);
  if (!reply.ok() || reply.value() == "+OK\r\n") return reply.status();
  // The rest of an error may repeat the password.
  return {StatusCode::kInvalid, "masterauth was answered with " +
                                    reply.value().substr(0, reply.value().find_first_of(" \r"))};
}

void FollowSource(const Config& config, const store::ImportState& from, PieceSink& sink) {
  SourceLink(config, from, sink).Run();
}

}  // namespace kvorum::server
