// SPDX-License-Identifier: Apache-2.0
//
// SORT and SORT_RO. Redis leaves some orders open. Here equal weights are ordered by the elements'
// bytes, and texts are compared as bytes, whatever the locale.
#include <algorithm>
#include <array>
#include <bit>
#include <compare>
#include <cstring>
#include <optional>
#include <string>
#include <vector>

#include "store/command/call.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/hashes/hash_value.h"
#include "store/keys/key_tables.h"
#include "store/keyspace/key_events.h"
#include "store/keyspace/slot.h"
#include "store/lists/list_value.h"
#include "store/sets/set_value.h"
#include "store/users/user.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {

namespace {

// The name of a key or of a hash's field, with '*' in place of the element: "weight_*",
// "user:*->age".
class Pattern {
 public:
  explicit Pattern(std::string_view text) : text_(text), star_(text.find('*')) {
    if (star_ == std::string_view::npos) return;
    const size_t arrow = text.find("->", star_ + 1);
    if (arrow == std::string_view::npos || arrow + 2 == text.size()) return;
    field_ = text.substr(arrow + 2);
    text_ = text.substr(0, arrow);
  }
  [[nodiscard]] bool HasPlace() const { return star_ != std::string_view::npos; }

  // Calls take(text) with the value for `element`. False: there is no value. `counts`: as a hit or
  // a miss.
  template <class Take>
  bool Read(Call& call, std::string_view element, const Take& take, bool counts = true) const {
    if (text_ == "#") return take(element), true;
    if (!HasPlace()) return false;
    std::string key(text_.substr(0, star_));
    key.append(element).append(text_.substr(star_ + 1));
    call.Charge(price::Lookups(2) + 4 * price::Bytes(key.size()));
    const Record* const record = counts ? call.Lookup(key) : call.Find(key);
    if (record == nullptr) return false;
    if (field_.empty()) {
      if (!record->is_string()) return false;
      Digits digits;
      return take(record->Text(digits)), true;
    }
    if (record->type() != HashValue::kType) return false;
    const auto field =
        static_cast<const HashValue*>(record->collection())->Find(field_, call.now());
    if (!field.has_value()) return false;
    return take(field->value), true;
  }

 private:
  std::string_view text_;
  size_t star_;
  std::string_view field_;
};

struct SortOptions {
  std::optional<Pattern> by;
  std::vector<Pattern> get;
  int64_t start = 0;
  int64_t count = -1;  // negative: all
  bool descending = false;
  bool alpha = false;
  // BY with a name without '*': keep the present order. Later BY options change nothing.
  bool keeps_order = false;
  std::optional<std::string_view> store;

  [[nodiscard]] size_t First(size_t size) const {
    return std::min(static_cast<size_t>(std::max<int64_t>(start, 0)), size);
  }
  [[nodiscard]] size_t Count(size_t size) const {
    const size_t left = size - First(size);
    return count < 0 ? left : std::min(static_cast<size_t>(count), left);
  }
};

bool ParseSort(Argv argv, bool may_store, resp::Reply& reply, SortOptions& sort) {
  Options options(argv, 2);
  while (options.Next()) {
    if (options.Is("asc")) {
      sort.descending = false;
    } else if (options.Is("desc")) {
      sort.descending = true;
    } else if (options.Is("alpha")) {
      sort.alpha = true;
    } else if (options.Is("limit")) {
      const std::string_view start = options.Argument();
      const std::string_view count = options.Argument();
      if (!options.ok()) break;
      sort.start = options.ToInteger(start);
      sort.count = options.ToInteger(count);
    } else if (may_store && options.Is("store")) {
      sort.store = options.Argument();
    } else if (options.Is("by")) {
      sort.by = Pattern(options.Argument());
      sort.keeps_order = sort.keeps_order || !sort.by->HasPlace();
    } else if (options.Is("get")) {
      sort.get.emplace_back(options.Argument());
    } else {
      options.Syntax();
    }
  }
  return options.Finish(reply);
}

bool CheckSort(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  SortOptions sort;
  return ParseSort(argv, true, error, sort);
}

// The weight of an item with ALPHA and BY. It refers to the stored value, which may be large and
// the same for many items. Only the digits of a stored integer are copied.
class Weight {
 public:
  void Set(std::string_view text) {
    size_ = text.size();
    data_ = text.data();
    if (size_ <= copy_.size()) text.copy(copy_.data(), size_);
  }
  // Nothing: the item has no weight.
  [[nodiscard]] std::optional<std::string_view> text() const {
    if (size_ == kNone) return std::nullopt;
    return std::string_view(size_ <= copy_.size() ? copy_.data() : data_, size_);
  }

