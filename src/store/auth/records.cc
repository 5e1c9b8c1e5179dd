#include "store/auth/records.h"

#include "base/wire.h"

namespace kvorum::auth {
namespace {

using wire::Field;
using wire::Reader;
using wire::Type;

void AppendText(std::string& out, uint32_t field, std::string_view text) {
  if (!text.empty()) wire::AppendBytes(out, field, text);
}

/// Calls `take(field)` for each field. `take` returns false if the field has the wrong type.
template <typename Take>
bool Scan(std::string_view encoded, Take take) {
  Reader reader(encoded);
  for (Field field; reader.Next(&field);) {
    if (!take(field)) return false;
  }
  return reader.ok();
}

bool TakeText(const Field& field, std::string* out) {
  *out = field.bytes;
  return field.type == Type::kLength;
}

}  // namespace

Bytes Encode(const User& user) {
  std::string out;
  AppendText(out, 1, user.name);
  AppendText(out, 2, user.password);
  for (const std::string& role : user.roles) wire::AppendBytes(out, 3, role);
  if (user.no_password) {
    std::string options;
    if (*user.no_password) wire::AppendUint(options, 1, 1);
    wire::AppendBytes(out, 4, options);
  }
  return Bytes::Copy(out);
}

Bytes Encode(const Role& role) {
  std::string out;
  AppendText(out, 1, role.name);
  for (const Permission& permission : role.permissions) wire::AppendBytes(out, 2, Encode(permission));
  return Bytes::Copy(out);
}

std::string Encode(const Permission& permission) {
  std::string out;
  if (permission.type != 0) wire::AppendUint(out, 1, static_cast<uint64_t>(int64_t{permission.type}));
  AppendText(out, 2, permission.key);
  AppendText(out, 3, permission.range_end);
  return out;
}

std::optional<User> DecodeUser(std::string_view record) {
  User user;
  const bool ok = Scan(record, [&user](const Field& field) {
    switch (field.number) {
      case 1:
        return TakeText(field, &user.name);
      case 2:
        return TakeText(field, &user.password);
      case 3:
        return TakeText(field, &user.roles.emplace_back());
      case 4:
        user.no_password = user.no_password.value_or(false);
        return field.type == Type::kLength && Scan(field.bytes, [&user](const Field& option) {
                 if (option.number != 1) return true;
                 user.no_password = option.varint != 0;
                 return option.type == Type::kVarint;
               });
      default:
        return true;
    }
  });
  return ok ? std::optional(std::move(user)) : std::nullopt;
}

std::optional<Role> DecodeRole(std::string_view record) {
  Role role;
  const bool ok = Scan(record, [&role](const Field& field) {
    if (field.number == 1) return TakeText(field, &role.name);
    if (field.number != 2) return true;
    std::optional<Permission> permission = DecodePermission(field.bytes);
    if (field.type != Type::kLength || !permission) return false;
    role.permissions.push_back(*std::move(permission));
    return true;
  });
  return ok ? std::optional(std::move(role)) : std::nullopt;
}

std::optional<Permission> DecodePermission(std::string_view encoded) {
  Permission permission;
  const bool ok = Scan(encoded, [&permission](const Field& field) {
    switch (field.number) {
      case 1:
        permission.type = static_cast<int32_t>(field.varint);
        return field.type == Type::kVarint;
      case 2:
        return TakeText(field, &permission.key);
      case 3:
        return TakeText(field, &permission.range_end);
      default:
        return true;
    }
  });
  return ok ? std::optional(std::move(permission)) : std::nullopt;
}

}  // namespace kvorum::auth
