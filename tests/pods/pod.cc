// SPDX-License-Identifier: Apache-2.0
#include "tests/pods/pod.h"

#include <utility>

#include "server/commands/diagnosis.h"
#include "server/commands/families.h"
#include "server/config/limits.h"
#include "server/net/blocking_client.h"
#include "server/node/admission.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/session/sessions.h"
#include "tests/pods/release.h"
#include "tests/pods/world.h"

namespace kvorum::pods {

Pod::Pod(World& world, StatefulSet& set, int ordinal, std::shared_ptr<disk::MemoryFiles> volume)
    : world_(world),
      set_(set),
      ordinal_(ordinal),
      volume_(std::move(volume)),
      config_(set.ConfigOf(ordinal)),
      startup_(*volume_, config_, [&world] { return world.rng().Next(); }) {}

// Destructors must not reach the disk.
Pod::~Pod() {
  volume_->StopAtChange(1);
  StopNode();
}

bool Pod::Reaches(const Pod& other) const {
  const auto is_isolated = [](const Pod& pod) {
    return pod.set_.At(pod.ordinal_).isolated_until > pod.world_.now().boot_us;
  };
  return !other.ended() && !is_isolated(*this) && !is_isolated(other) && set_.Reaches(other.set_);
}

bool Pod::IsReady() const {
  return node_ != nullptr && !ended() && !terminating() && server::Diagnose(*node_).ready();
}

bool Pod::IsAlone() const {
  return node_ != nullptr &&
         node_->member().core().configuration().Members() == std::vector{config_.node_id};
}

bool Pod::Check(const Status& status) {
  if (!status.ok() && !volume_->stopped()) world_.Fail(State() + ": " + status.message());
  ended_ |= !status.ok();
  return status.ok();
}

std::string Pod::State() const {
  std::string text = name();
  if (node_ == nullptr) return text + ", " + round_.waits_for;
  text += ", node " + std::to_string(config_.node_id.value());
  for (const auto& finding : server::Diagnose(*node_).findings) text += ", " + finding.Text();
  return text;
}

void Pod::Tick() {
  if (ended()) return;
  if (node_ == nullptr) return StepStartup();
  for (const auto& ask : std::exchange(questions_, {})) ask();
  Turn();
  if (!terminating() || !(node_->Drained() || world_.now().boot_us >= kill_at_)) return;
  ended_ = true;
  if (restarts_) Check(server::NoteRemoval(*volume_, node_->member().core(), world_.rng().Next()));
}

void Pod::Terminate() {
  restarts_ = false;
  if (terminating()) return;
  kill_at_ = world_.now().boot_us + server::kDemotionPatienceUs;
  ended_ |= node_ == nullptr;
  Input([this] { node_->BeginDrain(); });
}

void Pod::RestartAsNewNode() {
  if (set_.chart().release != nullptr) set_.chart().release->StartsAnew(*this);
  Terminate();
  restarts_ = true;
}

// ---- start-up -----------------------------------------------------------------------------------

// One question at a time, so the first answers of a round may be outdated at its end.
void Pod::StepStartup() {
  Rng& rng = world_.rng();
  heard_.now = world_.now().boot_us;
  if (heard_.now < next_step_at_) return;
  next_step_at_ = heard_.now + rng.Between(0, rng.OneIn(1, 20) ? 900'000 : 50'000);
  if (const auto late = std::exchange(late_reply_, nullptr); late && !late->empty()) {
    heard_.answers.back().status = Status::Ok();
    heard_.answers.back().reply = *late;
  }
  if (heard_.answers.size() < round_.questions.size())
    return heard_.answers.push_back(AnswerTo(round_.questions[heard_.answers.size()]));
  const Status status = startup_.Hear(std::exchange(heard_, {}));
  // A join gives up when its member stays away, and Kubernetes restarts the process.
  if (status.message().starts_with("this node was not taken in")) {
    Log(Level::kWarning, status.message());
    ended_ = true;
  }
  if (ended_ || !Check(status)) return;
  round_ = startup_.Next();
  next_step_at_ += round_.delay_us;
  if (!startup_.done()) return;
  StartNode(config_, *volume_, startup_.Take(), server::LocalFamilies(), {rng.Next(), rng.Next()},
            world_.now());
  set_.Started(*this, booted_.acquaintances->self());
}

server::Answer Pod::AnswerTo(const server::Question& question) {
  const std::optional<Pod*> found = world_.Resolve(*this, question.to);
  server::Answer answer{question.to};
  if (found.value_or(nullptr) == nullptr) {
    answer.status = {StatusCode::kIo, found ? "no answer" : "no such name"};
    answer.unresolved = !found;
  } else if (question.kind == server::Question::Kind::kSortPort) {
    answer.from.peer_port = std::exchange(answer.from.port, 0);
  } else if (question.kind == server::Question::Kind::kKnock) {
    if (!Call(**found, NodeId(), server::LinkKind::kKnock))
      answer.status = {StatusCode::kIo, "no link"};
  } else {
    if (node_ == nullptr) late_reply_ = std::make_shared<std::string>();
    answer.reply = (*found)->Reply(question.argv, late_reply_);
    if (answer.reply.empty()) answer.status = {StatusCode::kBusy, "no reply"};
  }
  return answer;
}

// With ACL users, each reply takes a round trip to the leader. So does that of RAFT ADD.
std::string Pod::Reply(const std::vector<std::string>& argv,
                       const std::shared_ptr<std::string>& late) {
  if (node_ == nullptr) return round_.own_reply;
  server::Session* const session =
      node_->Open(server::PortKind::kCluster, server::Source::kJoiningNode);
  session->login = {};
  session->SetAuthenticated(true, world_.now().boot_us);
  session->input = server::RequestOf(argv);
  node_->Touch(session);
  Turn();
  const std::string reply = session->output;
  if (reply.empty() && late != nullptr) {
    clients_[session->id] = [late](const std::string& bytes) { *late = bytes; };
  } else {
    node_->Closed(session);
  }
  return ended() ? "" : reply;
}

// ---- links --------------------------------------------------------------------------------------

void Pod::Dial() {
  if (node_ == nullptr || ended()) return;
  for (const auto& [id, peer] : std::map(links_)) {
    server::NodeAddress caller = peer->config_.Self();
    caller.id = id;
    if (!Reaches(*peer) || !node_->neighbours().Admits(caller)) Unlink(*peer);
  }
  for (const server::NodeAddress& address : node_->neighbours().PeersOfAllGroups()) {
    if (links_.contains(address.id)) continue;
    Pod* const peer = world_.Resolve(*this, address).value_or(nullptr);
    if (peer == nullptr || peer == this) continue;
    if (!set_.SharesNamespace(peer->set_))
      return world_.Fail(name() + " connects to " + peer->name());
    if (!Call(*peer, address.id)) continue;
    // The peer dials back at the source address.
    if (peer->links_.contains(config_.node_id) || !peer->Call(*this, config_.node_id)) continue;
    links_[address.id] = peer;
    peer->links_[config_.node_id] = this;
  }
}

bool Pod::Call(Pod& peer, NodeId wanted, server::LinkKind kind) {
  const server::NodeAddress& self = config_.Self();
  server::Hello hello{kind,      cluster_id(), config_.node_id, wanted,
                      self.host, self.port,    self.peer_port};
  if (node_ != nullptr) {
    hello.incarnation = booted_.acquaintances->self();
    hello.knows_addressee_as = booted_.acquaintances->KnownAs(wanted);
  }
  if (peer.node_ == nullptr) {
    if (node_ != nullptr && !peer.round_.own_reply.empty())
      peer.heard_.call = {hello.cluster_id, wanted, self};
    return false;
  }
  const server::LinkVerdict verdict =
      server::Admit(*peer.node_, *peer.booted_.acquaintances, {hello, {self}}).verdict;
  if (verdict == server::LinkVerdict::kYouWereRemoved) node_->neighbours().ToldRemoved(wanted);
  if (verdict == server::LinkVerdict::kRefused && node_ != nullptr)
    node_->rivals().RefusedBy(wanted);
  return verdict == server::LinkVerdict::kWelcome;
}

void Pod::Unlink(Pod& peer) {
  for (const auto& [from, to] : {std::pair(this, &peer), std::pair(&peer, this)}) {
    const NodeId id = to->config_.node_id;
    const auto link = from->links_.find(id);
    if (link == from->links_.end() || link->second != to) continue;
    from->links_.erase(link);
    from->Input([pod = from, id] { pod->node_->OnLinkReset(id); });
  }
}

void Pod::UnlinkAll() {
  while (!links_.empty()) Unlink(*links_.begin()->second);
}

void Pod::SendToPeer(NodeId to, server::PeerMessage message) {
  const auto link = links_.find(to);
  if (link == links_.end() || ended()) return;
  link->second->Input([peer = link->second, from = config_.node_id, message = std::move(message),
                       branch = node_->groups().branch()]() mutable {
    peer->node_->OnPeer(from, std::move(message), peer->world_.now(), branch);
  });
}

void Pod::Ask(const server::Question& question,
              const std::function<void(const server::Answer&)>& answered) {
  questions_.emplace_back([this, question, answered] {
    Input([answered, answer = AnswerTo(question)] { answered(answer); });
  });
}

// ---- the running node ---------------------------------------------------------------------------

void Pod::Turn() {
  node_->BeginTurn(world_.now());
  RunJobs();
  RunInputs();
  node_->SocketsDrained();
  node_->EndTurn(world_.now());
  std::vector<server::Session*> answered;
  node_->sessions().Flush([&](server::Session& session) {
    if (!session.output.empty() && clients_.contains(session.id)) answered.push_back(&session);
  });
  for (server::Session* const session : answered) {
    if (!ended()) clients_.extract(session->id).mapped()(session->output);
    node_->Closed(session);
  }
}

void Pod::Send(const std::string& command, std::function<void(const std::string&)> replied,
               server::PortKind port) {
  Input([this, command, port, replied = std::move(replied)] {
    server::Session* const session = node_->Open(port);
    clients_[session->id] = replied;
    session->input = command + "\r\n";
    session->input_at = world_.now().boot_us;
    node_->Touch(session);
  });
}

Micros Pod::Read() { return world_.now().boot_us; }

void Pod::Log(Level /*level*/, std::string_view line) {
  world_.Trace(name() + ", node " + std::to_string(config_.node_id.value()) + ": " +
               std::string(line));
}

}  // namespace kvorum::pods
