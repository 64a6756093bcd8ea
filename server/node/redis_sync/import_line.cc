// SPDX-License-Identifier: Apache-2.0
#include "server/node/redis_sync/import_line.h"

namespace kvorum::server {
namespace {

constexpr const char* kImportLineName = "import-line";

}  // namespace

ImportLine::ImportLine(const Surroundings& around, bool is_new_node)
    : directory_(around.directory()),
      given_(around.config().import_is_found ? "" : around.config().import_path),
      is_first_(is_new_node) {
  if (directory_ == nullptr) return;
  const Result<std::string> text = disk::ReadWhole(*directory_, kImportLineName);
  if (!text.ok()) {
    Note(is_new_node ? "" : given_);
    return;
  }
  noted_ = text.value().substr(0, text.value().rfind('\n'));
  if (given_.empty()) Accept();
}

void ImportLine::Accept() {
  if (is_new()) Note(given_);
}

// A full disk must not keep the node down.
void ImportLine::Note(const std::string& value) {
  noted_ = value;
  if (directory_ != nullptr)
    (void)disk::ReplaceFile(*directory_, "", kImportLineName, value + "\n");
}

}  // namespace kvorum::server
