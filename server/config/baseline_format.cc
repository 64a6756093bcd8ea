// SPDX-License-Identifier: Apache-2.0
//
// The bytes of a baseline (docs/formats/baseline.md).
#include <sstream>

#include "base/coding.h"
#include "base/crc32c.h"
#include "server/config/baseline.h"

namespace kvorum::server {
namespace {

// In the files of releases up to 0.8.0, lines of text come before it.
constexpr std::string_view kBaselineSeparator = "baseline v1\n";

void PutRewrite(std::string& out, const Baseline::Rewrite& rewrite) {
  PutU8(out, rewrite.of_acl_file ? 1 : 0);
  PutVarint(out, rewrite.traces.size());
  for (const uint64_t trace : rewrite.traces) PutU64(out, trace);
  PutVarint(out, rewrite.before.size());
  for (const auto& [key, former] : rewrite.before) {
    PutString(out, key);
    PutVarint(out, former.seen);
    PutU8(out, former.value ? 1 : 0);
    if (former.value) PutString(out, *former.value);
  }
  PutVarint(out, rewrite.inherited.size());
  for (const std::string& key : rewrite.inherited) PutString(out, key);
}

Baseline::Rewrite GetRewrite(Reader& in) {
  Baseline::Rewrite rewrite{.of_acl_file = in.U8() != 0};
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) rewrite.traces.insert(in.U64());
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    Baseline::Former& former = rewrite.before[std::string(in.String())];
    former.seen = in.Varint();
    if (in.U8() != 0) former.value = in.String();
  }
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left)
    rewrite.inherited.emplace(in.String());
  return rewrite;
}

}  // namespace

std::string Baseline::Encode() const {
  std::string out(kBaselineSeparator);
  PutU8(out, static_cast<uint8_t>(origin));
  PutVarint(out, lines.size());
  for (const auto& [key, value] : lines) {
    PutString(out, key);
    PutString(out, value);
  }
  PutVarint(out, seen.size());
  for (const auto& [key, time] : seen) {
    PutString(out, key);
    PutVarint(out, time);
  }
  PutVarint(out, rewrites.size());
  for (const Rewrite& rewrite : rewrites) PutRewrite(out, rewrite);
  if (kept_categories != store::KeptCategories::kNone)
    PutU8(out, static_cast<uint8_t>(kept_categories));
  PutU32(out, Crc32c(0, out));
  return out;
}

std::optional<Baseline> Baseline::Decode(std::string_view bytes) {
  const size_t separator = bytes.find(kBaselineSeparator);
  if (separator == std::string_view::npos) return std::nullopt;
  Reader in(bytes.substr(separator + kBaselineSeparator.size()));
  Baseline baseline{.origin = static_cast<Origin>(in.U8())};
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    std::string& value = baseline.lines[std::string(in.String())];
    value = in.String();
  }
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    uint64_t& time = baseline.seen[std::string(in.String())];
    time = in.Varint();
  }
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left)
    baseline.rewrites.push_back(GetRewrite(in));
  if (in.remaining() > sizeof(uint32_t)) baseline.kept_categories = store::KeptCategories{in.U8()};
  const uint32_t crc = Crc32c(0, bytes.substr(0, bytes.size() - in.remaining()));
  if (in.U32() != crc || !in.Done()) return std::nullopt;
  return baseline;
}

std::optional<ReplicatedLines> Baseline::DecodeSettingsOnly(std::string_view bytes) {
  ReplicatedLines settings;
  std::istringstream in{std::string(bytes)};
  for (std::string name; in >> name;) {
    const store::SettingRow* const row = store::FindSetting(name);
    int64_t value = 0;
    if (row == nullptr || !(in >> value)) return std::nullopt;
    settings.emplace(row->name, store::SettingText(*row, value));
  }
  return settings;
}

}  // namespace kvorum::server
