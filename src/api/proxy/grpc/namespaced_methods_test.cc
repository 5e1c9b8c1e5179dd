#include "api/proxy/grpc/namespaced_methods.h"

#include "api/methods/methods.h"
#include "gtest/gtest.h"

namespace kvorum::proxy_grpc {
namespace {

TEST(NamespacedMethods, EachMethodIsTreatedAsItsRowSays) {
  using enum api_methods::Namespacing;
  const KeyPrefix prefix("p/");
  for (const api_methods::Method& method : api_methods::AllMethods()) {
    const absl::StatusOr<grpc::Translation> translation = TranslationOf(&prefix, method.name);
    EXPECT_EQ(translation.ok(), method.namespacing == kRelayed || method.namespacing == kTranslated)
        << method.name;
    EXPECT_EQ(translation.ok() && translation->request != nullptr, method.namespacing == kTranslated)
        << method.name;
  }
  EXPECT_FALSE(TranslationOf(&prefix, "/etcdserverpb.Auth/Unknown").ok());
}

}  // namespace
}  // namespace kvorum::proxy_grpc
