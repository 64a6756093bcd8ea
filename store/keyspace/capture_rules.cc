// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/capture_rules.h"

#include <algorithm>

#include "store/keyspace/key_events.h"
#include "store/keyspace/limits.h"
#include "store/keyspace/record.h"
#include "store/keyspace/settings.h"
#include "store/keyspace/slot.h"

namespace kvorum::store {
namespace {

static_assert(kEventClasses.starts_with(CaptureRule::kClasses));

using CaptureName = std::pair<uint8_t, std::string_view>;

CaptureName NameOfRule(const CaptureRule& rule) { return {rule.database, rule.stream}; }

void SaveRule(const CaptureRule& rule, std::string& out) {
  PutU8(out, rule.database);
  PutString(out, rule.stream);
  PutString(out, rule.prefix);
  PutU16(out, rule.classes);
  PutU8(out, rule.has_values ? 1 : 0);
  for (const uint64_t number : {rule.max_bytes, rule.last_ms, rule.last_number, rule.lost})
    PutVarint(out, number);
}

// Reads up to `count` rules, or to the end of `in`.
bool LoadRules(Reader& in, uint64_t count, std::vector<CaptureRule>& rules) {
  for (; count > 0 && in.ok() && in.remaining() > 0; --count) {
    CaptureRule rule{.database = in.U8(),
                     .stream = std::string(in.String()),
                     .prefix = std::string(in.String()),
                     .classes = in.U16(),
                     .has_values = in.U8() != 0,
                     .max_bytes = in.Varint(),
                     .last_ms = in.Varint(),
                     .last_number = in.Varint(),
                     .lost = in.Varint()};
    if (!rule.IsValid() || (!rules.empty() && NameOfRule(rule) <= NameOfRule(rules.back())))
      return false;
    rules.push_back(std::move(rule));
  }
  return in.ok();
}

}  // namespace

bool CaptureRule::Wants(const KeyEvent& event) const {
  return (classes & EventClass(event.letter)) != 0 ||
         (event.letter == 'd' && classes == kAllClasses);
}

bool CaptureRule::IsInOneSlot() const {
  return HashTag(prefix).size() < prefix.size() && SlotOf(prefix) == slot();
}

uint16_t CaptureRule::slot() const { return SlotOf(stream); }

bool CaptureRule::IsValid() const {
  return database < kDatabases && stream.size() <= kMostNameBytes &&
         prefix.size() <= kMostNameBytes && classes != 0 &&
         classes < (kAllClasses | kModuleClass) && max_bytes >= kLeastMaxBytes &&
         max_bytes <= kMostMaxBytes;
}

const CaptureRule* CaptureRules::Find(uint8_t database, std::string_view stream) const {
  const CaptureName name(database, stream);
  const auto rule = std::ranges::lower_bound(rules_, name, {}, NameOfRule);
  return rule != rules_.end() && NameOfRule(*rule) == name ? &*rule : nullptr;
}

bool CaptureRules::IsStreamOfRule(uint8_t database, const Record& record) const {
  return !rules_.empty() && record.type() == Type::kStream &&
         Find(database, record.key()) != nullptr;
}

CaptureRule& CaptureRules::Put(CaptureRule rule) {
  auto place = std::ranges::lower_bound(rules_, NameOfRule(rule), {}, NameOfRule);
  if (place == rules_.end() || NameOfRule(*place) != NameOfRule(rule))
    place = rules_.emplace(place);
  *place = std::move(rule);
  RebuildFilter();
  return *place;
}

void CaptureRules::RebuildFilter() {
  filter_ = {};
  for (const CaptureRule& rule : rules_) filter_.Add(rule.prefix);
}

void CaptureRules::Note(uint8_t database, std::string_view key, const KeyEvent& event) {
  if (!filter_.MayMatch(key)) return;
  std::optional<std::string> last_value = std::exchange(expiring_value_, std::nullopt);
  const auto wants = [&](const CaptureRule& rule) {
    return rule.Covers(database, key) && rule.Wants(event);
  };
  if (!std::ranges::any_of(rules_, wants) || Find(database, key) != nullptr) return;
  // A key that is too long keeps one byte more than the limit.
  pending_.push_back(
      {database, &event, std::string(key.substr(0, kMostFieldBytes + 1)), std::move(last_value)});
}

void CaptureRules::ExpiredAtOnce(uint8_t database, std::string_view key,
                                 std::optional<std::string> value) {
  if (!filter_.MayMatch(key)) return;
  if (!pending_.empty() && pending_.back().event == &events::kDel &&
      pending_.back().key == key.substr(0, kMostFieldBytes + 1))
    pending_.back().has_expiry = true;
  expiring_value_ = std::move(value);
  Note(database, key, events::kExpired);
}

void CaptureRules::TimerEvicted(uint8_t database, std::string_view key) {
  const size_t before = pending_.size();
  Happened(database, key, events::kExpired);
  if (pending_.size() > before) pending_.back().is_lost_timer = true;
}

void CaptureRules::KeepValue(uint8_t database, const Record& record) {
  const auto wants = [&](const CaptureRule& rule) {
    return rule.has_values && rule.Covers(database, record.key()) && rule.Wants(events::kExpired);
  };
  if (!record.is_string() || !filter_.MayMatch(record.key()) || !std::ranges::any_of(rules_, wants))
    return;
  Digits digits;
  const std::string_view value = record.Text(digits);
  if (value.size() <= kMostFieldBytes) expiring_value_ = value;
}

void CaptureRules::SaveThoseIn(SlotRange range, std::string& out) const {
  for (const CaptureRule& rule : rules_) {
    if (range.Has(rule.slot())) SaveRule(rule, out);
  }
}

bool CaptureRules::Stage(Reader& in, SlotRange range) {
  staged_.clear();
  return LoadRules(in, UINT64_MAX, staged_) &&
         std::ranges::all_of(staged_, [range](const CaptureRule& rule) {
           return rule.IsInOneSlot() && range.Has(rule.slot());
         });
}

void CaptureRules::AdoptStaged() {
  for (CaptureRule& rule : std::exchange(staged_, {})) Put(std::move(rule));
}

void CaptureRules::Save(std::string& out) const {
  PutVarint(out, rules_.size());
  for (const auto* const rules : {&rules_, &staged_}) {
    for (const CaptureRule& rule : *rules) SaveRule(rule, out);
  }
}

bool CaptureRules::Load(std::string_view bytes) {
  if (exists()) return false;
  Reader in(bytes);
  const uint64_t active = in.Varint();
  if (!LoadRules(in, active, rules_) || rules_.size() != active) return false;
  RebuildFilter();
  return LoadRules(in, UINT64_MAX, staged_) && exists();
}

}  // namespace kvorum::store
