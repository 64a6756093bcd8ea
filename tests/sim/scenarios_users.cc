// SPDX-License-Identifier: Apache-2.0
//
// Scenarios 140 to 142: users are changed and audited while clients work and nodes fail.
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/scenario.h"

namespace kvorum::sim {
namespace {

// A connection that sends inline commands and keeps all that it hears.
class Caller {
 public:
  Caller(Lab& lab, NodeId node)
      : lab_(lab),
        node_(node),
        id_(lab.node(node).Connect(
            server::PortKind::kProxy, [heard = heard_](const std::string& some) { *heard += some; },
            [] {})) {}

  void Send(const std::string& lines) { lab_.node(node_).SendBytes(id_, lines + "\n"); }
  std::string Ask(const std::string& lines) {
    heard_->clear();
    Send(lines + "\nPING");
    lab_.Until([this] { return heard_->ends_with("+PONG\r\n"); }, 8'000'000);
    return *heard_;
  }
  void Leave() { lab_.node(node_).Disconnect(id_); }
  [[nodiscard]] bool Heard(std::string_view text) const {
    return heard_->find(text) != std::string::npos;
  }

 private:
  Lab& lab_;
  NodeId node_;
  std::shared_ptr<std::string> heard_ = std::make_shared<std::string>();
  uint64_t id_;
};

std::string AskOnce(Lab& lab, const std::string& lines) {
  Caller admin(lab, lab.WaitForLeader(lab.ET(100)));
  std::string reply = admin.Ask(lines);
  admin.Leave();
  return reply;
}

void BeginWithUsers(Lab& lab) {
  lab.plan.delay_most_us = lab.Random(200, 5'000);
  lab.plan.lease_reads = lab.rng.OneIn(1, 2);
  lab.Begin();
  lab.Run(1'000'000);
}

constexpr const char* kRequests[] = {"INCR n",
                                     "GET n",
                                     "GET n\nGET n",
                                     "INCR n\nGET n",
                                     "MULTI\nDEL n\nEXEC",
                                     "EVAL \"return redis.call(unpack(ARGV))\" 0 DEL n",
                                     "EVAL \"return redis.call(unpack(ARGV))\" 0 GET n",
                                     "DEL n",
                                     "BLPOP q 0.01"};

// One transaction takes the right away and writes a secret. The user never reads or changes it.
void RightsAreTakenAway(Lab& lab) {  // 140
  BeginWithUsers(lab);
  for (int round = 0; round < 6 && !lab.failed(); ++round) {
    AskOnce(lab, "DEL n q\nACL SETUSER app reset on >pw ~* +@all" +
                     std::string(lab.rng.OneIn(1, 2) ? " &*" : ""));
    std::vector<Caller> apps;
    for (uint64_t i = 0; i < 6; ++i) {
      const std::string reply = apps.emplace_back(lab, NodeId(1 + i % 3)).Ask("AUTH app pw");
      lab.Expect(reply.starts_with("+OK"), "a new user can log in at once, not " + reply);
    }
    Caller queued(lab, NodeId(1 + lab.rng.Below(3)));
    queued.Ask("AUTH app pw");
    queued.Send("MULTI\nDEL n");
    Caller admin(lab, NodeId(1 + lab.rng.Below(3)));
    const std::string change = lab.rng.OneIn(1, 3)
                                   ? "ACL DELUSER app\nACL SETUSER app on >other ~* +@all"
                                   : "ACL SETUSER app resetkeys";
    const uint64_t change_at = lab.rng.Below(20);
    const uint64_t fault_at = lab.rng.Below(60);
    for (uint64_t step = 0; step < 40; ++step) {
      if (step == change_at)
        admin.Send("MULTI\n" + change + "\nSET n secret\nRPUSH q secret\nEXEC\nPING");
      if (step == fault_at)
        lab.Fault(lab.rng.OneIn(1, 2) ? FaultKind::kKill : FaultKind::kPause,
                  NodeId(1 + lab.rng.Below(3)), lab.Random(5'000, 400'000));
      for (Caller& app : apps) {
        if (lab.rng.OneIn(1, 3)) app.Send(kRequests[lab.rng.Below(std::size(kRequests))]);
      }
      lab.Run(lab.Random(100, 3'000));
    }
    queued.Send("EXEC");
    lab.Run(3'000'000);
    for (Caller& app : apps) {
      lab.Expect(!app.Heard("secret") && !app.Heard("not an integer"),
                 "the user sees nothing behind the change");
      app.Leave();
    }
    if (admin.Heard(":1\r\n+PONG")) {
      lab.Expect(AskOnce(lab, "GET n").starts_with("$6\r\nsecret"),
                 "the user writes nothing behind the change");
    }
    admin.Leave();
    queued.Leave();
  }
  AskOnce(lab, "DEL n q");
}

void LoginAtAnOutdatedNode(Lab& lab) {  // 141
  BeginWithUsers(lab);
  AskOnce(lab, "ACL SETUSER app on >old ~* +@all");
  lab.Run(200'000);
  const NodeId behind(1 + lab.rng.Below(3));
  lab.Fault(FaultKind::kIsolate, behind, 6'000'000);
  lab.Run(4'000'000);
  AskOnce(lab, "ACL SETUSER app resetpass >new\nSET n secret");
  Caller app(lab, behind);
  app.Send("AUTH app old\n" + std::string(kRequests[lab.rng.Below(std::size(kRequests))]));
  lab.Run(4'000'000);
  // The node may have refused the first request for want of a leader. Now it has one.
  app.Send(kRequests[lab.rng.Below(std::size(kRequests))]);
  lab.Run(500'000);
  lab.Expect(app.Heard("+OK") && !app.Heard("secret"), "the old password reads nothing");
  lab.Expect(AskOnce(lab, "GETDEL n").starts_with("$6\r\nsecret"),
             "the old password writes nothing");
  app.Leave();
}

void ExpectScriptsAudited(Lab& lab, std::vector<Caller>& apps) {
  for (size_t i = 0; i < apps.size(); ++i) {
    apps[i].Ask("EVAL \"redis.call('flushdb'); redis.call('flushdb')\" 0");
    std::string users;
    for (const NodeId id : lab.world().Ids()) {
      for (const std::string& user : lab.node(id).audit().TakeScriptUsers()) users += user;
    }
    lab.Expect(users == "app" + std::to_string(i),
               "a script's flush is recorded once, not for '" + users + "'");
  }
}

// AuditChecker judges the events.
void RequestsAreAudited(Lab& lab) {  // 142
  constexpr const char* kWithSecrets[] = {
      "AUTH app0 pw;",          "AUTH app1 pw;",
      "ACL SETUSER other >pw;", "CONFIG SET masterauth pw; maxmemory 0",
      "SET denied value;",      "MULTI\nACL SETUSER other >pw;\nSET n value;\nEXEC"};
  lab.plan.audits = true;
  BeginWithUsers(lab);
  std::vector<Caller> apps;
  for (uint64_t i = 0; i < 6; ++i) {
    const std::string user = "app" + std::to_string(i);
    AskOnce(lab, "ACL SETUSER " + user + " on >pw; ~n ~q +@all");
    apps.emplace_back(lab, NodeId(1 + i % 3)).Ask("AUTH " + user + " pw;");
  }
  ExpectScriptsAudited(lab, apps);
  for (int step = 0; step < 100; ++step) {
    const NodeId id(1 + lab.rng.Below(3));
    lab.node(id).audit().SetCongested(lab.rng.OneIn(1, 4));
    if (step % 40 == 10)
      lab.Fault(lab.rng.OneIn(1, 2) ? FaultKind::kIsolate : FaultKind::kPause, id,
                lab.Random(5'000, 800'000));
    for (Caller& app : apps) {
      app.Send(lab.rng.OneIn(1, 3) ? kWithSecrets[lab.rng.Below(std::size(kWithSecrets))]
                                   : kRequests[lab.rng.Below(std::size(kRequests))]);
    }
    lab.Run(lab.Random(100, 40'000));
  }
  for (const NodeId id : lab.world().Ids()) lab.node(id).audit().SetCongested(false);
  lab.Run(3'000'000);
  for (Caller& app : apps) {
    app.Ask("GET n");
    app.Leave();
  }
  AskOnce(lab, "DEL n q");
}

constexpr Scenario kScenarios[] = {
    {140, "a user that loses a right reads and writes nothing behind that", RightsAreTakenAway},
    {141, "a revoked password reaches no data through a node that was cut off",
     LoginAtAnOutdatedNode},
    {142, "the audit log has each request once, with its user and without secrets",
     RequestsAreAudited},
};

}  // namespace

std::span<const Scenario> UserScenarios() { return kScenarios; }

}  // namespace kvorum::sim
