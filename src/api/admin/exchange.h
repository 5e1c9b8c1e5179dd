#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/alive.h"
#include "net/http/handler.h"
#include "net/http/route_table.h"

namespace kvorum::api_admin {

/// A sink for requests whose body does not matter. Answers may come later, in tasks of the connection's loop:
/// those hold `alive()` and ask it.
class Exchange final : public http::RequestSink {
 public:
  Alive::Handle alive() const { return alive_.handle(); }

  void OnData(std::string_view) override {}
  void OnEnd() override {}
  void OnAbort() override { alive_.End(); }

 private:
  Alive alive_;
};

using Page = std::function<std::unique_ptr<http::RequestSink>(const http::Request&, http::ResponseWriter&)>;
using Pages = http::RouteTable<Page>;

/// Go's http.Error: as ResponseWriter::ReplyError, with the one method that is allowed.
void ReplyMethodNotAllowed(http::ResponseWriter& writer, std::string_view allowed);
/// "404 page not found".
void ReplyNotFound(http::ResponseWriter& writer);
/// `{"message":"…"}`
void ReplyJsonError(http::ResponseWriter& writer, int status, std::string_view message);

/// The parameters of a query, in order, decoded as Go's url.ParseQuery does; malformed pairs are left out.
std::vector<std::pair<std::string, std::string>> ParseQuery(std::string_view query);

/// `text` as a JSON string, with its quotes.
std::string JsonString(std::string_view text);

}  // namespace kvorum::api_admin
