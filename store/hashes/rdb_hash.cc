// SPDX-License-Identifier: Apache-2.0
//
// Hashes in RDB: names and values in turn, as strings or packed. Fields with deadlines:
//
//   Valkey 9.0   each field is followed by its deadline: 8 bytes, -1 for none. Written here, too.
//   Redis 7.4    the earliest deadline, 8 bytes; then each field, behind its own as a length: 0 for
//                none, or how much later it is, plus 1. When packed, it follows the value as a
//                whole.
#include "store/hashes/hash_type.h"
#include "store/hashes/hash_value.h"
#include "store/rdb/packed_entries.h"
#include "store/rdb/rdb.h"

namespace kvorum::store {

namespace {

constexpr UnixMs kNoDeadline = -1;

// False: the name came before. Expired fields are added, too, and will be removed as usual.
bool Add(const HashField& field, HashValue& hash) { return hash.Set(field, 0); }

bool AddPacked(PackedEntries::Format format, std::string_view bytes, bool deadlines,
               HashValue& hash) {
  PackedEntries entries(format, bytes);
  std::string_view value;
  std::string_view digits;
  for (std::string_view name; entries.Next(name);) {
    if (!entries.Next(value)) return false;
    HashField field{name, value, std::nullopt};
    if (deadlines) {
      const auto at = entries.Next(digits) ? resp::ParseInteger(digits) : std::nullopt;
      if (!at || *at < 0) return false;
      if (*at > 0) field.deadline = at;
    }
    if (!Add(field, hash)) return false;
  }
  return entries.Done();
}

// count u8 | (size, name, size, unused u8, value, unused bytes)* | 255
bool AddZipmap(std::string_view bytes, HashValue& hash) {
  constexpr uint8_t kLongSize = 254;
  Reader in(bytes);
  const auto size = [&in] {
    const uint8_t first = in.U8();
    return first == kLongSize ? in.U32() : uint32_t{first};
  };
  for (in.U8(); in.remaining() > 1;) {
    const std::string_view name = in.Take(size());
    const uint32_t value_size = size();
    const uint8_t unused = in.U8();
    const std::string_view value = in.Take(value_size);
    in.Take(unused);
    if (!in.ok() || !Add({name, value, std::nullopt}, hash)) return false;
  }
  return in.U8() == UINT8_MAX && in.Done();
}

bool LoadOfRedis(RdbReader& in, HashValue& hash) {
  const UnixMs first = in.raw().Fixed<UnixMs>();
  std::string name_room;
  std::string value_room;
  for (uint64_t left = in.Length(); left > 0; --left) {
    const uint64_t later = in.Length();
    HashField field;
    field.name = in.String(name_room);
    field.value = in.String(value_room);
    if (later > 0) {
      UnixMs deadline = 0;
      if (__builtin_add_overflow(first, later - 1, &deadline) || deadline <= 0) return false;
      field.deadline = deadline;
    }
    if (!in.ok() || !Add(field, hash)) return false;
  }
  return in.ok();
}

class HashRdbWriter final : public RdbValueWriter {
 public:
  HashRdbWriter(const HashValue& hash, const RdbPurpose& purpose)
      : hash_(hash),
        now_(purpose.now),
        type_(!hash.NextDeadline()              ? RdbType::kHash
              : purpose.form == RdbForm::kRedis ? RdbType::kHashWithDeadlinesOfRedis
                                                : RdbType::kHashWithDeadlines),
        first_deadline_(std::min(hash.NextDeadline().value_or(0), kLastFieldDeadlineOfRedis)) {}

  [[nodiscard]] RdbType type() const override { return type_; }

  // DUMP lists fields with deadlines by their names, and a file by their deadlines.
  bool Next(size_t budget, std::string& out) override {
    const size_t begin = out.size();
    if (rank_ == 0) {
      if (type_ == RdbType::kHashWithDeadlinesOfRedis) PutFixed(out, first_deadline_);
      PutRdbLength(out, hash_.SizeAt(now_.value_or(0)));
    }
    if (now_ || (type_ == RdbType::kHash && budget == SIZE_MAX)) {
      hash_.ForEach(now_.value_or(0), [&](const HashField& field) { Append(field, out); });
      return false;
    }
    while (rank_ < hash_.size()) {
      Append(hash_.At(rank_++, 0), out);
      if (out.size() - begin >= budget) break;
    }
    return rank_ < hash_.size();
  }

 private:
  void Append(const HashField& field, std::string& out) const {
    if (type_ == RdbType::kHashWithDeadlinesOfRedis) {
      const UnixMs deadline = std::min(field.deadline.value_or(0), kLastFieldDeadlineOfRedis);
      PutRdbLength(out, field.deadline ? deadline - first_deadline_ + 1 : 0);
    }
    PutRdbString(out, field.name);
    PutRdbString(out, field.value);
    if (type_ == RdbType::kHashWithDeadlines) PutFixed(out, field.deadline.value_or(kNoDeadline));
  }

  const HashValue& hash_;
  std::optional<UnixMs> now_;
  RdbType type_;
  UnixMs first_deadline_;
  size_t rank_ = 0;
};

}  // namespace

std::unique_ptr<RdbValueWriter> WriteHashRdb(const Collection& hash, const RdbPurpose& purpose) {
  return std::make_unique<HashRdbWriter>(static_cast<const HashValue&>(hash), purpose);
}

bool LoadRdb(RdbType type, RdbReader& in, HashValue& hash) {
  using Format = PackedEntries::Format;
  std::string name_room;
  if (type == RdbType::kHashListpack) {
    return AddPacked(Format::kListpack, in.String(name_room), false, hash);
  }
  if (type == RdbType::kHashZipmap) return AddZipmap(in.String(name_room), hash);
  if (type == RdbType::kHashZiplist) {
    return AddPacked(Format::kZiplist, in.String(name_room), false, hash);
  }
  if (type == RdbType::kHashListpackWithDeadlines) {
    in.raw().Fixed<UnixMs>();  // skip the earliest deadline
    return AddPacked(Format::kListpack, in.String(name_room), true, hash);
  }
  if (type == RdbType::kHashWithDeadlinesOfRedis) return LoadOfRedis(in, hash);
  if (type != RdbType::kHash && type != RdbType::kHashWithDeadlines) return false;
  std::string value_room;
  for (uint64_t left = in.Length(); left > 0; --left) {
    HashField field;
    field.name = in.String(name_room);
    field.value = in.String(value_room);
    const UnixMs deadline =
        type == RdbType::kHashWithDeadlines ? in.raw().Fixed<UnixMs>() : kNoDeadline;
    if (deadline != kNoDeadline) field.deadline = deadline;
    if (!in.ok() || deadline < kNoDeadline || deadline == 0 || !Add(field, hash)) return false;
  }
  return in.ok();
}

}  // namespace kvorum::store
