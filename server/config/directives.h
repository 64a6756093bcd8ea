// SPDX-License-Identifier: Apache-2.0
//
// The table of directives: names, meanings, limits, and how each is read and written. Configuration
// files, environment, command line, CONFIG GET, CONFIG SET and the help text all use these rows. No
// other code knows a directive's name.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/config/config.h"
#include "store/keyspace/settings.h"

namespace kvorum::server {

// Room for the other arguments of a request with the largest possible argument.
inline constexpr uint64_t kBufferBeyondBulk = uint64_t{1} << 20;

using Words = std::span<const std::string_view>;

// What becomes of a directive of Redis or Valkey.
enum class Fate : uint8_t {
  kTaken,    // it works here. Kvorum's own directives, too
  kIgnored,  // nothing here depends on it
  kDiffers,  // a value other than this server's starts it with a warning
  kRefused,  // ... does not start it: it would open a door or lose data
};

struct Directive {
  std::string_view name;
  std::string_view doc;  // one line
  // Stores the words in `config`. Returns an empty string, or what is wrong, for people.
  std::string (*set)(Config& config, Words words);
  // The value as in a configuration file, without quotes.
  std::string (*get)(const Config& config);
  bool runtime = false;  // CONFIG SET may change it: it takes effect at once or for new connections
  bool list = false;     // several words
  bool secret = false;   // its value is never repeated in an error
  std::string_view old_name = {};              // also accepted, such as Redis's before 7.0
  std::optional<store::Setting> setting = {};  // belongs to the group, not to this node
  bool adds = false;  // each line counts, not only the last one; an empty value begins anew
  Fate fate = Fate::kTaken;
  // Why the value that `get` returns is not the one that was given, or what to write instead. With
  // it, `set` takes values that Redis takes and this server cannot have, and leaves its own.
  std::string_view why = {};
  bool repeats = false;  // without `runtime`: CONFIG SET accepts the value that it has anyway
  std::string_view topic = {};  // its heading in --help; set by Directives()
};

std::span<const Directive> Directives();
// Those about elections and reads, and an error in them as a whole or "" (raft_directives.cc).
std::vector<Directive> RaftDirectives();
std::string RaftFaultOf(const Config& config);
// Those about encryption, and an error in them as a whole or "" (tls_directives.cc).
std::vector<Directive> TlsDirectives();
std::string TlsFaultOf(const Config& config);
// Those about the archive and about replicas (backup_directives.cc).
std::vector<Directive> BackupDirectives();
// Those about the audit log (audit_directives.cc).
std::vector<Directive> AuditDirectives();
// Settings of the group (group_directives.cc).
std::vector<Directive> GroupDirectives();
// Directives of Redis that Kvorum has no use for, or solves differently (redis_directives.cc).
std::vector<Directive> RedisDirectives();
// Finds a name in any case. nullptr: there is no such directive.
const Directive* FindDirective(std::string_view name);

// Words as one text, as `get` writes them.
std::string Joined(Words words);
// Whether this server has another value after `set` than the one that was given.
bool Differs(const Directive& directive, const Config& config, Words given);

// Lowers proto-max-bulk-len to what client-query-buffer-limit lets a client send.
void FitBulkIntoQueryBuffer(Config& config);

// Returns an error in `config` as a whole, or "".
std::string FaultOf(const Config& config);

}  // namespace kvorum::server
