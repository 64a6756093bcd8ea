// SPDX-License-Identifier: Apache-2.0
//
// A JSON document as a plain tree, with random values and paths for it.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "base/rng.h"

namespace kvorum::store::json_model {

struct Plain {
  enum class Kind : uint8_t { kNull, kBoolean, kInteger, kString, kArray, kObject };

  Kind kind = Kind::kNull;
  int64_t number = 0;
  std::string text{};
  std::string name{};  // in its parent
  std::vector<Plain> children{};

  [[nodiscard]] bool is_container() const { return kind >= Kind::kArray; }
  Plain* Member(const std::string& sought) {
    const auto found = std::ranges::find(children, sought, &Plain::name);
    return kind != Kind::kObject || found == children.end() ? nullptr : &*found;
  }
  void Become(Plain value) {
    value.name = name;
    *this = std::move(value);
  }

  [[nodiscard]] std::string Text() const {
    if (kind == Kind::kNull) return "null";
    if (kind == Kind::kBoolean) return number != 0 ? "true" : "false";
    if (kind == Kind::kInteger) return std::to_string(number);
    if (kind == Kind::kString) return '"' + text + '"';
    std::string all;
    for (const Plain& child : children) {
      all += all.empty() ? "" : ",";
      all += (kind == Kind::kObject ? '"' + child.name + "\":" : "") + child.Text();
    }
    return kind == Kind::kObject ? "{" + all + "}" : "[" + all + "]";
  }

  void Merge(const Plain& patch) {
    if (patch.kind != Kind::kObject) return Become(patch);
    if (kind != Kind::kObject) Become({Kind::kObject});
    for (const Plain& member : patch.children) {
      if (member.kind == Kind::kNull) {
        std::erase_if(children, [&](const Plain& own) { return own.name == member.name; });
        continue;
      }
      if (Member(member.name) == nullptr) children.push_back({.name = member.name});
      Member(member.name)->Merge(member);
    }
  }
};

// One of them has no plain path.
inline std::string RandomName(Rng& rng) {
  const uint64_t number = rng.Below(rng.OneIn(1, 3) ? 40 : 4);
  return number == 39 ? "a b" : "n" + std::to_string(number);
}

// Many containers end near the size at which they are spread.
inline Plain RandomValue(Rng& rng, int depth) {
  Plain value{
      static_cast<Plain::Kind>(depth > 0 && rng.OneIn(1, 2) ? 4 + rng.Below(2) : rng.Below(4))};
  value.number = value.kind == Plain::Kind::kBoolean ? rng.Between(0, 1) : rng.Between(-200, 200);
  value.text.assign(rng.Below(rng.OneIn(1, 6) ? 600 : 40), 't');
  for (uint64_t left = value.is_container() ? rng.Below(rng.OneIn(1, 8) ? 24 : 5) : 0; left > 0;
       --left) {
    const std::string name = RandomName(rng);
    if (value.Member(name) != nullptr) continue;
    value.children.push_back(RandomValue(rng, depth - 1));
    value.children.back().name = name;
  }
  return value;
}

using Way = std::vector<size_t>;

inline Plain& At(Plain& root, const Way& way) {
  Plain* value = &root;
  for (const size_t index : way) value = &value->children[index];
  return *value;
}

inline Way Below(Way way, size_t index) {
  way.push_back(index);
  return way;
}

inline void AddDescendants(Plain& root, const Way& way, std::vector<Way>& all) {
  all.push_back(way);
  for (size_t i = 0; i < At(root, way).children.size(); ++i)
    AddDescendants(root, Below(way, i), all);
}

// A path with its matches, duplicates included.
struct RandomPath {
  RandomPath(Rng& rng, Plain& root) {
    for (uint64_t left = rng.Below(4); left > 0 && !ways.empty(); --left) AddSegment(rng, root);
  }

  void AddSegment(Rng& rng, Plain& root) {
    const Plain& sample = At(root, ways[rng.Below(ways.size())]);
    if (!sample.is_container()) return;
    const size_t index = rng.Below(sample.children.size() + 1);
    const std::string name =
        index < sample.children.size() ? sample.children[index].name : RandomName(rng);
    const uint64_t form = rng.Below(10);
    const bool descends = rng.OneIn(1, 8);
    const bool by_name = sample.kind == Plain::Kind::kObject;
    const std::string one = by_name ? "'" + name + "'" : std::to_string(index);
    text += descends ? ".." : "";
    text += form == 0   ? "[*]"
            : form == 1 ? "[?@>0]"
            : form == 2 ? "[" + one + "," + one + "]"
                        : "[" + one + "]";
    is_singular &= form > 2 && !descends;
    new_name = by_name ? name : "";
    parents.clear();
    for (const Way& way : ways)
      descends ? AddDescendants(root, way, parents) : parents.push_back(way);
    ways.clear();
    for (const Way& way : parents) {
      const Plain& parent = At(root, way);
      for (size_t i = 0; i < parent.children.size(); ++i) {
        const Plain& child = parent.children[i];
        const bool is_named =
            parent.kind == sample.kind && (by_name ? child.name == name : i == index);
        const bool is_positive = child.kind == Plain::Kind::kInteger && child.number > 0;
        if (form == 0 || (form == 1 ? is_positive : is_named))
          ways.insert(ways.end(), form == 2 ? 2 : 1, Below(way, i));
      }
    }
  }

  std::string text = "$";
  std::vector<Way> ways{Way()};
  // For a path that may add a member.
  bool is_singular = true;
  std::vector<Way> parents;
  std::string new_name;
};

}  // namespace kvorum::store::json_model
