#include "operations/archive/writer/survey.h"

#include <gtest/gtest.h>

#include <fstream>

#include "base/testing/temp_directory.h"
#include "operations/archive/writer/archiver_options.h"

namespace kvorum::archive {
namespace {

TEST(Survey, TheFirstEncryptedTimelineInheritsTheDefaultRetention) {
  for (const int64_t keep_ms : {Milliseconds(kDefaultKeep), int64_t{0}}) {
    const kvorum::testing::TempDirectory folder;
    const std::string place = folder.path() + "/archive";
    const std::string key_file = folder.path() + "/keys";
    std::ofstream(key_file) << std::string(64, 'a');
    Timeline plain{.catalog = {.cluster = ClusterId(7), .timeline = {}}, .head = {}};
    plain.head.set_default_keep_ms(keep_ms);
    ASSERT_TRUE(WriteHead(**OpenTarget(place, "", &PosixEnv()), plain).ok());

    const auto target = OpenTarget(place, key_file, &PosixEnv());
    const ArchiverOptions options;
    OwnLog log(&options);
    absl::StatusOr<Survey> survey =
        Survey::Begin(target->get(), &log, {.cluster = ClusterId(7), .origin = ""});
    ASSERT_TRUE(survey.ok());
    ASSERT_EQ(survey->Evaluate(0).value(), Survey::Verdict::kNone);
    const Timeline next = survey->Fork().value();
    EXPECT_EQ(next.catalog.timeline.number, 2u);
    EXPECT_EQ(next.head.default_keep_ms(), keep_ms);
  }
}

}  // namespace
}  // namespace kvorum::archive
