// SPDX-License-Identifier: Apache-2.0
//
// The type of an opcode, without the list (store/command/opcode.h). Code that only passes opcodes
// on includes this file, so a new opcode does not rebuild it.
#pragma once

#include <cstdint>

namespace kvorum::store {

enum class Opcode : uint16_t;

inline constexpr Opcode kNoOpcode{0};  // Opcode::kNone
// Opcodes from this number on are unknown to the first releases. Their rows must name the feature
// level that brought them (CommandRow::level).
inline constexpr uint16_t kFirstOpcodeWithLevel = 127;

}  // namespace kvorum::store
