#include "cmd/kvorum/startup_log.h"

#include "gtest/gtest.h"

namespace kvorum::cmd {
namespace {

config::Config Serving(std::string_view listen, std::string_view advertise) {
  config::Config config = config::Defaults();
  config.listen_client_urls = config::ParseUrls(listen).value();
  config.advertise_client_urls = config::ParseUrls(advertise).value();
  return config;
}

TEST(ConsoleUrl, IsAtTheAdvertisedClientUrl) {
  EXPECT_EQ(ConsoleUrl(config::Defaults(), false), "http://localhost:2379/console");
  EXPECT_EQ(ConsoleUrl(Serving("https://0.0.0.0:2379", "https://m1:2379"), false), "https://m1:2379/console");
}

TEST(ConsoleUrl, IsAtTheHttpPortIfThatIsSeparate) {
  config::Config config = Serving("https://0.0.0.0:2379", "https://m1:2379");
  config.listen_client_http_urls = config::ParseUrls("https://0.0.0.0:8443").value();
  EXPECT_EQ(ConsoleUrl(config, false), "https://m1:8443/console");
}

TEST(ConsoleUrl, NeedsAuthenticationOrTheFlagOnAnOpenPlainPort) {
  config::Config config = Serving("http://0.0.0.0:2379", "http://m1:2379");
  EXPECT_EQ(ConsoleUrl(config, false), "");
  EXPECT_EQ(ConsoleUrl(config, true), "http://m1:2379/console");
  config.console_given = true;
  EXPECT_EQ(ConsoleUrl(config, false), "http://m1:2379/console");
}

TEST(ConsoleUrl, IsEmptyIfNoBrowserCanReachAConsole) {
  EXPECT_EQ(ConsoleUrl(Serving("unix://m1:2379", "unix://m1:2379"), false), "");
  for (bool config::Config::* flag : {&config::Config::console, &config::Config::enable_grpc_gateway}) {
    config::Config config = config::Defaults();
    config.*flag = false;
    EXPECT_EQ(ConsoleUrl(config, false), "");
  }
}

}  // namespace
}  // namespace kvorum::cmd
