// SPDX-License-Identifier: Apache-2.0
//
// One thread with an event loop for sockets, peer links and the node. In a turn it runs what is
// ready, lets the node execute what has arrived, and writes the results. Nothing blocks here. Slow
// files have threads of their own, which post their results. With io-threads, others help to read
// and write clients' sockets.
#pragma once

#include <atomic>
#include <boost/asio/signal_set.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <unordered_set>
#include <vector>

#include <optional>
#include "server/net/client_listener.h"
#include "server/net/connection.h"
#include "server/net/event_loop.h"
#include "server/net/io_threads.h"
#include "server/net/listen.h"
#include "server/net/log_lines.h"
#include "server/net/outside_calls.h"
#include "server/net/peer_links.h"
#include "server/net/reactor_watch.h"
#include "server/net/spare_clients.h"
#include "server/net/tls_desk.h"
#include "server/node/node.h"

namespace kvorum::server {

class Reactor final : public Host {
 public:
  Reactor(Config& config, uint64_t cluster_id, TlsGreeter& greeter);
  ~Reactor() override;
  Status StartThreads();

  // Calls a function on the reactor's thread, inside a turn. Any thread.
  void Post(EventLoop::Task task) { loop_.Post(std::move(task)); }

  // A save is durable. Reactor's thread.
  void Persisted(BatchNumber number) {
    node_->Persisted(number);
    links_.WriteAll();  // the leader waits for this acknowledgement
  }

  // The caller builds the node with links() and this host, and passes it here before Listen.
  [[nodiscard]] PeerLinks& links() { return links_; }
  void SetNode(Node* node, disk::Acquaintances* acquaintances) {
    node_ = node;
    spares_.emplace(*node);
    links_.SetNode(node, acquaintances);
  }
  // Goes on with the sockets of the loading door.
  Status Listen(MovingSockets sockets);
  // Serves until a signal or SHUTDOWN has drained the node. Returns the process's exit code.
  int Run();
  // Whether Run has ended because of RestartAsNewNode.
  [[nodiscard]] bool restarts() const { return restarts_; }

  void Halt(const Status& why) override;
  void ReleaseFreedMemory() override;
  [[nodiscard]] uint64_t ResidentBytes() const override;
  [[nodiscard]] uint64_t MemoryLimit() const override;
  void RequestShutdown() override;
  void RestartAsNewNode() override;
  void LogRarely(Nuisance kind, std::string_view line) override;
  void Log(Level level, std::string_view line) override;
  void SetLogLevel(std::string_view loglevel) override { server::SetLogLevel(loglevel); }
  void Record(std::string_view line) override { record_(line); }
  Status UseTls(const NodeTls& settings, PeerTls mode) override;
  [[nodiscard]] TlsFacts TlsInForce() const override;
  void CallOutside(OutsideCall&& call,
                   const std::function<void(OutsideCall::Replies)>& done) override {
    outside_.Start(std::move(call), done);
  }
  [[nodiscard]] size_t IdleOutsideConnections() const override {
    return outside_.idle_connections();
  }
  size_t SendAhead(Session& session, std::string_view value) override;
  void ServeMeanwhile(const std::function<bool(const Session&)>& may_serve,
                      const std::function<void(Session&)>& serve) override;

  // Called a few times a second, on the reactor's thread.
  void OnCron(std::function<void()> cron) { cron_ = std::move(cron); }
  // Called at SIGHUP, on the reactor's thread.
  void OnHangup(std::function<void()> hangup) { hangup_ = std::move(hangup); }
  // Takes the lines for the file of events, on the reactor's thread.
  void OnRecord(std::function<void(std::string_view)> record) { record_ = std::move(record); }
  // Any thread.
  [[nodiscard]] const ReactorWatch& watch() const { return watch_; }

 private:
  void RunTurn();
  void ReadInputs(Micros until);
  size_t ServeClients();
  void WriteReplies();
  void Cron();
  void RetrySlowReaders();
  void CloseOverdue();
  void Accepted(ClientSocket socket, const MovingAcceptor& listener);
  void Arrived(Arrival arrival);
  bool Admit(const Arrival& arrival, const ClientPlace& place);
  void WatchSignals();
  void DismissAnsweredClients();
  [[nodiscard]] bool DrainFinished() const;

  Config& config_;
  SocketBudget socket_budget_{KernelSocketOptions()};
  EventLoop loop_;
  boost::asio::signal_set signals_;
  IoThreads io_threads_;
  std::vector<ReadBuffer> read_buffers_;  // one for each thread
  PeerLinks links_;
  OutsideCalls outside_;
  Node* node_ = nullptr;
  std::vector<std::unique_ptr<ClientListener>> listeners_;
  TlsGreeter& greeter_;
  std::optional<TlsDesk> desk_;
  std::optional<SpareClients> spares_;
  std::unordered_set<std::shared_ptr<Connection>> connections_;
  struct ReadyClient {
    std::shared_ptr<Connection> connection;
    Readiness readiness;
  };
  // Reused by each turn: clients that have sent something, and clients with replies to send.
  std::vector<ReadyClient> ready_;
  std::vector<std::shared_ptr<Connection>> owed_;
  std::function<void()> cron_;
  std::function<void()> hangup_ = [] {};
  std::function<void(std::string_view)> record_ = [](std::string_view) {};
  bool halted_ = false;
  bool restarts_ = false;
  bool was_signalled_ = false;
  Micros drain_until_ = 0;     // 0: not draining
  Micros handed_over_at_ = 0;  // 0: not yet
  Micros next_cron_ = 0;
  std::map<Nuisance, Micros> logged_at_;
  ReactorWatch watch_;  // last: its thread uses the links
};

}  // namespace kvorum::server
