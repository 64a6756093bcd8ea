// SPDX-License-Identifier: Apache-2.0
//
// One key with its value, in one block of a RecordHeap.
//
//   | header 8 | TTL 12, if any | key | value |
//   | header 8 | key bytes 4 | value bytes 4 | value room 4 | TTL 12, if any | key | value |
//
// A TTL is the deadline, and the record's place in the index (store/keyspace/deadline_list.h).
// The second form is for keys above 255 bytes, values above 2,047 bytes, and strings that grow.
//
//   value, by encoding:
//     kInt     int64_t, 8 bytes: the text is its canonical decimal
//     kEmbstr  the bytes of a string that was set whole, at most 44 (for OBJECT ENCODING)
//     kRaw     the bytes; there may be more room, so that APPEND does not copy every time
//     kCollection  Collection*, 8 bytes: every type that is not a string
//
// A 16-byte key with a 64-byte value takes exactly 88 bytes. With a pointer to a separate value, as
// in Redis, it would cost 16 bytes and a cache miss more.
//
// The epoch names the snapshot that has this record already: see store/keyspace/snapshot_writer.h.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "base/prefetch.h"
#include "base/time.h"
#include "resp/format.h"
#include "store/keyspace/limits.h"
#include "store/keyspace/use.h"
#include "store/tree/collection.h"
#include "store/tree/record_heap.h"

namespace kvorum::store {

// Persisted in snapshots: append-only.
enum class Encoding : uint8_t { kInt = 0, kEmbstr = 1, kRaw = 2, kCollection = 3 };

inline constexpr size_t kEmbstrBytes = 44;

// Room for the text of a kInt value.
struct Digits {
  char chars[resp::kIntegerChars];
};

class Record {
 public:
  Record(const Record&) = delete;
  Record& operator=(const Record&) = delete;

  // A value before it is in a record. `text` is borrowed.
  struct Value {
    Encoding encoding = Encoding::kRaw;
    std::string_view text;  // kEmbstr, kRaw
    int64_t integer = 0;    // kInt
  };
  // The encoding that Redis gives a value that is set whole: kInt if the text is a canonical
  // number.
  static Value Encode(std::string_view text);
  static Value Integer(int64_t integer) { return {Encoding::kInt, {}, integer}; }

  // The caller gives the result to a table or to Free, with the same heap. Functions that replace a
  // record use one heap for both.
  static Record* Create(RecordHeap& heap, std::string_view key, const Value& value,
                        std::optional<UnixMs> deadline, uint16_t epoch);
  // Takes over the collection, which must be of the same heap.
  static Record* Create(RecordHeap& heap, std::string_view key, Type type, Collection* collection,
                        std::optional<UnixMs> deadline, uint16_t epoch);
  // A record with the same value under another key. A string is copied, a collection shared.
  [[nodiscard]] Record* CopyAs(RecordHeap& heap, std::string_view key, uint16_t epoch) const;
  // Moves the value to a record with another key, deadline and epoch. Frees the old record.
  static Record* Rebuild(RecordHeap& heap, Record* record, std::string_view key,
                         std::optional<UnixMs> deadline, uint16_t epoch);
  static void Free(RecordHeap& heap, Record* record);
  // Copies the record as it is to another block, and frees the old one.
  static Record* Move(RecordHeap& heap, Record* record) {
    return static_cast<Record*>(heap.Resize(record, record->BlockBytes(), record->BlockBytes()));
  }
  // The same for its collection, but not for the nodes of the collection's trees.
  void MoveCollection();
  // Makes the record a kRaw string of `size` bytes, with zeroes appended. May move it. Strings
  // only.
  static Record* Resize(RecordHeap& heap, Record* record, size_t size);

