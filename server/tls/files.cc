// SPDX-License-Identifier: Apache-2.0
#include "server/tls/files.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>
#include <vector>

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

// The names that `openssl rehash` gives to its links: 1a2b3c4d.0
bool IsHashLink(const std::filesystem::path& path) {
  constexpr size_t kHashDigits = 8;
  const std::string name = path.filename();
  return name.size() > kHashDigits + 1 &&
         name.find_first_not_of("0123456789abcdef") == kHashDigits && name[kHashDigits] == '.' &&
         name.find_first_not_of("0123456789", kHashDigits + 1) == std::string::npos;
}

// As in OpenSSL, only the hash links count, so that a renamed file retires its CA. A folder without
// any links is read whole. It often has other things, too: keys that only root may read, folders.
Status ReadFolder(const std::string& folder, std::map<std::string, std::string>* files) {
  if (folder.empty()) return Status::Ok();
  std::error_code error;
  std::vector<std::filesystem::path> paths;
  std::filesystem::directory_iterator entry(folder, error);
  for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error))
    paths.push_back(entry->path());
  if (error) return Unreadable(folder, error.message());
  const bool hashed = std::ranges::any_of(paths, IsHashLink);
  bool some = false;
  for (const std::filesystem::path& path : paths) {
    if (hashed && !IsHashLink(path)) continue;
    std::string bytes;
    if (!Read(path, &bytes).ok() || bytes.find("CERTIFICATE-----") == std::string::npos) continue;
    (*files)[path] = std::move(bytes);
    some = true;
  }
  if (some) return Status::Ok();
  return {StatusCode::kInvalid, folder + " has no certificate" +
                                    (hashed ? " behind its hash links: run openssl rehash" : "")};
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
