// SPDX-License-Identifier: Apache-2.0
#include "server/tls/files.h"

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

namespace kvorum::server {
namespace {

constexpr size_t kMostFileBytes = size_t{4} << 20;

Status Unreadable(const std::string& path, const std::string& why) {
  return {StatusCode::kIo, path + " cannot be read: " + why};
}

Status Read(const std::string& path, std::string* bytes) {
  if (path.empty()) return Status::Ok();
  std::error_code error;
  // This fails for a pipe or a device, which could block for ever.
  const uintmax_t size = std::filesystem::file_size(path, error);
  if (error) return Unreadable(path, error.message());
  if (size > kMostFileBytes) return Unreadable(path, "it is too long");
  std::ifstream file(path, std::ios::binary);
  if (!file) return Unreadable(path, std::generic_category().message(errno));
  bytes->resize(size);
  file.read(bytes->data(), static_cast<std::streamsize>(size));
  bytes->resize(static_cast<size_t>(file.gcount()));
  return Status::Ok();
}

// Such a folder often has other things, too: keys that only root may read, folders, dead links.
Status ReadFolder(const std::string& folder, std::map<std::string, std::string>* files) {
  if (folder.empty()) return Status::Ok();
  std::error_code error;
  bool some = false;
  std::filesystem::directory_iterator entry(folder, error);
  for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
    std::string bytes;
    if (!Read(entry->path(), &bytes).ok() || bytes.find("CERTIFICATE-----") == std::string::npos)
      continue;
    (*files)[entry->path()] = std::move(bytes);
    some = true;
  }
  if (error) return Unreadable(folder, error.message());
  return some ? Status::Ok() : Status(StatusCode::kInvalid, folder + " has no certificate");
}

}  // namespace

Result<TlsFiles> ReadTlsFiles(const TlsSettings& settings) {
  TlsFiles files;
  Status status = Read(settings.cert_file, &files.chain);
  if (status.ok()) status = Read(settings.key_file, &files.key);
  if (status.ok() && !settings.ca_cert_file.empty()) {
    status = Read(settings.ca_cert_file, &files.authorities[settings.ca_cert_file]);
  }
  if (status.ok()) status = ReadFolder(settings.ca_cert_dir, &files.authorities);
  if (!status.ok()) return status;
  return files;
}

}  // namespace kvorum::server
