package main

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"
)

const (
	rootName             = "root" // of the user and of the role
	maxPasswordBytes     = 72
	maxStablePermissions = 12 // in a role; etcd's sort reorders the ties of longer lists
	hashedPassword       = "hashed"
	passwordHash         = "JDJhJDA0JGFiY2RlZmdoaWprbG1ub3BxcnN0dXUzNjlMWWpKbGVnUWVHRDBDV3NqczU4ZkFTZVBLaldx" // bcrypt, in base64
)

var (
	userNames = []string{"ann", "bob", "client"} // "client" is also the common name of the certificate
	roleNames = []string{"one", "two", "three"}
)

type caller struct {
	name        string
	tokens      [2]string // empty for an anonymous caller
	key, prefix string    // of the token in the metadata
}

func (c caller) context(ctx context.Context, side int) context.Context {
	if c.tokens[side] == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, c.key, c.prefix+c.tokens[side])
}

type users struct {
	isAuthEnabled bool
	root          caller
	logins        map[string]caller // the last login of each user, whose token may have become invalid
	passwords     map[string]string
}

func newUsers() users { return users{logins: map[string]caller{}, passwords: map[string]string{}} }

func (r *run) someCaller() caller {
	if !*withUsers {
		return caller{}
	}
	chosen := r.root
	switch n := r.IntN(20); {
	case n < 1:
		token := pick(&r.generator, "invalid", "invalid.1", "in.valid")
		chosen = caller{name: "invalid token", tokens: [2]string{token, token}}
	case n < 3:
		chosen = caller{}
	case n < 13:
		chosen = r.logins[pick(&r.generator, userNames...)]
	}
	chosen.key, chosen.prefix = pick(&r.generator, "token", "authorization"), pick(&r.generator, "", "Bearer ")
	return chosen
}

// someName is mostly one of `names`, which mostly exist.
func (r *run) someName(names []string) string {
	if r.oneIn(10) || r.isFaulty() {
		return pick(&r.generator, rootName, "", "other")
	}
	return pick(&r.generator, names...)
}

func (r *run) somePassword() string {
	if r.isFaulty() {
		return strings.Repeat("p", maxPasswordBytes+1)
	}
	return pick(&r.generator, "a", "b", "pässword", "", strings.Repeat("p", maxPasswordBytes))
}

// newPassword returns a password to set, and sometimes a hash as well.
func (r *run) newPassword() (password, hash string) {
	password = r.somePassword()
	if len(password) > maxPasswordBytes && r.isAuthEnabled && r.origin.tokens != r.root.tokens {
		r.avoid(rowNotRoot)
		password = "a"
	}
	return password, pick(&r.generator, "", "", passwordHash)
}

func (r *run) authRequest() {
	user, role := r.someName(userNames), r.someName(roleNames)
	r.doOneOf(
		action{12, func() {
			password := r.passwords[user]
			if r.oneIn(4) {
				password = r.somePassword()
			}
			r.login(user, password)
		}},
		action{6, func() {
			request := &pb.AuthUserAddRequest{Name: user, Options: pick(&r.generator, nil, &authpb.UserAddOptions{NoPassword: r.oneIn(4)})}
			request.Password, request.HashedPassword = r.newPassword()
			if request.Password == "" && request.HashedPassword != "" {
				r.avoid(rowNewUserHash)
				request.HashedPassword = ""
			}
			r.addUser(request)
		}},
		action{3, func() { r.changePassword(user) }},
		action{1, func() { r.deleteUser(user) }},
		action{8, func() { r.grantRole(user, role) }},
		action{3, func() {
			exact[pb.AuthUserRevokeRoleResponse](r, pb.Auth_UserRevokeRole_FullMethodName, &pb.AuthUserRevokeRoleRequest{Name: user, Role: role})
		}},
		action{4, func() { r.addRole(role) }},
		action{1, func() {
			exact[pb.AuthRoleDeleteResponse](r, pb.Auth_RoleDelete_FullMethodName, &pb.AuthRoleDeleteRequest{Role: role})
		}},
		action{16, func() { r.grantPermission(role) }},
		action{6, func() { r.revokePermission(role) }},
		action{3, func() { r.getUser(user) }},
		action{3, func() { r.getRole(role) }},
		action{2, r.compareUsers},
		action{weightIf(r.isAuthEnabled, 1), func() { r.tryEnable() }})
}

