// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/group_settings.h"

#include <string>
#include <vector>

#include "store/command/opcode.h"
#include "store/keyspace/settings.h"

namespace kvorum::server {

void GroupSettings::Found(bool edit_pending) {
  const replica::Member& member = around_.member();
  const Term term = member.core().term();
  const store::FeatureLevel level = around_.machine().feature_level();
  if ((founded_ == term && founded_level_ == level) || entries_.IsUnderWay(founding_) ||
      edit_pending || !member.Serves() || !member.KnowsFeatureLevel()) {
    return;
  }
  const store::Settings& settings = around_.machine().settings();
  std::vector<std::string> words{"config|set", "found"};
  for (size_t i = 0; i < store::kSettingCount; ++i) {
    const std::optional<int64_t> own = around_.config().settings[i];
    if (!own) continue;
    const auto setting = static_cast<store::Setting>(i);
    const store::SettingRow& row = store::RowOf(setting);
    if (store::LevelOf(row, *own) > level) {
      around_.host().Log(Host::Level::kWarning,
                         std::string(row.name) +
                             " is not in force in this shard before feature level " +
                             std::to_string(store::LevelOf(row, *own)));
      continue;
    }
    if (!settings.IsSet(setting)) {
      words.emplace_back(row.name);
      words.push_back(store::SettingText(row, *own));
    } else if (settings.Get(setting) != *own) {
      around_.host().Log(Host::Level::kWarning,
                         std::string(row.name) + " is " +
                             store::SettingText(row, settings.Get(setting)) +
                             " in this shard, not " + store::SettingText(row, *own) +
                             " as in this node's configuration; CONFIG SET changes it");
    }
  }
  if (words.size() == 2) {
    founded_ = term;
    founded_level_ = level;
    return;
  }
  const std::vector<std::string_view> argv(words.begin(), words.end());
  store::EnvelopeWriter writer;
  writer.Add(store::Opcode::kConfigSet, 0, nullptr, argv);
  founding_ = entries_.ProposeOwn(writer).value_or(founding_);
}

}  // namespace kvorum::server
