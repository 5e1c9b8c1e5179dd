#include "net/dns/hosts_file.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::dns {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(DnsHostsFile, EveryLineAndEveryNameCounts) {
  const HostsFile hosts(
      "# 10.0.0.1 comment\n10.0.0.1\tm1 M1.site.test # m9\r\n\nnonsense m1\n10.0.0.1 old.test.\nFD00:0::1 "
      "m1\n10.0.0.2");
  EXPECT_THAT(hosts.NamesOf("10.0.0.1"), ElementsAre("m1", "M1.site.test", "old.test"));
  EXPECT_THAT(hosts.NamesOf("fd00::1"), ElementsAre("m1"));
  EXPECT_THAT(hosts.NamesOf("10.0.0.2"), IsEmpty());
  EXPECT_THAT(hosts.AddressesOf("m1.site.test."), ElementsAre("10.0.0.1"));
  EXPECT_THAT(hosts.AddressesOf("m1"), ElementsAre("10.0.0.1", "FD00:0::1"));
  EXPECT_THAT(hosts.AddressesOf("m9"), IsEmpty());
}

}  // namespace
}  // namespace kvorum::dns
