#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "store/reads/range_body.h"

namespace kvorum::reads {

/// A response while it is sent: encoded fields, and between them the records of ranges, which stay in the
/// database until they are read. Holds the database's pages for at most one range. Not thread-safe.
class ResponseBody {
 public:
  // REQUIRES, of these three: nothing was read yet

  void Prepend(std::string_view fields);
  void Append(std::string_view fields);
  /// Takes the answer's records. Errors: DataLoss. REQUIRES: as the constructor of RangeBody
  absl::Status AppendRecords(RangeAnswer& answer);

  size_t size() const { return size_; }
  /// Whether any records are left in the database. Otherwise Read cannot fail.
  bool has_ranges() const { return parts_.size() > 1; }

  // As the methods of RangeBody.

  absl::Status Read(char* out, size_t bytes);
  absl::Status Pause() { return active() == nullptr ? absl::OkStatus() : active()->Pause(); }
  size_t held_bytes() const { return active() == nullptr ? 0 : active()->held_bytes(); }

 private:
  struct Part {
    std::string fields{};
    std::unique_ptr<RangeBody> records{};  ///< follow the fields; null in the last part, and once read
  };

  /// The records that Read has reached, or reaches next; null if there are none.
  RangeBody* active() const { return part_ < parts_.size() ? parts_[part_].records.get() : nullptr; }

  std::vector<Part> parts_ = std::vector<Part>(1);
  size_t size_ = 0;
  // The position of Read.
  size_t part_ = 0;
  size_t offset_ = 0;
};

/// The fields of a RangeResponse that follow its records.
std::string EncodeRangeTail(const RangeAnswer& answer);

/// A TxnResponse without its header.
struct TxnAnswer {
  ResponseBody body;
  int64_t revision = 0;
};

}  // namespace kvorum::reads
