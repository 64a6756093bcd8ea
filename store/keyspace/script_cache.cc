// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/script_cache.h"

#include <openssl/sha.h>
#include <xxhash.h>

#include <algorithm>

#include "base/coding.h"
#include "resp/format.h"

namespace kvorum::store {

namespace {
// If the time is further back than this, the log's time was set back: the scripts of one entry do
// not take so long.
constexpr int64_t kSetBackUs = 1'000'000;
}  // namespace

std::string ScriptName(std::string_view body) {
  unsigned char digest[SHA_DIGEST_LENGTH];
  SHA1(reinterpret_cast<const unsigned char*>(body.data()), body.size(), digest);
  std::string name;
  for (const unsigned char byte : digest) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    name += kDigits[byte >> 4];
    name += kDigits[byte & 15];
  }
  return name;
}

const std::string* ScriptQueue::Find(const std::string& name) const {
  const auto it = bodies_.find(name);
  return it == bodies_.end() ? nullptr : &it->second;
}

void ScriptQueue::Add(const std::string& name, std::string_view body) {
  if (!bodies_.emplace(name, body).second) return;
  order_.push_back(name);
  bytes_ += body.size() + 2 * name.size();
  sum_ += XXH3_64bits(name.data(), name.size());
  for (; bytes_ > kMaxBytes; order_.pop_front(), ++evicted_) Forget(order_.front());
}

void ScriptQueue::Remove(const std::string& name) {
  if (Find(name) == nullptr) return;
  Forget(name);
  std::erase(order_, name);
}

void ScriptQueue::Forget(const std::string& name) {
  bytes_ -= bodies_.extract(name).mapped().size() + 2 * name.size();
  sum_ -= XXH3_64bits(name.data(), name.size());
}

void ScriptQueue::Save(std::string& out) const {
  for (const std::string& name : order_) PutString(out, bodies_.at(name));
}

bool ScriptQueue::Load(std::string_view bytes) {
  Reader reader(bytes);
  while (reader.ok() && reader.remaining() > 0) {
    const std::string_view body = reader.String();
    if (body.size() > ScriptCache::kMaxScriptBytes) return false;
    Add(ScriptName(body), body);
  }
  return reader.ok();
}

const std::string* ScriptCache::Find(std::string_view name) const {
  std::string lower(name.substr(0, 2 * SHA_DIGEST_LENGTH + 1));
  std::transform(lower.begin(), lower.end(), lower.begin(), resp::ToLower);
  const std::string* const loaded = loaded_.Find(lower);
  return loaded != nullptr ? loaded : evaluated_.Find(lower);
}

void ScriptCache::AddLoaded(const std::string& name, std::string_view body) {
  evaluated_.Remove(name);
  loaded_.Add(name, body);
}

void ScriptCache::Clear() {
  evaluated_ = {};
  loaded_ = {};
}

int64_t ScriptCache::NextTime(UnixMs now, int64_t us_within) {
  const int64_t us = now * 1000 + us_within;
  last_time_ = last_time_ - us > kSetBackUs ? us : std::max(us, last_time_ + 1);
  return last_time_;
}

uint64_t ScriptCache::Fingerprint() const {
  return evaluated_.Fingerprint() + 3 * loaded_.Fingerprint() +
         static_cast<uint64_t>(last_time_) * 0x9E3779B97F4A7C15ULL;
}

void ScriptCache::Save(std::string& out) const {
  PutFixed(out, last_time_);
  evaluated_.Save(out);
}

bool ScriptCache::Load(std::string_view bytes) {
  Reader reader(bytes);
  last_time_ = reader.Fixed<int64_t>();
  return reader.ok() && evaluated_.Load(reader.Take(reader.remaining()));
}

}  // namespace kvorum::store
