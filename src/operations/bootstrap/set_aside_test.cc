#include "operations/bootstrap/set_aside.h"

#include <filesystem>
#include <fstream>

#include "base/damaged_files.h"
#include "base/testing/temp_directory.h"
#include "gtest/gtest.h"
#include "store/backend/backend_format.h"

namespace kvorum::bootstrap {
namespace {

TEST(SetAside, FinishesAMoveThatHasLeftBothNames) {
  const testing::TempDirectory folder;
  const Layout layout = LayoutOf(folder.path(), "");
  const std::filesystem::path backend_dir = layout.backend_dir;
  const std::filesystem::path in_place = backend_dir / backend::kDataFile;
  const std::filesystem::path aside = backend_dir / kDamagedDirectory / backend::kDataFile;
  std::filesystem::create_directories(aside.parent_path());
  std::ofstream(in_place) << "data";
  std::filesystem::create_hard_link(in_place, aside);

  ASSERT_EQ(SetAside(PosixEnv(), layout, OldFiles::kKept), absl::OkStatus());
  EXPECT_FALSE(std::filesystem::exists(in_place));
  EXPECT_EQ(std::filesystem::file_size(aside), 4U);
}

}  // namespace
}  // namespace kvorum::bootstrap
