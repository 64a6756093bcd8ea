// SPDX-License-Identifier: Apache-2.0
//
// Settings of the group (store/keyspace/settings.h). A leader proposes the values of its own file
// that were never set (server/node/cluster/group_settings.h). Later the group's value counts,
// until CONFIG SET or an edit of a node's configuration changes it.
#include <utility>

#include "server/config/directives.h"

namespace kvorum::server {
namespace {

// The newest Redis can also evict the keys whose last write is oldest.
constexpr std::string_view kLeastRecentlyModified = "-lrm";

template <size_t kAt>
Directive GroupDirective() {
  constexpr auto kSetting = static_cast<store::Setting>(kAt);
  const store::SettingRow& row = store::RowOf(kSetting);
  Directive directive{row.name, row.doc, nullptr, nullptr, true};
  directive.set = [](Config& config, Words words) {
    int64_t value = 0;
    std::string text(words[0]);
    if (kSetting == store::Setting::kMaxmemoryPolicy && text.ends_with(kLeastRecentlyModified)) {
      text.replace(text.size() - kLeastRecentlyModified.size(), std::string::npos, "-lru");
    }
    std::string fault = store::ParseSetting(store::RowOf(kSetting), text, value);
    if (fault.empty() && kSetting == store::Setting::kBuiltinModules && value == 0)
      return std::string("it cannot be turned off: JSON, Bloom filters and search are always on");
    if (fault.empty()) config.settings[kAt] = value;
    return fault;
  };
  directive.get = [](const Config& config) {
    const store::SettingRow& meant = store::RowOf(kSetting);
    return store::SettingText(meant, config.settings[kAt].value_or(meant.by_default));
  };
  directive.old_name = row.old_name;
  directive.setting = kSetting;
  directive.runtime = kSetting != store::Setting::kDisabledCommands;
  if (kSetting == store::Setting::kMaxmemoryPolicy) {
    directive.why = "keys without recent reads go first, as with lru";
  }
  if (kSetting >= store::Setting::kHashMaxListpackEntries &&
      kSetting <= store::Setting::kHllSparseMaxBytes) {
    directive.fate = Fate::kIgnored;
    directive.why =
        "Collections of any size use a compact encoding. OBJECT ENCODING replies as Redis does "
        "with its default settings.";
  }
  return directive;
}

template <size_t... kAt>
std::vector<Directive> AllOf(std::index_sequence<kAt...> /*all*/) {
  return {GroupDirective<kAt>()...};
}

}  // namespace

std::vector<Directive> GroupDirectives() {
  return AllOf(std::make_index_sequence<store::kSettingCount>());
}

}  // namespace kvorum::server