  [[nodiscard]] Type type() const {
    return is_string() ? Type::kString : static_cast<Type>(kind_ - kKindOfType);
  }
  [[nodiscard]] Encoding encoding() const {
    return is_string() ? static_cast<Encoding>(kind_) : Encoding::kCollection;
  }
  [[nodiscard]] std::string_view EncodingName() const;
  [[nodiscard]] std::string_view key() const { return {Bytes() + KeyOffset(), key_bytes()}; }
  [[nodiscard]] std::optional<UnixMs> deadline() const {
    if (!has_deadline()) return std::nullopt;
    UnixMs at = 0;
    std::memcpy(&at, Bytes() + HeaderBytes(), sizeof(at));
    return at;
  }
  [[nodiscard]] bool has_deadline() const { return has_deadline_ != 0; }
  // Whether the key's deadline has come, or those of all its elements.
  [[nodiscard]] bool ExpiredAt(UnixMs now) const {
    if (has_deadline() && *deadline() <= now) return true;
    return !is_string() && collection()->ExpiredAt(now);
  }
  // Like ExpiredAt, but also true when only some elements have expired.
  [[nodiscard]] bool PartlyExpiredAt(UnixMs now) const {
    if (has_deadline() && *deadline() <= now) return true;
    if (is_string()) return false;
    const std::optional<UnixMs> next = collection()->NextDeadline();
    return next.has_value() && *next <= now;
  }
  void ChangeDeadline(UnixMs at) { std::memcpy(Bytes() + HeaderBytes(), &at, sizeof(at)); }
  // Only with a deadline.
  [[nodiscard]] uint32_t index_place() const {
    return static_cast<uint32_t>(Get(HeaderBytes() + sizeof(UnixMs)));
  }
  void set_index_place(uint32_t place) { Set(HeaderBytes() + sizeof(UnixMs), place); }

  [[nodiscard]] bool is_string() const {
    return kind_ < static_cast<unsigned>(Encoding::kCollection);
  }
  // The bytes of a string. `digits` is used for kInt. Valid until the record changes.
  [[nodiscard]] std::string_view Text(Digits& digits) const {
    if (encoding() == Encoding::kInt) return resp::FormatInteger(integer(), digits.chars);
    return {ValueBytes(), value_bytes()};
  }
  [[nodiscard]] int64_t integer() const {
    int64_t value = 0;
    std::memcpy(&value, ValueBytes(), sizeof(value));
    return value;
  }
  // Null for a string.
  [[nodiscard]] Collection* collection() const {
    if (encoding() != Encoding::kCollection) return nullptr;
    Collection* collection = nullptr;
    std::memcpy(static_cast<void*>(&collection), ValueBytes(), sizeof(collection));
    return collection;
  }
  // kEmbstr and kRaw only.
  char* MutableBytes() { return ValueBytes(); }
  // Replaces a string's value in place if it fits and wastes little. False: nothing changed.
  bool AssignInPlace(const Value& value);

  [[nodiscard]] Use use() const { return Use(use_); }
  void set_use(Use use) const { use_ = use.bits() & ((1U << Use::kBits) - 1); }

  // Asks the processor to fetch a short record, without waiting for it.
  void Prefetch() const {
    PrefetchLine(this);
    PrefetchLine(Bytes() + kCacheLineBytes);
  }
  // Then the rest of a string, up to a few lines.
  void PrefetchValue() const {
    const size_t end = std::min(KeyOffset() + key_bytes() + value_bytes(), 5 * kCacheLineBytes);
    for (size_t at = 2 * kCacheLineBytes; at < end; at += kCacheLineBytes)
      PrefetchLine(Bytes() + at);
    PrefetchLine(Bytes() + end - 1);
  }
  static constexpr unsigned kEpochBits = 9;
  static constexpr uint16_t kEpochs = 1U << kEpochBits;
  [[nodiscard]] uint16_t epoch() const { return epoch_; }
  void set_epoch(uint16_t epoch) { epoch_ = epoch % kEpochs; }
  // The bytes that were asked of the heap for the record itself.
  [[nodiscard]] size_t BlockBytes() const { return KeyOffset() + key_bytes() + value_room(); }
  // With those of a collection.
  [[nodiscard]] size_t AllocatedBytes() const {
    const Collection* const content = collection();
    return BlockBytes() + (content == nullptr ? 0 : content->MemoryBytes());
  }
  // The size that memory limits count: lengths and fixed weights, so it is equal on all replicas.
  // The weights are near the real costs, and are replicated behaviour (docs/limits.md).
  static constexpr size_t kKeyWeight = 20;
  static constexpr size_t kDeadlineWeight = 30;
  static constexpr size_t kCollectionWeight = 48;
  [[nodiscard]] size_t DataBytes() const {
    const Collection* const content = collection();
    return kKeyWeight + key_bytes() + (has_deadline() ? kDeadlineWeight : 0) +
           (content == nullptr ? value_bytes() : kCollectionWeight + content->DataBytes());
  }

