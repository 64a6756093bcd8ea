// SPDX-License-Identifier: Apache-2.0
//
// Starts the meter for a script, and watches a script that runs as a read. Such a script runs on
// one node, so a clock or a client may stop it.
//
// A script that is only tried as a read leaves a long run to the log, because it would start again
// at its first write. But if it names no command that writes, it runs on as a *long read*.
#pragma once

namespace kvorum::store {

struct ScriptRun;

// The meter's limits apply to `run`, which must be ScriptRun::current, until EndLimits.
void BeginLimits(ScriptRun& run);
void EndLimits();
// Whether a limit from the entry or the settings applies, and not just the fixed budget.
[[nodiscard]] bool HasEffortLimit(const ScriptRun& run);

// Whether a script runs that only its work limits end: one in the log, or a long read. Any thread.
[[nodiscard]] bool IsInUntimedScript();
// Stops another script that runs as a read, once it has used the fixed budget. Any thread.
void HurryReadScript();

}  // namespace kvorum::store
