#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "google/protobuf/descriptor.h"

namespace kvorum::api_gateway {

/// MessageToJson for a message that comes in pieces. Needs little memory, however large the message and its
/// values are. REQUIRES: the elements of a repeated field are adjacent; the type has no map
class JsonPrinter {
 public:
  JsonPrinter(const google::protobuf::Descriptor& type, size_t message_bytes)
      : open_{{.type = &type, .end = message_bytes}} {}

  /// Appends as much JSON as the bytes so far give. Errors: Internal. REQUIRES: data.size() <=
  /// missing_bytes()
  absl::Status Feed(std::string_view data, std::string& json);
  size_t missing_bytes() const { return open_.empty() ? 0 : open_.front().end - offset_ - rest_.size(); }

 private:
  struct Object {
    const google::protobuf::Descriptor* type;
    size_t end;
    const google::protobuf::FieldDescriptor* last_field = nullptr;
  };

  // These return how many bytes they have used; 0 if they need more.
  size_t PrintBytes(std::string_view input, std::string& json);
  absl::StatusOr<size_t> PrintField(std::string_view input, std::string& json);

  absl::Status PrintScalar(const google::protobuf::FieldDescriptor& field, std::string_view encoded,
                           uint64_t number, std::string& json);
  void BeginValue(const google::protobuf::FieldDescriptor& field, std::string& json);
  void CloseObjects(std::string& json);

  std::vector<Object> open_;
  size_t offset_ = 0;       // of `rest_` in the message
  size_t value_bytes_ = 0;  // that are left of a bytes field
  std::string rest_;
};

}  // namespace kvorum::api_gateway
