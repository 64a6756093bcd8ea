// SPDX-License-Identifier: Apache-2.0
//
// From a request or an opcode to its row, and the errors for a request that has no row.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "resp/reply.h"
#include "store/command/command.h"

namespace kvorum::store {

// Whether `row` takes so many arguments.
[[nodiscard]] bool CheckArity(const CommandRow& row, size_t argc);

// Redis's own error texts. Bytes of the client are cut and made harmless.
void ReplyUnknownCommand(Argv argv, resp::Reply& reply);
void ReplyUnknownSubcommand(const CommandRow& container, std::string_view word, resp::Reply& reply);
void ReplyWrongArity(const CommandRow& row, resp::Reply& reply);

// Finds rows by name. It is built once at the start, and then any thread may use it. The rows live
// in constexpr tables.
class CommandIndex {
 public:
  // A name that is there already is a broken invariant.
  void Add(std::span<const CommandRow> family);
  // Adds rows that are found by opcode alone.
  void AddLogOnly(std::span<const CommandRow> rows);

  // Finds a name in any case, without allocation. Subcommands are not found.
  [[nodiscard]] const CommandRow* Find(std::string_view name) const;
  [[nodiscard]] static const CommandRow* FindSubcommand(const CommandRow& container,
                                                        std::string_view word);
  // nullptr for an unknown opcode.
  [[nodiscard]] const CommandRow* Find(Opcode opcode) const;

  // The row of this request (for a container, the subcommand's), whatever its number of arguments.
  [[nodiscard]] const CommandRow* FindFor(Argv argv) const;
  // The row that runs this request (for a container, the subcommand's). nullptr: the command,
  // subcommand or number of arguments is wrong, and the error was written.
  [[nodiscard]] const CommandRow* Resolve(Argv argv, resp::Reply& error) const;

  // In the order they were added.
  [[nodiscard]] std::span<const CommandRow* const> rows() const { return rows_; }

 private:
  struct AnyCaseHash {
    size_t operator()(std::string_view name) const;
  };
  struct AnyCaseEqual {
    bool operator()(std::string_view a, std::string_view b) const;
  };

  void AddRow(const CommandRow& row);

  std::vector<const CommandRow*> rows_;
  std::vector<const CommandRow*> by_opcode_;
  absl::flat_hash_map<std::string_view, const CommandRow*, AnyCaseHash, AnyCaseEqual> by_name_;
  mutable const CommandRow* last_found_ = nullptr;  // accessed atomically
};

}  // namespace kvorum::store
