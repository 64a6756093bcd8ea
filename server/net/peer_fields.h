// SPDX-License-Identifier: Apache-2.0
//
// The encodings of the fields of peer messages. The two classes have the same functions, so one
// description of a message (server/net/peer_codec.cc) both writes and reads it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/coding.h"
#include "base/ids.h"
#include "raft/codec.h"
#include "store/keyspace/group_state.h"

namespace kvorum::server {

class FieldWriter {
 public:
  FieldWriter(std::string& out, std::vector<raft::LeftOut>* left_out)
      : out_(out), left_out_(left_out) {}

  // The first byte of a message. With two kinds, `is_second` chooses.
  void Kind(uint8_t kind) { PutU8(out_, kind); }
  void Kind(uint8_t first, uint8_t second, bool is_second) { Kind(is_second ? second : first); }

  // In as many bytes as their types have.
  void Fixed(const auto&... numbers) { (PutFixed(out_, Plain(numbers)), ...); }
  void Varint(const auto&... numbers) { (PutVarint(out_, Plain(numbers)), ...); }
  void Bytes(const auto&... texts) { (PutString(out_, texts), ...); }
  // A reader rejects other bytes than 0 and 1 for a Flag, and takes them as true for a LooseFlag.
  void Flag(bool flag) { PutU8(out_, flag ? 1 : 0); }
  void LooseFlag(bool flag) { Flag(flag); }
  template <class Choice>
  void Enum(Choice value, Choice /*last*/) {
    PutU8(out_, static_cast<uint8_t>(value));
  }
  void Record(const store::GroupRecord& record) { record.Save(out_); }

  // A list behind its length, and one that runs to the end of the message.
  void Counted(const auto& list, auto describe) {
    Varint(list.size());
    Rest(list, describe);
  }
  void Rest(const auto& list, auto describe, size_t /*most*/ = SIZE_MAX) {
    for (const auto& item : list) describe(item);
  }
  // Describes the value only if the message's kind has said that it is there.
  template <class Value>
  void Optional(bool /*is_there*/, const std::optional<Value>& value, auto describe) {
    if (value) describe(*value);
  }
  // The number of the alternative in one byte, and its fields.
  void OneOf(const auto& variant, auto describe) {
    PutU8(out_, static_cast<uint8_t>(variant.index()));
    std::visit(describe, variant);
  }
  // A reader rejects the message unless this holds for the fields so far.
  void Require(bool /*holds*/) {}

  [[nodiscard]] std::string& out() { return out_; }
  [[nodiscard]] std::vector<raft::LeftOut>* left_out() { return left_out_; }

 private:
  static auto Plain(auto number) { return number; }
  template <class Tag>
  static auto Plain(Strong<Tag> number) {
    return number.value();
  }

  std::string& out_;
  std::vector<raft::LeftOut>* left_out_;
};

class FieldReader {
 public:
  FieldReader(std::string_view body, const raft::Whole& whole) : in_(body), whole_(whole) {}

  void Kind(uint8_t kind) { TakeKind({kind}); }
  void Kind(uint8_t first, uint8_t second, bool& is_second) {
    is_second = TakeKind({first, second}) == second;
  }
  uint8_t TakeKind(std::initializer_list<uint8_t> kinds) {
    const uint8_t kind = in_.U8();
    const bool is_known = std::ranges::find(kinds, kind) != kinds.end();
    knows_kind_ |= is_known;
    Require(is_known);
    return kind;
  }

  void Fixed(auto&... numbers) { (TakeFixed(numbers), ...); }
  void Varint(auto&... numbers) { (TakeVarint(numbers), ...); }
  void Bytes(auto&... texts) { ((texts = in_.String()), ...); }
  void Flag(bool& flag) { Enum(flag, true); }
  void LooseFlag(bool& flag) { flag = in_.U8() != 0; }
  template <class Choice>
  void Enum(Choice& value, Choice last) {
    const uint8_t number = in_.U8();
    number <= static_cast<uint8_t>(last) ? void(value = static_cast<Choice>(number)) : in_.Fail();
  }
  void Record(store::GroupRecord& record) { record = store::GroupRecord::Load(in_); }

  void Counted(auto& list, auto describe) {
    for (uint64_t left = in_.Varint(); left > 0 && in_.ok(); --left) describe(list.emplace_back());
  }
  void Rest(auto& list, auto describe, size_t most = SIZE_MAX) {
    while (in_.remaining() > 0 && list.size() < most) describe(list.emplace_back());
  }
  template <class Value>
  void Optional(bool is_there, std::optional<Value>& value, auto describe) {
    if (is_there) describe(value.emplace());
  }
  template <class... Values>
  void OneOf(std::variant<Values...>& variant, auto describe) {
    const uint8_t index = in_.U8();
    Require(index < sizeof...(Values));
    size_t next = 0;
    ((index == next++ ? describe(variant.template emplace<Values>()) : void()), ...);
  }
  void Require(bool holds) {
    if (!holds) in_.Fail();
  }

  [[nodiscard]] Reader& in() { return in_; }
  [[nodiscard]] const raft::Whole& whole() const { return whole_; }
  // The first byte is a kind of the described message.
  [[nodiscard]] bool knows_kind() const { return knows_kind_; }

 private:
  template <class Number>
  void TakeFixed(Number& number) {
    number = in_.Fixed<Number>();
  }
  template <class Tag>
  void TakeFixed(Strong<Tag>& number) {
    number = Strong<Tag>(in_.U64());
  }
  template <class Number>
  void TakeVarint(Number& number) {
    const uint64_t value = in_.Varint();
    Require(std::in_range<Number>(value));
    number = static_cast<Number>(value);
  }
  template <class Tag>
  void TakeVarint(Strong<Tag>& number) {
    number = Strong<Tag>(in_.Varint());
  }

  Reader in_;
  const raft::Whole& whole_;
  bool knows_kind_ = false;
};

}  // namespace kvorum::server
