#include "base/config/url.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::config {
namespace {

using testing::ElementsAre;

std::string ErrorOf(std::string_view text) { return std::string(ParseUrls(text).status().message()); }

TEST(ConfigUrl, SortsTrimsAndDropsDoubles) {
  EXPECT_THAT(Texts(ParseUrls(" http://b:1 ,http://a:2,http://b:1").value()),
              ElementsAre("http://a:2", "http://b:1"));
}

TEST(ConfigUrl, TakesSocketsAndIpv6) {
  EXPECT_THAT(Texts(ParseUrls("unix:///tmp/x,unix://a:1,HTTP://[::1]:2379").value()),
              ElementsAre("http://[::1]:2379", "unix:///tmp/x", "unix://a:1"));
  const Url url = ParseUrls("http://[::1]:2379").value()[0];
  EXPECT_EQ(url.Hostname(), "::1");
  EXPECT_EQ(url.Port(), "2379");
}

TEST(ConfigUrl, KeepsTheTextFromWhichMemberIdsAreComputed) {
  for (const char* url : {"http://[fe80::1%25eth0]:2380", "unix:///a b/%41#c", "https://A.example:02380"})
    EXPECT_EQ(ParseUrl(url).value().Text(), url);
  EXPECT_EQ(ParseUrl("http://u:p@a:1?x").value().Text(), "http://a:1");
  EXPECT_EQ(ParseUrl("unix:/a").value().Text(), "unix:///a");
}

TEST(ConfigUrl, RefusesWhatEtcdRefuses) {
  EXPECT_EQ(ErrorOf("localhost:2379"), "URL scheme must be http, https, unix, or unixs: localhost:2379");
  EXPECT_EQ(ErrorOf("127.0.0.1"), "URL scheme must be http, https, unix, or unixs: 127.0.0.1");
  EXPECT_EQ(ErrorOf(""), "URL scheme must be http, https, unix, or unixs: ");
  EXPECT_EQ(ErrorOf("http://a"), "URL address does not have the form \"host:port\": http://a");
  EXPECT_EQ(ErrorOf("http://a:1/"), "URL must not contain a path: http://a:1/");
  EXPECT_EQ(ErrorOf("http://u:secret@a:b"), "invalid URL \"http://u:***@a:b\": the port is not a number");
  for (const char* url : {":2379", "http://::1:1", "http://[::1", "http://[::1]x:1", "http://a b:1",
                          "http://%zz:1", "http://a%41:1", "http://[fe80::1%eth0]:1", "http://a\x01:1",
                          "http://a:1#b", "unix://a:b", "unix:///100%"})
    EXPECT_FALSE(ParseUrl(url).ok()) << url;
  EXPECT_EQ(ErrorOf("ftp://a:1"), "URL scheme must be http, https, unix, or unixs: ftp://a:1");
}

TEST(ConfigUrl, BindsToAddressesOnly) {
  EXPECT_TRUE(CheckBindUrls(ParseUrls("http://localhost:1,http://[::]:1,unix://a").value()).ok());
  EXPECT_EQ(CheckBindUrls(ParseUrls("http://example.com:1").value()).message(),
            "expected IP in URL for binding (http://example.com:1)");
}

TEST(ConfigUrl, AdvertisesNoEmptyHost) {
  EXPECT_EQ(CheckHostUrls(ParseUrls("http://:1").value()).message(), "unexpected empty host (http://:1)");
}

}  // namespace
}  // namespace kvorum::config
