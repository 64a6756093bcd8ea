// SPDX-License-Identifier: Apache-2.0
//
// The forms in which generated commands can be tried as a read.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tests/judge/sequence.h"
#include "tests/judge/shortcut_twins.h"

namespace kvorum::judge {

enum class Form : uint8_t { kPipeline, kTransaction, kEval, kEvalSha, kFunction };
inline constexpr Form kScriptForms[] = {Form::kEval, Form::kEvalSha, Form::kFunction};

// Loads `code` as a new script or function, whose next call by this client is tried as a read.
// Returns that call up to the number of keys. The code runs only if the call has arguments.
Words LoadScript(TwinClusters& twins, size_t client, Form form, std::string_view code);

// What the client sends to run `steps` in this form.
std::vector<Words> InForm(TwinClusters& twins, size_t client, Form form,
                          std::span<const Step> steps);

// The replies to InForm's commands, without what is random or in no particular order.
std::string Comparable(RawReplies replies, Form form, std::span<const Step> steps);

std::string Shown(const std::vector<Words>& commands);

}  // namespace kvorum::judge
