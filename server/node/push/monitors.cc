// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/monitors.h"

namespace kvorum::server {
namespace {

void AppendQuoted(std::string& out, std::string_view text) {
  constexpr std::string_view kHex = "0123456789abcdef";
  constexpr std::string_view kSpecial = "\n\r\t\a\b\\\"";
  constexpr std::string_view kLetters = "nrtab\\\"";
  out += '"';
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const size_t special = kSpecial.find(c);
    if (special != std::string_view::npos) {
      out.append({'\\', kLetters[special]});
    } else if (byte < 0x20 || byte >= 0x7F) {
      out.append({'\\', 'x', kHex[byte >> 4], kHex[byte & 15]});
    } else {
      out += c;
    }
  }
  out += '"';
}

}  // namespace

std::string Monitors::Line(int64_t at_us, uint8_t database, std::string_view address,
                           store::Argv argv) {
  const std::string micros = std::to_string(1'000'000 + at_us % 1'000'000);
  std::string line = "+" + std::to_string(at_us / 1'000'000) + "." + micros.substr(1) + " [" +
                     std::to_string(unsigned{database}) + " ";
  line.append(address).append("]");
  for (const std::string_view argument : argv) {
    line += ' ';
    AppendQuoted(line, argument);
  }
  return line + "\r\n";
}

}  // namespace kvorum::server
