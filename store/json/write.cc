// SPDX-License-Identifier: Apache-2.0
#include "store/json/write.h"

#include <algorithm>
#include <numeric>
#include <ranges>

#include "resp/format.h"

namespace kvorum::store::json {
namespace {

bool IsWithin(Places inner, Places outer) {
  return inner.size() >= outer.size() && std::ranges::equal(inner.first(outer.size()), outer);
}

void ReplyResult(const std::string& result, resp::Reply& reply) {
  if (result.empty()) return reply.Null();
  const Node value(result.data());
  if (value.tag() == Tag::kString) return reply.Bulk(value.text());
  value.tag() == Tag::kInteger ? reply.Integer(value.integer()) : reply.Double(value.AsDouble());
}

}  // namespace

bool Write::Select(std::span<const Segment> segments, Nested nested) {
  Evaluator& evaluator = request_.evaluator();
  Call& call = request_.call();
  const Matches matches = evaluator.Find(segments, document_.root());
  uint64_t levels = 0;
  for (const Match& match : matches) levels += evaluator.DepthOf(match) + 1;
  if (!request_.Step(levels * kStepsPerSearch) ||
      !call.ReserveScratch(matches.size() * 2 * sizeof(Target) + levels * sizeof(uint64_t)))
    return false;
  targets_.reserve(matches.size());
  for (const Match& match : matches) targets_.push_back({evaluator.PlacesOf(match), match.node});
  last_to_first_.assign(targets_.size(), 0);
  const bool has_duplicates = targets_.size() > 1 && Sort(nested);
  if (!call.imports()) return true;
  const Evaluator::Doubts doubts = evaluator.doubts();
  const bool differs = has_duplicates || (doubts.of_valkey && MayImportFromValkey(call)) ||
                       (doubts.of_redis && call.source_kind() != SourceKind::kValkey);
  if (differs) RefuseImport(call, "its path may have had other matches there");
  return !differs;
}

bool Write::AllowsAnyOrder() {
  if (!has_nested_ || !request_.call().imports()) return true;
  return RefuseImport(request_.call(), "one match is within another"), false;
}

bool Write::Sort(Nested nested) {
  const auto sort = [this] {
    last_to_first_.resize(targets_.size());
    std::iota(last_to_first_.begin(), last_to_first_.end(), 0);
    std::ranges::sort(last_to_first_, [this](uint32_t a, uint32_t b) {
      return targets_[a].places != targets_[b].places ? targets_[a].places > targets_[b].places
                                                      : a > b;
    });
  };
  sort();
  const Target* kept = nullptr;
  bool has_duplicates = false;
  for (const uint32_t index : last_to_first_ | std::views::reverse) {
    Target& target = targets_[index];
    const bool is_duplicate = kept != nullptr && target.places == kept->places;
    has_duplicates |= is_duplicate;
    const bool is_nested = kept != nullptr && IsWithin(target.places, kept->places);
    has_nested_ |= is_nested;
    target.is_wanted = !is_duplicate && (!is_nested || nested == Nested::kKeep);
    if (target.is_wanted) kept = &target;
  }
  auto* const end = std::remove_if(targets_.begin(), targets_.end(),
                                   [](const Target& one) { return !one.is_wanted; });
  if (end != targets_.end()) {
    targets_.erase(end, targets_.end());
    sort();
  }
  return has_duplicates;
}

void Write::Want(Kind kind) {
  for (Target& target : targets_) target.is_wanted = target.node.kind() == kind;
}

const Target* Write::LastWanted() const {
  for (const Target& target : targets_ | std::views::reverse) {
    if (target.is_wanted) return &target;
  }
  return nullptr;
}

bool Write::Add(const Extent& extent, size_t deeper) {
  uint64_t text_bytes = document_.text_bytes();
  uint64_t copies = 0;
  std::string_view error;
  for (const Target& target : targets_) {
    if (!target.is_wanted) continue;
    ++copies;
    text_bytes += extent.text_bytes;
    growth_ += extent.DataBytes();
    if (target.places.size() + deeper + extent.depth > kMaxDepth)
      error = "ERR arrays and objects of a JSON document may be nested 128 deep";
  }
  if (text_bytes > kMaxTextBytes) error = "ERR a JSON document can have 512 MiB of text";
  if (!error.empty()) return request_.call().reply.Error(error), false;
  request_.call().Charge(price::Walks(growth_ / 4));
  // The work for the first copy is in proportion to the request.
  return copies < 2 || request_.Step((copies - 1) * extent.values * kStepsPerSearch / 2);
}

void Write::Reply(const Path& path, std::string_view path_text, std::string_view complaint) const {
  Call& call = request_.call();
  if (!path.is_legacy) {
    call.reply.Array(targets_.size());
    for (const Target& target : targets_) ReplyResult(target.result, call.reply);
    return;
  }
  const Target* const last = LastWanted();
  last != nullptr ? ReplyResult(last->result, call.reply)
                  : ReplyNoMatch(call, path_text, complaint);
}

const Document* FindToChange(Call& call, std::string_view key) {
  const Document* document = nullptr;
  if (call.WantFrom(call.FindForWrite(key), document) && document == nullptr)
    call.reply.Error(kErrNoDocument);
  return document;
}

size_t GrowthByMatches(const Call& call) {
  const bool has_many = call.row().keys.last < 0;
  size_t growth = 0;
  Evaluator evaluator(call.most_items(), /*keeps_places=*/false, /*seeks_doubts=*/false);
  for (size_t key = 1; key + 2 < call.argc(); key += has_many ? 3 : call.argc()) {
    const std::string_view text = call.Arg(key + 1);
    if (text.find_first_of("*?,:") == std::string_view::npos &&
        text.find("..") == std::string_view::npos)
      continue;
    const auto* const document = call.FindAs<Document>(call.Arg(key));
    if (document == nullptr) continue;
    const Parsed<Path> path = ParsePath(text);
    if (!path || !evaluator.Step(path->steps_to_parse)) return 0;
    size_t bytes = 0;
    for (const std::string_view value :
         call.argv.subspan(key + 2, has_many ? 1 : std::dynamic_extent))
      bytes += value.size() + sizeof(uint64_t);
    growth += bytes * evaluator.Find(path->query.segments, document->root()).size();
  }
  return growth;
}

}  // namespace kvorum::store::json
