#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::bench {

/// The history that kubernetes_corpus.py makes, as writes without an end. Not thread-safe.
///
/// The first pass is the history as it is. Each later pass replaces every object: it deletes the old one, and
/// writes a new one under another key. Its uids, container ids and hashes are new, and so is all that is
/// encrypted. So no value comes twice, and the number of objects stays the same.
class Corpus {
 public:
  struct Write {
    size_t object = 0;  ///< below objects()
    std::string key;
    std::string value;  ///< empty: delete the key
  };

  /// Ends the process if the file is not a corpus.
  explicit Corpus(const std::string& path);
  Corpus(const Corpus&) = delete;
  Corpus& operator=(const Corpus&) = delete;

  size_t objects() const { return objects_; }
  /// Writes of the first pass.
  size_t size() const { return records_.size(); }

  Write Next();

 private:
  struct Record {
    size_t object = 0;
    bool creates = false;
    std::string_view key;
    std::string_view value;
    std::vector<std::string_view> ids;  // the parts of the value that are long hexadecimal numbers
  };

  std::string ValueOf(const Record& record) const;

  std::string file_;
  std::vector<Record> records_;
  size_t objects_ = 0;
  uint64_t pass_ = 0;
  size_t next_ = 0;
  bool deleted_ = false;  // the object that the next record replaces
};

}  // namespace kvorum::bench
