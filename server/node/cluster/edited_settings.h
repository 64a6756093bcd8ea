// SPDX-License-Identifier: Apache-2.0
//
// Applies the shard-wide settings that were edited in this node's configuration since its last
// start, as CONFIG SET would. A removed line means the default. A value that only differs from the
// shard's changes nothing, so a restart does not undo CONFIG SET. `user` lines follow the same rule
// (server/node/acl/user_file_teller.h).
//
// The file `settings` in the data directory has the values that the shard has been told.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "server/node/session/own_client.h"

namespace kvorum::server {

// The node's thread.
class EditedSettings {
 public:
  EditedSettings(Surroundings& around, Sessions& sessions);

  // Once a turn.
  void TellIfDue();
  // An edit is about to take effect, so writes should wait for it.
  [[nodiscard]] bool MayFinishSoon() const { return pending_ && IsUnderWay(); }
  // CONFIG REWRITE has put the shard's values of these settings into the file. That is no edit.
  void FileWasRewritten();

 private:
  using Values = decltype(Config::settings);

  [[nodiscard]] bool IsUnderWay() const;
  // The edited settings that the feature level permits.
  [[nodiscard]] std::vector<size_t> Due() const;
  void Remember();

  Surroundings& around_;
  OwnClient client_;
  Values told_;
  std::vector<size_t> sent_;  // in the last command
  bool pending_ = false;      // told_ differs from the configuration
  std::optional<Micros> first_sent_at_;
};

}  // namespace kvorum::server
