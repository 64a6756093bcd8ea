// SPDX-License-Identifier: Apache-2.0
#include "server/config/baseline.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/config/limits.h"
#include "store/users/selector.h"

namespace kvorum::server {
namespace {

using Rewrites = std::vector<Baseline::Rewrite>;

// Newest first. A file that descends from one rewrite also descends from the earlier ones.
std::vector<Baseline::Rewrite*> LostRewrites(Rewrites& rewrites, const ConfigFiles& files) {
  std::vector<Baseline::Rewrite*> lost;
  for (const bool of_acl_file : {false, true}) {
    for (auto one = rewrites.rbegin(); one != rewrites.rend(); ++one) {
      if (one->of_acl_file != of_acl_file) continue;
      if (std::ranges::any_of(one->traces, [&](uint64_t trace) { return files.Has(trace); })) break;
      lost.push_back(&*one);
    }
  }
  return lost;
}

bool WasReplaced(const Baseline::Rewrite& rewrite, const std::string& key,
                 const store::LineValue& value) {
  const auto before = rewrite.before.find(key);
  if (before == rewrite.before.end()) return false;
  // The rewrite may be from a time when lines kept fewer categories.
  const auto lacks_categories = [&](store::KeptCategories kept) {
    return value && before->second.value == store::WithCategories(*value, kept);
  };
  return before->second.value == value || lacks_categories(store::KeptCategories::kNone) ||
         lacks_categories(store::KeptCategories::kBuiltin);
}

// The oldest version of a file is the likeliest to return, so the second oldest is forgotten.
void LimitRewrites(Rewrites& rewrites, bool of_acl_file) {
  constexpr auto kFile = &Baseline::Rewrite::of_acl_file;
  if (std::cmp_less_equal(std::ranges::count(rewrites, of_acl_file, kFile), kMaxRewritesPerFile))
    return;
  const auto first = std::ranges::find(rewrites, of_acl_file, kFile);
  const auto second = std::ranges::find(std::next(first), rewrites.end(), of_acl_file, kFile);
  first->before.merge(second->before);
  if (!second->traces.empty()) first->traces = std::move(second->traces);
  rewrites.erase(second);
}

// The value that the line is compared with, now that these rewrites are lost.
store::LineValue ValueWithout(const std::vector<Baseline::Rewrite*>& lost, const ConfigFiles& files,
                              const std::string& key, store::LineValue value) {
  store::LineValue now = ValueIn(files.lines, key);
  for (const Baseline::Rewrite* const rewrite : lost) {
    const bool may_be_original =
        rewrite->inherited.contains(key) && !files.Has(files.TraceIfGenerated(key));
    if (may_be_original || WasReplaced(*rewrite, key, now)) return now;
    if (rewrite->before.contains(key)) value = rewrite->before.at(key).value;
  }
  return value;
}

}  // namespace

Baseline Baseline::Of(const ConfigFiles& files, const std::set<std::string>& inherited) {
  Baseline baseline{.lines = files.lines};
  for (const bool of_acl_file : {false, true}) {
    Rewrite rewrite{.of_acl_file = of_acl_file};
    for (const std::string& key : inherited) {
      if (files.IsInAclFile(key) != of_acl_file) continue;
      rewrite.inherited.insert(key);
      rewrite.traces.insert(files.TraceIfGenerated(key));
    }
    if (!rewrite.inherited.empty()) baseline.rewrites.push_back(std::move(rewrite));
  }
  if (!files.revisions.empty()) baseline.rewrites.push_back({.traces = files.revisions});
  return baseline;
}

uint64_t Baseline::SeenOf(const std::string& key) const {
  const auto time = seen.find(key);
  return time == seen.end() ? 0 : time->second;
}

void Baseline::AddRewrite(const ConfigFiles& before, const ConfigFiles& after, bool of_acl_file) {
  Rewrite rewrite{.of_acl_file = of_acl_file};
  if (after.revisions != before.revisions) rewrite.traces = after.revisions;
  for (const std::string& key : DifferingKeys(before.lines, after.lines)) {
    const store::LineValue value = ValueIn(after.lines, key);
    if (value == ValueIn(lines, key)) continue;
    rewrite.before[key] = {ValueIn(lines, key), SeenOf(key)};
    SetLine(lines, key, value);
    // Redis 7 accepts no comment in an ACL file. So its traces are lines that no older version had.
    const auto had_it = [&](const Rewrite& older) { return WasReplaced(older, key, value); };
    if (of_acl_file && value && std::ranges::none_of(rewrites, had_it))
      rewrite.traces.insert(after.TraceIfGenerated(key));
  }
  if (rewrite.before.empty() && rewrite.traces.empty()) return;
  rewrites.push_back(std::move(rewrite));
  LimitRewrites(rewrites, of_acl_file);
}

std::set<std::string> Baseline::AdoptUnknownRewrite(const ConfigFiles& files) {
  const auto is_known = [&](const Rewrite& rewrite) { return rewrite.traces == files.revisions; };
  if (files.revisions.empty() || std::ranges::any_of(rewrites, is_known)) return {};
  ConfigFiles rewritten{.lines = lines, .revisions = files.revisions};
  std::set<std::string> keys;
  for (const std::string& key : DifferingKeys(lines, files.lines)) {
    const bool is_handwritten = store::UserOfKey(key) && files.lines.contains(key) &&
                                !files.Has(files.TraceIfGenerated(key));
    if (is_handwritten || files.IsInAclFile(key)) continue;
    SetLine(rewritten.lines, key, ValueIn(files.lines, key));
    keys.insert(key);
  }
  AddRewrite({.lines = lines}, rewritten, /*of_acl_file=*/false);
  return keys;
}

std::set<std::string> Baseline::UndoLostRewrites(const ConfigFiles& files) {
  const std::vector<Rewrite*> lost = LostRewrites(rewrites, files);
  std::set<std::string> keys;
  for (const Rewrite* const rewrite : lost) {
    keys.insert(rewrite->inherited.begin(), rewrite->inherited.end());
    for (const auto& [key, former] : rewrite->before) keys.insert(key);
  }
  const auto has_generated_form = [&](const std::string& key) {
    return store::UserOfKey(key) && files.Has(files.TraceIfGenerated(key));
  };
  const auto is_intact = [&](const std::string& key) {
    const store::LineValue now = ValueIn(files.lines, key);
    return now == ValueIn(lines, key) &&
           (!now || !store::UserOfKey(key) || has_generated_form(key));
  };
  const bool lacks_only_comments =
      std::ranges::all_of(keys, is_intact) && std::ranges::any_of(keys, has_generated_form);
  std::set<std::string> returned;
  for (const std::string& key : keys) {
    const store::LineValue now = ValueIn(files.lines, key);
    const store::LineValue generated = ValueIn(lines, key);
    const store::LineValue original = ValueWithout(lost, files, key, generated);
    // A line that is still the rewrite's may yet be put back. In a template, the same value is the
    // operator's choice, and its next change is an edit.
    const bool is_generated =
        !now || lacks_only_comments || (files.IsInAclFile(key) && has_generated_form(key));
    if (now == generated && now != original && is_generated) continue;
    if (now != generated && now == original) returned.insert(key);
    if (now != generated) SetLine(lines, key, original);
    for (Rewrite* const rewrite : lost) {
      const auto former = rewrite->before.extract(key);
      if (former && former.mapped().seen < SeenOf(key)) seen[key] = former.mapped().seen;
      if (!files.Has(files.TraceIfGenerated(key))) rewrite->inherited.erase(key);
    }
  }
  for (Rewrite* const rewrite : lost) {
    if (rewrite->before.empty() && rewrite->inherited.empty()) *rewrite = {};
  }
  std::erase(rewrites, Rewrite());
  return returned;
}

void Baseline::MarkHandwritten(const ConfigFiles& files, const std::string& key) {
  for (Rewrite* const rewrite : LostRewrites(rewrites, files)) {
    // A rewrite that has only removed lines may have no trace, and always looks lost.
    if (!rewrite->traces.empty()) rewrite->before.erase(key);
  }
}

}  // namespace kvorum::server