func (r *run) login(name, password string) caller {
	const method = pb.Auth_Authenticate_FullMethodName
	if password == "" && r.passwords[name] == "" {
		r.avoid(rowEmptyPassword)
		return caller{}
	}
	request := &pb.AuthenticateRequest{Name: name, Password: password}
	responses, ok := unary[pb.AuthenticateResponse](r, method, request)
	if !ok {
		return caller{}
	}
	login := caller{name: name, key: "token"}
	for side, response := range responses {
		login.tokens[side], response.Token = response.Token, "" // random
	}
	expectEqual(r, method, request, responses)
	r.logins[name] = login
	return login
}

func (r *run) addUser(request *pb.AuthUserAddRequest) {
	if exact[pb.AuthUserAddResponse](r, pb.Auth_UserAdd_FullMethodName, request) != nil {
		r.passwords[request.Name] = request.Password
		r.login(request.Name, request.Password)
	}
}

func (r *run) changePassword(name string) {
	if name == rootName && r.isAuthEnabled {
		r.avoid(rowPasswordChange) // root has open watches
		return
	}
	request := &pb.AuthUserChangePasswordRequest{Name: name}
	request.Password, request.HashedPassword = r.newPassword()
	if exact[pb.AuthUserChangePasswordResponse](r, pb.Auth_UserChangePassword_FullMethodName, request) == nil {
		return
	}
	if r.passwords[name] = request.Password; request.Password == "" && request.HashedPassword != "" {
		r.passwords[name] = hashedPassword
	}
	if r.oneIn(2) { // otherwise, later requests have the old token
		r.login(name, r.passwords[name])
	}
}

func (r *run) deleteUser(name string) {
	exact[pb.AuthUserDeleteResponse](r, pb.Auth_UserDelete_FullMethodName, &pb.AuthUserDeleteRequest{Name: name})
}

func (r *run) addRole(name string) {
	exact[pb.AuthRoleAddResponse](r, pb.Auth_RoleAdd_FullMethodName, &pb.AuthRoleAddRequest{Name: name})
}

func (r *run) grantRole(user, role string) {
	exact[pb.AuthUserGrantRoleResponse](r, pb.Auth_UserGrantRole_FullMethodName, &pb.AuthUserGrantRoleRequest{User: user, Role: role})
}

func (r *run) getUser(name string) {
	exact[pb.AuthUserGetResponse](r, pb.Auth_UserGet_FullMethodName, &pb.AuthUserGetRequest{Name: name})
}

func (r *run) getRole(name string) *pb.AuthRoleGetResponse {
	return exact[pb.AuthRoleGetResponse](r, pb.Auth_RoleGet_FullMethodName, &pb.AuthRoleGetRequest{Role: name})
}

func (r *run) permissionsOf(role string) (permissions []*authpb.Permission) {
	r.asRoot(func() { permissions = r.getRole(role).GetPerm() })
	return permissions
}

