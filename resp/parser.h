// SPDX-License-Identifier: Apache-2.0
//
// Turns bytes into requests: RESP multibulk and inline commands.
//
// The parser owns no input. The caller has a buffer that grows at its end. The parser remembers
// offsets from the first byte of the unfinished request. So the buffer may move between calls, and
// a large incomplete request is never scanned twice. Arguments are views into the buffer. Only an
// inline request with quotes is copied, because unescaping needs room.
//
//   buffer:  [ consumed bytes | unfinished request ......... ]
//              drop these       state_ and offsets refer to here
//
// Two things differ from Redis on purpose. A count line and a payload must end in CR LF, where
// Redis skips two bytes unseen: if two programs disagree about the end of a request, one can
// smuggle requests past the other. And a request has a budget of argument bytes.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "resp/limits.h"

namespace kvorum::resp {

// May change between two calls of Parser::Next. An unfinished request is measured by the new limits
// from its next argument on.
struct ParserLimits {
  size_t max_bulk_bytes = kDefaultBulkBytes;
  size_t max_args = kMaxArgs;
  size_t max_inline_bytes = kMaxInlineBytes;
  // The bytes of all arguments of a request, and kArgumentOverheadBytes for each.
  size_t max_argument_bytes_total = kDefaultRequestBytes;
  // False: Redis's limits for strangers apply as well (10 arguments of at most 16 KiB).
  bool authenticated = true;
};

struct ParseResult {
  enum class Kind : unsigned char {
    kNeedMore,  // no complete request: append bytes and call again
    kCommand,   // argv is one request, never empty
    kError,     // reply "ERR " + error, then close: the rest of the stream cannot be trusted
    kForeign,  // another protocol, which `error` names: close without a reply. A web browser can be
               // made to send POST or Host: to this port
  };
  Kind kind = Kind::kNeedMore;
  // Finished bytes at the front of the buffer. Empty requests are skipped, so this may be more than
  // 0 with kNeedMore, too. argv may point into these bytes: drop them after argv was used and
  // before the next call.
  size_t consumed = 0;
  // kCommand: valid until the next call, or until the buffer moves.
  std::span<const std::string_view> argv;
  // kError: "Protocol error: ...", without the "ERR ". Valid until the next call.
  // kForeign: the protocol's name.
  std::string_view error;
};

// One for each connection, used by that connection's thread only.
class Parser {
 public:
  explicit Parser(ParserLimits limits = {}) : limits_(limits) {}

  // `buffer` must start with the first byte that was not reported as consumed. After kError or
  // kForeign the parser must not be used again.
  ParseResult Next(std::string_view buffer);

  // How many bytes to make room for in the next read, at least 1: the missing part of the
  // unfinished argument, but no more than has arrived of it, or kReadStepBytes if that is larger.
  // So an announced 512 MiB costs 64 KiB until the client has really sent something, and a buffer
  // at most doubles.
  [[nodiscard]] size_t WantedBytes() const { return wanted_bytes_; }

  // Whether a request has begun and not ended (for the timeout of partial requests).
  [[nodiscard]] bool InRequest() const { return in_request_; }

  // The size of that request up to the end of the argument that is arriving.
  [[nodiscard]] size_t AnnouncedBytes() const {
    return in_request_ ? position_ + (in_bulk_ ? bulk_bytes_ + 2 : 0) : 0;
  }

  [[nodiscard]] const ParserLimits& limits() const { return limits_; }
  void SetLimits(const ParserLimits& limits) { limits_ = limits; }

 private:
  enum class Step : unsigned char { kDone, kMore, kFailed, kForeign };
  struct Slice {
    size_t offset;
    size_t size;
  };

  bool ParseWhole(std::string_view request);
  Step ParseOne(std::string_view request);
  Step ParseInline(std::string_view request);
  Step ParseMultibulkHeader(std::string_view request);
  Step ParseBulkHeader(std::string_view request);
  Step ParseBulkBody(std::string_view request);
  Step FindLine(std::string_view request, std::string_view too_big, std::string_view& line);
  Step SplitInline(std::string_view line);
  Step Budget(size_t argument_bytes);
  Step Fail(std::string_view text);
  [[nodiscard]] bool LooksLikeHttp() const;
  void BeginRequest();

  ParserLimits limits_;

  // State of the unfinished request; offsets are relative to its first byte.
  bool in_request_ = false;
  bool multibulk_ = false;
  size_t position_ = 0;   // next byte to parse
  size_t scanned_ = 0;    // bytes already searched for the end of a line
  size_t args_left_ = 0;  // of the multibulk
  bool in_bulk_ = false;  // its length is known
  size_t bulk_bytes_ = 0;
  size_t request_bytes_ = 0;  // spent of the budget
  std::vector<Slice> slices_;

  std::vector<std::string_view> argv_;
  std::string unescaped_;  // arguments of an inline request that has quotes
  std::string error_;
  size_t wanted_bytes_ = kReadStepBytes;
};

}  // namespace kvorum::resp
