// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/snapshot_format.h"

#include "base/coding.h"

namespace kvorum::store {

namespace {

constexpr uint8_t kFlagDeadline = 1;

size_t VarintBytes(uint64_t value) {
  size_t bytes = 1;
  for (; value >= 0x80; value >>= 7) ++bytes;
  return bytes;
}

void AppendFrame(std::string& out, SnapshotKind kind, size_t body_bytes) {
  PutU8(out, static_cast<uint8_t>(kind));
  PutVarint(out, body_bytes);
}

// Appends a record's frame up to the bytes of its key. Returns its value.
std::string_view AppendUpToKey(std::string& out, uint8_t database, const Record& record,
                               Digits& digits) {
  const std::string_view key = record.key();
  const auto deadline = record.deadline();
  const std::string_view value = record.is_string() ? record.Text(digits) : key.substr(key.size());
  AppendFrame(
      out, SnapshotKind::kRecord,
      4 + (deadline.has_value() ? 8 : 0) + VarintBytes(key.size()) + key.size() + value.size());
  const char fixed[] = {static_cast<char>(database), static_cast<char>(record.type()),
                        static_cast<char>(record.encoding()),
                        static_cast<char>(deadline.has_value() ? kFlagDeadline : 0)};
  out.append(fixed, sizeof(fixed));
  if (deadline.has_value()) PutFixed(out, *deadline);
  PutVarint(out, key.size());
  return value;
}

}  // namespace

void AppendSnapshotHeader(std::string& out, const SnapshotHeader& header) {
  std::string body;
  PutVarint(body, kSnapshotVersion);
  PutVarint(body, header.level);
  PutString(body, ReleaseOf(header.level));
  PutFixed(body, header.log_time);
  PutVarint(body, header.databases);
  AppendFrame(out, SnapshotKind::kHeader, body.size());
  out.append(body);
}

void AppendSnapshotSettings(std::string& out, const Settings& settings) {
  for (size_t i = 0; i < kSettingCount; ++i) {
    const auto setting = static_cast<Setting>(i);
    if (!settings.IsSet(setting)) continue;
    const std::string_view name = RowOf(setting).name;
    AppendFrame(out, SnapshotKind::kSetting, 8 + name.size());
    PutFixed(out, settings.Get(setting));
    out.append(name);
  }
}

void AppendSnapshotRecord(std::string& out, uint8_t database, const Record& record) {
  const std::string_view key = record.key();
  Digits digits;
  const std::string_view value = AppendUpToKey(out, database, record, digits);
  // A text stands right behind its key.
  const bool together = value.data() == key.data() + key.size();
  out.append(key.data(), key.size() + (together ? value.size() : 0));
  if (!together) out.append(value);
}

std::string_view AppendSnapshotRecordHead(std::string& out, uint8_t database, const Record& record,
                                          Digits& digits) {
  const std::string_view value = AppendUpToKey(out, database, record, digits);
  out.append(record.key());
  return value;
}

uint64_t AppendSnapshotPart(std::string& out, const Collection& content, uint64_t from,
                            size_t budget) {
  // The length is known only after writing. So it always takes five bytes, and the last may be 0.
  constexpr size_t kLengthBytes = 5;
  const size_t start = out.size();
  out.append(1 + kLengthBytes, '\0');
  const size_t body = out.size();
  const uint64_t next = content.Save(from, budget, out);
  out[start] =
      static_cast<char>(next == Collection::kSaved ? SnapshotKind::kLastPart : SnapshotKind::kPart);
  size_t length = out.size() - body;
  for (size_t i = 1; i <= kLengthBytes; ++i, length >>= 7) {
    out[start + i] = static_cast<char>((length & 0x7F) | (i < kLengthBytes ? 0x80 : 0));
  }
  return next;
}

void AppendSnapshotEnd(std::string& out, uint64_t records) {
  AppendFrame(out, SnapshotKind::kEnd, VarintBytes(records));
  PutVarint(out, records);
}

Status DemandOf(std::string_view header, FeatureLevel known) {
  Reader reader(header);
  const uint64_t version = reader.Varint();
  const uint64_t level = reader.Varint();
  const std::string_view release = reader.String();
  if (!reader.ok() || version < kSnapshotVersion || level <= known || level > UINT16_MAX ||
      release.size() > kMaxReleaseBytes) {
    return Status::Ok();
  }
  return TooNew("the snapshot", static_cast<FeatureLevel>(level), release, known);
}

bool ReadSnapshotHeader(std::string_view body, SnapshotHeader& header) {
  Reader reader(body);
  if (reader.Varint() != kSnapshotVersion) return false;
  const uint64_t level = reader.Varint();
  (void)reader.String();
  if (level < kFirstFeatureLevel || level > kFeatureLevel) return false;
  header.level = static_cast<FeatureLevel>(level);
  header.log_time = reader.Fixed<UnixMs>();
  const uint64_t databases = reader.Varint();
  header.databases = static_cast<uint32_t>(databases);
  const bool has_staged = databases == kDatabasesWithHidden && level >= kMigrationLevel;
  return reader.Done() && databases >= 1 && (databases <= kDatabases || has_staged);
}

bool ReadSnapshotRecord(std::string_view body, size_t max_string_bytes, SnapshotRecord& record) {
  Reader reader(body);
  record.database = reader.U8();
  const uint8_t type = reader.U8();
  const uint8_t encoding = reader.U8();
  const uint8_t flags = reader.U8();
  record.deadline.reset();
  if ((flags & kFlagDeadline) != 0) record.deadline = reader.Fixed<UnixMs>();
  record.key = reader.String();
  const std::string_view text = reader.Take(reader.remaining());
  if (!reader.ok() || (flags & ~kFlagDeadline) != 0 || record.key.size() > kMaxKeyBytes) {
    return false;
  }
  record.type = static_cast<Type>(type);
  record.value = {static_cast<Encoding>(encoding), text, 0};
  if (record.type != Type::kString) {
    return record.value.encoding == Encoding::kCollection && text.empty();
  }
  if (text.size() > max_string_bytes) return false;
  switch (record.value.encoding) {
    case Encoding::kInt: {
      const auto integer = resp::ParseInteger(text);
      if (!integer.has_value()) return false;
      record.value = Record::Integer(*integer);
      break;
    }
    case Encoding::kEmbstr:
      if (text.size() > kEmbstrBytes) return false;
      break;
    case Encoding::kRaw:
      break;
    case Encoding::kCollection:
    default:
      return false;
  }
  return true;
}

bool ReadSnapshotSetting(std::string_view body, Settings& settings) {
  Reader reader(body);
  const auto value = reader.Fixed<int64_t>();
  const SettingRow* const row = FindSetting(reader.Take(reader.remaining()));
  if (!reader.ok() || row == nullptr || settings.IsSet(row->setting)) return false;
  // A number that no text gives is not a valid value.
  int64_t meant = 0;
  if (!ParseSetting(*row, SettingText(*row, value), meant).empty() || meant != value) return false;
  settings.Set(row->setting, value);
  return true;
}

bool ReadSnapshotSettings(std::string_view frames, Settings& settings) {
  settings = {};
  for (Reader in(frames); !in.Done();) {
    if (in.U8() != static_cast<uint8_t>(SnapshotKind::kSetting) ||
        !ReadSnapshotSetting(in.String(), settings))
      return false;
  }
  return true;
}

bool ReadSnapshotEnd(std::string_view body, uint64_t& records) {
  Reader reader(body);
  records = reader.Varint();
  return reader.Done();
}

}  // namespace kvorum::store
