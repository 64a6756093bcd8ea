// SPDX-License-Identifier: Apache-2.0
//
// A value of one of Redis's modules in RDB:
//
//   RdbType::kModule | id | (kind of field, field) ... | 0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "store/rdb/rdb.h"

namespace kvorum::store {

// Nine letters of six bits, and a version of ten bits.
class ModuleId {
 public:
  constexpr explicit ModuleId(uint64_t bits) : bits_(bits) {}
  constexpr ModuleId(std::string_view name, uint16_t version) {
    for (const char letter : name) bits_ = bits_ << kLetterBits | kLetters.find(letter);
    bits_ = bits_ << kVersionBits | version;
  }

  [[nodiscard]] constexpr uint64_t bits() const { return bits_; }
  [[nodiscard]] constexpr uint64_t version() const { return bits_ % (1U << kVersionBits); }
  [[nodiscard]] std::string Name() const {
    std::string name;
    for (int shift = 64 - kLetterBits; shift >= kVersionBits; shift -= kLetterBits)
      name += kLetters[(bits_ >> shift) % kLetters.size()];
    return name;
  }
  friend bool operator==(ModuleId, ModuleId) = default;

 private:
  static constexpr std::string_view kLetters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  static constexpr int kLetterBits = 6;
  static constexpr int kVersionBits = 10;

  uint64_t bits_ = 0;
};

enum class ModuleField : uint8_t { kEnd = 0, kUnsigned = 2, kDouble = 4, kString = 5 };

inline void PutModuleField(std::string& out, ModuleField kind) {
  PutU8(out, static_cast<uint8_t>(kind));
}
inline void PutModuleUnsigned(std::string& out, uint64_t number) {
  PutModuleField(out, ModuleField::kUnsigned);
  PutRdbLength(out, number);
}
inline void PutModuleDouble(std::string& out, double number) {
  PutModuleField(out, ModuleField::kDouble);
  PutFixed(out, number);
}
// So many bytes must follow.
inline void BeginModuleString(std::string& out, uint64_t bytes) {
  PutModuleField(out, ModuleField::kString);
  PutRdbLength(out, bytes);
}

// These fail the reader if the next field is of another kind.
inline bool TakeModuleField(RdbReader& in, ModuleField kind) {
  if (in.Length() != static_cast<uint64_t>(kind)) in.Fail();
  return in.ok();
}
inline uint64_t TakeModuleUnsigned(RdbReader& in) {
  return TakeModuleField(in, ModuleField::kUnsigned) ? in.Length() : 0;
}
inline double TakeModuleDouble(RdbReader& in) {
  return TakeModuleField(in, ModuleField::kDouble) ? in.raw().Fixed<double>() : 0;
}
inline std::string_view TakeModuleString(RdbReader& in, std::string& room) {
  return TakeModuleField(in, ModuleField::kString) ? in.String(room) : std::string_view();
}

}  // namespace kvorum::store