func (r *run) grantPermission(role string) {
	if role == rootName { // RoleGet hides the permissions of this role
		r.avoid(rowReducePermission)
		return
	}
	existing := r.permissionsOf(role)
	permission := &authpb.Permission{PermType: pick(&r.generator, authpb.Permission_READ, authpb.Permission_WRITE, authpb.Permission_READWRITE)}
	permission.Key, permission.RangeEnd = r.span(3)
	if len(existing) > 0 && r.oneIn(4) {
		other := pick(&r.generator, existing...)
		permission.Key, permission.RangeEnd = other.Key, pick(&r.generator, other.RangeEnd, permission.RangeEnd)
	}
	if r.isMalformed() {
		permission.Key = nil
	}
	keys := map[string]bool{string(permission.Key): true}
	for _, other := range existing {
		keys[string(other.Key)] = true
	}
	if len(existing) >= maxStablePermissions && len(keys) <= len(existing) {
		r.avoid(rowPermissionOrder)
		return
	}
	sameKey := slices.DeleteFunc(existing, func(other *authpb.Permission) bool { return !bytes.Equal(other.Key, permission.Key) })
	for i, other := range sameKey {
		isReduced := other.PermType != permission.PermType && permission.PermType != authpb.Permission_READWRITE
		if i > 0 && isReduced && bytes.Equal(other.RangeEnd, permission.RangeEnd) {
			r.avoid(rowReducePermission)
			return
		}
	}
	if r.isMalformed() {
		permission = nil
	}
	exact[pb.AuthRoleGrantPermissionResponse](r, pb.Auth_RoleGrantPermission_FullMethodName,
		&pb.AuthRoleGrantPermissionRequest{Name: role, Perm: permission})
}

func (r *run) revokePermission(role string) {
	request := &pb.AuthRoleRevokePermissionRequest{Role: role}
	request.Key, request.RangeEnd = r.span(3)
	if existing := r.permissionsOf(role); len(existing) > 0 && !r.oneIn(4) {
		permission := pick(&r.generator, existing...)
		request.Key, request.RangeEnd = permission.Key, permission.RangeEnd
	}
	exact[pb.AuthRoleRevokePermissionResponse](r, pb.Auth_RoleRevokePermission_FullMethodName, request)
}

func (r *run) compareUsers() {
	exact[pb.AuthStatusResponse](r, pb.Auth_AuthStatus_FullMethodName, &pb.AuthStatusRequest{})
	for _, name := range exact[pb.AuthUserListResponse](r, pb.Auth_UserList_FullMethodName, &pb.AuthUserListRequest{}).GetUsers() {
		r.getUser(name)
	}
	for _, name := range exact[pb.AuthRoleListResponse](r, pb.Auth_RoleList_FullMethodName, &pb.AuthRoleListRequest{}).GetRoles() {
		r.getRole(name)
	}
}

// addUsers gives each user a role with some permissions, and enables authentication.
func (r *run) addUsers() {
	r.compareUsers()
	for i, name := range userNames {
		r.deleteUser(name)
		r.addUser(&pb.AuthUserAddRequest{Name: name, Password: name})
		r.addRole(roleNames[i])
		r.grantRole(name, roleNames[i])
		for range 4 {
			r.grantPermission(roleNames[i])
		}
	}
	r.enableAuth()
}

func (r *run) tryEnable() bool {
	return exact[pb.AuthEnableResponse](r, pb.Auth_AuthEnable_FullMethodName, &pb.AuthEnableRequest{}) != nil
}

func (r *run) enableAuth() {
	r.avoid(rowOpenWatch)
	r.closeWatchStreams()
	r.deleteUser(rootName)
	r.tryEnable() // without the user
	r.addUser(&pb.AuthUserAddRequest{Name: rootName, Password: rootName})
	r.tryEnable() // without the role
	r.grantRole(rootName, rootName)
	r.isAuthEnabled = r.tryEnable()
	r.root = r.login(rootName, rootName)
	for _, name := range userNames {
		if !r.oneIn(4) {
			r.login(name, r.passwords[name])
		}
	}
	r.asRoot(r.openWatchStreams)
}

func (r *run) disableAuth() {
	r.asAnybody(func() {
		r.isAuthEnabled = exact[pb.AuthDisableResponse](r, pb.Auth_AuthDisable_FullMethodName, &pb.AuthDisableRequest{}) == nil
	})
}
