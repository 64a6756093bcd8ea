// SPDX-License-Identifier: Apache-2.0
//
// How far data of Redis have come in (store/entry/import.h). This is replicated state, and it
// changes in the same command as the data. So a new leader goes on at the right byte.
//
//   kNone -> kCopying -> kFollowing -> kNone      a server, until REPLICAOF NO ONE
//   kNone -> kCopying -> kNone                    files
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.h"

namespace kvorum::store {

// Servers give different results for some commands of modules. Append-only.
enum class SourceKind : uint8_t {
  kNotAsked,  // the import began while builtin-modules was off
  kUnknown,
  kRedis7,  // or older
  kRedis8,  // or newer
  kValkey,
};
// The step of an import that tells the kind by its number. No client can send it.
inline constexpr std::string_view kSourceKindStep = "source-kind";

struct ImportState {
  // Append-only.
  enum class Stage : uint8_t {
    kNone,
    kCopying,    // the data are not whole: clients get none
    kFollowing,  // clients read
    kFailed,     // clients get none
  };

  Stage stage = Stage::kNone;
  uint64_t run = 0;     // changes with the source; 0: there never was an import
  uint64_t pieces = 0;  // of this run
  std::string source;   // a host, or a path at `node`
  uint16_t port = 0;    // 0: files
  uint64_t node = 0;
  std::string stream_id;      // kFollowing: the source's replication id
  uint64_t offset = 0;        // in that stream; kCopying: the bytes so far
  uint8_t database = 0;       // the one that the stream has selected there
  UnixMs piece_at = 0;        // when the last data came
  std::string trouble;        // why the import has failed, or the link is down
  bool files_done = false;    // files are imported once
  bool from_cluster = false;  // `source` is one node of a Redis Cluster
  // In place of `stream_id`: the position at each master (server/import/redis_cluster.h).
  std::string masters{};
  SourceKind source_kind = SourceKind::kNotAsked;

  [[nodiscard]] bool active() const { return stage != Stage::kNone; }
  [[nodiscard]] bool from_server() const { return active() && port != 0; }
  [[nodiscard]] bool linked() const { return stage == Stage::kFollowing && trouble.empty(); }
  [[nodiscard]] bool hides_data() const {
    return stage == Stage::kCopying || stage == Stage::kFailed;
  }
  [[nodiscard]] std::string_view StageName() const {
    constexpr std::string_view kNames[] = {"none", "copying", "following", "failed"};
    return kNames[static_cast<size_t>(stage)];
  }

  // For people: "from redis.example:6379: following". Empty without an import.
  [[nodiscard]] std::string Description() const {
    if (!active()) return {};
    return "from " + source + (port == 0 ? "" : ":" + std::to_string(port)) + ": " +
           std::string(StageName());
  }

  void Save(std::string& out) const;
  [[nodiscard]] bool Load(std::string_view bytes);
};

}  // namespace kvorum::store
