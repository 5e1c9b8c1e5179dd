#pragma once

#include <string_view>

namespace kvorum::api_methods {

// Each function says whether an encoded request of one method certainly changes nothing. A malformed request
// counts as a change.

/// No branch, at any depth, has a put or a delete.
bool TxnOnlyReads(std::string_view request);
/// The request lists the alarms.
bool AlarmOnlyReads(std::string_view request);
/// The request validates a target version.
bool DowngradeOnlyReads(std::string_view request);
/// The request lists the settings.
bool SettingsOnlyReads(std::string_view request);
/// The request lists the prefix quotas.
bool QuotasOnlyReads(std::string_view request);

}  // namespace kvorum::api_methods
