// SPDX-License-Identifier: Apache-2.0
#include "tests/check/witness.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <tuple>

#include "tests/model/model.h"
#include "tests/model/text.h"

namespace kvorum::check {
namespace {

using model::Model;

// A write that changes nothing may run behind a whole entry, as reads do.
bool RanAsRead(const Op& op) { return IsRead(op) || op.rank == UINT32_MAX; }

// By place in the log. Reads of the same state are ordered by invocation.
std::vector<const Op*> InLogOrder(const History& history) {
  std::vector<const Op*> ops;
  for (const Op& op : history) {
    if (op.Known() && op.position != Index()) ops.push_back(&op);
  }
  std::sort(ops.begin(), ops.end(), [](const Op* a, const Op* b) {
    return std::tuple(a->position, a->rank, RanAsRead(*a), a->invoked) <
           std::tuple(b->position, b->rank, RanAsRead(*b), b->invoked);
  });
  return ops;
}

// A later operation in this order must not have returned before an earlier one was invoked.
std::string CheckRealTime(const std::vector<const Op*>& ops) {
  const Op* newest = nullptr;
  for (const Op* op : ops) {
    if (newest != nullptr && op->returned < newest->invoked) {
      return "the log has them the other way round than they happened:\n" + Describe(*newest) +
             "\n" + Describe(*op) + "\n";
    }
    if (newest == nullptr || op->invoked > newest->invoked) newest = op;
  }
  return {};
}

// TTL counts down by the clock of the node that reads. The log only decides whether there is a key
// and a deadline.
bool SameReply(const Op& op, Model& model, UnixMs time) {
  const std::string& name = op.argv.front();
  if (name == "TTL" || name == "PTTL") {
    Model copy = model;
    for (const char* special : {":-1\r\n", ":-2\r\n"}) {
      const std::string reply = special;
      if (copy.Step(op.argv, op.database, time, &reply)) return op.reply == reply;
    }
    return op.reply.starts_with(":") && !op.reply.starts_with(":-");
  }
  return model.Step(op.argv, op.database, time, &op.reply);
}

// A blocking command that is relayed again has only the rest of its timeout.
bool IsSameRequest(std::vector<std::string> sent, const std::vector<std::string>& logged) {
  for (size_t i = 1; i < std::min(sent.size(), logged.size()); ++i) {
    const bool in_seconds = sent[0].starts_with('B') && logged[i].ends_with("e-3");
    if (in_seconds || sent[i - 1] == "BLOCK") sent[i] = logged[i];
  }
  return sent == logged;
}

class Replay {
 public:
  explicit Replay(std::vector<const Op*> ops) : ops_(std::move(ops)) {}

  std::string Run(const CommittedLog& log) {
    model_.SetFeatureLevel(1);
    for (const auto& [index, entry] : log) {
      if (std::string fault = ReadsBefore(index); !fault.empty()) return fault;
      time_ = entry.time_ms;
      model_.Forget(time_);
      if (std::string fault = ReadsAt(index, 0); !fault.empty()) return fault;
      for (uint32_t rank = 1; rank <= entry.commands.size(); ++rank) {
        std::string fault = Command(index, rank, entry.commands[rank - 1]);
        if (!fault.empty()) return fault;
      }
    }
    return ReadsBefore(Index(UINT64_MAX));
  }

 private:
  [[nodiscard]] const Op* Head() const { return next_ < ops_.size() ? ops_[next_] : nullptr; }

  // Checks reads of states before the entry at `index`.
  std::string ReadsBefore(Index index) {
    while (Head() != nullptr && Head()->position < index) {
      const Op& op = *ops_[next_++];
      if (!RanAsRead(op)) return "acknowledged, but not in the log: " + Describe(op) + "\n";
      const LogCommand command{op.argv, op.database};
      const auto before = IsRead(op) ? std::vector<Before>() : ValuesBefore(command);
      if (!SameReply(op, model_, time_)) return Wrong(op);
      for (const Before& one : before) {
        if (ValueOf(one.database, one.key) == one.value) continue;
        return "changes data, but is not in the log: " + Describe(op) + "\n";
      }
    }
    return {};
  }

  // Checks reads of the state behind so many commands of the entry at `index`.
  std::string ReadsAt(Index index, uint32_t rank) {
    while (Head() != nullptr && Head()->position == index && Head()->rank == rank &&
           RanAsRead(*Head())) {
      const Op& read = *ops_[next_++];
      if (!SameReply(read, model_, time_)) return Wrong(read);
    }
    return {};
  }

