#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/compression/compressed_value.h"

namespace kvorum::backend {

struct NewestDictionary {
  compression::SharedDictionary dictionary;
  size_t number = 0;        ///< also the number of dictionaries in the database
  uint64_t file = 0;        ///< changes with each defragmentation and replacement
  uint64_t min_epoch = 0;   ///< the database accepts no dictionary with a lower epoch
  uint64_t next_epoch = 0;  ///< for a dictionary of values that are written from now on
};

/// Controls a database's compression and dictionaries (docs/internals/architecture.md, "Compression"). The
/// base class never compresses. Thread-safe, except for Offer.
class RecordCompression {
 public:
  virtual ~RecordCompression() = default;

  virtual bool is_enabled() const { return false; }
  /// Applies to the records that are written from now on. Without a value: as when the database was opened.
  virtual void SetEnabled(std::optional<bool> /*is_on*/) {}
  /// Without dictionaries, each new value is compressed by itself, and its size reveals no other value.
  virtual bool uses_dictionaries() const { return true; }
  virtual void SetUsesDictionaries(bool /*uses*/) {}
  /// Whether records that were written earlier may be compressed.
  virtual bool has_compressed_records() const { return false; }
  virtual NewestDictionary newest_dictionary() const { return {}; }
  /// Until Backend::EndEntry, a record whose value is among `values` is stored with that frame, and not
  /// compressed again. On the writer thread.
  virtual void Offer(const Bytes& /*entry*/, const compression::SharedValues& /*values*/) {}
};

}  // namespace kvorum::backend
