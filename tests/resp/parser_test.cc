// SPDX-License-Identifier: Apache-2.0
#include "resp/parser.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/rng.h"

namespace kvorum::resp {
namespace {

using Kind = ParseResult::Kind;
using Request = std::vector<std::string>;

// The requests that a stream contained, and how it ended.
struct Outcome {
  std::vector<Request> requests;
  Kind end = Kind::kNeedMore;
  std::string error;
};

// Feeds `input` in pieces of this size, from a buffer that moves every time.
Outcome Feed(std::string_view input, size_t piece, ParserLimits limits = {}) {
  Parser parser(limits);
  Outcome outcome;
  std::string buffer;
  for (size_t at = 0; at < input.size(); at += piece) {
    buffer = std::string(buffer) + std::string(input.substr(at, piece));
    for (;;) {
      const ParseResult result = parser.Next(buffer);
      if (result.kind == Kind::kCommand) {
        outcome.requests.emplace_back(result.argv.begin(), result.argv.end());
      }
      outcome.end = result.kind;
      outcome.error = result.error;
      buffer.erase(0, result.consumed);
      if (result.kind == Kind::kError || result.kind == Kind::kForeign) return outcome;
      if (result.kind == Kind::kNeedMore) break;
    }
  }
  return outcome;
}

// Parses the input in one piece and byte by byte, and expects the same.
Outcome Parse(std::string_view input, ParserLimits limits = {}) {
  const Outcome whole = Feed(input, input.size(), limits);
  const Outcome bytes = Feed(input, 1, limits);
  EXPECT_EQ(whole.requests, bytes.requests);
  EXPECT_EQ(whole.end, bytes.end);
  EXPECT_EQ(whole.error, bytes.error);
  return whole;
}

std::string ErrorOf(std::string_view input, ParserLimits limits = {}) {
  const Outcome outcome = Parse(input, limits);
  EXPECT_EQ(outcome.end, Kind::kError);
  EXPECT_TRUE(outcome.requests.empty());
  return outcome.error;
}

TEST(Parser, Multibulk) {
  const Outcome outcome = Parse("*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*1\r\n$4\r\nPING\r\n");
  EXPECT_EQ(outcome.requests, (std::vector<Request>{{"GET", "k"}, {"PING"}}));
  EXPECT_EQ(outcome.end, Kind::kNeedMore);
}

TEST(Parser, Inline) {
  EXPECT_EQ(Parse("PING\r\nSET  k \t v\nGET k\r\n").requests,
            (std::vector<Request>{{"PING"}, {"SET", "k", "v"}, {"GET", "k"}}));
  EXPECT_EQ(Parse("SET \"a b\" '\\'x'\r\n").requests, (std::vector<Request>{{"SET", "a b", "'x"}}));
  EXPECT_EQ(Parse("SET k \"\\x41\\n\\r\\t\\b\\a\\\"\\\\\\q\"\r\n").requests,
            (std::vector<Request>{{"SET", "k", "A\n\r\t\b\a\"\\q"}}));
  EXPECT_EQ(Parse("SET k \"\"\r\n").requests, (std::vector<Request>{{"SET", "k", ""}}));
  EXPECT_EQ(Parse("SET k a\\nb\r\n").requests, (std::vector<Request>{{"SET", "k", "a\\nb"}}));
}

TEST(Parser, BadInput1EmptyLine) {
  EXPECT_EQ(Parse("\r\nPING\r\n").requests, (std::vector<Request>{{"PING"}}));
}

TEST(Parser, BadInput2EmptyMultibulk) {
  EXPECT_EQ(Parse("*0\r\n*-1\r\n*-10\r\nPING\r\n*1\r\n$4\r\nPING\r\n").requests,
            (std::vector<Request>{{"PING"}, {"PING"}}));
}

TEST(Parser, BadInput3MultibulkLength) {
  for (const char* count : {"3000000000", "2147483648", "abc", "+1", "99999999999999999999", "",
                            "8388609", "1 ", "01"}) {
    EXPECT_EQ(ErrorOf("*" + std::string(count) + "\r\n"),
              "Protocol error: invalid multibulk length")
        << count;
  }
  EXPECT_EQ(ErrorOf("*1\rX"), "Protocol error: invalid multibulk length");
}

TEST(Parser, BadInput4ExpectedDollar) {
  EXPECT_EQ(ErrorOf("*1\r\nfoo\r\n"), "Protocol error: expected '$', got 'f'");
}

TEST(Parser, BadInput5BulkLength) {
  for (const char* size : {"-10", "blabla", "2000000000", "67108865", "+3", ""}) {
    EXPECT_EQ(ErrorOf("*1\r\n$" + std::string(size) + "\r\n"),
              "Protocol error: invalid bulk length")
        << size;
  }
}

TEST(Parser, BadInput6To8And10EndlessLines) {
  const std::string junk(65 * kKiB, 'A');
  EXPECT_EQ(ErrorOf("*" + junk), "Protocol error: too big mbulk count string");
  EXPECT_EQ(ErrorOf("*1\r\n$" + junk), "Protocol error: too big bulk count string");
  EXPECT_EQ(ErrorOf(junk), "Protocol error: too big inline request");
  EXPECT_EQ(ErrorOf(std::string(1, '\0') + junk), "Protocol error: too big inline request");
  EXPECT_EQ(ErrorOf(std::string("*\0", 2) + junk), "Protocol error: too big mbulk count string");
  EXPECT_EQ(ErrorOf(std::string("*1\r\n$\0", 6) + junk),
            "Protocol error: too big bulk count string");
  EXPECT_EQ(ErrorOf(junk + "\r\n"), "Protocol error: too big inline request");
}

TEST(Parser, BadInput9UnbalancedQuotes) {
  for (const char* line : {"set \"\"\"k\"\"\" v", "set \"k", "set 'k", "set \"a\"b v", "x \"\\"}) {
    EXPECT_EQ(ErrorOf(std::string(line) + "\r\n"), "Protocol error: unbalanced quotes in request")
        << line;
  }
}

TEST(Parser, BadInput11And12Unauthenticated) {
  ParserLimits limits;
  limits.authenticated = false;
  EXPECT_EQ(ErrorOf("*100\r\n", limits), "Protocol error: unauthenticated multibulk length");
  EXPECT_EQ(ErrorOf("*1\r\n$16385\r\n", limits), "Protocol error: unauthenticated bulk length");
  EXPECT_EQ(ErrorOf("*1\r\n$100000000\r\n", limits), "Protocol error: unauthenticated bulk length");
  EXPECT_EQ(ErrorOf("*1\r\n$2000000000\r\n", limits), "Protocol error: invalid bulk length");
  EXPECT_EQ(Parse("*1\r\n$4\r\nAUTH\r\n", limits).requests, (std::vector<Request>{{"AUTH"}}));
}

TEST(Parser, BadInput16ManyTinyArguments) {
  ParserLimits limits;
  limits.max_argument_bytes_total = 100 * (1 + kArgumentOverheadBytes);
  const std::string refusal =
      "Protocol error: a request may have 6500 bytes, and 64 count for each argument";
  std::string input = "*1048576\r\n";
  for (int i = 0; i < 100; ++i) input += "$1\r\nx\r\n";
  EXPECT_EQ(Parse(input, limits).end, Kind::kNeedMore);
  EXPECT_EQ(ErrorOf(input + "$1\r\n", limits), refusal);
  std::string line;
  for (int i = 0; i < 100; ++i) line += "x ";
  EXPECT_EQ(Parse(line + "\r\n", limits).requests.size(), 1U);
  EXPECT_EQ(ErrorOf(line + "y\r\n", limits), refusal) << "on one line as well";
}

TEST(Parser, BadInput17AnnouncedBulkCostsNothing) {
  Parser parser({.max_bulk_bytes = kMaxBulkBytes, .max_argument_bytes_total = kMaxBulkBytes * 2});
  std::string buffer = "*1\r\n$536870912\r\n";
  EXPECT_EQ(parser.Next(buffer).kind, Kind::kNeedMore);
  EXPECT_EQ(parser.WantedBytes(), kReadStepBytes);
  buffer.append(1000000, 'x');
  EXPECT_EQ(parser.Next(buffer).kind, Kind::kNeedMore);
  EXPECT_EQ(parser.WantedBytes(), 1000000U);
  EXPECT_TRUE(parser.InRequest());
}

TEST(Parser, WantedBytesIsWhatTheBulkLacks) {
  Parser parser;
  EXPECT_EQ(parser.Next("*1\r\n$10\r\n12345").kind, Kind::kNeedMore);
  EXPECT_EQ(parser.WantedBytes(), 7U);
}

TEST(Parser, BadInput19PayloadWithoutCrLf) {
  EXPECT_EQ(ErrorOf("*1\r\n$4\r\nPINGxx"), "Protocol error: expected CRLF after bulk");
  EXPECT_EQ(ErrorOf("*2\r\n$3\r\nGETT$1\r\n"), "Protocol error: expected CRLF after bulk");
}

TEST(Parser, BadInput20AnyByteInArguments) {
  const std::string bytes("\r\n\0\xff$*", 6);
  EXPECT_EQ(Parse("*2\r\n$3\r\nGET\r\n$6\r\n" + bytes + "\r\n").requests,
            (std::vector<Request>{{"GET", bytes}}));
}

TEST(Parser, BadInput48Http) {
  for (const char* line : {"POST / HTTP/1.1\r\n", "Host: x\r\n", "host: x\r\n"}) {
    const Outcome outcome = Parse(line);
    EXPECT_EQ(outcome.end, Kind::kForeign) << line;
    EXPECT_TRUE(outcome.requests.empty());
  }
}

TEST(Parser, BadInput56OtherProtocols) {
  const std::string tls("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", 11);
  const std::string hello("KVRM\x30\0\0\0\x12\x34\x56\x78\x01\0", 14);
  for (const std::string& bytes : {tls, hello}) {
    const Outcome outcome = Parse(bytes);
    EXPECT_EQ(outcome.end, Kind::kForeign);
    EXPECT_TRUE(outcome.requests.empty());
  }
  EXPECT_EQ(Parse("KVRM 0123\r\n").requests, (std::vector<Request>{{"KVRM", "0123"}}));
}

// Found by the fuzzer. Seven bytes of a hello were taken for eight, or for text, depending on where
// the stream was cut.
TEST(Parser, AHelloIsJudgedByItsFirstEightBytesHoweverTheyArrive) {
  const std::string zeroes("KVRM\0\0o", 7);
  EXPECT_EQ(Parse(zeroes.substr(0, 6)).end, Kind::kNeedMore);
  EXPECT_EQ(Parse(zeroes).end, Kind::kNeedMore);
  EXPECT_EQ(Parse(std::string("KVRM\0\0\0\0", 8)).end, Kind::kForeign);
  const std::string line("KVRM\n\0\0\0", 8);
  EXPECT_EQ(Parse(line.substr(0, 5)).requests, (std::vector<Request>{{"KVRM"}}));
  EXPECT_EQ(Parse(line).requests, (std::vector<Request>{{"KVRM"}}));
}

TEST(Parser, AgreesWithItselfHoweverTheBytesArrive) {
  Rng rng(1);
  for (int round = 0; round < 200; ++round) {
    std::string input;
    std::vector<Request> expected;
    for (uint64_t n = rng.Below(6) + 1; n > 0; --n) {
      Request& request = expected.emplace_back();
      const uint64_t args = rng.Below(5) + 1;
      if (rng.OneIn(1, 4)) {
        for (uint64_t i = 0; i < args; ++i) {
          request.push_back(std::string(rng.Below(9) + 1, static_cast<char>('a' + i)));
          input += request.back() + (i + 1 == args ? "\r\n" : " ");
        }
        continue;
      }
      input += "*" + std::to_string(args) + "\r\n";
      for (uint64_t i = 0; i < args; ++i) {
        std::string& arg = request.emplace_back();
        for (uint64_t size = rng.Below(40); size > 0; --size) {
          arg.push_back(static_cast<char>(rng.Below(256)));
        }
        input += "$" + std::to_string(arg.size()) + "\r\n" + arg + "\r\n";
      }
    }
    const Outcome outcome = Feed(input, rng.Below(input.size()) + 1);
    EXPECT_EQ(outcome.requests, expected);
    EXPECT_EQ(outcome.end, Kind::kNeedMore);
    Parse(input);
  }
}

TEST(Parser, AWholeRequestIsJudgedLikeOneInPieces) {
  const std::string good = "*2\r\n$3\r\nGET\r\n$10\r\n0123456789\r\n";
  for (size_t at = 1; at < good.size(); ++at) {
    for (const char wrong : std::string_view("019-$*\r\n")) {
      Parse(std::string(good).replace(at, 1, 1, wrong));
      Parse(std::string(good).insert(at, 1, wrong));
    }
  }
  EXPECT_EQ(ErrorOf(good, {.max_bulk_bytes = 9}), "Protocol error: invalid bulk length");
  EXPECT_EQ(ErrorOf(good, {.max_args = 1}), "Protocol error: invalid multibulk length");
}

TEST(Parser, SurvivesRandomBytes) {
  Rng rng(2);
  constexpr std::string_view kAlphabet = "*$\r\n0123456789-+ \"'\\xGET";
  for (int round = 0; round < 20000; ++round) {
    std::string input;
    for (uint64_t size = rng.Below(60) + 1; size > 0; --size) {
      input.push_back(rng.OneIn(1, 10) ? static_cast<char>(rng.Below(256))
                                       : kAlphabet[rng.Below(kAlphabet.size())]);
    }
    Parse(input);
  }
}

// The cost must grow with the bytes, not with their square: then this test would take minutes.
TEST(Parser, ManyPiecesAreNotScannedTwice) {
  std::string buffer = "*100000\r\n";
  Parser parser;
  for (int i = 0; i < 100000; ++i) {
    EXPECT_EQ(parser.Next(buffer).kind, Kind::kNeedMore);
    buffer += "$4\r\nabcd\r\n";
  }
  EXPECT_EQ(parser.Next(buffer).argv.size(), 100000U);
}

}  // namespace
}  // namespace kvorum::resp