  std::string Command(Index index, uint32_t rank, const LogCommand& command) {
    const Op* op = Head();
    if (!Model::Knows(command.argv)) {  // an entry of the leader's own
      if (command.argv.front() == "EVICT") Evict(command, index);
      if (command.argv.front() == kAdoption) adopted_ = index;
      return ReadsAt(index, rank);
    }
    const std::vector<Before> before = ValuesBefore(command);
    if (ChangesDatabase(command)) changed_[{0, kWatchedKey}] = index;
    const bool claimed =
        op != nullptr && op->position == index && op->rank == rank && !RanAsRead(*op);
    if (claimed) {
      ++next_;
      if (!IsSameRequest(op->argv, command.argv) || op->database != command.database) {
        return "another command stands in its place in the log: " + Describe(*op) + "\n";
      }
      const bool failed = command.looked_at != Index() && op->reply == "*-1\r\n";
      if (!failed && (WatchIsBroken(command) ||
                      !model_.Step(command.argv, command.database, time_, &op->reply))) {
        return Wrong(*op);
      }
    } else if (!WatchIsBroken(command)) {
      model_.Step(command.argv, command.database, time_, nullptr);
    }
    for (const Before& one : before) {
      if (ValueOf(one.database, one.key) != one.value) changed_[{one.database, one.key}] = index;
    }
    return ReadsAt(index, rank);
  }

  // ---- when keys have changed, for WATCH and for evictions ----
  struct Before {
    int database;
    std::string key;
    std::optional<model::Value> value;
  };
  [[nodiscard]] std::optional<model::Value> ValueOf(int database, const std::string& key) const {
    const auto keys = model_.databases().find(database);
    if (keys == model_.databases().end() || !keys->second.contains(key)) return std::nullopt;
    return keys->second.at(key);
  }
  [[nodiscard]] std::vector<Before> ValuesBefore(const LogCommand& command) const {
    std::vector<Before> before{{0, kWatchedKey, ValueOf(0, kWatchedKey)}};
    for (const std::string& key : Model::KeysOf(command.argv).keys) {
      before.push_back({command.database, key, ValueOf(command.database, key)});
    }
    return before;
  }
  // Database 0 as a whole: then each of its keys has changed, also one that was not there.
  [[nodiscard]] bool ChangesDatabase(const LogCommand& command) const {
    const std::vector<std::string>& argv = command.argv;
    if (argv.front() == "SWAPDB") {
      const auto valid = [](const std::string& text) {
        const auto number = model::ToInteger(text);
        return number && *number >= 0 && *number < Model::kDatabases;
      };
      return argv.size() == 3 && valid(argv[1]) && valid(argv[2]) &&
             (argv[1] == "0" || argv[2] == "0");
    }
    const bool flushes =
        argv.front() == "FLUSHALL" || (argv.front() == "FLUSHDB" && command.database == 0);
    return flushes && model_.databases().contains(0);
  }
  [[nodiscard]] bool ChangedSince(Index since, int database, const std::string& key) const {
    const auto it = changed_.find({database, key});
    return adopted_ > since || (it != changed_.end() && it->second > since);
  }
  [[nodiscard]] bool WatchIsBroken(const LogCommand& command) const {
    return command.looked_at != Index() && ChangedSince(command.looked_at, 0, kWatchedKey);
  }
  // EVICT index key ...: a key that was written since it was chosen stays.
  void Evict(const LogCommand& command, Index index) {
    const Index chosen_at(std::stoull(command.argv[1]));
    for (size_t i = 2; i < command.argv.size(); ++i) {
      const std::string& key = command.argv[i];
      if (ChangedSince(chosen_at, command.database, key)) continue;
      if (ValueOf(command.database, key)) changed_[{command.database, key}] = index;
      model_.Step({"DEL", key}, command.database, time_, nullptr);
    }
  }

  std::string Wrong(const Op& op) const {
    return "not what the log makes of it: " + Describe(op) + "\nstate: " + model_.Canonical() +
           "\n";
  }

