// SPDX-License-Identifier: Apache-2.0
#include "store/lua/stamped_functions.h"

#include <set>
#include <string>
#include <utility>

#include "store/command/call.h"

namespace kvorum::store {
namespace {

void RemoveLibrary(Call& call, const std::string& name) {
  if (call.WritableKeyspace().functions().Remove(name))
    call.Replicate({"FUNCTION", "DELETE", name});
}

void Install(Call& call, StampedItems& items, const std::string& name) {
  const StampedItem* const item = items.Find(name);
  if (item == nullptr || item->changes.empty()) return;
  const StampedChange change = item->changes.back();
  FunctionLibrary library;
  if (!CompileLibrary(call, change.words.front(), library) || library.name != name) return;
  std::set<std::string> rivals;
  for (const LibraryFunction& function : library.functions) {
    const auto rival = call.functions().Find(function.name).library;
    if (rival == nullptr) continue;
    const StampedItem* const its = items.Find(rival->name);
    if (its != nullptr && its->last() > change.stamp) return items.Delete(name, change.stamp);
    rivals.insert(rival->name);
  }
  for (const std::string& rival : rivals) {
    if (const StampedItem* const its = items.Find(rival)) items.Delete(rival, its->last());
    RemoveLibrary(call, rival);
  }
  if (call.WritableKeyspace().functions().Add(std::move(library), /*replace=*/true).empty())
    call.Replicate({"FUNCTION", "LOAD", "REPLACE", change.words.front()});
}

}  // namespace

void StampLibraries(const FunctionLibraries& before, const FunctionLibraries& after, Stamp stamp,
                    StampedItems& items) {
  for (const auto& [name, library] : before.all()) {
    if (!after.all().contains(name)) items.Delete(name, stamp);
  }
  for (const auto& [name, library] : after.all()) {
    const auto old = before.all().find(name);
    if (old == before.all().end() || old->second != library)
      items.Add(name, {stamp, true, {library->text}});
  }
}

// All old versions go first, because a function may have moved from one library to another.
void MergeLibraries(Call& call, const StampedItems& changes) {
  StampedItems& items = call.WritableKeyspace().shared_changes().of(SharedKind::kFunctions);
  const Stamp cleared = items.cleared();
  std::set<std::string> names;
  for (const auto& [name, effect] : items.Merge(changes)) {
    if (effect.newer) names.insert(name);
  }
  for (const auto& [name, library] : call.functions().all()) {
    if (items.cleared() != cleared && items.Find(name) == nullptr) names.insert(name);
  }
  for (const std::string& name : names) RemoveLibrary(call, name);
  for (const std::string& name : names) Install(call, items, name);
}

}  // namespace kvorum::store
