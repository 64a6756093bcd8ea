// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/replication_stream.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/rng.h"
#include "resp/reply.h"

namespace kvorum::store {
namespace {

constexpr std::string_view kIdDigits = "0123456789abcdef";

}  // namespace

void ReplicationStream::Begin(uint64_t cluster, uint64_t seed) {
  End();
  cluster_ = cluster;
  for (Rng rng(seed ^ cluster); id_.size() < kIdBytes;)
    id_ += kIdDigits[rng.Below(kIdDigits.size())];
}

void ReplicationStream::Save(std::string& out) const {
  PutU64(out, cluster_);
  PutVarint(out, offset_);
  PutString(out, id_);
}

bool ReplicationStream::Load(std::string_view bytes) {
  Reader in(bytes);
  cluster_ = in.U64();
  first_ = entry_at_ = offset_ = in.Varint();
  id_ = in.String();
  return in.Done() && offset_ <= INT64_MAX && id_.size() == kIdBytes &&
         id_.find_first_not_of(kIdDigits) == std::string::npos;
}

void ReplicationStream::Add(uint8_t database, std::span<const std::string_view> argv) {
  if (!on()) return;
  uint64_t bytes = offset_ - entry_at_ + effects_.size();
  for (const std::string_view word : argv) bytes += word.size();
  if (bytes > most_entry_bytes_) {
    std::string().swap(effects_);
    return End();
  }
  Select(database);
  resp::Reply out(&effects_);
  out.Array(argv.size());
  for (const std::string_view word : argv) out.Bulk(word);
  ++effect_count_;
}

void ReplicationStream::Ping() {
  Add(database_, {"PING"});
  ++pings_;
}

void ReplicationStream::Select(uint8_t database) {
  if (std::exchange(database_, database) == database) return;
  resp::Reply out(&effects_);
  out.Array(2);
  out.Bulk("SELECT");
  out.BulkInteger(database);
}

void ReplicationStream::EndCommand() {
  const bool several = std::exchange(effect_count_, 0) > 1;
  if (several) Append("*1\r\n$5\r\nMULTI\r\n");
  Append(effects_);
  if (several) Append("*1\r\n$4\r\nEXEC\r\n");
  if (std::exchange(field_deadline_, false)) field_deadlines_to_ = offset_;
  effects_.clear();
  if (effects_.capacity() > kBlockBytes) effects_.shrink_to_fit();
}

void ReplicationStream::EndEntry() {
  Select(0);
  EndCommand();
  entry_at_ = offset_;
}

void ReplicationStream::Append(std::string_view bytes) {
  offset_ += bytes.size();
  while (!bytes.empty()) {
    if (blocks_.empty() || blocks_.back().size() == kBlockBytes)
      blocks_.emplace_back().reserve(kBlockBytes);
    const std::string_view part = bytes.substr(0, kBlockBytes - blocks_.back().size());
    blocks_.back().append(part);
    bytes.remove_prefix(part.size());
  }
}

std::string_view ReplicationStream::BytesAt(uint64_t from) const {
  KV_CHECK(from >= first_ && from < offset_);
  return std::string_view(blocks_[(from - first_) / kBlockBytes])
      .substr((from - first_) % kBlockBytes);
}

void ReplicationStream::DropBefore(uint64_t from) {
  for (; first_ + kBlockBytes <= std::min(from, offset_); first_ += kBlockBytes)
    blocks_.pop_front();
}

}  // namespace kvorum::store