 private:
  static constexpr size_t kNone = SIZE_MAX;

  const char* data_ = nullptr;
  size_t size_ = kNone;
  std::array<char, resp::kIntegerChars> copy_{};
};

struct Item {
  std::string_view element;
  uint64_t order = 0;  // of the number, or of the first bytes of the text
  Weight weight{};
};

std::optional<double> NumberOf(std::string_view text) {
  return text.empty() ? std::optional<double>(0) : resp::ParseDouble(text);
}

// The first eight bytes as a number. A text with a smaller number comes first.
uint64_t OrderOfText(std::string_view text) {
  uint64_t bytes = 0;
  if (text.size() >= sizeof(bytes)) {
    std::memcpy(&bytes, text.data(), sizeof(bytes));
  } else {
    for (size_t i = 0; i < text.size(); ++i)
      bytes |= uint64_t{static_cast<uint8_t>(text[i])} << (8 * i);
  }
  return std::byteswap(bytes);
}

// False: the weight is no number.
bool Weigh(Call& call, const SortOptions& sort, Item& item) {
  bool valid = true;
  if (!sort.alpha) item.order = OrderOf(0);  // without a weight
  const auto take = [&](std::string_view weight) {
    call.Charge(price::Bytes(weight.size()));
    if (sort.alpha) {
      if (sort.by.has_value()) item.weight.Set(weight);
      item.order = OrderOfText(weight);
      return;
    }
    const auto number = NumberOf(weight);
    valid = number.has_value();
    item.order = OrderOf(number.value_or(0));
  };
  if (sort.by.has_value()) {
    sort.by->Read(call, item.element, take);
  } else {
    take(item.element);
  }
  return valid;
}

// Visits `count` elements of a list, a set or a sorted set in their own order, from number `first`.
template <class Visit>
void VisitElements(const Record& record, size_t first, size_t count, const Visit& visit) {
  const Collection* const value = record.collection();
  const Type type = record.type();
  auto at = type == Type::kList  ? static_cast<const ListValue*>(value)->At(first)
            : type == Type::kSet ? static_cast<const SetValue*>(value)->At(first)
                                 : static_cast<const ZsetValue*>(value)->At(first);
  for (; count > 0; --count, at.Next()) visit(type == Type::kZset ? ZsetValue::NameOf(*at) : *at);
}

// Finds the items within LIMIT, in order. It holds about twice as many items as LIMIT reaches, and
// drops the worse half when there are more. False: some weight is no number.
bool SelectSorted(Call& call, const SortOptions& sort, const Record& record,
                  std::vector<Item>& items) {
  const auto ascends = [](const Item& a, const Item& b) {
    if (a.order != b.order) return a.order < b.order;
    if (const auto order = a.weight.text() <=> b.weight.text(); order != 0) return order < 0;
    return a.element < b.element;
  };
  const auto before = [&](const Item& a, const Item& b) {
    return sort.descending ? ascends(b, a) : ascends(a, b);
  };
  const size_t size = record.collection()->size();
  const size_t wanted = sort.First(size) + sort.Count(size);
  const size_t most = 2 * wanted + 64;
  std::optional<Item> best_dropped;
  const auto drop = [&] {
    std::ranges::nth_element(items, items.begin() + static_cast<ptrdiff_t>(wanted), before);
    best_dropped = items[wanted];
    items.resize(wanted);
  };
  items.reserve(std::min(size, most));
  bool numbers = true;
  VisitElements(record, 0, size, [&](std::string_view element) {
    Item item{element};
    numbers = Weigh(call, sort, item) && numbers;
    if (best_dropped && !before(item, *best_dropped)) return;
    items.push_back(item);
    if (items.size() == most) drop();
  });
  if (!numbers) return false;
  if (items.size() > wanted) drop();
  const auto first = items.begin() + static_cast<ptrdiff_t>(sort.First(size));
  if (first != items.begin()) std::ranges::nth_element(items, first, before);
  items.erase(items.begin(), first);
  std::ranges::sort(items, before);
  return true;
}

// Finds the items of the result. False: an error was written.
bool Sort(Call& call, SortOptions& sort, std::vector<Item>& items) {
  const Record* const record = call.Lookup(call.Arg(1));
  if (record == nullptr) return true;
  const bool is_set = record->type() == Type::kSet;
  if (!is_set && record->type() != Type::kList && record->type() != Type::kZset) {
    call.reply.Error(kErrWrongType);
    return false;
  }
  // As in Redis, the elements of a set are sorted if they are stored, and for scripts: there from
  // kCorrectedLevel on.
  const bool for_script = call.in_script() && call.feature_level() >= kCorrectedLevel;
  const size_t size = record->collection()->size();
  if (sort.keeps_order && is_set && (sort.store.has_value() || for_script)) {
    sort.alpha = true;
    sort.by.reset();
  } else if (sort.keeps_order) {
    const size_t count = sort.Count(size);
    if (!call.ReserveItems(count)) return false;
    call.Charge(price::Walks(2 * count));
    items.reserve(count);
    const bool backwards = sort.descending && !is_set;
    const size_t first = backwards ? size - sort.First(size) - count : sort.First(size);
    VisitElements(*record, first, count, [&](std::string_view one) { items.push_back({one}); });
    if (backwards) std::ranges::reverse(items);
    return true;
  }
  const size_t wanted = sort.First(size) + sort.Count(size);
  if (!call.ReserveItems(std::min(size, 2 * wanted))) return false;
  call.Charge(price::Lookups(size) + price::Walks(wanted * std::bit_width(wanted)));
  if (SelectSorted(call, sort, *record, items)) return true;
  call.reply.Error("ERR One or more scores can't be converted into double");
  return false;
}

bool ReserveValues(Call& call, const SortOptions& sort, std::span<const Item> items) {
  const size_t values = items.size() * std::max<size_t>(sort.get.size(), 1);
  uint64_t bytes = 0;
  const auto add = [&](std::string_view text) { bytes += text.size(); };
  for (const Item& item : items) {
    if (values * kReplyValueBytes > call.bounds().limits.reply) break;
    if (sort.get.empty()) add(item.element);
    for (const Pattern& pattern : sort.get) pattern.Read(call, item.element, add, /*counts=*/false);
  }
  return call.ReserveReply(bytes, values);
}

void Reply(Call& call, const SortOptions& sort, std::span<const Item> items) {
  if (call.OwesReply() && !ReserveValues(call, sort, items)) return;
  call.reply.Array(items.size() * std::max<size_t>(sort.get.size(), 1));
  for (const Item& item : items) {
    if (!call.reply.wanted()) return;
    if (sort.get.empty()) call.reply.Bulk(item.element);
    for (const Pattern& pattern : sort.get) {
      const auto take = [&](std::string_view text) { call.reply.Bulk(text); };
      if (!pattern.Read(call, item.element, take)) call.reply.Null();
    }
  }
}

// The items may be views into the key that is overwritten, so make the list first.
void Store(Call& call, const SortOptions& sort, std::span<const Item> items) {
  const std::string_view key = *sort.store;
  Database& db = call.WritableDb();
  if (items.empty()) {
    call.Remove(key);
    return call.reply.Integer(0);
  }
  ListValue* const list = ListValue::New(db.heap());
  const uint64_t headroom = call.headroom();
  uint64_t bytes = 0;
  const auto take = [&](std::string_view text) {
    bytes = std::max(bytes, list->DataBytes() + text.size());
    if (bytes <= headroom) list->Push(ListEnd::kRight, text);
  };
  for (const Item& item : items) {
    if (bytes > headroom) break;
    if (sort.get.empty()) take(item.element);
    for (const Pattern& pattern : sort.get) {
      if (!pattern.Read(call, item.element, take)) take("");
    }
  }
  call.Charge(price::Changes(list->size()) / 2 + price::Bytes(list->DataBytes()));
  if (!call.Reserve(bytes)) return list->Free();
  call.reply.Integer(static_cast<int64_t>(list->size()));
  call.ReportOverwrite(db.number(), key, Type::kList);
  db.Put(Record::Create(db.heap(), key, Type::kList, list, std::nullopt, db.epoch()));
  call.Report(events::kSortstore, key);
}

// The keys of a pattern lie in the slot of the sorted key only if both have the same hash tag.
// False: the error was written.
bool MayUsePatterns(Call& call) {
  for (size_t i = 2; i + 1 < call.argc(); ++i) {
    const auto is = [&](std::string_view word) {
      return resp::EqualsIgnoreCase(call.Arg(i), word);
    };
    const bool by = is("by");
    const bool store = is("store");
    if (!by && !store && !is("get")) continue;
    const std::string_view pattern = call.Arg(++i);
    const std::string_view fixed = pattern.substr(0, pattern.find('*'));
    const bool tagged = HashTag(fixed) != fixed && HashTag(fixed) == HashTag(call.Arg(1));
    if (store || fixed == pattern || tagged) continue;
    call.NoteUndeclaredSlot();
    if (!call.group().IsSharded()) break;
    call.reply.Error(std::string(by ? "ERR BY" : "ERR GET") +
                     " option of SORT denied in Cluster mode when keys formed by the pattern may "
                     "be in different slots.");
    return false;
  }
  return true;
}

template <bool kMayStore>
void SortCommand(Call& call) {
  SortOptions sort;
  if (!ParseSort(call.argv, kMayStore, call.reply, sort)) return;
  if (call.user() != nullptr &&
      !call.user()->ReadsAllKeys(call.row(), call.argv, call.database())) {
    const bool by = sort.by.has_value() && sort.by->HasPlace();
    if (by || !sort.get.empty()) {
      return call.reply.Error(std::string(by ? "ERR BY" : "ERR GET") +
                              " option of SORT denied due to insufficient ACL permissions.");
    }
  }
  if (!MayUsePatterns(call)) return;
  if (!sort.store.has_value() && !call.reply.wanted() && !call.OwesReply()) return;
  std::vector<Item> items;
  if (!Sort(call, sort, items)) return;
  sort.store.has_value() ? Store(call, sort, items) : Reply(call, sort, items);
}

// The key behind STORE. If there are several, the last one counts.
void FindStoreKey(Argv argv, KeyList& keys) {
  std::optional<std::string_view> found;
  for (size_t i = 2; i + 1 < argv.size(); ++i) {
    const auto is = [&](std::string_view word) { return resp::EqualsIgnoreCase(argv[i], word); };
    if (is("store")) found = argv[i + 1];
    if (is("store") || is("by") || is("get")) ++i;
    if (is("limit")) i += 2;
  }
  if (found.has_value()) keys.push_back(*found);
}

// BY and GET read keys of which the request has only patterns.
void FindNoMoreKeys(Argv /*argv*/, KeyList& /*keys*/) {}

constexpr CommandRow kRows[] = {
    {.name = "sort",
     .opcode = Opcode::kSort,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite | kFlagDenyOom | kAclDangerous | kAclCollections,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess, kKeyOw | kKeyUpdate},
     .find_keys = FindStoreKey,
     .docs = {"Sorts a list, set or sorted set, by its elements or other keys, and can store the "
              "result.",
              "1.0.0", "generic", "O(N + M log M), for N elements and M up to the end of LIMIT."},
     .syntax = "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] "
               "[ALPHA] [STORE destination]",
     .handler = SortCommand<true>,
     .check = CheckSort,
     .reach = Reach::kKnownWhenRun},
    {.name = "sort_ro",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kAclDangerous | kAclCollections,
     .keys = {1, 1, 1},
     .find_keys = FindNoMoreKeys,
     .docs = {"Read-only SORT, without STORE.", "7.0.0", "generic",
              "O(N + M log M), for N elements and M up to the end of LIMIT."},
     .syntax = "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] "
               "[ALPHA]",
     .handler = SortCommand<false>,
     .reach = Reach::kKnownWhenRun},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> SortCommands() { return kRows; }

}  // namespace kvorum::store
