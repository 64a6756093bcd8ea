// SPDX-License-Identifier: Apache-2.0
#include "server/node/audit/audit_event.h"

#include <algorithm>

#include "base/json.h"
#include "base/time_text.h"
#include "server/config/limits.h"

namespace kvorum::server {

AuditEvent& AuditEvent::Begin(std::string_view event) {
  fields_.assign(R"("event":")").append(event) += '"';
  return *this;
}

AuditEvent& AuditEvent::Text(std::string_view name, std::string_view text) {
  if (text.empty()) return *this;
  AppendName(name);
  AppendText(text);
  return *this;
}

AuditEvent& AuditEvent::Address(std::string_view address) {
  constexpr size_t kUnixAddressBytes = 110;
  return Text("addr", address.substr(0, kUnixAddressBytes));
}

AuditEvent& AuditEvent::Number(std::string_view name, uint64_t number) {
  AppendName(name);
  fields_ += std::to_string(number);
  return *this;
}

AuditEvent& AuditEvent::Flag(std::string_view name, bool value) {
  AppendName(name);
  fields_ += value ? "true" : "false";
  return *this;
}

void AuditEvent::AppendName(std::string_view name) {
  fields_.append(",\"").append(name).append("\":");
}

void AuditEvent::AppendText(std::string_view text) {
  AppendJsonText(text.substr(0, kAuditTextBytes), fields_);
  if (text.size() > kAuditTextBytes) fields_.insert(fields_.size() - 1, "...");
}

void AuditEvent::AppendItem(std::string_view list, std::string_view item, bool is_first) {
  if (is_first) AppendName(list);
  fields_ += is_first ? '[' : ',';
  AppendText(item);
}

void AuditEvent::WriteTo(AuditSink& sink, UnixMs at, std::initializer_list<List> lists) {
  size_t items = 0;
  for (const List& list : lists) items += list.items.size();
  if (items > kAuditItems) Number("omitted", items - kAuditItems);
  const size_t repeated_bytes = fields_.size();
  size_t remaining = kAuditItems;
  uint64_t part = 1;
  for (const List& list : lists) {
    const size_t count = std::min(list.items.size(), remaining);
    remaining -= count;
    for (size_t i = 0; i < count; ++i) {
      const size_t before = fields_.size();
      AppendItem(list.name, list.items[i], i == 0);
      if (fields_.size() < kAuditLineBytes - AuditLineFormat::kOverheadBytes) continue;
      fields_.resize(before);
      if (i > 0) fields_ += ']';
      sink.Append(at, fields_);
      fields_.resize(repeated_bytes);
      Number("part", ++part);
      AppendItem(list.name, list.items[i], /*is_first=*/true);
    }
    if (count > 0) fields_ += ']';
  }
  sink.Append(at, fields_);
}

void AuditLineFormat::Append(UnixMs at, uint64_t seq, std::string_view fields, std::string& out) {
  if (prefix_.empty() || at != prefix_at_) {
    prefix_at_ = at;
    prefix_ = R"({"time":")" + TimeText(at) + R"(","node":)" + std::to_string(node_.value()) +
              R"(,"seq":)";
  }
  out.append(prefix_).append(std::to_string(seq)).append(",").append(fields).append("}\n");
}

}  // namespace kvorum::server
