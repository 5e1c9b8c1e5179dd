#pragma once

namespace kvorum {

/// From now on, a fatal signal writes the version, the signal, the thread's name and its stack to standard
/// error, and then has its usual effect. A failed check aborts, and so is reported too. The report has no
/// arguments or contents of memory, which could be keys or values.
/// REQUIRES: called once, by the main thread, before other handlers of these signals are installed
void ReportCrashes();

}  // namespace kvorum
