#pragma once

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "net/http/handler.h"

namespace kvorum::http {

/// The client's side: nghttp2 for what is well formed, and a way to slip in any frame.
class Peer {
 public:
  struct Exchange {
    Headers head;
    Headers trailers;
    std::string body;
    bool closed = false;
    uint32_t error = 0;
    std::string Find(std::string_view name) const {
      for (const Headers* list : {&head, &trailers}) {
        for (const auto& [key, value] : *list) {
          if (key == name) return value;
        }
      }
      return "";
    }
  };

  explicit Peer(uint32_t window = 65535) {
    nghttp2_session_callbacks* c;
    nghttp2_session_callbacks_new(&c);
    nghttp2_session_callbacks_set_on_header_callback(
        c, [](nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name, size_t n,
              const uint8_t* value, size_t v, uint8_t, void* self) {
          Exchange& exchange = static_cast<Peer*>(self)->exchanges[frame->hd.stream_id];
          (frame->headers.cat == NGHTTP2_HCAT_RESPONSE ? exchange.head : exchange.trailers)
              .emplace_back(std::string(name, name + n), std::string(value, value + v));
          return 0;
        });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        c, [](nghttp2_session*, uint8_t, int32_t id, const uint8_t* data, size_t size, void* self) {
          auto* peer = static_cast<Peer*>(self);
          peer->exchanges[id].body.append(data, data + size);
          peer->data_order.push_back(id);
          return 0;
        });
    nghttp2_session_callbacks_set_on_stream_close_callback(
        c, [](nghttp2_session*, int32_t id, uint32_t error, void* self) {
          Exchange& exchange = static_cast<Peer*>(self)->exchanges[id];
          exchange.closed = true;
          exchange.error = error;
          return 0;
        });
    nghttp2_session_callbacks_set_on_frame_recv_callback(
        c, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
          auto* peer = static_cast<Peer*>(self);
          if (frame->hd.type == NGHTTP2_PING) ++peer->pings;
          if (frame->hd.type != NGHTTP2_GOAWAY) return 0;
          peer->goaways.push_back(frame->goaway.error_code);
          peer->goaway_reason.assign(frame->goaway.opaque_data,
                                     frame->goaway.opaque_data + frame->goaway.opaque_data_len);
          return 0;
        });
    nghttp2_option* option;
    nghttp2_option_new(&option);
    nghttp2_option_set_no_http_messaging(option, 1);
    nghttp2_option_set_peer_max_concurrent_streams(option, 1'000'000);
    nghttp2_session_client_new2(&session_, c, this, option);
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(c);
    const nghttp2_settings_entry settings{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, window};
    nghttp2_submit_settings(session_, 0, &settings, 1);
  }
  ~Peer() { nghttp2_session_del(session_); }

  int32_t Request(const Headers& headers, std::string_view body = {}, bool end = true) {
    std::vector<nghttp2_nv> list;
    for (const auto& [name, value] : headers) {
      list.push_back({Unsigned(name), Unsigned(value), name.size(), value.size(), 0});
    }
    bodies_.push_back(std::make_unique<Body>(Body{std::string(body), end}));
    nghttp2_data_provider provider{.source = {.ptr = bodies_.back().get()}, .read_callback = &ReadBody};
    const bool has_body = !body.empty() || !end;
    const int32_t id = nghttp2_submit_request(session_, nullptr, list.data(), list.size(),
                                              has_body ? &provider : nullptr, nullptr);
    exchanges[id];
    return id;
  }
  int32_t Get(std::string path) {
    return Request({{":method", "GET"}, {":scheme", "http"}, {":path", path}, {":authority", "a"}});
  }
  int32_t Post(std::string path, std::string_view body, bool end = true) {
    return Request({{":method", "POST"}, {":scheme", "http"}, {":path", path}, {":authority", "a"}}, body,
                   end);
  }

  nghttp2_session* session() { return session_; }

  std::string Output() {
    std::string out;
    const uint8_t* data;
    while (const ssize_t n = nghttp2_session_mem_send(session_, &data)) out.append(data, data + n);
    return out;
  }
  void Input(const std::string& data) {
    nghttp2_session_mem_recv(session_, reinterpret_cast<const uint8_t*>(data.data()), data.size());
  }

  std::map<int32_t, Exchange> exchanges;
  std::vector<int32_t> data_order;
  std::vector<uint32_t> goaways;
  std::string goaway_reason;
  int pings = 0;

 private:
  static uint8_t* Unsigned(const std::string& text) {
    return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
  }
  struct Body {
    std::string left;
    bool end;
  };
  static ssize_t ReadBody(nghttp2_session*, int32_t, uint8_t* out, size_t size, uint32_t* flags,
                          nghttp2_data_source* source, void*) {
    auto* body = static_cast<Body*>(source->ptr);
    const size_t n = std::min(size, body->left.size());
    if (n == 0 && !body->end) return NGHTTP2_ERR_DEFERRED;
    std::copy_n(body->left.begin(), n, out);
    body->left.erase(0, n);
    if (body->left.empty() && body->end) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(n);
  }
  nghttp2_session* session_ = nullptr;
  std::vector<std::unique_ptr<Body>> bodies_;
};

}  // namespace kvorum::http
