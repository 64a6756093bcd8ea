// SPDX-License-Identifier: Apache-2.0
//
// Random documents and queries for a fixed schema, and the plainest possible meaning of a query. It
// shares no code with store/search.
#pragma once

#include <algorithm>
#include <cctype>
#include <cmath>
#include <functional>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "base/rng.h"

namespace kvorum::store::search_model {

inline constexpr size_t kDimensions = 3;
using Point = std::array<float, kDimensions>;

// The fields are t (text), u (text without stems), c (tags), n (number) and v (vector).
struct Doc {
  std::string key;
  std::map<std::string, std::string> texts;  // t, u and c
  std::optional<double> n;
  std::optional<Point> v;
};

inline std::vector<std::string> Split(const std::string& text, char separator) {
  std::vector<std::string> parts;
  std::istringstream in(text);
  for (std::string part; std::getline(in, part, separator);) parts.push_back(part);
  return parts;
}

inline constexpr const char* kSeparators[] = {" ", "-", "’", "\u00a0", " — "};
// These are synonyms.
inline constexpr const char* kFruit[] = {"pear", "w7"};

// With the stop word.
inline std::vector<std::string> WordsOf(const std::string& text) {
  std::string plain;
  for (const char c : text) plain += std::isalnum(static_cast<unsigned char>(c)) != 0 ? c : ' ';
  std::vector<std::string> words = Split(plain, ' ');
  std::erase(words, "");
  return words;
}

inline double SquaredDistance(const Point& a, const Point& b) {
  double sum = 0;
  for (size_t i = 0; i < kDimensions; ++i)
    sum += static_cast<double>((a[i] - b[i]) * (a[i] - b[i]));
  return sum;
}

struct Filter {
  std::string text;
  std::function<bool(const Doc&)> holds;
};

class Generator {
 public:
  explicit Generator(Rng& rng) : rng_(rng) {}

  // Rare words come and go, so that the numbers of terms are used again.
  std::string Word() {
    static const std::vector<std::string> common = {"run",    "runs", "running", "apple",
                                                    "apples", "pear", "red",     "bed",
                                                    "redder", "lens", "lenses"};
    return rng_.OneIn(1, 3) ? "w" + std::to_string(rng_.Below(60))
                            : common[rng_.Below(common.size())];
  }
  std::string WordOrStopWord() { return rng_.OneIn(1, 8) ? "the" : Word(); }
  std::string Text() {
    std::string text = WordOrStopWord();
    for (int64_t more = rng_.Between(0, 5); more > 0; --more)
      text +=
          kSeparators[rng_.OneIn(1, 2) ? 0 : rng_.Below(std::size(kSeparators))] + WordOrStopWord();
    return text;
  }
  std::string Tag() { return "t" + std::to_string(rng_.Below(rng_.OneIn(1, 3) ? 40 : 4)); }
  std::string Tags() {
    return Several(3, ",", [this] { return Tag(); });
  }
  int64_t Number() { return rng_.Between(-10, 30); }
  Point Vector() {
    Point point;
    for (float& element : point) element = static_cast<float>(rng_.Between(-4, 4));
    return point;
  }

  // Dialect 2. A range of vectors has the parameter $q, which is `centre`.
  Filter Query(const Point& centre, int depth) {
    if (depth == 0 || rng_.OneIn(1, 4)) return rng_.OneIn(1, 2) ? OfWords() : OfValues(centre);
    if (rng_.OneIn(1, 8)) return WideUnion();
    const Filter a = Query(centre, depth - 1);
    if (rng_.OneIn(1, 5)) return {"-" + a.text, std::not_fn(a.holds)};
    const Filter b = Query(centre, depth - 1);
    if (rng_.OneIn(1, 6)) return {"(" + a.text + " ~" + b.text + ")", a.holds};
    if (rng_.OneIn(1, 2))
      return {"(" + a.text + " " + b.text + ")",
              [=](const Doc& doc) { return a.holds(doc) && b.holds(doc); }};
    return {"(" + a.text + " | " + b.text + ")",
            [=](const Doc& doc) { return a.holds(doc) || b.holds(doc); }};
  }

 private:
  using Words = std::vector<std::string>;

  std::string Several(int64_t most, const char* separator,
                      const std::function<std::string()>& one) {
    std::string all = one();
    for (int64_t more = rng_.Between(0, most - 1); more > 0; --more) all += separator + one();
    return all;
  }

  static std::string Stem(const std::string& word) {
    if (word.starts_with("lens")) return word == "lens" ? "len" : "lens";
    return word.starts_with("run") ? "run" : word.starts_with("apple") ? "apple" : word;
  }

  static size_t Edits(std::string_view a, std::string_view b) {
    if (a.empty() || b.empty()) return a.size() + b.size();
    if (a[0] == b[0]) return Edits(a.substr(1), b.substr(1));
    return 1 + std::min(
                   {Edits(a.substr(1), b), Edits(a, b.substr(1)), Edits(a.substr(1), b.substr(1))});
  }

