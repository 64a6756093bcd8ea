// SPDX-License-Identifier: Apache-2.0
//
// LCS: the longest common subsequence of two strings, by the table of Wagner and Fischer (1974).
// Time and memory grow with the product of the lengths. Redis has the same costs and the same
// limit.
#include <algorithm>
#include <string>
#include <vector>

#include "store/command/call.h"
#include "store/command/options.h"
#include "store/strings/string_type.h"

namespace kvorum::store {

namespace {

struct LcsOptions {
  bool length = false;
  bool indexes = false;
  bool match_lengths = false;
  int64_t least = 0;  // shorter matches are not shown

  bool Parse(Argv argv, resp::Reply& reply) {
    Options options(argv, 3);
    while (options.Next()) {
      if (options.Is("idx")) {
        indexes = true;
      } else if (options.Is("len")) {
        length = true;
      } else if (options.Is("withmatchlen")) {
        match_lengths = true;
      } else if (options.Is("minmatchlen") && options.HasMore()) {
        least = options.Integer();
      } else {
        options.Syntax();
      }
    }
    if (length && indexes) {
      options.Fail("ERR If you want both the length and indexes, please just use IDX.");
    }
    return options.Finish(reply);
  }
};

// A run of characters that stand one behind the other in both strings.
struct Match {
  size_t a;
  size_t b;
  size_t length;
};

class LcsTable {
 public:
  LcsTable(std::string_view a, std::string_view b)
      : a_(a), b_(b), cells_((a.size() + 1) * (b.size() + 1)) {
    for (size_t i = 1; i <= a.size(); ++i) {
      for (size_t j = 1; j <= b.size(); ++j) {
        Cell(i, j) = a[i - 1] == b[j - 1] ? Cell(i - 1, j - 1) + 1
                                          : std::max(Cell(i - 1, j), Cell(i, j - 1));
      }
    }
  }
  // Whether the table for both strings fits, counted as Redis does.
  static bool Fits(std::string_view a, std::string_view b, size_t most_bytes) {
    return (a.size() + 1) * (b.size() + 1) <= most_bytes / sizeof(uint32_t);
  }

  [[nodiscard]] size_t length() { return Cell(a_.size(), b_.size()); }
  // The matches from last to first. Where several are possible, Redis's choice.
  [[nodiscard]] std::vector<Match> Matches() {
    std::vector<Match> matches;
    size_t i = a_.size();
    size_t j = b_.size();
    while (i > 0 && j > 0) {
      if (a_[i - 1] != b_[j - 1]) {
        Cell(i - 1, j) > Cell(i, j - 1) ? --i : --j;
        continue;
      }
      --i;
      --j;
      if (!matches.empty() && matches.back().a == i + 1 && matches.back().b == j + 1) {
        matches.back() = {i, j, matches.back().length + 1};
      } else {
        matches.push_back({i, j, 1});
      }
    }
    return matches;
  }

 private:
  uint32_t& Cell(size_t i, size_t j) { return cells_[i * (b_.size() + 1) + j]; }

  std::string_view a_;
  std::string_view b_;
  std::vector<uint32_t> cells_;
};

void ReplyRange(resp::Reply& reply, size_t first, size_t length) {
  reply.Array(2);
  reply.Integer(static_cast<int64_t>(first));
  reply.Integer(static_cast<int64_t>(first + length - 1));
}

void ReplyMatches(resp::Reply& reply, const LcsOptions& lcs, LcsTable& table) {
  std::vector<Match> matches = table.Matches();
  std::erase_if(matches,
                [&](const Match& match) { return static_cast<int64_t>(match.length) < lcs.least; });
  reply.Map(2);
  reply.Bulk("matches");
  reply.Array(matches.size());
  for (const Match& match : matches) {
    reply.Array(lcs.match_lengths ? 3 : 2);
    ReplyRange(reply, match.a, match.length);
    ReplyRange(reply, match.b, match.length);
    if (lcs.match_lengths) reply.Integer(static_cast<int64_t>(match.length));
  }
  reply.Bulk("len");
  reply.Integer(static_cast<int64_t>(table.length()));
}

void Lcs(Call& call) {
  const Record* const records[] = {call.Lookup(call.Arg(1)), call.Lookup(call.Arg(2))};
  Digits digits[2];
  std::string_view texts[2];
  for (size_t i = 0; i < 2; ++i) {
    if (records[i] == nullptr) continue;
    if (!records[i]->is_string()) {
      return call.reply.Error("ERR The specified keys must contain string values");
    }
    texts[i] = records[i]->Text(digits[i]);
  }
  LcsOptions lcs;
  if (!lcs.Parse(call.argv, call.reply)) return;
  if (!LcsTable::Fits(texts[0], texts[1], call.max_string_bytes())) {
    return call.reply.Error(
        "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
  }
  const size_t cells = (texts[0].size() + 1) * (texts[1].size() + 1);
  if (!call.ReserveScratch(cells * sizeof(uint32_t))) return;
  call.Charge(price::Walks(cells) / 2);
  LcsTable table(texts[0], texts[1]);
  if (lcs.indexes) return ReplyMatches(call.reply, lcs, table);
  if (lcs.length) return call.reply.Integer(static_cast<int64_t>(table.length()));
  std::string text;
  const std::vector<Match> matches = table.Matches();
  for (auto match = matches.rbegin(); match != matches.rend(); ++match) {
    text.append(texts[0].substr(match->a, match->length));
  }
  call.reply.Bulk(text);
}

constexpr CommandRow kRows[] = {
    {.name = "lcs",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 2, 1},
     .docs =
         {"Computes the longest common subsequence of two strings, its length or its positions.",
          "7.0.0", "string", "O(N M), for strings of N and M bytes."},
     .syntax = "key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]",
     .handler = Lcs},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> LcsCommands() { return kRows; }

}  // namespace kvorum::store
