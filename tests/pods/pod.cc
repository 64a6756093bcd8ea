// SPDX-License-Identifier: Apache-2.0
#include "tests/pods/pod.h"

#include <utility>

#include "server/commands/diagnosis.h"
#include "server/commands/families.h"
#include "server/config/limits.h"
#include "server/net/blocking_client.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/session/sessions.h"
#include "tests/pods/stateful_set.h"

namespace kvorum::pods {

using server::AutoId;

Pod::Pod(StatefulSet& set, int ordinal, std::shared_ptr<disk::MemoryFiles> volume)
    : set_(set),
      ordinal_(ordinal),
      volume_(std::move(volume)),
      config_(ConfigOf(ordinal)),
      auto_id_(*volume_, config_, [&set] { return set.rng().Next(); }) {
  Check(auto_id_.Open(set.now().boot_us));
}

// Destructors must not reach the disk.
Pod::~Pod() { volume_->StopAtChange(1); }

bool Pod::Check(const Status& status) {
  if (!status.ok() && !volume_->stopped()) set_.Fail(State() + ": " + status.message());
  ended_ |= !status.ok();
  return status.ok();
}

std::string Pod::State() const {
  std::string text = "pod " + std::to_string(ordinal_);
  if (node_ == nullptr) return text + ", " + auto_id_.waits_for();
  text += ", node " + std::to_string(config_.node_id.value());
  for (const auto& finding : server::Diagnose(*node_).findings) text += ", " + finding.Text();
  return text;
}

void Pod::Tick() {
  if (ended()) return;
  if (node_ == nullptr) return Wait();
  Turn();
  if (!terminating() || !(node_->Drained() || set_.now().boot_us >= kill_at_)) return;
  ended_ = true;
  if (restarts_) Check(server::NoteRemoval(*volume_, node_->member().core(), set_.rng().Next()));
}

void Pod::Terminate() {
  restarts_ = false;
  if (terminating()) return;
  kill_at_ = set_.now().boot_us + server::kDemotionPatienceUs;
  ended_ |= node_ == nullptr;
  inputs_.emplace_back([this] { node_->BeginDrain(); });
}

void Pod::RestartAsNewNode() {
  Terminate();
  restarts_ = true;
}

// ---- before the node has an id ------------------------------------------------------------------

// One question at a time, so the first answers of a round may be outdated at its end.
void Pod::Wait() {
  if (auto_id_.done()) return Boot();
  if (set_.now().boot_us < next_step_at_) return;
  next_step_at_ =
      set_.now().boot_us + set_.rng().Between(0, set_.rng().OneIn(1, 20) ? 900'000 : 50'000);
  if (answers_.empty()) addressees_ = auto_id_.Addressees();
  if (answers_.size() < addressees_.size())
    return answers_.push_back(Ask(addressees_[answers_.size()]));
  Check(auto_id_.Hear(std::exchange(answers_, {}), std::exchange(call_, {}), set_.now().boot_us));
}

AutoId::Answer Pod::Ask(const server::NodeAddress& address) {
  const std::optional<Pod*> found = set_.Resolve(*this, address);
  if (!found) return {address, AutoId::Answer::Kind::kUnresolved, "no such name"};
  const std::string reply = *found == nullptr ? "" : (*found)->Reply(auto_id_.Question());
  if (reply.empty()) return {address, AutoId::Answer::Kind::kSilent, "no answer"};
  return {address, AutoId::Answer::Kind::kReply, reply};
}

std::string Pod::Reply(const std::vector<std::string>& question) {
  if (node_ == nullptr) return auto_id_.done() ? "" : auto_id_.OwnReply();
  server::Session* const session =
      node_->Open(server::PortKind::kCluster, server::Source::kJoiningNode);
  session->input = server::RequestOf(question);
  node_->Touch(session);
  Turn();
  const std::string reply = session->output;
  node_->Closed(session);
  return ended() ? "" : reply;
}

void Pod::Boot() {
  if (!Check(auto_id_.Adopt())) return;
  Result<server::Booted> booted = server::Boot(*volume_, config_, auto_id_.incarnation());
  if (!Check(booted.status()) || !Check(auto_id_.Finish(booted.value()))) return;
  booted_ = std::move(booted).value();
  set_.Started(*this, auto_id_.incarnation());
  node_ = std::make_unique<server::Node>(
      config_, std::move(booted_.restart), *booted_.machine, *booted_.snapshots,
      server::NodeSeams{*this, *this, *this, *this, *this, server::LocalFamilies(), nullptr,
                        nullptr, volume_.get(), &*booted_.acquaintances},
      set_.rng().Next(), set_.rng().Next(), set_.now());
}

// ---- links --------------------------------------------------------------------------------------

void Pod::Dial() {
  if (node_ == nullptr || ended()) return;
  for (const auto& [id, peer] : std::map(links_)) {
    if (!set_.Reaches(*this, *peer) || !node_->neighbours().Admits(id)) Unlink(*peer);
  }
  for (const server::NodeAddress& address : node_->neighbours().Peers()) {
    if (links_.contains(address.id)) continue;
    Pod* const peer = set_.Resolve(*this, address).value_or(nullptr);
    if (peer == nullptr || peer == this || !peer->Welcomes(*this, address.id)) continue;
    // The peer dials back at the source address.
    if (peer->links_.contains(config_.node_id) || !Meets(*peer)) continue;
    links_[address.id] = peer;
    peer->links_[config_.node_id] = this;
  }
}

bool Pod::Welcomes(Pod& caller, NodeId wanted) {
  if (node_ == nullptr) {
    call_ = {caller.config_.cluster_id, wanted};
    return false;
  }
  if (caller.config_.cluster_id != config_.cluster_id) return false;
  if (node_->neighbours().WasRemoved(caller.config_.node_id))
    caller.node_->neighbours().ToldRemoved(wanted);
  return wanted == config_.node_id && Meets(caller);
}

bool Pod::Meets(Pod& caller) {
  const NodeId id = caller.config_.node_id;
  if (!node_->neighbours().Admits(id)) return false;
  const disk::Acquaintances& theirs = *caller.booted_.acquaintances;
  const Result<std::string> why = node_->neighbours().Meet(
      *booted_.acquaintances, id, theirs.self(), theirs.KnownAs(config_.node_id), /*secret=*/true);
  return Check(why.status()) && why.value().empty();
}

void Pod::Unlink(Pod& peer) {
  for (const auto& [from, to] : {std::pair(this, &peer), std::pair(&peer, this)}) {
    const NodeId id = to->config_.node_id;
    const auto link = from->links_.find(id);
    if (link == from->links_.end() || link->second != to) continue;
    from->links_.erase(link);
    from->inputs_.emplace_back([pod = from, id] { pod->node_->OnLinkReset(id); });
  }
}

void Pod::SendToPeer(NodeId to, server::PeerMessage message) {
  const auto link = links_.find(to);
  if (link == links_.end() || ended()) return;
  link->second->inputs_.emplace_back(
      [peer = link->second, from = config_.node_id, message = std::move(message)]() mutable {
        peer->node_->OnPeer(from, std::move(message), peer->set_.now());
      });
}

// ---- the running node ---------------------------------------------------------------------------

void Pod::Turn() {
  node_->BeginTurn(set_.now());
  for (const auto& input : std::exchange(inputs_, {})) input();
  node_->SocketsDrained();
  node_->EndTurn(set_.now());
  std::vector<server::Session*> answered;
  node_->sessions().Flush([&](server::Session& session) {
    if (!session.output.empty() && clients_.contains(session.id)) answered.push_back(&session);
  });
  for (server::Session* const session : answered) {
    if (!ended()) clients_.extract(session->id).mapped()(session->output);
    node_->Closed(session);
  }
}

void Pod::Send(const std::string& command, std::function<void(const std::string&)> replied) {
  inputs_.emplace_back([this, command, replied = std::move(replied)] {
    server::Session* const session = node_->Open(server::PortKind::kProxy);
    clients_[session->id] = replied;
    session->input = command + "\r\n";
    session->input_at = set_.now().boot_us;
    node_->Touch(session);
  });
}

void Pod::Save(raft::Save save) {
  if (ended() || !Check(booted_.wal->Append({&save, 1})) || !Check(booted_.wal->Sync())) return;
  inputs_.emplace_back([this, number = save.number] { node_->Persisted(number); });
}

void Pod::Run(std::function<void()> work, std::function<void()> done) {
  inputs_.emplace_back([work = std::move(work), done = std::move(done)] {
    work();
    done();
  });
}

Micros Pod::Read() { return set_.now().boot_us; }

void Pod::Log(Level /*level*/, std::string_view line) {
  set_.Trace("pod " + std::to_string(ordinal_) + ", node " +
             std::to_string(config_.node_id.value()) + ": " + std::string(line));
}

}  // namespace kvorum::pods
