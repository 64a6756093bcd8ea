// SPDX-License-Identifier: Apache-2.0
//
// The limit of reads that a second process confirms. A server without data answers each batch of
// requests after one echo. Every GET finds the same value of 64 bytes.
#pragma once

namespace kvorum::roofline {

// Sends back what arrives on the one connection to `listening`, until that ends.
void RunEcho(int listening);
// `echo`: the connection to that process.
[[noreturn]] void RunEchoReads(int listening, int echo);

}  // namespace kvorum::roofline
