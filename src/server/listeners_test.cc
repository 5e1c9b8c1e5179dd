#include "server/listeners.h"

#include "gtest/gtest.h"

namespace kvorum::server {
namespace {

bool ServesPlainly(const std::string& url, const std::string& http_url = "") {
  config::Config config = config::Defaults();
  config.listen_client_urls = {*config::ParseUrl(url)};
  if (!http_url.empty()) config.listen_client_http_urls = {*config::ParseUrl(http_url)};
  return ServesOthersPlainly(config);
}

TEST(ServerListeners, KnowWhetherOtherMachinesComeOverPlainHttp) {
  EXPECT_FALSE(ServesPlainly("http://127.0.0.1:2379"));
  EXPECT_FALSE(ServesPlainly("http://localhost:2379"));
  EXPECT_FALSE(ServesPlainly("http://[::1]:2379"));
  EXPECT_FALSE(ServesPlainly("https://0.0.0.0:2379"));
  EXPECT_TRUE(ServesPlainly("http://0.0.0.0:2379"));
  EXPECT_TRUE(ServesPlainly("http://10.0.0.1:2379"));
  EXPECT_FALSE(ServesPlainly("http://10.0.0.1:2379", "http://127.0.0.1:2381"));
}

TEST(ServerListeners, LimitConnectionsByDescriptorsAndByMemory) {
  constexpr uint64_t kMebibyte = 1 << 20;
  const ConnectionLimits few_descriptors = LimitsOf(870, 1024 * kMebibyte, /*with_tls=*/true);
  EXPECT_GT(few_descriptors.metrics, 0u);
  EXPECT_EQ(few_descriptors.clients + few_descriptors.metrics, 870u);
  const ConnectionLimits little_memory = LimitsOf(1'000'000, 64 * kMebibyte, /*with_tls=*/true);
  EXPECT_LT(little_memory.clients, LimitsOf(1'000'000, 64 * kMebibyte, /*with_tls=*/false).clients);
  EXPECT_LT(little_memory.handshakes, few_descriptors.handshakes);
  EXPECT_EQ(LimitsOf(0, 64 * kMebibyte, /*with_tls=*/true).clients, little_memory.clients);
  EXPECT_EQ(LimitsOf(1, 64 * kMebibyte, /*with_tls=*/true).clients, 1u);
}

}  // namespace
}  // namespace kvorum::server
