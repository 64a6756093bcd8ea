// SPDX-License-Identifier: Apache-2.0
#include "server/config/secrets.h"

#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <utility>
#include <vector>

#include "resp/format.h"
#include "server/config/byte_order_mark.h"
#include "server/config/directives.h"
#include "server/config/peer_trust.h"
#include "server/config/user_files.h"

namespace kvorum::server {
namespace {

constexpr size_t kMostBytes = 64 * 1024;

// Returns the number of bytes, or -1. A process that has given up root's rights may be unable to
// open a file that it has inherited, so that is read through its descriptor.
ssize_t ReadInto(std::string_view path, std::string& buffer) {
  constexpr std::string_view kDescriptors = "/proc/self/fd/";
  std::ifstream file(std::string(path), std::ios::binary);
  if (!file && path.starts_with(kDescriptors)) {
    const std::optional<uint64_t> number = resp::ParseUnsigned(path.substr(kDescriptors.size()));
    if (!number || !std::in_range<int>(*number)) return -1;
    return ::pread(static_cast<int>(*number), buffer.data(), buffer.size(), 0);
  }
  file.read(buffer.data(), static_cast<std::streamsize>(buffer.size()));
  return file.bad() || (!file.eof() && file.fail()) ? -1 : file.gcount();
}

// Returns an error, or "". A final line end is no part of the secret: editors and `echo` add it.
std::string Read(std::string_view path, std::string* secret) {
  secret->resize(kMostBytes + 1);
  const ssize_t size = ReadInto(path, *secret);
  if (size < 0) return "cannot be read";
  secret->resize(static_cast<size_t>(size));
  if (secret->size() > kMostBytes) return "is too long for a secret";
  while (secret->ends_with('\n') || secret->ends_with('\r')) secret->pop_back();
  return secret->empty() ? "is empty" : "";
}

// Returns why a running node cannot learn the file's present content, or "".
std::string FaultOfRereading(const std::string& path) {
  std::error_code ignored;
  // Reading a pipe would block the node.
  if (!std::filesystem::is_regular_file(path, ignored)) return "cannot be read";
  // A descriptor, and the mount of a single file, stay with the file that they began with.
  if (std::filesystem::hard_link_count(path, ignored) > 0) return {};
  return "has been replaced, but this node still sees the old file: restart it, and overwrite the "
         "file in place next time";
}

}  // namespace

std::string SetRequirepassFile(Config& config, std::span<const std::string_view> words) {
  std::string secret;
  if (!words[0].empty()) {
    if (std::string fault = Read(words[0], &secret); !fault.empty()) return fault;
    config.requirepass = config.password_in_file = secret;
  }
  config.requirepass_file = words[0];
  return {};
}

std::string SetClusterSecretFile(Config& config, std::span<const std::string_view> words) {
  std::string text;
  if (!words[0].empty()) {
    if (std::string fault = Read(words[0], &text); !fault.empty()) return fault;
    std::istringstream in(text);
    std::vector<std::string> secrets;
    for (std::string secret; in >> secret;) secrets.push_back(secret);
    const std::vector<std::string_view> views(secrets.begin(), secrets.end());
    if (std::string fault = SetClusterSecret(config, views); !fault.empty()) return fault;
    config.secrets_in_file = config.cluster_secrets;
  }
  config.cluster_secret_file = words[0];
  return {};
}

Result<std::vector<std::string>> ReloadSecretFiles(Config& config) {
  Config read;
  const auto reread = [&read](const std::string& name, const std::string& path) {
    if (path.empty()) return Status::Ok();
    const std::string_view word = path;
    std::string fault = FaultOfRereading(path);
    if (fault.empty()) fault = FindDirective(name)->set(read, {&word, 1});
    return fault.empty() ? Status::Ok()
                         : Status(StatusCode::kInvalid, name + " " + path + ": " + fault);
  };
  Status status = reread("cluster-secret-file", config.cluster_secret_file);
  if (status.ok()) status = reread("requirepass-file", config.requirepass_file);
  if (!status.ok()) return status;
  const auto refusal = [](const char* why) { return Status(StatusCode::kInvalid, why); };
  std::vector<std::string> changed;
  if (!config.cluster_secret_file.empty() && read.secrets_in_file != config.secrets_in_file) {
    if (read.secrets_in_file.empty()) return refusal("cluster-secret-file is empty");
    if (config.cluster_secrets != config.secrets_in_file)
      return refusal("a later cluster-secret overrides cluster-secret-file");
    config.cluster_secrets = config.secrets_in_file = read.secrets_in_file;
    changed.emplace_back("cluster-secret-file");
  }
  if (!config.requirepass_file.empty() && read.password_in_file != config.password_in_file) {
    if (read.password_in_file.find_first_not_of(" \t\r\n") == std::string::npos)
      return refusal("requirepass-file is empty");
    if (config.changed.erase("requirepass") == 0 && config.requirepass != config.password_in_file)
      return refusal("a later requirepass overrides requirepass-file");
    config.requirepass = config.password_in_file = read.password_in_file;
    changed.emplace_back("requirepass-file");
  }
  return changed;
}

std::vector<std::string> CredentialWarnings(const Config& config) {
  std::vector<std::string> warnings;
  if (!config.aclfile.empty() && config.users.empty()) {
    warnings.push_back("aclfile " + AclPath(config).string() +
                       " is empty: it defines no user, and so does not restrict the user default");
  }
  if (config.requirepass_file.empty()) return warnings;
  const std::string file = "requirepass-file " + config.requirepass_file;
  const std::string& password = config.requirepass;
  std::string in_file;
  std::error_code ignored;
  // A pipe cannot be read twice.
  if (std::filesystem::is_regular_file(config.requirepass_file, ignored) &&
      Read(config.requirepass_file, &in_file).empty() && in_file != password) {
    warnings.push_back(file + " is ignored: a later requirepass overrides it");
    return warnings;
  }
  if (WithoutUtf8Mark(password) != password || HasUtf16Mark(password)) {
    warnings.push_back(file +
                       " begins with a byte order mark (BOM), which counts as part of the "
                       "password: save the file as UTF-8 without one");
  }
  if (password.ends_with(' ') || password.ends_with('\t'))
    warnings.push_back(
        file + " has trailing blanks (spaces or tabs), which count as part of the password");
  return warnings;
}

bool IsPasswordAfter(std::string_view option, std::string_view argument) {
  const auto find = [](std::string_view text) {
    return text.starts_with("--") ? FindDirective(text.substr(2)) : nullptr;
  };
  const Directive* const directive = find(option);
  return directive != nullptr && directive->secret && !directive->list &&
         find(argument.substr(0, argument.find_first_of("= "))) == nullptr;
}

void HideSecrets(std::span<char*> arguments) {
  const auto hide = [](char* text) { std::memset(text, '*', std::strlen(text)); };
  bool secret = false;
  std::string_view before;
  for (char* const argument : arguments) {
    const std::string_view text = argument;
    if (IsPasswordAfter(std::exchange(before, text), text) || !text.starts_with("--")) {
      if (secret) hide(argument);
      continue;
    }
    const size_t end = std::min(text.find_first_of("= "), text.size());
    const Directive* const directive = FindDirective(text.substr(2, std::max<size_t>(end, 2) - 2));
    secret = directive != nullptr && directive->secret;
    if (secret && end < text.size()) hide(argument + end + 1);
  }
}

}  // namespace kvorum::server
