// SPDX-License-Identifier: Apache-2.0
//
// What the programs that watch over this process expect: a file with its number, and a word when it
// is ready.
#pragma once

#include <string>

namespace kvorum::server {

// The file of `pidfile`. It exists as long as the object.
class PidFile {
 public:
  explicit PidFile(std::string path);
  PidFile(const PidFile&) = delete;
  PidFile& operator=(const PidFile&) = delete;
  ~PidFile();

  // Empty: there is none to write, or it was written.
  [[nodiscard]] const std::string& fault() const { return fault_; }

 private:
  std::string path_;
  std::string fault_;
};

// Tells systemd that clients are served, if it has asked for that (Type=notify).
void TellReady();

// Whether systemd has started this process, and waits for TellReady.
[[nodiscard]] bool IsSupervised();

// Adds the remedy to an error that the unit's sandbox may have caused.
[[nodiscard]] std::string WithSandboxAdvice(const std::string& error);

}  // namespace kvorum::server
