#pragma once

#include <string>
#include <vector>

namespace kvorum::dns {

/// A hosts file, read as Go reads it: every line counts, and every name on a line. The C library and c-ares
/// stop at the first line of an address, and do not find a name with a final dot.
class HostsFile {
 public:
  /// Reads /etc/hosts. A file that cannot be read has no entries.
  static HostsFile OfSystem();
  explicit HostsFile(const std::string& text);

  /// Without final dots.
  std::vector<std::string> NamesOf(const std::string& address) const;
  /// Ignores case and a final dot.
  std::vector<std::string> AddressesOf(const std::string& name) const;

 private:
  struct Entry {
    std::string address;
    std::string name;
  };
  std::vector<Entry> entries_;
};

}  // namespace kvorum::dns
