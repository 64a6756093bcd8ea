// SPDX-License-Identifier: Apache-2.0
//
// Real kvorum-server processes on free loopback ports, with data in a temporary folder, which is
// removed when the test passes. The destructor ends all processes. These tests use real time: they
// wait for conditions with a deadline, and never check how long something took.
#pragma once

#include <hiredis/hiredis.h>
#include <sys/types.h>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace kvorum::e2e {

struct ReplyDeleter {
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
};
struct ContextDeleter {
  void operator()(redisContext* context) const { redisFree(context); }
};
using ReplyPtr = std::unique_ptr<redisReply, ReplyDeleter>;
using ContextPtr = std::unique_ptr<redisContext, ContextDeleter>;

// nullptr: no connection, or no reply within two seconds.
ContextPtr Connect(int port, int timeout_ms = 2000);
ReplyPtr Command(redisContext* context, const std::vector<std::string>& argv);
// The reply as text: a string, a number in digits, "(nil)", "-ERR ...", or "(lost)" if none came.
std::string Text(const ReplyPtr& reply);

// Waits until the condition is true. False: it was not true in time.
bool WaitFor(const std::function<bool()>& condition,
             std::chrono::milliseconds patience = std::chrono::seconds(20));

// Different free ports, below the range for outgoing connections.
std::vector<int> FindFreePorts(int count);

class TestCluster {
 public:
  explicit TestCluster(int nodes, std::vector<std::string> extra_arguments = {});
  ~TestCluster();
  TestCluster(const TestCluster&) = delete;
  TestCluster& operator=(const TestCluster&) = delete;

  void Start(int node);
  void StartAll();
  void Signal(int node, int signal);
  void Kill(int node);  // SIGKILL, and waits for the end
  // SIGTERM. Returns the exit code, or -1 if the process did not end in time.
  int Terminate(int node);
  // Starts another process with this node's arguments, and returns its exit code.
  int ExitCodeOfSecondStart(int node);
  // Starts a process without waiting for its answer.
  void Launch(int node);
  // The wait status of a process that has ended; returned once.
  std::optional<int> Ended(int node);
  [[nodiscard]] pid_t Pid(int node) const { return pids_.at(node); }

  // For the next starts: another way to a peer than its own port, more variables ("NAME=value"),
  // another server, more arguments. The route from a node to itself is the port that it announces.
  void RoutePeer(int from, int to, int port) { routes_[{from, to}] = port; }
  void SetEnvironment(int node, std::vector<std::string> variables);
  void SetServer(std::string path) { server_ = std::move(path); }
  void AddArguments(int node, const std::vector<std::string>& arguments);
  // From the next start on, the process behind these ports is another member, and asks to be added
  // under that id. The caller takes care of its data.
  void Reseat(int node, int id) { ids_[node] = id; }
  // The node's own number, until Reseat has changed it.
  [[nodiscard]] int IdOf(int node) const;
  void KeepFolder() { keep_ = true; }
  [[nodiscard]] bool Running(int node) const { return pids_.contains(node); }

  [[nodiscard]] int size() const { return nodes_; }
  [[nodiscard]] int Port(int node) const { return ports_.at(node).client; }
  [[nodiscard]] int ProxyPort(int node) const { return ports_.at(node).proxy; }
  [[nodiscard]] int PeerPort(int node) const { return ports_.at(node).peer; }
  [[nodiscard]] std::string Folder() const { return folder_; }
  [[nodiscard]] std::string DataOf(int node) const;
  [[nodiscard]] std::string LogOf(int node) const { return DataOf(node) + ".log"; }

  // One command on a fresh connection.
  [[nodiscard]] std::string Ask(int port, const std::vector<std::string>& argv) const;
  // The node that serves as leader; 0: none.
  [[nodiscard]] int Leader() const;
  int WaitForLeader();
  // A running node that does not lead.
  int WaitForFollower();

 private:
  struct Ports {
    int client = 0;
    int proxy = 0;
    int peer = 0;
  };
  void AwaitPong(int node);
  [[nodiscard]] std::string ClusterNodes(int node) const;
  [[nodiscard]] std::vector<std::string> Membership(int node) const;
  [[nodiscard]] pid_t Spawn(int node, const std::string& log) const;

  int nodes_;
  std::vector<std::string> extra_;
  std::string folder_;
  std::string server_;
  bool keep_ = false;
  std::map<int, Ports> ports_;
  std::map<std::pair<int, int>, int> routes_;
  std::map<int, std::vector<std::string>> environment_;
  std::map<int, std::vector<std::string>> arguments_;
  std::map<int, int> ids_;  // of reseated nodes
  std::map<int, pid_t> pids_;
};

}  // namespace kvorum::e2e
