// SPDX-License-Identifier: Apache-2.0
//
// Writes replies for one client, in RESP2 or RESP3, to the end of its connection's string. A
// handler says what it means (a map, a set, a double), and the protocol decides the bytes. So no
// handler asks for the protocol.
//
// A Reply may have no output, because on a replica nobody waits. Every call then returns at once.
// That is a null pointer, not a virtual function, because on the leader every write pays for it.
//
// A Reply may have a size limit. Once it is exceeded, further elements are dropped, and the owner
// replaces the reply by an error. So a handler needs no checks. The element that exceeds the limit
// is still written, unless LimitValues forbids it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "resp/format.h"

namespace kvorum::resp {

enum class Protocol : uint8_t { kResp2 = 2, kResp3 = 3 };

inline constexpr std::string_view kErrReplyTooLarge = "ERR reply too large";

class Reply {
 public:
  // `out` must outlive the Reply. Bytes are only appended.
  explicit Reply(std::string* out, Protocol protocol = Protocol::kResp2)
      : out_(out), protocol_(protocol) {}

  // A Reply that drops everything.
  static Reply Discard() { return Reply(nullptr); }
  // False: nobody reads the reply. Work that only serves it may be skipped.
  [[nodiscard]] bool wanted() const { return out_ != nullptr && !too_large_; }
  // How long the output is. IsErrorAt: whether the reply that begins there is an error.
  [[nodiscard]] size_t size() const { return out_ == nullptr ? 0 : out_->size(); }
  [[nodiscard]] bool IsErrorAt(size_t begin) const {
    return begin < size() && (*out_)[begin] == '-';
  }

  [[nodiscard]] Protocol protocol() const { return protocol_; }
  void SetProtocol(Protocol protocol) { protocol_ = protocol; }
  // How Double writes.
  void SetLongNumbers(LongNumbers form) { long_numbers_ = form; }

  // Limits what is written from now on, until EndLimit. Of two limits, the lower one holds.
  void Limit(size_t bytes) {
    begin_ = size();
    end_ = std::min(end_, begin_ + std::min(bytes, SIZE_MAX - begin_));
  }
  // Strings of a mebibyte or more may have `all` bytes together, or the first one `first` bytes.
  // Unlike Limit, this refuses a string before it is written.
  void LimitValues(size_t all, size_t first) {
    value_room_ = all;
    next_value_room_ = std::max(all, first);
  }
  [[nodiscard]] bool too_large() const { return too_large_; }
  // Treats the reply as too large, whatever its size.
  void Refuse() {
    too_large_ = true;
    end_ = 0;
  }
  // If the reply is too large, replaces it by an error and returns true. `executed`: the error says
  // that the command has had its effect.
  bool EndLimit(bool executed) {
    end_ = SIZE_MAX;
    if (!too_large_) return false;
    ReplaceByError(executed);
    return true;
  }
  // Raises the limits so that a reply of about `bytes` fits, in either protocol.
  void Guarantee(size_t bytes);
  // The last element ends beyond the limit.
  [[nodiscard]] bool is_beyond_limit() const { return size() > end_; }

  // An element of an array that has the rest of the limit for itself. If it is too large, EndPart
  // replaces only this element by an error, and returns true. Beyond the limit, short ones fit.
  struct Part {
    size_t begin;
    size_t end;
    size_t value_room;
    size_t next_value_room;
  };
  [[nodiscard]] Part BeginPart();
  bool EndPart(const Part& part, bool executed);

  // StoredBulk may then write only the header, and set `lent` to the string. The owner must add it
  // and its CRLF before the keyspace changes.
  void LendTo(std::string_view* lent) { lent_ = lent; }
  // Drops what was written since size() returned `size`.
  void Truncate(size_t size) {
    if (out_ != nullptr) out_->resize(size);
  }

  // A part of this reply that is written to the empty string `out` first, because its header is not
  // known yet. It gets the rest of the limit. Append adds it.
  [[nodiscard]] Reply To(std::string* out) const {
    Reply part = *this;
    part.out_ = out_ == nullptr ? nullptr : out;
    part.end_ = end_ - std::min(end_, size());
    return part;
  }
  void Append(const Reply& part) {
    if (part.too_large_) return Refuse();
    if (part.out_ != nullptr) Raw(*part.out_);
  }

  void Simple(std::string_view text);  // must not contain CR or LF
  void Ok() { Raw("+OK\r\n"); }
  // `text` begins with its code ("ERR ...", "WRONGTYPE ..."), without '-'. CR and LF become blanks,
  // so no byte from a client can end the line.
  void Error(std::string_view text);
  void Integer(int64_t value);
  void Bulk(std::string_view bytes);
  // The same for a string that is a command's whole reply. After LendTo, a long one is not copied.
  void StoredBulk(std::string_view bytes);
  void BulkInteger(int64_t value);  // the integer as a bulk string
  void Null();                      // $-1 or _
  void NullArray();                 // *-1 or _
  void Boolean(bool value);         // :1 :0 or #t #f
  void Double(double value);        // a bulk string in RESP2
  // `format` has three letters ("txt", "mkd"). In RESP2 this is a bulk string.
  void Verbatim(std::string_view format, std::string_view text);

  // Headers. The caller then writes so many elements (for a map, pairs).
  void Array(size_t elements);
  void Map(size_t pairs);
  void Set(size_t elements);
  void Push(size_t elements);

  // Appends bytes that are RESP already.
  void Raw(std::string_view bytes) {
    if (Accepts()) out_->append(bytes);
  }

 private:
  bool Accepts() {
    if (out_ == nullptr) return false;
    if (out_->size() <= end_) [[likely]]
      return true;
    Refuse();
    return false;
  }
  void ReplaceByError(bool executed);
  void Header(char type, int64_t value);

  std::string* out_;
  std::string_view* lent_ = nullptr;
  size_t begin_ = 0;
  size_t end_ = SIZE_MAX;
  size_t value_room_ = SIZE_MAX;
  size_t next_value_room_ = SIZE_MAX;
  Protocol protocol_;
  LongNumbers long_numbers_ = LongNumbers::kExact;
  bool too_large_ = false;
};

}  // namespace kvorum::resp
