// SPDX-License-Identifier: Apache-2.0
#include "store/entry/exec_conditions.h"

#include <optional>
#include <string>

#include "absl/container/inlined_vector.h"
#include "store/command/call.h"
#include "store/command/options.h"
#include "store/users/user.h"

namespace kvorum::store {
namespace {

struct ExecCondition {
  bool is_negated = false;  // IFNE and NX
  std::string_view key;
  std::optional<std::string_view> value;
};
using ExecConditions = absl::InlinedVector<ExecCondition, 2>;

// Empty if they are malformed.
ExecConditions ParseConditions(Argv argv) {
  ExecConditions conditions;
  Options options(argv, 1);
  while (options.Next()) {
    const bool compares = options.Is("ifeq") || options.Is("ifne");
    if (!compares && !options.Is("nx") && !options.Is("xx")) options.Syntax();
    ExecCondition& condition = conditions.emplace_back();
    condition.is_negated = options.Is("ifne") || options.Is("nx");
    condition.key = options.Argument();
    if (compares) condition.value = options.Argument();
  }
  if (!options.ok()) conditions.clear();
  return conditions;
}

// Only for ACLs. It stands for the client's command, whose row is in server/.
constexpr CommandRow kClientExecRow{.name = "exec",
                                    .arity = -1,
                                    .keys = {},
                                    .key_use = {kKeyRo | kKeyAccess},
                                    .find_keys = FindConditionKeys,
                                    .docs = {"", "", "transactions", ""}};

bool AbortTransaction(Call& call, std::string_view why) {
  call.reply.Error(std::string(kExecAborted) + std::string(why));
  return false;
}

}  // namespace

bool AreConditions(Argv argv) { return !ParseConditions(argv).empty(); }

void FindConditionKeys(Argv argv, KeyList& keys) {
  for (const ExecCondition& condition : ParseConditions(argv)) keys.push_back(condition.key);
}

bool ConditionsHold(Call& call, Argv argv, uint8_t database) {
  const ExecConditions conditions = ParseConditions(argv);
  if (conditions.empty()) return AbortTransaction(call, kErrConditionSyntax);
  if (call.user() != nullptr) {
    if (const std::optional<Denial> denial = call.user()->Check(kClientExecRow, argv, database)) {
      call.NoteDenied(*denial, /*by_script=*/false);
      return AbortTransaction(call, denial->ErrorInExec());
    }
  }
  for (const ExecCondition& condition : conditions) {
    const Record* const record = call.FindIn(database, condition.key);
    bool matches = record != nullptr;
    if (matches && condition.value) {
      if (!record->is_string()) return AbortTransaction(call, kErrWrongType);
      Digits digits;
      matches = record->Text(digits) == *condition.value;
    }
    if (matches == condition.is_negated) {
      call.reply.NullArray();
      return false;
    }
  }
  return true;
}

}  // namespace kvorum::store
