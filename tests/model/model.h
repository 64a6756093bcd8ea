// SPDX-License-Identifier: Apache-2.0
//
// The data commands, written as simply as possible: what a checker expects of Kvorum. The source
// was the commands' documentation. The model shares no code with store/. tests/fuzz and tests/model
// compare the two under random sequences, command by command.
//
// Where Kvorum's documentation departs from Redis's, the model follows Kvorum's: arguments are
// checked before the key is looked up (GETEX missing EX junk is an error), and INCRBYFLOAT is exact
// decimal arithmetic.
#pragma once

#include <compare>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace kvorum::model {

// A stream whose ids are "0-1", "0-2" and so on, and its only group.
struct Stream {
  std::map<uint64_t, std::string> entries;
  uint64_t last = 0;             // the newest id ever given
  std::optional<uint64_t> read;  // the newest entry that the group has read; nullopt: no group
  std::set<uint64_t> pending;    // delivered, not acknowledged
  auto operator<=>(const Stream&) const = default;
};

// A string, or a collection with empty `bytes`. In every workload each key has one type, so no
// command meets a wrong one.
struct Value {
  std::string bytes;
  std::optional<UnixMs> expires_at;
  std::string_view type = "string";           // the reply of TYPE
  std::vector<std::string> elements;          // of a list
  std::map<std::string, std::string> fields;  // hash: fields; sorted set: scores; set: ""
  Stream stream;
  auto operator<=>(const Value&) const = default;
};

// The scripts of the workloads. The model knows no others.
inline constexpr std::string_view kCallArguments = "return redis.call(unpack(ARGV))";
// Deletes a key if it still has this value.
inline constexpr std::string_view kReleaseLock =
    "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";
// Writes two keys.
inline constexpr std::string_view kCountJob =
    "redis.call('INCR', KEYS[1]) return redis.call('RPUSH', KEYS[2], ARGV[1])";
// Ends with an error. What it wrote before stays.
inline constexpr std::string_view kFailHalfway =
    "redis.call('INCR', KEYS[1]) return redis.call('INCRBY', KEYS[1], 'x')";
inline constexpr std::string_view kPublishNews = "redis.call('PUBLISH', 'news', ARGV[1]) return 1";
// Raises the sum of the fields n by one, and moves the only field c to the second key.
inline constexpr std::string_view kTransfer =
    "redis.call('HINCRBY', KEYS[1], 'n', -5) redis.call('HINCRBY', KEYS[2], 'n', 6) "
    "redis.call('HDEL', redis.call('GET', 'holder'), 'c') redis.call('HSET', KEYS[2], 'c', "
    "'token') "
    "redis.call('SET', 'holder', KEYS[2]) return redis.call('INCR', 'transfers')";

// Where the workloads put members of a geo set, and what GEOHASH says there.
struct Place {
  std::string_view longitude;
  std::string_view latitude;
  std::string_view hash;
};
inline constexpr Place kPlaces[] = {{"2.35", "48.85", "u09tvkz5yg0"},
                                    {"12.5", "41.9", "sr2yk7wjpj0"},
                                    {"10.75", "59.91", "u4xsud7cj10"}};

using Keys = std::map<std::string, Value>;
using Databases = std::map<int, Keys>;

// Copyable, compared and hashed by its content. Sixteen databases, like the server.
class Model {
 public:
  static constexpr int kDatabases = 16;
  static constexpr size_t kMaxStringBytes = size_t{512} << 20;

  // `max_string_bytes`: the longest string that APPEND and SETRANGE may make.
  explicit Model(size_t max_string_bytes = kMaxStringBytes) : max_string_bytes_(max_string_bytes) {}

  // The model covers every read and every write of the keyspace.
  static bool Knows(const std::vector<std::string>& argv);
  // The keys that the command touches. `everything` is set for a command that touches every key
  // (FLUSHALL, KEYS, DBSIZE, ...). A key is a name without its database, for MOVE and COPY ... DB
  // touch the same name in two databases.
  struct Touched {
    std::vector<std::string> keys;
    bool everything = false;
  };
  static Touched KeysOf(const std::vector<std::string>& argv);
  // Whether the reply or effect depends on the time of day: the command sets, shows or removes an
  // expiry.
  static bool DependsOnTime(const std::vector<std::string>& argv);

  // Removes what has expired at log time `now`. A key does not come back when the log's time goes
  // back.
  void Forget(UnixMs now);

  // Executes a command at log time `now`. `reply` has the server's answer as RESP2 bytes, or is
  // nullptr when the answer is not known. Returns whether this state allows the answer (always true
  // for nullptr). Where the server may choose (RANDOMKEY, SCAN, the order of KEYS), every choice is
  // allowed. A refused command (type or number of arguments) changes nothing. Only the first word
  // of its error is compared.
  //
  // TTL and PTTL use the answering node's clock when that is ahead of the log: `display` is that
  // clock. Without `display`, every value between 0 and the rest by the log's time is allowed.
  bool Step(const std::vector<std::string>& argv, int database, UnixMs now,
            const std::string* reply, std::optional<UnixMs> display = std::nullopt);

  // The feature level (store/keyspace/feature.h) whose behaviour is expected. With 0, a command
  // that needs a level may be refused or not: the reply decides. Log entries raise the level
  // (FEATURE-LEVEL level release).
  void SetFeatureLevel(int level) { feature_level_ = level; }
  [[nodiscard]] int feature_level() const { return feature_level_; }

  // Equal texts mean equal states. For memoization and for people.
  [[nodiscard]] std::string Canonical() const;

  [[nodiscard]] const Databases& databases() const { return databases_; }
  friend bool operator==(const Model& a, const Model& b) {
    return a.databases_ == b.databases_ && a.feature_level_ == b.feature_level_;
  }

 private:
  Databases databases_;  // only databases that have keys
  size_t max_string_bytes_;
  int feature_level_ = 0;
  // No deadline is earlier. Saves a search for expired keys at every step.
  std::optional<UnixMs> earliest_;
};

}  // namespace kvorum::model
