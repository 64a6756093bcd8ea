// SPDX-License-Identifier: Apache-2.0
#include "server/tool/compare.h"

#include <algorithm>

#include "resp/format.h"
#include "resp/reply_reader.h"
#include "store/command/type_row.h"
#include "store/entry/import.h"
#include "store/hashes/hash_type.h"

namespace kvorum::server {
namespace {

constexpr size_t kKeysAtOnce = 100;
constexpr int kReadsInPause = 4;

struct Value : store::ShownValue {
  std::string type;

  // Null: the key is absent, or Kvorum lacks its type.
  [[nodiscard]] const store::TypeRow* row() const { return store::FindType(type); }
};

Command SizeQuestion(const std::string& key, const Value& value) {
  if (value.row() == nullptr) return {"EXISTS", key};
  return {std::string(value.row()->comparison.size_command), key};
}

Command ContentQuestion(const std::string& key, const Value& value) {
  Command command;
  if (value.row() != nullptr) command = value.row()->comparison.content_command(key, value.size);
  return command.empty() ? Command{"TYPE", key} : command;
}

void TakeContent(std::vector<std::string> content, Value& value) {
  value.content = std::move(content);
}

bool Agree(const Value& original, const Value& copy) {
  if (original.type != copy.type) return false;
  if (original.row() == nullptr) return original.type == "none";
  const auto agree = original.row()->comparison.agree;
  return agree != nullptr ? agree(original, copy) : original == copy;
}

Result<std::vector<Value>> ReadValues(RoutedClient& server, uint8_t database,
                                      const std::vector<std::string>& keys) {
  std::vector<Value> values(keys.size());
  const auto ask = [&](const auto& question, const auto& take) -> Status {
    std::vector<Command> commands;
    commands.reserve(keys.size());
    for (size_t i = 0; i < keys.size(); ++i) commands.push_back(question(keys[i], values[i]));
    const auto replies = server.Pipeline(database, commands);
    if (!replies.ok()) return replies.status();
    for (size_t i = 0; i < keys.size(); ++i) {
      const std::string& reply = replies.value()[i];
      // A client may have replaced the key since the last question.
      if (reply.starts_with('-') && !reply.starts_with("-WRONGTYPE"))
        return {StatusCode::kInvalid, resp::ValuesIn(reply)[0]};
      take(resp::ValuesIn(reply), values[i]);
    }
    return Status::Ok();
  };
  Status status = ask([](const std::string& key, const Value&) { return Command{"TYPE", key}; },
                      [](const auto& reply, Value& value) { value.type = reply[0]; });
  if (status.ok()) {
    status = ask(SizeQuestion, [](const auto& reply, Value& value) {
      value.size = resp::ParseInteger(reply[0]).value_or(0);
    });
  }
  if (status.ok()) status = ask(ContentQuestion, TakeContent);
  if (!status.ok()) return status;
  return values;
}

// The source hides what has expired, and sends no DEL while it is paused.
bool MayHaveExpired(RoutedClient& target, uint8_t database, const std::string& key,
                    const Value& original, const Value& copy) {
  if (original.type == "none" || original.size == 0) return true;
  if (original.row() != &store::kHashType || copy.row() != &store::kHashType) return false;
  const auto originals = store::ShownFields(original);
  const auto copies = store::ShownFields(copy);
  const auto may_be_missing = [&](const auto& field) {
    if (originals.contains(field.first)) return true;
    const auto at =
        target.Demand(database, {{"HPEXPIRETIME", key, "FIELDS", "1", std::string(field.first)}});
    return at.ok() && at.value()[0] != "-1";
  };
  return copies.size() > originals.size() && std::ranges::includes(copies, originals) &&
         std::ranges::all_of(copies, may_be_missing);
}

}  // namespace

Result<ValueComparison::Keys> ValueComparison::Differing(uint8_t database, const Keys& keys) {
  const auto originals = ReadValues(source_, database, keys);
  if (!originals.ok()) return originals.status();
  const auto copies = ReadValues(target_, database, keys);
  if (!copies.ok()) return copies.status();
  Keys differing;
  for (size_t i = 0; i < keys.size(); ++i) {
    const Value& original = originals.value()[i];
    const Value& copy = copies.value()[i];
    if (!Agree(original, copy) && !MayHaveExpired(target_, database, keys[i], original, copy))
      differing.push_back(keys[i]);
  }
  return differing;
}

Status ValueComparison::FirstPass(RoutedClient& master, uint8_t database, uint64_t most) {
  std::string cursor = "0";
  uint64_t seen = 0;
  do {
    const auto found =
        master.Demand(database, {{"SCAN", cursor, "COUNT", std::to_string(kKeysAtOnce)}});
    if (!found.ok()) return found.status();
    cursor = found.value()[0];
    const Keys keys(found.value().begin() + 1, found.value().end());
    const Result<Keys> differing = Differing(database, keys);
    if (!differing.ok()) return differing.status();
    std::ranges::copy(differing.value(), std::back_inserter(suspects_[database]));
    seen += keys.size();
    compared_ += keys.size();
  } while (cursor != "0" && seen < most);
  return Status::Ok();
}

Status ValueComparison::Finish() {
  for (const auto& [database, keys] : suspects_) {
    for (size_t at = 0; at < keys.size(); at += kKeysAtOnce) {
      const auto some = std::span(keys).subspan(at, std::min(kKeysAtOnce, keys.size() - at));
      Result<Keys> differing = Keys(some.begin(), some.end());
      // A key or field may expire between two of the questions about it.
      for (int read = 0; read < kReadsInPause && differing.ok(); ++read)
        differing = Differing(database, differing.value());
      if (!differing.ok()) return differing.status();
      if (differing.value().empty()) continue;
      return {StatusCode::kCorrupt,
              "the key '" + store::PlainLine(differing.value()[0]) + "' of database " +
                  std::to_string(database) +
                  " differs: send REPLICAOF ABORT to Kvorum, and start again"};
    }
  }
  return Status::Ok();
}

}  // namespace kvorum::server
