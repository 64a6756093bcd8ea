// SPDX-License-Identifier: Apache-2.0
//
// Replies with names and values.
#pragma once

#include <string>
#include <string_view>
#include <type_traits>

#include "base/ids.h"
#include "resp/reply.h"

namespace kvorum::server {

template <class Number>
int64_t Signed(Number number) {
  return static_cast<int64_t>(number);
}
template <class Tag, class Rep>
int64_t Signed(Strong<Tag, Rep> number) {
  return static_cast<int64_t>(number.value());
}

// Collects the pairs of a map, because their number stands before them.
class Fields {
 public:
  explicit Fields(resp::Protocol protocol) : protocol_(protocol) {}

  template <class Value>
  void Add(std::string_view name, const Value& value) {
    if constexpr (std::is_convertible_v<Value, std::string_view>) {
      Writer(name).Bulk(value);
    } else {
      Writer(name).Integer(Signed(value));
    }
  }
  void AddBool(std::string_view name, bool value) { Writer(name).Integer(value ? 1 : 0); }
  void AddNull(std::string_view name) { Writer(name).Null(); }
  void WriteTo(resp::Reply& reply) const {
    reply.Map(count_);
    reply.Raw(bytes_);
  }

 private:
  resp::Reply Writer(std::string_view name) {
    ++count_;
    resp::Reply reply(&bytes_, protocol_);
    reply.Bulk(name);
    return reply;
  }

  resp::Protocol protocol_;
  std::string bytes_;
  size_t count_ = 0;
};

}  // namespace kvorum::server
