// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/newcomers.h"

#include <algorithm>

#include "base/out_of_memory.h"

namespace kvorum::store {

namespace {
constexpr size_t kKeysForOneNewcomer = 7;
}  // namespace

void Newcomers::Follow(size_t keys) {
  room_ = keys / kKeysForOneNewcomer + 1;
  const size_t wanted = keys / kBucket + 1;
  if (wanted > buckets_ + buckets_ / 2 || wanted < buckets_ / 2)
    ResizeFingerprints(wanted * kBucket);
}

// calloc leaves the pages of a large table untouched, so this takes no time.
void Newcomers::ResizeFingerprints(size_t count) {
  buckets_ = std::max<size_t>(count / kBucket, 1);
  left_.reset(static_cast<uint16_t*>(
      AllocateOrEnd([this] { return std::calloc(buckets_ * kBucket, sizeof(uint16_t)); })));
}

uint16_t* Newcomers::BucketOf(KeyPlace place) {
  const auto bucket =
      static_cast<size_t>((static_cast<unsigned __int128>(place.hash()) * buckets_) >> 64);
  return left_.get() + bucket * kBucket;
}

// A part of the hash that does not find the bucket. 0 means an empty place.
uint16_t Newcomers::FingerprintOf(KeyPlace place) {
  return std::max<uint16_t>(static_cast<uint16_t>(place.hash() >> 18 | place.hash()), 1);
}

bool Newcomers::TakeFingerprint(KeyPlace place) {
  if (buckets_ == 0) return false;
  uint16_t* const bucket = BucketOf(place);
  uint16_t* const end = std::remove(bucket, bucket + kBucket, FingerprintOf(place));
  std::fill(end, bucket + kBucket, 0);
  return end != bucket + kBucket;
}

bool Newcomers::Add(KeyPlace place, size_t bytes) {
  if (queue_.size() >= room_) return false;
  queue_.push_back(place);
  bytes_ += bytes;
  return true;
}

std::optional<KeyPlace> Newcomers::TakeOldest() {
  if (queue_.empty()) return std::nullopt;
  const KeyPlace place = queue_.front();
  queue_.pop_front();
  return place;
}

void Newcomers::Forget(size_t bytes) {
  // A key that has gone had the average size, as far as anybody knows.
  if (bytes == 0) bytes = bytes_ / (queue_.size() + 1);
  bytes_ = queue_.empty() ? 0 : bytes_ - std::min(bytes_, bytes);
}

void Newcomers::Left(KeyPlace place) {
  uint16_t* const bucket = BucketOf(place);
  std::copy_backward(bucket, bucket + kBucket - 1, bucket + kBucket);
  *bucket = FingerprintOf(place);
}

void Newcomers::Swap(uint8_t a, uint8_t b) {
  for (KeyPlace& place : queue_) {
    if (place.database() != a && place.database() != b) continue;
    place = {place.database() == a ? b : a, place.slot(), place.hash()};
  }
}

}  // namespace kvorum::store
