// SPDX-License-Identifier: Apache-2.0
#include "server/net/loading_door.h"

#include <poll.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <chrono>
#include <optional>
#include <tuple>
#include <utility>

#include "resp/format.h"
#include "server/config/user_files.h"
#include "server/net/clocks.h"
#include "server/node/session/connection_setup.h"

namespace kvorum::server {

using boost::system::error_code;

namespace {

constexpr size_t kReadBytes = 4096;
constexpr std::chrono::milliseconds kSendPatience{100};
// Operators send RAFT and INFO to find out why a node waits.
constexpr std::chrono::milliseconds kInquiryPatience{1000};
constexpr uint8_t kMostSetupCommands = 16;

bool HasHungUp(ClientSocket& socket) {
  pollfd polled{socket.native_handle(), POLLRDHUP, 0};
  return ::poll(&polled, 1, 0) != 0;
}

bool IsCommand(std::span<const std::string_view> argv, std::string_view name) {
  return resp::EqualsIgnoreCase(argv[0], name);
}

// Libraries send these when they connect, and a running node would reply OK.
bool IsHarmlessSetup(std::span<const std::string_view> argv, const Config& config) {
  if (IsCommand(argv, "select") && argv.size() == 2)
    return resp::ParseUnsigned(argv[1]).value_or(config.databases) < config.databases;
  return IsCommand(argv, "client") && argv.size() > 2 &&
         (resp::EqualsIgnoreCase(argv[1], "setinfo") || resp::EqualsIgnoreCase(argv[1], "setname"));
}

}  // namespace

LoadingDoor::~LoadingDoor() {
  context_.stop();
  thread_.Join();
}

Status LoadingDoor::Open(const Config& config) {
  config_ = config;
  opened_at_ = BootMicros();
  open_ = IsAdministrator(config, "default", std::nullopt);
  if (config.UsesGreeter())
    desk_.emplace(context_.get_executor(), greeter_,
                  [this](Arrival arrival) { Arrived(std::move(arrival)); });
  const PortKind main_kind = config.is_standalone ? PortKind::kProxy : PortKind::kCluster;
  const std::tuple<uint16_t, PortKind, bool> ports[] = {
      {config.port, main_kind, false},
      {config.proxy_port, PortKind::kProxy, false},
      {config.tls_port, main_kind, true},
      {config.tls_proxy_port, PortKind::kProxy, true},
      {config.sentinel_port, PortKind::kSentinel, config.port == 0 && config.tls_port != 0}};
  for (const auto& [port, kind, tls] : ports) {
    if (port == 0) continue;
    if (Status status = OpenPort(config, port, kind, tls); !status.ok()) return status;
  }
  if (!config.unixsocket.empty()) {
    auto acceptor = ListenOnFile(context_, config);
    if (!acceptor.ok()) return acceptor.status();
    doors_.push_back({std::move(acceptor.value()), PortKind::kProxy});
  }
  for (Door& door : doors_) Accept(door);
  return thread_.Start("kvorum-loading", [this] {
    context_.run();
    finished_.set_value();
  });
}

Status LoadingDoor::OpenPort(const Config& config, uint16_t port, PortKind kind, bool tls) {
  auto acceptors = ListenForClients(context_, config, port);
  if (!acceptors.ok()) return acceptors.status();
  for (ClientAcceptor& acceptor : acceptors.value())
    doors_.push_back({std::move(acceptor), kind, tls});
  return Status::Ok();
}

void LoadingDoor::WaitFor(const std::string& what) {
  holds_commands_ = true;
  const std::scoped_lock lock(waits_for_mutex_);
  waits_for_ = what;
}

std::string LoadingDoor::waits_for() const {
  const std::scoped_lock lock(waits_for_mutex_);
  return waits_for_;
}

std::string LoadingDoor::LoadingReply() const {
  const std::string what = waits_for();
  return std::string(kLoadingWord) +
         (what.empty() ? "Kvorum is loading the data into memory" : what) + "\r\n";
}

MovingSockets LoadingDoor::HandOver() {
  boost::asio::post(context_, [this] { Finish(); });
  // Some clients do not read their replies.
  (void)finished_.get_future().wait_for(kSendPatience);
  context_.stop();
  thread_.Join();
  desk_.reset();
  MovingSockets sockets;
  for (Door& door : doors_) {
    const auto protocol = door.acceptor.local_endpoint().protocol();
    sockets.acceptors.push_back({protocol, door.acceptor.release(), door.kind, door.tls});
  }
  for (const std::shared_ptr<Client>& client : clients_) {
    // With half a reply on the way, only a new connection helps. A client that has given up must
    // not have its command executed later.
    if (!client->output.empty() || client->misses_setup || HasHungUp(client->socket)) {
      error_code ignored;
      client->socket.close(ignored);
      continue;
    }
    sockets.clients.push_back({client->socket.release(), client->kind, std::move(client->tls),
                               client->setup + client->input, client->setup_count,
                               client->claimed});
  }
  clients_.clear();
  doors_.clear();
  return sockets;
}

// Lets the thread run out of work: nobody is accepted or read any more, and replies are sent to the
// end.
void LoadingDoor::Finish() {
  finishing_ = true;
  if (desk_) desk_->Stop();
  error_code ignored;
  for (Door& door : doors_) door.acceptor.cancel(ignored);
  for (const std::shared_ptr<Client>& client : clients_) {
    if (client->output.empty()) client->socket.cancel(ignored);
    client->timer.cancel();
  }
}

void LoadingDoor::Accept(Door& door) {
  door.acceptor.async_accept([this, &door](const error_code& error, ClientSocket socket) {
    const Preamble preamble = PreambleOf(config_, socket.native_handle(), door.kind, door.tls);
    if (!error && !preamble.empty()) {
      desk_->Greet(std::move(socket), door.kind, preamble, kMostClients);
    } else if (!error) {
      Arrived({socket.release(), door.kind});
    }
    if (!finishing_) Accept(door);
  });
}

void LoadingDoor::Arrived(Arrival arrival) {
  const std::optional<ClientPlace> place = PlaceOf(arrival);
  const auto client = std::make_shared<Client>(Adopt(context_, arrival.socket), arrival.kind);
  if (!place || !client->socket.is_open()) return;
  if (clients_.size() == kMostClients) {
    error_code ignored;
    clients_.front()->socket.close(ignored);
    clients_.front()->timer.cancel();
    clients_.erase(clients_.begin());
  }
  client->tls = std::move(arrival.tls);
  client->claimed = arrival.claimed;
  client->input = std::move(arrival.input);
  client->trusted = open_ && place->on_this_machine;
  clients_.push_back(client);
  Answer(client);
}

void LoadingDoor::Read(const std::shared_ptr<Client>& client) {
  if (finishing_) return;
  client->socket.async_wait(ClientSocket::wait_read, [this, client](const error_code& /*error*/) {
    if (finishing_ || !client->socket.is_open()) return;
    const ssize_t got = client->tls != nullptr ? client->tls->Receive(kReadBytes, client->input)
                                               : buffer_.Append(client->socket.native_handle(),
                                                                kReadBytes, client->input);
    if (got == 0 || ReadBuffer::Failed(got)) {
      std::erase(clients_, client);
    } else {
      Answer(client);
    }
  });
}

std::string_view LoadingDoor::ReplyTo(std::span<const std::string_view> argv,
                                      std::string_view bytes, Client& client) {
  const bool logs_in =
      (argv.size() == 2 || argv.size() == 3) && IsCommand(argv, "auth") &&
      IsAdministrator(config_, argv.size() == 3 ? argv[1] : "default", argv.back());
  client.trusted |= logs_in;
  if (holds_commands_ && argv.size() == 1 && IsCommand(argv, "ping"))
    return open_ || client.trusted ? "+PONG\r\n" : "-NOAUTH Authentication required.\r\n";
  if (holds_commands_ && client.setup_count < kMostSetupCommands &&
      (logs_in || IsHarmlessSetup(argv, config_))) {
    client.setup += bytes;
    ++client.setup_count;
    return "+OK\r\n";
  }
  if (argv.size() != 2 || !IsCommand(argv, "raft") || !resp::EqualsIgnoreCase(argv[1], "begin"))
    return {};
  if (config_.auto_id) return "-ERR RAFT BEGIN is not possible with node-id auto\r\n";
  if (!client.trusted) {
    return open_ ? "-DENIED RAFT BEGIN is for clients of this machine\r\n"
                 : "-NOAUTH Authentication required.\r\n";
  }
  told_to_begin_ = true;
  return "+OK\r\n";
}

std::optional<std::chrono::milliseconds> LoadingDoor::PatienceFor(
    const Client& client, const resp::ParseResult& request) const {
  const bool command = request.kind == resp::ParseResult::Kind::kCommand;
  const auto is = [&](std::string_view name) { return command && IsCommand(request.argv, name); };
  const std::chrono::milliseconds most(config_.election_park_timeout_ms);
  // A request that is too large for the parser waits, too.
  if (holds_commands_) return is("raft") || is("info") ? std::min(most, kInquiryPatience) : most;
  const auto left = most / 2 - std::chrono::milliseconds((BootMicros() - opened_at_) / 1000);
  const bool connects = is("info") || (command && SetsUpConnection(request.argv));
  return connects && !client.was_refused && left.count() > 0 ? std::optional(left) : std::nullopt;
}

void LoadingDoor::Answer(const std::shared_ptr<Client>& client, bool overdue) {
  client->output.clear();
  std::optional<std::chrono::milliseconds> patience;
  size_t parsed = 0;
  for (;;) {
    const std::string_view rest = std::string_view(client->input).substr(parsed);
    const resp::ParseResult result = client->parser.Next(rest);
    const bool command = result.kind == resp::ParseResult::Kind::kCommand;
    if (result.kind == resp::ParseResult::Kind::kNeedMore) {
      parsed += result.consumed;
      break;
    }
    const std::string_view reply =
        command ? ReplyTo(result.argv, rest.substr(0, result.consumed), *client) : "";
    if (reply.empty() && !overdue) patience = PatienceFor(*client, result);
    if (patience) {
      client->parser = resp::Parser(resp::ParserLimits{.authenticated = false});
      break;
    }
    if (!command) {
      std::erase(clients_, client);
      return;
    }
    client->was_refused |= reply.empty() && !IsHarmlessSetup(result.argv, config_);
    client->misses_setup |= reply.empty() && SetsUpConnection(result.argv);
    client->output.append(reply.empty() ? LoadingReply() : std::string(reply));
    parsed += result.consumed;
  }
  client->input.erase(0, parsed);
  if (!client->output.empty()) return Write(client);
  patience ? Hold(client, *patience) : Read(client);
}

void LoadingDoor::Hold(const std::shared_ptr<Client>& client, std::chrono::milliseconds patience) {
  if (finishing_) return;
  client->timer.expires_after(patience);
  client->timer.async_wait([this, client](const error_code& error) {
    if (!error && !finishing_ && client->socket.is_open()) Answer(client, /*overdue=*/true);
  });
}

void LoadingDoor::Write(const std::shared_ptr<Client>& client) {
  const ssize_t sent = SendSome(client->socket.native_handle(), client->tls.get(), client->output);
  if (ReadBuffer::Failed(sent)) {
    std::erase(clients_, client);
    return;
  }
  if (sent > 0) client->output.erase(0, static_cast<size_t>(sent));
  if (client->output.empty()) return Answer(client);
  client->socket.async_wait(ClientSocket::wait_write, [this, client](const error_code& /*error*/) {
    if (client->socket.is_open()) Write(client);
  });
}

}  // namespace kvorum::server
