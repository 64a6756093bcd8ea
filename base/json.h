// SPDX-License-Identifier: Apache-2.0
//
// Writes JSON.
#pragma once

#include <string>
#include <string_view>

namespace kvorum {

// The text may contain any bytes, because error messages do.
inline void AppendJsonText(std::string_view text, std::string& out) {
  constexpr std::string_view kHex = "0123456789abcdef";
  out += '"';
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (byte < 0x20 || byte >= 0x7F) {
      out += "\\u00";
      out += kHex[byte >> 4];
      out += kHex[byte & 0xF];
    } else {
      out += c;
    }
  }
  out += '"';
}

class JsonObject {
 public:
  JsonObject& Json(std::string_view name, std::string_view json) {
    fields_.append(fields_.empty() ? "\"" : ",\"").append(name).append("\":").append(json);
    return *this;
  }
  JsonObject& Number(std::string_view name, auto number) {
    return Json(name, std::to_string(number));
  }
  JsonObject& Flag(std::string_view name, bool yes) { return Json(name, yes ? "true" : "false"); }
  JsonObject& Text(std::string_view name, std::string_view text) {
    Json(name, "");
    AppendJsonText(text, fields_);
    return *this;
  }
  [[nodiscard]] std::string Finish() const { return "{" + fields_ + "}"; }

 private:
  std::string fields_;
};

std::string JsonList(const auto& items, auto json_of) {
  std::string list;
  for (const auto& item : items) list.append(list.empty() ? "" : ",").append(json_of(item));
  return "[" + list + "]";
}

}  // namespace kvorum
