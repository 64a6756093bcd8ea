// SPDX-License-Identifier: Apache-2.0
//
// `kvorum-judge --print`: generated sequences for the tests that send them to real nodes.
// Lines that begin with "says" come first. They are those of differences.txt for the other server.
#pragma once

#include <string>

#include "tests/judge/sequence.h"

namespace kvorum::judge {

// One line of JSON: an array with an object for each command. Each character of a string is a byte.
//
//   command   the arguments. A change of database or protocol is a SELECT or HELLO.
//   compare   "exact", "any order", "any order of pairs", "kind only" or "ignored"
//   refusal   the state machine's error for this command when there are no keys, or ""
//
// Steps that advance the clock are left out.
std::string ToJson(const Sequence& sequence);

}  // namespace kvorum::judge
