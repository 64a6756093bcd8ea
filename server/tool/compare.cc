// SPDX-License-Identifier: Apache-2.0
#include "server/tool/compare.h"

#include <algorithm>
#include <cstdlib>

#include "resp/format.h"
#include "resp/reply_reader.h"
#include "store/entry/import.h"

namespace kvorum::server {
namespace {

// More would block the source for too long. Of a larger hash or set, only the size is compared.
constexpr int64_t kMostElements = 1000;
constexpr int64_t kMostBytes = int64_t{1} << 16;
constexpr size_t kKeysAtOnce = 100;
constexpr int kReadsInPause = 4;

// In a form that does not depend on the server.
struct Value {
  std::string type;
  int64_t size = 0;
  std::vector<std::string> sequence;
  std::map<std::string, std::string> members;  // of a hash, a set or a sorted set

  friend bool operator==(const Value&, const Value&) = default;
};

Command SizeQuestion(const std::string& key, const Value& value) {
  constexpr std::pair<std::string_view, const char*> kCommands[] = {
      {"string", "STRLEN"}, {"list", "LLEN"}, {"set", "SCARD"},
      {"zset", "ZCARD"},    {"hash", "HLEN"}, {"stream", "XLEN"}};
  for (const auto& [type, command] : kCommands) {
    if (type == value.type) return {command, key};
  }
  return {"EXISTS", key};
}

Command ContentQuestion(const std::string& key, const Value& value) {
  const std::string last = std::to_string(kMostElements - 1);
  if (value.type == "string") return {"GETRANGE", key, "0", std::to_string(kMostBytes - 1)};
  if (value.type == "list") return {"LRANGE", key, "0", last};
  if (value.type == "zset") return {"ZRANGE", key, "0", last, "WITHSCORES"};
  if (value.type == "stream") return {"XRANGE", key, "-", "+", "COUNT", last};
  if (value.size <= kMostElements && value.type == "hash") return {"HGETALL", key};
  if (value.size <= kMostElements && value.type == "set") return {"SMEMBERS", key};
  return {"TYPE", key};
}

// Servers print the same score with different digits.
std::string ScoreBytes(const std::string& text) {
  const double score = std::strtod(text.c_str(), nullptr) + 0.0;
  return {reinterpret_cast<const char*>(&score), sizeof(score)};
}

void TakeContent(std::vector<std::string> content, Value& value) {
  if (value.type == "set") {
    for (std::string& member : content) value.members[std::move(member)];
  } else if (value.type == "hash" || value.type == "zset") {
    for (size_t i = 0; i + 1 < content.size(); i += 2)
      value.members[content[i]] =
          value.type == "zset" ? ScoreBytes(content[i + 1]) : content[i + 1];
  } else if (value.type == "string" && !content.empty() && content[0].starts_with("HYLL")) {
    value.size = 0;  // the bytes of a HyperLogLog depend on the server's settings
  } else {
    value.sequence = std::move(content);
  }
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
  if (original.type != "hash" || copy.type != "hash" ||
      !std::ranges::includes(copy.members, original.members))
    return false;
  return std::ranges::all_of(copy.members,
                             [&](const auto& field) {
                               if (original.members.contains(field.first)) return true;
                               const auto at = target.Demand(
                                   database, {{"HPEXPIRETIME", key, "FIELDS", "1", field.first}});
                               return at.ok() && at.value()[0] != "-1";
                             }) &&
         copy.members.size() > original.members.size();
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
    if (original != copy && !MayHaveExpired(target_, database, keys[i], original, copy))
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
