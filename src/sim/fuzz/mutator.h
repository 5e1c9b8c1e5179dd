#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/random.h"
#include "google/protobuf/message.h"
#include "sim/fuzz/script.h"

namespace kvorum::sim {

/// Derives the mutants of one step. Most mutants still parse, and have values at or beyond some limit.
class Mutator {
 public:
  /// `ids` are numbers that mean something to the cluster, such as member IDs.
  Mutator(const Step& step, std::vector<uint64_t> ids);

  /// Returns the step's body, encoded as a message of the type of `prototype`, and then its mutants.
  std::vector<std::string> Messages(const google::protobuf::Message& prototype);
  /// Returns `text`, and then its mutants.
  std::vector<std::string> Texts(const std::string& text);
  /// Changes a few fields, including absent ones and those of nested messages.
  void Mutate(google::protobuf::Message& message);

 private:
  void MutateField(google::protobuf::Message& message, const google::protobuf::FieldDescriptor& field);
  uint64_t Number(uint64_t old);
  std::string Text(const std::string& old);
  std::string WithOtherBytes(std::string bytes);

  const Step& step_;
  const std::vector<uint64_t> ids_;
  Random random_;
};

}  // namespace kvorum::sim
