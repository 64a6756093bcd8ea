// SPDX-License-Identifier: Apache-2.0
//
// The commands that replicas get for each kind of Effect (store/command/command.h).
#include <algorithm>
#include <string>
#include <vector>

#include "resp/format.h"
#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/command/type_row.h"
#include "store/hashes/fields_clause.h"
#include "store/hashes/hash_value.h"
#include "store/rdb/rdb.h"

namespace kvorum::store {
namespace {

// The value is always sent, because a replica that lags may take the old field for expired.
void ReplicateField(Call& call, std::string_view key, const HashField& field) {
  call.Replicate({"HSET", key, field.name, field.value});
  if (!field.deadline) return;
  call.WritableKeyspace().replication().NoteFieldDeadline();
  call.Replicate({"HPEXPIREAT", key,
                  std::to_string(std::min(*field.deadline, kLastFieldDeadlineOfRedis)), "FIELDS",
                  "1", field.name});
}

void ReplicateFields(Call& call, const Record& record) {
  Argv words = call.argv.subspan(2, 1);
  size_t step = 1;
  if (call.row().effect == Effect::kFields) {
    if (call.row().opcode == Opcode::kHsetex) step = 2;  // it has a value behind each name
    const OptionsAndFields parts(call.argv, 2, step, call.feature_level());
    words = parts.head.subspan(parts.at + 2);
  }
  const auto& hash = *static_cast<const HashValue*>(record.collection());
  for (size_t i = 0; i < words.size(); i += step) {
    const std::optional<HashField> field = hash.Find(words[i], call.now());
    field ? ReplicateField(call, record.key(), *field)
          : call.Replicate({"HDEL", record.key(), words[i]});
  }
}

void ReplicateDeadline(Call& call, const Record& record) {
  if (!record.has_deadline()) return call.Replicate({"PERSIST", record.key()});
  call.Replicate({"PEXPIREAT", record.key(), std::to_string(*record.deadline())});
}

void ReplicateValue(Call& call, const Record& record) {
  const std::string_view key = record.key();
  if (record.is_string()) {
    Digits digits;
    if (!record.has_deadline()) return call.Replicate({"SET", key, record.Text(digits)});
    return call.Replicate(
        {"SET", key, record.Text(digits), "PXAT", std::to_string(*record.deadline())});
  }
  if (record.collection()->NextDeadline()) {
    // Redis and Valkey read no common dump of such a hash.
    call.Replicate({"DEL", key});
    static_cast<const HashValue*>(record.collection())
        ->ForEach(call.now(), [&](const HashField& field) { ReplicateField(call, key, field); });
  } else {
    std::string dump;
    SaveRdb(record, call.now(), call.feature_level(), dump);
    PutRdbFooter(dump, kRdbVersion);
    call.Replicate({"RESTORE", key, "0", dump, "REPLACE"});
  }
  if (record.has_deadline()) ReplicateDeadline(call, record);
}

}  // namespace

void Call::ReplicateRequest() {
  if (!replicates()) return;
  std::string name(row_.name.substr(0, row_.name.find('|')));
  std::ranges::transform(name, name.begin(), resp::ToUpper);
  absl::InlinedVector<std::string_view, 8> command(argv.begin(), argv.end());
  command[0] = name;
  Replicate(command);
}

void Call::ReplicateWholeKey(uint8_t in_database, std::string_view key) {
  if (!replicates()) return;
  Call there(context_, row_, argv, {in_database, display_now()}, reply);
  ReplicateValue(there, *there.Find(key));
}

void Call::RunWithEffect() {
  KeyList keys;
  reported_ = &keys;
  row_.handler(*this);
  reported_ = nullptr;
  if (keys.empty()) return;
  if (row_.effect == Effect::kAsItIs) return ReplicateRequest();
  for (const std::string_view key : keys) {
    const Record* const record = Find(key);
    if (record == nullptr) {
      Replicate({"DEL", key});
    } else if (row_.effect == Effect::kValue) {
      ReplicateValue(*this, *record);
    } else if (row_.effect == Effect::kDeadline) {
      ReplicateDeadline(*this, *record);
    } else {
      ReplicateFields(*this, *record);
    }
  }
}

}  // namespace kvorum::store
