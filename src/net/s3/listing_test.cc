#include "net/s3/listing.h"

#include <gtest/gtest.h>

namespace kvorum::s3 {
namespace {

std::string Listing(const std::string& head, const std::string& key) {
  return "<?xml version=\"1.0\"?><ListBucketResult xmlns=\"x\">" + head + "<Contents><Key>" + key +
         "</Key><Size>7</Size></Contents></ListBucketResult>";
}

TEST(S3Listing, TakesBothKindsOfEscapes) {
  const std::string last = "<IsTruncated>false</IsTruncated>";
  const std::vector<Object> wanted = {{.key = "p/a b+'&%41", .bytes = 7}};
  EXPECT_EQ(ParseListing(Listing(last, "p/a b+&#39;&amp;%41"), "p/").value().objects, wanted);
  const std::string escaped = Listing(last + "<EncodingType>url</EncodingType>", "p%2Fa+b%2B&apos;%26%2541");
  EXPECT_EQ(ParseListing(escaped, "p/").value().objects, wanted);
}

TEST(S3Listing, RefusesWhatMayHideAnObject) {
  const std::string more = "<IsTruncated>true</IsTruncated>";
  const std::string whole = Listing(more + "<NextContinuationToken>t</NextContinuationToken>", "p/a");
  EXPECT_EQ(ParseListing(whole, "p/").value().next, "t");
  for (size_t size = 0; size < whole.size(); ++size)
    EXPECT_FALSE(ParseListing(whole.substr(0, size), "p/").ok()) << size;
  EXPECT_FALSE(ParseListing(Listing(more, "p/a"), "p/").ok());
  EXPECT_FALSE(ParseListing(whole, "q/").ok());
  EXPECT_FALSE(ParseListing("<html>Please log in</html>", "p/").ok());
}

}  // namespace
}  // namespace kvorum::s3
