#pragma once

#include <string>
#include <string_view>

namespace kvorum::backend {

// One page of parity protects a large record against the loss of any one of its pages. The record's checksum
// shows which page is wrong.

/// The XOR of all pages of the record, with its checksum.
std::string PageParity(std::string_view key, std::string_view value);
/// Restores `stored`, a value with its checksum. Returns false, and changes nothing, if no single page
/// explains the wrong checksum.
bool RestoreOnePage(std::string_view key, std::string_view parity, std::string& stored);

}  // namespace kvorum::backend
