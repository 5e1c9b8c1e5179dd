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

}  // namespace
}  // namespace kvorum::server