 private:
  // The kind of a string is its encoding. That of a collection is its type plus this.
  static constexpr unsigned kKindOfType = 1;
  static constexpr size_t kMostSpare = 7;
  static constexpr size_t kMostShortKeyBytes = 255;
  static constexpr size_t kMostShortValueBytes = 2047;
  static constexpr size_t kLongKeyBytesAt = 8;
  static constexpr size_t kLongValueBytesAt = 12;
  static constexpr size_t kLongRoomAt = 16;
  static constexpr size_t kShortHeaderBytes = 8;
  static constexpr size_t kLongHeaderBytes = 20;
  static constexpr size_t kTtlBytes = sizeof(UnixMs) + sizeof(uint32_t);
  static constexpr size_t kCacheLineBytes = 64;

  Record() = default;
  enum class Form : uint8_t { kThatFits, kLong };
  static Record* Allocate(RecordHeap& heap, std::string_view key, size_t value_room,
                          std::optional<UnixMs> deadline, uint16_t epoch,
                          Form form = Form::kThatFits);
  // Makes a record of the long form.
  static Record* WithRoom(RecordHeap& heap, Record* record, size_t value_room);
  // For a string.
  void SetEncoding(Encoding encoding) { kind_ = static_cast<unsigned>(encoding) & 3U; }
  void SetCollection(Collection* collection);
  // `bytes` must not exceed the room.
  void SetValueBytes(size_t bytes);
  void StoreValue(const Value& value);

  // For the lengths of the long form, and the place in the index.
  [[nodiscard]] size_t Get(size_t offset) const {
    uint32_t number = 0;
    std::memcpy(&number, Bytes() + offset, sizeof(number));
    return number;
  }
  void Set(size_t offset, size_t value) {
    const auto number = static_cast<uint32_t>(value);
    std::memcpy(Bytes() + offset, &number, sizeof(number));
  }
  [[nodiscard]] bool is_long() const { return is_long_ != 0; }
  [[nodiscard]] size_t key_bytes() const { return is_long() ? Get(kLongKeyBytesAt) : key_bytes_; }
  [[nodiscard]] size_t value_bytes() const {
    return is_long() ? Get(kLongValueBytesAt) : value_bytes_;
  }
  [[nodiscard]] size_t value_room() const {
    return is_long() ? Get(kLongRoomAt) : size_t{value_bytes_} + spare_;
  }

  [[nodiscard]] size_t HeaderBytes() const {
    return is_long() ? kLongHeaderBytes : kShortHeaderBytes;
  }
  [[nodiscard]] size_t KeyOffset() const {
    return HeaderBytes() + (has_deadline() ? kTtlBytes : 0);
  }
  [[nodiscard]] char* Bytes() const {
    return const_cast<char*>(reinterpret_cast<const char*>(this));
  }
  [[nodiscard]] char* ValueBytes() const { return Bytes() + KeyOffset() + key_bytes(); }

  // The header. The long form does not use the two lengths and spare_.
  uint32_t key_bytes_ : 8 = 0;
  uint32_t value_bytes_ : 11 = 0;
  uint32_t kind_ : 4 = 0;
  uint32_t epoch_ : kEpochBits = 0;
  mutable uint32_t use_ : Use::kBits = 0;
  uint32_t spare_ : 3 = 0;  // the room behind the value
  uint32_t is_long_ : 1 = 0;
  uint32_t has_deadline_ : 1 = 0;
};

static_assert(sizeof(Record) == 8);

}  // namespace kvorum::store