  std::vector<const Op*> ops_;
  size_t next_ = 0;
  Model model_;
  UnixMs time_ = 0;
  Index adopted_;
  std::map<std::pair<int, std::string>, Index> changed_;  // by database and key
};

}  // namespace

bool IsUnique(const std::string& argument) { return argument.ends_with(';'); }

std::string CheckWitness(const CommittedLog& log, const History& history) {
  const std::vector<const Op*> ops = InLogOrder(history);
  if (std::string fault = CheckRealTime(ops); !fault.empty()) return fault;
  return Replay(ops).Run(log);
}

std::string CheckOnce(const CommittedLog& log, const History& history) {
  std::set<std::string> sent;
  for (const Op& op : history) {
    for (const std::string& argument : op.argv) {
      if (IsUnique(argument)) sent.insert(argument);
    }
  }
  std::map<std::string, Index> seen;
  for (const auto& [index, entry] : log) {
    for (const LogCommand& command : entry.commands) {
      for (const std::string& argument : command.argv) {
        if (!IsUnique(argument)) continue;
        // A node's own command may carry a hash that ends like a unique value.
        const auto is_binary = [](char c) { return c < ' ' || c > '~'; };
        if (!sent.contains(argument) && std::ranges::any_of(argument, is_binary)) continue;
        if (!sent.contains(argument))
          return argument + " is in the log, and nobody may have sent it";
        const auto [it, added] = seen.try_emplace(argument, index);
        if (!added) {
          return argument + " is in the log twice, at " + std::to_string(it->second.value()) +
                 " and " + std::to_string(index.value());
        }
      }
    }
  }
  return {};
}

namespace {

// Every command of the log with its place, in order.
class Places {
 public:
  explicit Places(const CommittedLog& log) {
    for (const auto& [index, entry] : log) {
      uint32_t rank = 0;
      for (const LogCommand& command : entry.commands) {
        const size_t at = all_.size();
        all_.push_back({index, ++rank, &command.argv});
        if (std::any_of(command.argv.begin(), command.argv.end(), IsUnique)) {
          unique_[command.argv] = at;
        }
      }
    }
  }

  void Find(Op& op) const {
    const auto it = unique_.find(op.argv);
    if (it != unique_.end()) Set(op, it->second);
  }
  // The next equal command after `before`, or the last one before `after`.
  void FindBehind(Op& op, const Op& before) const {
    if (IsRead(op)) return Copy(op, before);
    for (size_t i = At(before) + 1; i < all_.size(); ++i) {
      if (*all_[i].argv == op.argv) return Set(op, i);
    }
  }
  void FindAhead(Op& op, const Op& after) const {
    if (IsRead(op)) return Copy(op, after);
    for (size_t i = At(after); i-- > 0;) {
      if (*all_[i].argv == op.argv) return Set(op, i);
    }
  }

 private:
  struct Place {
    Index index;
    uint32_t rank;
    const std::vector<std::string>* argv;
  };

  static void Copy(Op& op, const Op& from) {
    std::tie(op.position, op.rank) = std::tie(from.position, from.rank);
  }
  void Set(Op& op, size_t at) const {
    std::tie(op.position, op.rank) = std::tie(all_[at].index, all_[at].rank);
  }
  [[nodiscard]] size_t At(const Op& op) const {
    const auto it = std::lower_bound(all_.begin(), all_.end(), op, [](const Place& a, const Op& b) {
      return std::tie(a.index, a.rank) < std::tie(b.position, b.rank);
    });
    return static_cast<size_t>(it - all_.begin());
  }

  std::vector<Place> all_;
  std::map<std::vector<std::string>, size_t> unique_;
};

}  // namespace

void FindPositions(const CommittedLog& log, History& history) {
  const Places places(log);
  std::map<std::pair<int, uint64_t>, std::vector<Op*>> chains;
  for (Op& op : history) {
    if (op.position == Index()) places.Find(op);
    if (op.chain != 0 && op.Known()) chains[{op.client, op.chain}].push_back(&op);
  }
  for (auto& [key, chain] : chains) {
    for (size_t i = 1; i < chain.size(); ++i) {
      if (chain[i]->position == Index() && chain[i - 1]->position != Index()) {
        places.FindBehind(*chain[i], *chain[i - 1]);
      }
    }
    for (size_t i = chain.size() - 1; i-- > 0;) {
      if (chain[i]->position == Index() && chain[i + 1]->position != Index()) {
        places.FindAhead(*chain[i], *chain[i + 1]);
      }
    }
  }
}

}  // namespace kvorum::check
