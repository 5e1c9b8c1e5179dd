#include "api/gateway/json_printer.h"

#include <gtest/gtest.h>

#include "api/gateway/routes.h"
#include "api/gateway/transcoder.h"
#include "base/random.h"
#include "base/wire.h"

namespace kvorum::api_gateway {
namespace {

std::string RandomMessage(const google::protobuf::Descriptor& type, int depth, Random& random) {
  using Field = google::protobuf::FieldDescriptor;
  std::string message;
  bool has_oneof = false;
  for (int number = 1; number < 100; ++number) {
    const Field* const field = type.FindFieldByNumber(number);
    if (field == nullptr || (has_oneof && field->containing_oneof() != nullptr)) continue;
    EXPECT_FALSE(field->is_map()) << field->full_name();
    for (uint64_t count = random.Below(field->is_repeated() ? 4 : 2); count > 0; --count) {
      has_oneof = has_oneof || field->containing_oneof() != nullptr;
      if (field->message_type() != nullptr) {
        wire::AppendBytes(message, number,
                          depth == 0 ? "" : RandomMessage(*field->message_type(), depth - 1, random));
      } else if (field->cpp_type() == Field::CPPTYPE_STRING) {
        wire::AppendBytes(message, number, std::string("a:\"<\n~~~~").substr(0, random.Below(10)));
      } else if (field->type() == Field::TYPE_DOUBLE) {
        wire::AppendVarint(message, number << 3 | 1);
        message += "@@@@@@@@";
      } else {
        wire::AppendUint(message, number, random.Below(4) - 1);
      }
    }
  }
  return message;
}

TEST(JsonPrinter, PrintsEveryResponseAsTheLibraryDoesHoweverItIsCut) {
  Random random(1);
  size_t routes = 0;
  for (const std::string& path : RoutePaths()) {
    const Route* const route = FindRoute(path);
    if (route == nullptr) continue;
    ++routes;
    for (int round = 0; round < 10; ++round) {
      const std::string message = RandomMessage(*route->response, 4, random);
      JsonPrinter printer(*route->response, message.size());
      std::string json;
      do {
        ASSERT_EQ(
            printer.Feed(message.substr(message.size() - printer.missing_bytes(), random.Below(12)), json),
            absl::OkStatus());
      } while (printer.missing_bytes() > 0);
      ASSERT_EQ(json, MessageToJson(*route->response, message).value()) << path;
    }
  }
  EXPECT_GT(routes, 40U);
}

}  // namespace
}  // namespace kvorum::api_gateway
