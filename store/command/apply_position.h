// SPDX-License-Identifier: Apache-2.0
//
// The position in the Raft log that this process is applying. Every replica executes every entry,
// so a command that crashes one node crashes all of them, and the operator must learn which one it
// is. Machine::Apply publishes the position. Signal handlers and other threads read it, so nothing
// here allocates or locks. The state never depends on it.
#pragma once

#include <array>
#include <atomic>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/ids.h"
#include "store/command/families.h"
#include "store/command/index.h"
#include "store/command/opcode_type.h"

namespace kvorum::store {

struct ApplyPosition {
  Index index;           // 0: nothing is being applied
  uint32_t command = 0;  // from 1, as `kvorum-tool log` counts; 0 is the entry's expiry phase
  Opcode opcode = kNoOpcode;

  friend bool operator==(const ApplyPosition&, const ApplyPosition&) = default;
};

// One thread writes. The layout is part of the file `applying` (docs/formats/applying.md).
class ApplyPositionCell {
 public:
  void Store(ApplyPosition position) {
    command_.store(position.command, std::memory_order_relaxed);
    opcode_.store(static_cast<uint32_t>(position.opcode), std::memory_order_relaxed);
    index_.store(position.index.value(), std::memory_order_relaxed);
  }
  [[nodiscard]] ApplyPosition Load() const {
    return {Index(index_.load(std::memory_order_relaxed)), command_.load(std::memory_order_relaxed),
            static_cast<Opcode>(opcode_.load(std::memory_order_relaxed))};
  }

 private:
  std::atomic<uint64_t> index_ = 0;
  std::atomic<uint32_t> command_ = 0;
  std::atomic<uint32_t> opcode_ = 0;
};

// Global, because a signal handler has no other way to it.
class Applying {
 public:
  static void Publish(ApplyPosition position) {
    current.Store(position);
    if (mirror != nullptr) mirror->Store(position);
  }
  static void Clear() { Publish({}); }
  // From now on `cell` gets each position, too. Null ends that. Only the applying thread may call.
  static void MirrorTo(ApplyPositionCell* cell) { mirror = cell; }
  // Any thread.
  [[nodiscard]] static ApplyPosition Current() { return current.Load(); }

 private:
  alignas(64) static inline ApplyPositionCell current;
  static inline ApplyPositionCell* mirror = nullptr;
};

// "12.3 (eval)" or "12.0 (expiry)". It has no arguments, because they may be secrets.
class ApplyPositionText {
 public:
  explicit ApplyPositionText(ApplyPosition position) {
    const CommandRow* const row =
        position.command == 0 ? nullptr : StoreIndex().Find(position.opcode);
    Add(position.index.value());
    Add(".");
    Add(position.command);
    Add(" (");
    Add(row != nullptr ? row->name : position.command == 0 ? "expiry" : "unknown");
    Add(")");
  }
  [[nodiscard]] std::string_view view() const { return {text_.data(), size_}; }

 private:
  void Add(std::string_view part) {
    size_ += part.copy(text_.data() + size_, text_.size() - size_);
  }
  void Add(uint64_t number) {
    char* const end = std::to_chars(text_.data() + size_, text_.data() + text_.size(), number).ptr;
    size_ = static_cast<size_t>(end - text_.data());
  }

  std::array<char, 128> text_{};
  size_t size_ = 0;
};

}  // namespace kvorum::store
