// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/workload.h"

#include <charconv>

#include "tests/check/history.h"
#include "tests/model/draw_command.h"
#include "tests/model/model.h"
#include "tests/model/text.h"

namespace kvorum::sim {
namespace {

using Words = std::vector<std::string>;

class Draw {
 public:
  Draw(Rng& rng, int keys, const std::string& unique) : rng_(rng), keys_(keys), unique_(unique) {}

  Words Counter() {
    const uint64_t dice = rng_.Below(100);
    if (dice < 60) return {"INCR", "counter"};
    if (dice < 70) return {"DECRBY", "counter", std::to_string(rng_.Below(5))};
    return {"GET", "counter"};
  }

  Words OneKey() {
    const std::string key = Key();
    const uint64_t dice = rng_.Below(100);
    if (dice < 40) return {"GET", key};
    if (dice < 65) return {"SET", key, unique_};
    if (dice < 77) return {"APPEND", key, unique_};
    if (dice < 82) return {"DEL", key};
    if (dice < 86) return {"GETSET", key, unique_};
    if (dice < 90) return {"SETNX", key, unique_};
    if (dice < 93) return {"SET", key, unique_, "XX", "GET"};
    if (dice < 95) return {"GETDEL", key};
    if (dice < 98) return Flag();
    return {"STRLEN", key};
  }

  Words Cached() {
    const std::string key = Key();
    const uint64_t dice = rng_.Below(100);
    if (dice < 45) return {"GET", key};
    if (dice < 85) return {"SET", key, unique_};
    if (dice < 95) return {"APPEND", key, unique_};
    return {"DEL", key};
  }

  // A command of the newest feature level. Two releases would differ here if they did not agree on
  // a level.
  Words Flag() {
    const auto side = [this] { return std::string(rng_.OneIn(1, 2) ? "left" : "right"); };
    if (rng_.OneIn(1, 5)) return {"SET", "flag", side()};
    if (rng_.OneIn(1, 5)) return {"GET", "flag"};
    return {"SET", "flag", side(), "IFEQ", side()};
  }

  // A job moves from list to list. It is never lost or done twice.
  Words Queue() {
    const std::string list = "list" + std::to_string(rng_.Below(2));
    const uint64_t dice = rng_.Below(100);
    if (dice < 35) return {"RPUSH", list, unique_};
    if (dice < 55) return {"LPOP", list};
    if (dice < 65) return {"BLPOP", list, "0.05"};
    if (dice < 80) return {"LMOVE", "list0", "list1", "LEFT", "RIGHT"};
    if (dice < 90) return {"LRANGE", list, "0", "-1"};
    return {"LLEN", list};
  }

  Words Collection() {
    const std::string field = "f" + std::to_string(rng_.Below(3));
    const std::string amount = std::to_string(rng_.Between(-5, 5));
    switch (rng_.Below(14)) {
      case 0:
        return {"HSET", "hash", field, unique_};
      case 1:
        return {"HGET", "hash", field};
      case 2:
        return {"HDEL", "hash", field};
      case 3:
        return {"HINCRBY", "counts", field, amount};
      case 4:
        return {"HGET", "counts", field};
      case 5:
        return {"HLEN", "hash"};
      case 6:
        return {"SADD", "set", field};
      case 7:
        return {"SREM", "set", field};
      case 8:
        return {"SISMEMBER", "set", field};
      case 9:
        return {"ZADD", "zset", amount, field};
      case 10:
        return {"ZINCRBY", "zset", amount, field};
      case 11:
        return {"ZPOPMIN", "zset"};
      case 12:
        return {"ZSCORE", "zset", field};
      default:
        return {"SCARD", "set"};
    }
  }

  // A queue whose jobs are acknowledged. Old ids are guessed.
  Words Stream() {
    const std::string id = "0-" + std::to_string(rng_.Between(1, 16));
    switch (rng_.Below(12)) {
      case 0:
      case 1:
      case 2:
        return {"XADD", "stream", "MAXLEN", "6", "0-*", "v", unique_};
      case 3:
        return {"XGROUP", "CREATE", "stream", "workers", "0", "MKSTREAM"};
      case 4:
      case 5:
      case 6:
        return {"XREADGROUP", "GROUP", "workers", "worker", "COUNT", "1", "STREAMS", "stream", ">"};
      case 7:
        return {"XACK", "stream", "workers", id};
      case 8:
        return {"XPENDING", "stream", "workers"};
      case 9:
        return {"XDEL", "stream", id};
      case 10:
        return {"XLEN", "stream"};
      default:
        return {"XRANGE", "stream", "-", "+"};
    }
  }

  // Types within strings and sorted sets.
  Words Packed() {
    const std::string member = "m" + std::to_string(rng_.Below(4));
    const std::string number = std::to_string(rng_.Below(16));
    const std::string visits = "visits" + std::to_string(rng_.Below(2));
    const model::Place& place = model::kPlaces[rng_.Below(std::size(model::kPlaces))];
    const std::string longitude(place.longitude);
    const std::string latitude(place.latitude);
    switch (rng_.Below(10)) {
      case 0:
        return {"SETBIT", "bits", number, rng_.OneIn(1, 2) ? "1" : "0"};
      case 1:
        return {"GETBIT", "bits", number};
      case 2:
        return {"BITCOUNT", "bits"};
      case 3:
        return {"BITFIELD", "bits", "INCRBY", "u8", "#" + std::to_string(rng_.Below(2)), number};
      case 4:
        return {"PFADD", visits, member};
      case 5:
        return {"PFCOUNT", "visits0", "visits1"};
      case 6:
        return {"PFMERGE", "visits0", "visits1"};
      case 7:
        return {"GEOADD", "places", longitude, latitude, member};
      case 8:
        return {"GEOHASH", "places", member};
      default:
        return {"GEOSEARCH", "places", "FROMLONLAT", longitude, latitude, "BYRADIUS", "1", "km"};
    }
  }

