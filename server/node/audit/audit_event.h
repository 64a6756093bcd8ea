// SPDX-License-Identifier: Apache-2.0
//
// Formats the JSON of one audit event (docs/audit.md). Every text is truncated and escaped, so a
// client cannot forge a line. Long lists continue in further lines that repeat the other fields.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

#include "server/node/context/seams.h"

namespace kvorum::server {

// One object formats many events, and reuses its buffer.
class AuditEvent {
 public:
  struct List {
    std::string_view name;
    std::span<const std::string_view> items;
  };

  AuditEvent& Begin(std::string_view event);
  // An empty text or list is left out. A line has room for an address and for two texts or list
  // items that a client has chosen.
  AuditEvent& Text(std::string_view name, std::string_view text);
  AuditEvent& Address(std::string_view address);
  AuditEvent& Number(std::string_view name, uint64_t number);
  AuditEvent& Flag(std::string_view name, bool value);
  void WriteTo(AuditSink& sink, UnixMs at, std::initializer_list<List> lists = {});

 private:
  void AppendName(std::string_view name);
  void AppendText(std::string_view text);
  void AppendItem(std::string_view list, std::string_view item, bool is_first);

  std::string fields_;
};

// Turns the fields that an AuditSink receives into whole lines.
class AuditLineFormat {
 public:
  // The most that Append adds to the fields.
  static constexpr size_t kOverheadBytes = 92;

  explicit AuditLineFormat(NodeId node) : node_(node) {}
  void Append(UnixMs at, uint64_t seq, std::string_view fields, std::string& out);

 private:
  NodeId node_;
  UnixMs prefix_at_ = 0;
  std::string prefix_;  // shared by the lines of one millisecond
};

}  // namespace kvorum::server
