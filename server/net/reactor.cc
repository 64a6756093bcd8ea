// SPDX-License-Identifier: Apache-2.0
#include "server/net/reactor.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <spdlog/spdlog.h>
#include <sys/socket.h>
#include <unistd.h>

#include <poll.h>
#include <algorithm>
#include <csignal>
#include <utility>

#include "metrics/process.h"
#include "server/config/limits.h"
#include "server/config/machine_memory.h"
#include "server/net/clocks.h"
#include "server/node/acl/access.h"
#include "server/node/audit/audit_log.h"
#include "server/node/capacity/room.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/push/notifications.h"
#include "server/node/session/sessions.h"
#include "server/node/session/statistics.h"
#include "store/entry/exec.h"

namespace kvorum::server {

using boost::system::error_code;

namespace {

// A turn reads inputs for this long, so that a flood of them cannot delay replies and heartbeats.
constexpr Micros kInputsUs = 5'000;
constexpr Micros kCronUs = 250'000;
constexpr Micros kDrainPatienceUs = 5'000'000;
// A stopping node waits this long for the next request of a client that was active as recently.
constexpr Micros kLastRequestUs = 100'000;
constexpr Micros kRepeatedLogUs = 60'000'000;

constexpr uint32_t kMostIdleSeconds = 32'767;  // the kernel takes no more

constexpr std::string_view kProtectedMode =
    "-DENIED Kvorum is running in protected mode because protected mode is enabled and no password "
    "is set for the default user. In this mode connections are only accepted from the loopback "
    "interface. If you want to connect from external computers to Kvorum you may adopt one of the "
    "following solutions: 1) Start the server with '--requirepass' and authenticate. 2) If no "
    "client outside your trusted network can reach it, start it with '--protected-mode no'.\r\n";

// As Redis does it: the first probe after `seconds` without traffic, then two more. Load balancers
// drop silent connections after some minutes, and only probes find a client whose machine is gone.
void KeepAlive(int socket, uint32_t seconds) {
  const int idle = static_cast<int>(std::min(seconds, kMostIdleSeconds));
  const int between = std::max(idle / 3, 1);
  const int probes = 3;
  const int on = 1;
  (void)::setsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
  (void)::setsockopt(socket, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof(idle));
  (void)::setsockopt(socket, IPPROTO_TCP, TCP_KEEPINTVL, &between, sizeof(between));
  (void)::setsockopt(socket, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof(probes));
}

// A client that has sent EXEC waits for its reply. So the replies to MULTI and the queued commands
// can leave together with it, which saves a system call here and a wakeup of the client.
bool WaitsForExec(const Session& session, Micros now) {
  constexpr Micros kMostWaitUs = 10'000;
  constexpr size_t kMostBytes = 4096;
  return !session.queue.empty() && session.queue[session.queue.head()].row == &store::ExecRow() &&
         !session.closing() && session.output.size() < kMostBytes &&
         now - session.input_at < kMostWaitUs;
}

// A certificate that names no user leaves the client as any other new one.
void LogInByCertificate(Node& node, Session& session, const TlsChannel& channel) {
  const std::string& field = node.config().certificate_user;
  if (field == "off") return;
  const std::optional<CertificateNames> names = channel.PeerNames();
  if (!names) return;
  std::string disabled;
  for (const std::string& name : field == "CN" ? std::vector{names->common_name} : names->uris) {
    if (node.access().LogInByCertificate(session, name))
      return node.audit().RecordLogin(session, "certificate", name, "OK");
    if (store::FindUser(node.access().table(), name) != nullptr) disabled = name;
  }
  node.audit().RecordLogin(session, "certificate", disabled, "WRONGPASS");
}

}  // namespace

Reactor::Reactor(Config& config, uint64_t cluster_id, TlsGreeter& greeter)
    : config_(config),
      signals_(loop_.executor()),
      io_threads_(config.io_threads),
      read_buffers_(io_threads_.size()),
      links_(loop_, read_buffers_.front(), {config, greeter.certificates()}, cluster_id, *this),
      outside_(loop_, config),
      greeter_(greeter) {}

Reactor::~Reactor() = default;

Status Reactor::StartThreads() {
  return io_threads_.started().ok() ? loop_.Start() : io_threads_.started();
}

// ---- the loop ---------------------------------------------------------------------------------

void Reactor::RunTurn() {
  const bool has_work = node_->WantsTurn() || links_.WantsTurn();
  loop_.Wait(has_work ? 0 : std::min(node_->NextWakeup(), next_cron_) - BootMicros());
  const Now now = ReadClocks();
  watch_.TurnBegins(now.boot_us);
  node_->BeginTurn(now);
  ReadInputs(now.boot_us + kInputsUs);
  links_.StepHandshakes();
  node_->EndTurn(ReadClocks());
  links_.EndTurn();
  if (node_->neighbours().PeersChanged()) links_.SetPeers(node_->neighbours().PeersOfAllGroups());
  WriteReplies();
  spares_->Tend();
  watch_.TurnEnds();
}

// While several clients are active, more requests arrive during the reads. They share the turn and
// its log entry. A single request is not worth a second look.
void Reactor::ReadInputs(Micros until) {
  size_t clients = 0;
  do {
    loop_.Dispatch();
    clients += ServeClients();
    const bool expects_more = clients > 1 || loop_.has_leftovers() || node_->AwaitsDrainedSockets();
    if (!expects_more || BootMicros() >= until) return;
  } while (loop_.Wait(0) > 0);
  node_->SocketsDrained();
}

size_t Reactor::ServeClients() {
  io_threads_.ForEach(ready_.size(), [this](size_t item, size_t thread) {
    const ReadyClient& client = ready_[item];
    const Readiness ready = client.readiness;
    // A new connection may have displaced this one since its event.
    if (ready.read && !client.connection->closed()) {
      client.connection->Receive(read_buffers_[thread], ready.ended, ready.urgent);
    }
  });
  for (const auto& [connection, readiness] : ready_) {
    if (readiness.read) connection->Received();
    if (readiness.broken) connection->Broken();
    if (readiness.ended) connection->HungUp();
    if (readiness.write) connection->Writable();
  }
  const size_t served = ready_.size();
  ready_.clear();
  return served;
}

void Reactor::WriteReplies() {
  node_->sessions().Flush([this](Session& session) {
    if (session.owner == nullptr) return;
    if (WaitsForExec(session, node_->now().boot_us)) return node_->sessions().MarkOutput(session);
    owed_.push_back(static_cast<Connection*>(session.owner)->shared_from_this());
  });
  if (drain_until_ != 0) DismissAnsweredClients();
  io_threads_.ForEach(owed_.size(),
                      [this](size_t item, size_t /*thread*/) { owed_[item]->Transmit(); });
  for (const std::shared_ptr<Connection>& connection : owed_) connection->Transmitted();
  owed_.clear();
}

// With I/O threads, a copy takes less of this thread's time than the system call.
size_t Reactor::SendAhead(Session& session, std::string_view value) {
  if (session.owner == nullptr || io_threads_.size() > 1) return 0;
  return static_cast<Connection*>(session.owner)->SendAhead(value);
}

// The event loop is not entered, because it would deliver the messages of peers, too.
void Reactor::ServeMeanwhile(const std::function<bool(const Session&)>& may_serve,
                             const std::function<void(Session&)>& serve) {
  for (const std::unique_ptr<ClientListener>& listener : listeners_) listener->AcceptNow();
  if (desk_) {
    for (Arrival& arrival : greeter_.TakeGreeted()) Arrived(std::move(arrival));
  }
  std::vector<std::shared_ptr<Connection>> clients;
  std::vector<pollfd> sockets;
  for (const std::shared_ptr<Connection>& connection : connections_) {
    const Session& session = *connection->session();
    if (!may_serve(session)) continue;
    clients.push_back(connection);
    sockets.push_back({session.WantsInput(kStalledInputBytes) ? session.socket : -1, POLLIN, 0});
  }
  (void)::poll(sockets.data(), sockets.size(), 0);
  for (size_t i = 0; i < clients.size(); ++i) {
    Connection& client = *clients[i];
    if (sockets[i].revents != 0) {
      client.Receive(read_buffers_.front(), /*ended=*/false, /*urgent=*/false);
      client.Received();
    }
    if (client.closed()) continue;
    serve(*client.session());
    if (client.session()->output.empty()) continue;
    client.Transmit();
    client.Transmitted();
  }
}

int Reactor::Run() {
  WatchSignals();
  const Status watched =
      watch_.Start({.look_every = Micros{config_.heartbeat_interval_ms} * 1000 / 2,
                    .busy_most = Micros{config_.long_command_limit_ms} * 1000},
                   [this] { links_.busy_beat().Send(); });
  if (!watched.ok()) Halt(watched);
  next_cron_ = BootMicros();
  while (!halted_ && !DrainFinished()) {
    RunTurn();
    if (node_->now().boot_us >= next_cron_) Cron();
  }
  const Micros repeats = node_->member().WorkToRepeat() / 1'000'000;
  if (repeats > 0) {
    Log(Level::kNotice, "the next start replays the newest commands, about " +
                            std::to_string(repeats) + " s of work");
  }
  watch_.Stop();
  links_.Stop();
  return halted_ ? 1 : 0;
}

void Reactor::Cron() {
  next_cron_ = BootMicros() + kCronUs;
  socket_budget_.Tend(node_->now().boot_us, node_->room().available());
  node_->stats().count().limited_sockets.Set(static_cast<int64_t>(socket_budget_.limited()));
  RetrySlowReaders();
  CloseOverdue();
  outside_.CloseUnused();
  links_.CloseStuck(node_->now().boot_us);
  if (cron_) cron_();
}

// The kernel reports a socket only when a third of its buffer is free. Until then, a slow reader
// would look like one that has stopped.
void Reactor::RetrySlowReaders() {
  std::vector<std::shared_ptr<Connection>> slow;
  for (const std::shared_ptr<Connection>& connection : connections_) {
    const Session& session = *connection->session();
    if (session.unread_since != 0 && session.account.reply.granted != 0) slow.push_back(connection);
  }
  for (const std::shared_ptr<Connection>& connection : slow) connection->Writable();
}

void Reactor::CloseOverdue() {
  const Micros now = node_->now().boot_us;
  std::vector<std::shared_ptr<Connection>> overdue;
  for (const std::shared_ptr<Connection>& connection : connections_) {
    const Session& session = *connection->session();
    const auto since = [now](Micros from, uint32_t seconds) {
      return from != 0 && seconds != 0 && now - from > Micros{seconds} * 1'000'000;
    };
    // As in Redis, a client that listens may have nothing to say.
    const bool listens =
        session.SubscriptionCount() > 0 || node_->notifications().monitors().Has(session);
    const bool idle = !listens && !session.Owed() && session.stall == Stall::kNone &&
                      !session.account.Waits() && since(session.last_active, config_.timeout_s);
    const bool stranger =
        !session.authenticated && since(session.stranger_since, config_.auth_timeout_s);
    const bool slow = since(connection->slow_since(), config_.output_soft_seconds);
    const bool partial = since(connection->PartialSince(now), config_.request_timeout_s);
    if (slow) node_->sessions().NoteUnread(session);
    if (idle || stranger || slow || partial) overdue.push_back(connection);
  }
  for (const std::shared_ptr<Connection>& connection : overdue) connection->Close();
}

// ---- sockets ----------------------------------------------------------------------------------

Status Reactor::Listen(MovingSockets sockets) {
  node_->BeginTurn(ReadClocks());
  if (config_.UsesGreeter())
    desk_.emplace(loop_.executor(), greeter_,
                  [this](Arrival arrival) { Arrived(std::move(arrival)); });
  for (Arrival& client : sockets.clients) Arrived(std::move(client));
  for (const MovingAcceptor& socket : sockets.acceptors) {
    listeners_.push_back(std::make_unique<ClientListener>(
        loop_, socket,
        [this, socket](ClientSocket client) { Accepted(std::move(client), socket); }));
    if (!listeners_.back()->Start()) return {StatusCode::kIo, "cannot watch the client port"};
  }
  return links_.Start(node_->neighbours().AddressOf(config_.node_id, /*tls=*/false));
}

bool Reactor::Admit(const Arrival& arrival, const ClientPlace& place) {
  if (!config_.protected_mode || place.on_this_machine || !node_->access().IsOpen()) return true;
  node_->stats().count().connections_rejected.Add();
  (void)SendSome(arrival.socket, arrival.tls.get(), kProtectedMode);
  if (arrival.tls != nullptr) arrival.tls->SayGoodbye();
  (void)::shutdown(arrival.socket, SHUT_RDWR);
  Log(Level::kVerbose, "refused a connection from " + place.remote);
  return false;
}

void Reactor::Accepted(ClientSocket socket, const MovingAcceptor& listener) {
  const Preamble preamble =
      PreambleOf(config_, socket.native_handle(), listener.kind, listener.tls);
  // Handshakes count as clients, so that they cannot take the descriptors that the log needs.
  const size_t free =
      config_.maxclients - std::min<size_t>(config_.maxclients, connections_.size());
  const size_t room = free + kSpareClients;
  if (preamble.empty()) {
    greeter_.ShrinkTo(room);
    return Arrived({socket.release(), listener.kind});
  }
  if (!desk_->Greet(std::move(socket), listener.kind, preamble, room)) {
    node_->stats().count().connections_rejected.Add();
  }
}

void Reactor::Arrived(Arrival arrival) {
  const int descriptor = arrival.socket;
  const std::optional<ClientPlace> place = PlaceOf(arrival);
  if (!place || drain_until_ != 0 || !Admit(arrival, *place)) {
    ::close(descriptor);
    return;
  }
  // A Unix socket refuses the options of TCP, and does not need them.
  const int on = 1;
  (void)::setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  if (config_.tcp_keepalive_s != 0) KeepAlive(descriptor, config_.tcp_keepalive_s);
  Session* session = node_->Open(arrival.kind);
  session->tls = arrival.tls != nullptr;
  session->peer_address = place->remote;
  session->local_address = place->local;
  session->reached_host = ReachedHost(config_, descriptor);
  session->from_loopback = place->on_this_machine;
  session->socket = descriptor;
  node_->audit().RecordConnect(*session);
  if (session->tls) LogInByCertificate(*node_, *session, *arrival.tls);
  auto connection = std::make_shared<Connection>(
      std::move(arrival), loop_, socket_budget_, *node_, session,
      Connection::Events{.ready =
                             [this](std::shared_ptr<Connection> client, Readiness readiness) {
                               ready_.push_back({std::move(client), readiness});
                             },
                         .closed =
                             [this](const std::shared_ptr<Connection>& gone) {
                               spares_->Closed(*gone);
                               connections_.erase(gone);
                             }});
  session->owner = connection.get();
  connections_.insert(connection);
  connection->Start();
  if (!connection->closed()) spares_->Opened(*connection);
}

// ---- the process ------------------------------------------------------------------------------

void Reactor::WatchSignals() {
  error_code ignored;
  signals_.add(SIGTERM, ignored);
  signals_.add(SIGINT, ignored);
  signals_.add(SIGHUP, ignored);
  signals_.async_wait([this](const error_code& error, int number) {
    if (error) return;
    if (number == SIGHUP) {  // this line creates the file again, if it was renamed
      Log(Level::kNotice, "received SIGHUP: reopening the log file");
      hangup_();
      return WatchSignals();
    }
    Log(Level::kNotice,
        number == SIGTERM ? "received SIGTERM, draining" : "received SIGINT, draining");
    was_signalled_ = true;
    RequestShutdown();
  });
}

void Reactor::RequestShutdown() {
  restarts_ = false;
  if (drain_until_ != 0) return;
  drain_until_ = BootMicros() + (config_.auto_id ? kDemotionPatienceUs : kDrainPatienceUs);
  for (const std::unique_ptr<ClientListener>& listener : listeners_) listener->Close();
  if (!config_.unixsocket.empty()) ::unlink(config_.unixsocket.c_str());
  node_->BeginDrain();
}

void Reactor::RestartAsNewNode() {
  RequestShutdown();
  restarts_ = true;
}

// Otherwise the node would exit just as a busy client sends its next request, and many busy clients
// would keep it from ever having answered everything.
void Reactor::DismissAnsweredClients() {
  if (handed_over_at_ == 0) {
    if (!node_->HasHandedOver()) return;
    handed_over_at_ = BootMicros();
    next_cron_ = handed_over_at_ + kLastRequestUs;  // wakes the loop
  }
  for (const std::shared_ptr<Connection>& connection : owed_) connection->EndWithReplies();
}

bool Reactor::DrainFinished() const {
  if (drain_until_ == 0) return false;
  const Micros now = BootMicros();
  if (now >= drain_until_) return true;
  if (!node_->Drained()) return false;
  // The sender of SHUTDOWN may start the next process as soon as its own connection has closed.
  const bool awaits_requests = was_signalled_ && now < handed_over_at_ + kLastRequestUs;
  return std::ranges::none_of(connections_, [&](const std::shared_ptr<Connection>& connection) {
    // Replies that are being sent belong to acknowledged writes.
    return connection->HasUnsentReplies() ||
           (awaits_requests && now < connection->session()->last_active + kLastRequestUs);
  });
}

Status Reactor::UseTls(const NodeTls& settings, PeerTls mode) {
  return greeter_.certificates().Use(settings, mode);
}

TlsFacts Reactor::TlsInForce() const { return greeter_.certificates().facts(); }

void Reactor::ReleaseFreedMemory() { (void)metrics::ReleaseFreedMemory(); }

uint64_t Reactor::ResidentBytes() const { return metrics::AnonymousBytes(); }

uint64_t Reactor::MemoryLimit() const { return MachineMemory("", config_.tmpfs_bytes); }

void Reactor::Halt(const Status& why) {
  Log(Level::kWarning, "this node stops: " + why.message());
  halted_ = true;
}

void Reactor::LogRarely(Nuisance kind, std::string_view line) {
  const Micros now = BootMicros();
  Micros& last = logged_at_[kind];
  if (last != 0 && now - last < kRepeatedLogUs) return;
  last = now;
  Log(Level::kWarning, line);
}

void Reactor::Log(Level level, std::string_view line) {
  switch (level) {
    case Level::kDebug:
      spdlog::debug("{}", line);
      break;
    case Level::kVerbose:
      spdlog::debug("{}", line);
      break;
    case Level::kNotice:
      spdlog::info("{}", line);
      break;
    case Level::kWarning:
      spdlog::warn("{}", line);
      break;
  }
}

}  // namespace kvorum::server