  // The first one is executed only if no other client has changed the key: see SimClient.
  Words Transaction() {
    if (rng_.OneIn(1, 2)) return {"EXEC", "SET", check::kWatchedKey, unique_};
    return {"EXEC", "INCR", "counter", "|", "RPUSH", "list0", unique_, "|", "GET", Key()};
  }

  Words Script() {
    const uint64_t dice = rng_.Below(3);
    if (dice == 0) {
      const std::string side = rng_.OneIn(1, 2) ? "left" : "right";
      return {"EVAL", std::string(model::kReleaseLock), "1", "flag", side};
    }
    if (dice == 1) {
      return {"EVAL", std::string(model::kCountJob), "2", "counter", "list0", unique_};
    }
    return {"EVAL", std::string(model::kFailHalfway), "1", "counter"};
  }

  Words ManyKeys() {
    const uint64_t dice = rng_.Below(100);
    if (dice < 25) return {"MSET", Key(), unique_ + "1;", Key(), unique_ + "2;"};
    if (dice < 60) return {"MGET", Key(), Key(), Key()};
    if (dice < 70) return {"DEL", Key(), Key()};
    if (dice < 80) return {"RENAME", Key(), Key()};
    if (dice < 90) return {"COPY", Key(), Key(), "REPLACE"};
    return {"MSETNX", Key(), unique_ + "1;", Key(), unique_ + "2;"};
  }

  Words Expiring() {
    const std::string key = "ttl" + std::to_string(rng_.Below(2));
    const std::string ms = std::to_string(rng_.Between(1, 1500));
    switch (rng_.Below(9)) {
      case 0:
      case 1:
        return {"SET", key, unique_, "PX", ms};
      case 2:
        return {"PEXPIRE", key, ms};
      case 3:
        return {"PERSIST", key};
      case 4:
        return {"PTTL", key};
      case 5:
        return {"GETEX", key, "PX", ms};
      case 6:
        return {"SET", key, unique_, "KEEPTTL"};
      default:
        return {"GET", key};
    }
  }

 private:
  std::string Key() { return "key" + std::to_string(rng_.Below(static_cast<uint64_t>(keys_))); }

  Rng& rng_;
  int keys_;
  const std::string& unique_;
};

class StreamChoices final : public model::Choices {
 public:
  explicit StreamChoices(Rng& rng) : rng_(rng) {}
  uint64_t Below(uint64_t bound) override { return rng_.Below(bound); }

 private:
  Rng& rng_;
};

Words Wild(Rng& rng) {
  StreamChoices choices(rng);
  Words words = model::DrawCommand(choices);
  for (char& c : words.front()) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return words;
}

// The first key becomes the hash tag of the others.
Words InOneSlot(Words words) {
  const Words keys = model::Model::KeysOf(words).keys;
  for (std::string& word : words) {
    if (word != keys.front() && std::ranges::count(keys, word) > 0)
      word.insert(0, "{" + keys.front() + "}");
  }
  return words;
}

constexpr std::string_view kWorks = "works ";

}  // namespace

Words LongWrite(Micros works, const std::string& unique) {
  return {"SET", "long", std::string(kWorks) + std::to_string(works) + " us " + unique};
}

Micros WorkOf(std::string_view bytes) {
  Micros all = 0;
  for (size_t at = bytes.find(kWorks); at != std::string_view::npos; at = bytes.find(kWorks, at)) {
    at += kWorks.size();
    Micros one = 0;
    std::from_chars(bytes.data() + at, bytes.data() + bytes.size(), one);
    all += one;
  }
  return all;
}

std::string Encode(const Words& argv) {
  std::string text = "*" + std::to_string(argv.size()) + "\r\n";
  for (const std::string& arg : argv) text += model::Bulk(arg);
  return text;
}

Words DrawOperation(Rng& rng, Mix mix, int keys, const std::string& unique) {
  Draw draw(rng, keys, unique);
  if (mix == Mix::kCache) return draw.Cached();
  if (mix == Mix::kSlots) return InOneSlot(DrawOperation(rng, Mix::kExpiry, keys, unique));
  if (mix == Mix::kWild && rng.OneIn(2, 3)) return Wild(rng);
  if (mix != Mix::kPlain && rng.OneIn(1, 3)) return draw.Expiring();
  const uint64_t dice = rng.Below(100);
  if (dice < 20) return draw.Counter();
  if (dice < 50) return draw.OneKey();
  if (dice < 60) return draw.Queue();
  if (dice < 69) return draw.Collection();
  if (dice < 75) return draw.Stream();
  if (dice < 80) return draw.Packed();
  if (dice < 86) return draw.Transaction();
  return dice < 91 ? draw.Script() : draw.ManyKeys();
}

}  // namespace kvorum::sim
