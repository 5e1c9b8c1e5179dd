// Boost calls these functions instead of throwing in a build without exceptions. They are weak, because a
// program that links the client library may define them too.

#include <boost/throw_exception.hpp>
#include <exception>

#include "base/check.h"

#ifdef BOOST_NO_EXCEPTIONS

[[gnu::weak]] void boost::throw_exception(const std::exception& error, const source_location& where) {
  kvorum::CheckFailed(where.file_name(), static_cast<int>(where.line()), "no exception", error.what());
}

[[gnu::weak]] void boost::throw_exception(const std::exception& error) {
  throw_exception(error, source_location());
}

#endif
