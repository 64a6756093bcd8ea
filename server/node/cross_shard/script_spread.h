// SPDX-License-Identifier: Apache-2.0
//
// Lets a standalone client see one script cache. EVAL caches a script only in the shard of its
// keys. So before the first EVALSHA of a script runs or is queued, the client's node copies the
// script from any shard that has it to all others. A transaction then finds it wherever its slot
// is.
//
// A script that is never called by its SHA-1 stays in one shard, so generated scripts cost nothing.
// The node keeps no body, so SCRIPT FLUSH forgets as usual. It does not hear of every flush, so it
// checks again after a client has sent the body again.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "server/node/session/inner_clients.h"
#include "server/node/topology/slot_ownership.h"
#include "store/keyspace/script_cache.h"

namespace kvorum::server {

// The node's thread.
class ScriptSpread {
 public:
  ScriptSpread(Surroundings& around, const SlotOwnership& ownership, const ShardMapCache& groups,
               InnerClients& inner)
      : around_(around), ownership_(ownership), groups_(groups), inner_(inner) {}

  // Call it before a request runs or is queued. `row` may be null. Nothing: it need not wait.
  std::optional<Stall> Prepare(Session& session, const Request& request,
                               const store::CommandRow* row) {
    if (row == nullptr || !ownership_.IsSharded() || row->topic() != store::Topic::kScripting)
      return std::nullopt;
    return PrepareScript(session, request, *row);
  }
  // Adds the script of this EVAL to the cache of this node's shard.
  void Load(Session& session, const Request& eval);
  [[nodiscard]] bool IsLoading(const Session& session, const Request& eval) const {
    return session.retries.AwaitsScript(eval.sequence) &&
           copies_.contains(store::ScriptName(eval.argv[1]));
  }
  // Call it once a turn. True: waiting requests may go on.
  bool Tend();

 private:
  // First SCRIPT SHOW to all shards, and then SCRIPT LOAD to those that lack the script.
  struct Copy {
    std::map<Branch, InnerClients::Handle> requests{};
    Micros ends_at = 0;
    bool loads = false;
    bool is_complete = true;
    bool is_found = false;
    bool has_new_body = false;  // a client has sent it since the copy began
  };
  struct Checked {
    Micros again_at = 0;  // in the background
    bool is_found = false;
    bool has_new_body = false;  // a client has sent it since the check began
    int checks_left = 0;        // that calls may wait for, until `more_checks_at`
    Micros more_checks_at = 0;
  };

  std::optional<Stall> PrepareScript(Session& session, const Request& request,
                                     const store::CommandRow& row);
  void NoteBody(std::string_view body);
  // Whether a call of a known script waits for another check.
  bool NeedsCheck(const Session& session, Checked& known) const;
  void Begin(const std::string& name);
  // False: the copy goes on.
  bool Advance(Copy& copy);

  Surroundings& around_;
  const SlotOwnership& ownership_;
  const ShardMapCache& groups_;
  InnerClients& inner_;
  std::map<std::string, Copy> copies_;  // by SHA-1
  absl::flat_hash_map<std::string, Checked> checked_;
  Micros slow_until_ = 0;  // a shard has not answered in time
};

}  // namespace kvorum::server
