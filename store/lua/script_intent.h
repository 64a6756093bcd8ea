// SPDX-License-Identifier: Apache-2.0
//
// Whether a running script is likely to write. A script that is tried as a read starts again in the
// log at its first write. If an input differs between those two runs, the first run must not have
// chosen by it: a draw would stand if it loses, and be repeated if it wins.
#pragma once

namespace kvorum::store {

struct ScriptRun;

// Whether the code calls a write by its name. If a call computes its command, every string and
// every argument after the keys counts. Scripts in the log ask this too, so the answer is
// replicated behaviour.
[[nodiscard]] bool NamesWrite(ScriptRun& run);

// Call it before anything that only the log can do. It stops a script that is tried as a read.
void RequireLog(ScriptRun& run);
// Call it before the script gets a random result. It stops a script that is tried as a read and is
// likely to need the log.
void BeforeDraw(ScriptRun& run);

}  // namespace kvorum::store
