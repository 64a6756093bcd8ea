// SPDX-License-Identifier: Apache-2.0
#include "tests/judge/effects.h"

#include <map>

#include "store/command/opcode.h"
#include "tests/store/fixture.h"
#include "tests/store/printable.h"

namespace kvorum::judge {
namespace {

// All keys of a database as one text. Scores become numbers, because releases print them
// differently. Of a HyperLogLog only the count matters. A replica has a consumer without a name
// for the entries that XNACK has released.
constexpr const char* kDescribeKeys = R"(
local out = {}
local function add(value)
  if type(value) ~= 'table' then out[#out + 1] = tostring(value) return end
  for _, part in ipairs(value) do add(part) end
end
local function sorted(words) table.sort(words) return words end
local function named(pairs)
  local map = {}
  for i = 1, #pairs, 2 do map[pairs[i]] = pairs[i + 1] end
  return map
end
for _, key in ipairs(sorted(redis.call('KEYS', '*'))) do
  local kind = redis.call('TYPE', key).ok
  add({key, kind, redis.call('PEXPIRETIME', key)})
  if kind == 'string' then
    local count = redis.pcall('PFCOUNT', key)
    add(type(count) == 'number' and count or redis.sha1hex(redis.call('GET', key)))
  elseif kind == 'list' then add(redis.call('LRANGE', key, 0, -1))
  elseif kind == 'set' then add(sorted(redis.call('SMEMBERS', key)))
  elseif kind == 'hash' then
    for _, name in ipairs(sorted(redis.call('HKEYS', key))) do
      add({name, redis.call('HGET', key, name)})
    end
  elseif kind == 'zset' then
    for i, word in ipairs(redis.call('ZRANGE', key, 0, -1, 'WITHSCORES')) do
      add(i % 2 == 0 and string.format('%.17g', tonumber(word) + 0) or word)
    end
  else
    local stream = named(redis.call('XINFO', 'STREAM', key, 'FULL', 'COUNT', 0))
    add({stream.entries, stream['last-generated-id'], stream['entries-added']})
    for _, fields in ipairs(stream.groups) do
      local group = named(fields)
      add({group.name, group['last-delivered-id']})
      for _, pending in ipairs(group.pending) do add({pending[1], pending[2], pending[4]}) end
      for _, consumer in ipairs(group.consumers) do
        if consumer[2] ~= '' then add(consumer[2]) end
      end
    end
  end
end
return table.concat(out, ' '))";

}  // namespace

std::string CompareEffects(Redis& redis, const Sequence& sequence) {
  store::Store store;
  store.Log(store::Opcode::kKeepStream, {"", "1"});
  for (const Step& step : sequence) {
    if (step.kind == Step::Kind::kCommand) store.Bytes(step.command);
    if (step.kind == Step::Kind::kDatabase) store.SetDatabase(static_cast<uint8_t>(step.number));
    if (step.kind == Step::Kind::kAdvance) store.Advance(step.number);
  }
  store.Pulse();
  Sequence replay;
  for (Words& effect : store::EffectsFrom(store.machine(), 0)) {
    // Outside of a transaction each error is a reply of its own.
    if (effect[0] != "MULTI" && effect[0] != "EXEC")
      replay.push_back({.command = std::move(effect)});
  }
  std::map<size_t, std::string> expected;
  for (uint8_t database = 0; database < 3; ++database) {
    store.SetDatabase(database);
    replay.push_back({.kind = Step::Kind::kDatabase, .number = database});
    replay.push_back({.command = {"EVAL", kDescribeKeys, "0"}});
    expected[replay.size() - 1] = store.Bytes(replay.back().command);
  }
  const RawReplies replies = redis.Play(replay);
  for (size_t i = 0; i < replay.size(); ++i) {
    if (replies[i].starts_with('-')) return ToText({replay[i]}) + "  redis:  " + replies[i];
    if (expected.contains(i) && expected[i] != replies[i])
      return "  kvorum: " + store::Quoted(expected[i]) + "\n  redis:  " + store::Quoted(replies[i]);
  }
  return {};
}

}  // namespace kvorum::judge