  // `test` gets the words of each chosen field, and whether that field has stems.
  Filter InFields(const std::string& text, const std::function<bool(const Words&, bool)>& test,
                  bool keeps_stop_word = false) {
    const std::string fields = Words{"t", "u", "tu"}[rng_.Below(3)];
    return {fields.size() == 1 ? "@" + fields + ":" + text : text, [=](const Doc& doc) {
              return std::ranges::any_of(doc.texts, [&](const auto& field) {
                Words words = WordsOf(field.second);
                if (!keeps_stop_word) std::erase(words, "the");
                return fields.find(field.first) != std::string::npos &&
                       test(words, field.first == "t");
              });
            }};
  }

  Filter AnyWord(const std::string& text,
                 const std::function<bool(const std::string&, bool)>& test) {
    return InFields(text, [test](const Words& words, bool stems) {
      return std::ranges::any_of(words, [&](const std::string& word) { return test(word, stems); });
    });
  }

  Filter Close(const std::string& a, const std::string& b, bool is_phrase) {
    const size_t slop = is_phrase ? 0 : rng_.Below(3);
    const bool is_ordered = is_phrase || rng_.OneIn(1, 2);
    const std::string text = is_phrase ? "\"" + a + " " + b + "\""
                                       : "(\"" + a + "\" \"" + b +
                                             "\")=>{$slop: " + std::to_string(slop) +
                                             "; $inorder: " + (is_ordered ? "true}" : "false}");
    return InFields(text, [=](const Words& words, bool /*stems*/) {
      for (size_t i = 0; i < words.size(); ++i) {
        for (size_t j = i + 1; j < std::min(words.size(), i + slop + 2); ++j) {
          if ((words[i] == a && words[j] == b) || (!is_ordered && words[i] == b && words[j] == a))
            return true;
        }
      }
      return false;
    });
  }

  // A stop word in a compound counts. Without one, the words may have a stop word between them.
  Filter Compound() {
    const Words parts{WordOrStopWord(), WordOrStopWord()};
    const std::string joint = Words{"-", "\\.", "’"}[rng_.Below(3)];
    return InFields(
        parts[0] + joint + parts[1],
        [=](const Words& words, bool /*stems*/) {
          return !std::ranges::search(words, parts).empty();
        },
        std::ranges::count(parts, "the") > 0);
  }

  Filter OfWords() {
    const std::string word = Word();
    const std::string front = word.substr(0, 2);
    const std::string back = word.substr(word.size() - 1);
    switch (rng_.Below(11)) {
      case 0:
        return AnyWord(front + "*",
                       [=](const std::string& one, bool) { return one.starts_with(front); });
      case 1:
        return AnyWord("*" + back,
                       [=](const std::string& one, bool) { return one.ends_with(back); });
      case 2:
        return AnyWord("*" + back + "*", [=](const std::string& one, bool) {
          return one.find(back) != std::string::npos;
        });
      case 3:
        return AnyWord("w'?*" + back + "'", [=](const std::string& one, bool) {
          return one.size() > 1 && one.ends_with(back);
        });
      case 4:
        return AnyWord("%" + word + "%",
                       [=](const std::string& one, bool) { return Edits(one, word) <= 1; });
      case 5:
      case 6:
        return Close(word, Word(), rng_.OneIn(1, 2));
      case 7:
      case 8:
        return Compound();
      default:
        return AnyWord(word, [=](const std::string& one, bool stems) {
          if (std::ranges::count(kFruit, word) > 0) return std::ranges::count(kFruit, one) > 0;
          return stems ? Stem(one) == Stem(word) || one == Stem(word) : one == word;
        });
    }
  }

  // Rare tags, so that it does not match everything.
  Filter WideUnion() {
    Filter any = OfWords();
    for (int i = 0; i < 9; ++i) {
      const std::string tag = "t" + std::to_string(rng_.Below(40));
      any = {any.text + " | @c:{" + tag + "}", [tag, others = any.holds](const Doc& doc) {
               return others(doc) || (doc.texts.contains("c") &&
                                      std::ranges::count(Split(doc.texts.at("c"), ','), tag) > 0);
             }};
    }
    return {"(" + any.text + ")", any.holds};
  }

  Filter OfValues(const Point& centre) {
    const auto low = static_cast<double>(Number());
    const auto high = static_cast<double>(Number());
    const std::string a = Tag();
    const std::string b = Tag();
    switch (rng_.Below(6)) {
      case 0:
        return {"@n:[(" + std::to_string(low) + " " + std::to_string(high) + "]",
                [=](const Doc& doc) { return doc.n && *doc.n > low && *doc.n <= high; }};
      case 1:
        return {"@n>=" + std::to_string(low),
                [=](const Doc& doc) { return doc.n && *doc.n >= low; }};
      case 2:
        return {"ismissing(@c)", [](const Doc& doc) { return !doc.texts.contains("c"); }};
      case 3:
        return {"@v:[VECTOR_RANGE " + std::to_string(low + 10) + " $q]", [=](const Doc& doc) {
                  return doc.v && SquaredDistance(*doc.v, centre) <= low + 10;
                }};
      default:
        return {"@c:{" + a + " | " + b + "*}", [=](const Doc& doc) {
                  return doc.texts.contains("c") &&
                         std::ranges::any_of(Split(doc.texts.at("c"), ','),
                                             [&](const std::string& tag) {
                                               return tag == a || tag.starts_with(b);
                                             });
                }};
    }
  }

  Rng& rng_;
};

}  // namespace kvorum::store::search_model
