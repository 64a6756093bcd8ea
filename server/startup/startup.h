// SPDX-License-Identifier: Apache-2.0
//
// The state machine from a configuration to a node that can run.
//
//   node-id auto   AutoId ----------------------> load -> RivalQuery ------------------+
//                                                                                      +->
//                                                                                      UsersQuery
//   a fixed id     FixedBootstrap -> FixedJoin -> load -> FixedBootstrap -> FixedJoin -+
//
// A step works on the disk and chooses the next one. A Phase in between talks to other nodes, and
// is left out where it has nothing to find out. Steps run in rounds without questions, so the peer
// port is closed while the data loads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/startup/auto_id.h"
#include "server/startup/boot.h"
#include "server/startup/fixed_bootstrap.h"
#include "server/startup/fixed_join.h"
#include "server/startup/phase.h"
#include "server/startup/rival_query.h"
#include "server/startup/startup_result.h"
#include "server/startup/users_query.h"

namespace kvorum::server {

struct Started {
  Booted booted;
  StartupResult result;
};

class Startup {
 public:
  // `files` begins at the data directory. The node id and the cluster id are filled into `config`
  // where it leaves them open. `loaded` is as in Boot.
  Startup(
      disk::Files& files, Config& config, std::function<uint64_t()> random,
      OnLoadProgress loaded = [](const LoadProgress&) {});
  Startup(const Startup&) = delete;
  Startup& operator=(const Startup&) = delete;

  [[nodiscard]] bool done() const { return step_ == nullptr; }
  [[nodiscard]] QuestionRound Next() const;
  // May take as long as the data needs to load. An error ends the start.
  Status Hear(const RoundResult& result);
  // When done.
  Started Take() { return {std::move(booted_), std::move(result_)}; }

 private:
  using Step = Status (Startup::*)();

  [[nodiscard]] bool IsAsking() const { return phase_ != nullptr && !phase_->done(); }
  Status Then(Step step, Phase* after = nullptr);

  // node-id auto
  Status GetAutoId();
  Status LoadWithAutoId();

  // A fixed id
  Status ReadIdentity();
  Status JoinIfNew();
  Status LoadWithFixedId();
  Status JoinAgain();

  Status AskForUsers();
  Status NoteUsers();

  Status Lock();
  Status Load(uint64_t incarnation);
  Status ReadBackupSeeds();
  void ChooseMemberToJoin();
  [[nodiscard]] bool NamesOthers() const;
  [[nodiscard]] bool BeganAlone() const;

  disk::Files& files_;
  Config& config_;
  std::function<uint64_t()> random_;
  OnLoadProgress loaded_;
  Step step_;
  Phase* phase_ = nullptr;  // runs before step_
  Micros now_ = 0;

  std::optional<AutoId> auto_id_;
  std::optional<FixedBootstrap> bootstrap_;
  std::optional<FixedJoin> join_;
  std::optional<RivalQuery> rivals_;
  std::optional<UsersQuery> users_;

  std::unique_ptr<disk::Lock> lock_;  // until Boot takes its own
  uint64_t configured_cluster_;       // the id of the cluster that cluster-nodes would bootstrap
  bool returning_ = false;            // the directory had an identity before this start
  uint64_t joining_as_ = 0;      // the incarnation with which an earlier start has asked to join
  std::string member_to_join_;   // empty: this node does not join
  raft::Configuration members_;  // the newest on the disk; empty: none
  Booted booted_;
  StartupResult result_;
};

}  // namespace kvorum::server
