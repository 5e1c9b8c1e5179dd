// Dialogs for users, roles and permissions. `directory()` returns the current { users, roles }.

import { call, changeOwnPassword, endOf, fromBase64, fromText, hasLogin, rangeOf, toBase64 } from './api.js';
import { openDialog } from './dialog.js';
import { h } from './dom.js';
import { keyCommand, nameCommand } from './format.js';
import { state } from './live.js';
import { toast } from './messages.js';
import { t } from './text.js';
import { rangeText } from './watches.js';
import { checkbox, field, parseName, select, textInput, visibleUser, warning } from './widgets.js';

export const ROOT = 'root';
export const ACCESS = { READ: t('read'), WRITE: t('write'), READWRITE: t('read and write') };

const MAX_PASSWORD_BYTES = 72; // bcrypt's limit

const passwordField = (label, values) => field(label, textInput(values, 'password', { type: 'password', autocomplete: 'new-password' }));
const names = (values) => Object.fromEntries(Object.entries(values).map(([name, text]) => [name, visibleUser(text)]));

function checkPassword(password) {
  const bytes = fromText(password).length;
  if (bytes > MAX_PASSWORD_BYTES) throw new Error(t('A password can have at most {max} bytes, and this one has {n}.', { max: MAX_PASSWORD_BYTES, n: bytes }));
}

// Effects for openDialog.

const addUser = (name, password) => ({
  text: t('Create the user {name}.', names({ name })), command: nameCommand('user add', name), run: () => call('auth/user/add', { name, password }),
});
const setPassword = (name, password) => ({
  text: t('Change the password of {name}.', names({ name })), command: nameCommand('user passwd', name), run: () => call('auth/user/changepw', { name, password }),
});
const removeUser = (name, text) => ({
  isDeletion: true, text, command: nameCommand('user delete', name), run: () => call('auth/user/delete', { name }),
});
const addRole = (name) => ({
  text: t('Create the role {name}.', names({ name })), command: nameCommand('role add', name), run: () => call('auth/role/add', { name }),
});
const grantRole = (user, role) => ({
  text: t('Give {user} the role {role}.', names({ user, role })), command: nameCommand('user grant-role', user, role),
  run: () => call('auth/user/grant', { user, role }),
});
const revokeRole = (user, role) => ({
  isDeletion: true, text: t('Take the role {role} from {user}.', names({ user, role })), command: nameCommand('user revoke-role', user, role),
  run: () => call('auth/user/revoke', { name: user, role }),
});

/** A chosen role stays in the list after its deletion, so that the choice does not change unnoticed. */
function rolePicker(directory, chosen) {
  const all = [...new Set([...directory().roles.map(({ name }) => name), ...chosen])].sort();
  return h('fieldset', {}, h('legend', { class: 'label' }, t('Roles')),
    all.map((role) => checkbox(visibleUser(role), chosen.has(role), (isOn) => chosen[isOn ? 'add' : 'delete'](role), { key: role })),
    all.length === 0 && h('p', { class: 'soft' }, t('There are no roles')));
}

/** Fails before the first step if a role is gone. The role root can be granted without having been created. */
async function checkRoles(wanted) {
  const { roles = [] } = await call('auth/role/list');
  const missing = wanted.find((role) => role !== ROOT && !roles.includes(role));
  if (missing) throw new Error(t('Nothing was changed, because the role {name} has been deleted.', names({ name: missing })));
}

export function createUser(directory) {
  const values = { name: '', password: '' };
  const chosen = new Set();
  openDialog(t('New user'), () => {
    const name = values.name || 'NAME';
    return {
      content: [field(t('Name'), textInput(values, 'name')), passwordField(t('Password'), values), rolePicker(directory, chosen)],
      effects: [addUser(name, values.password), ...[...chosen].map((role) => grantRole(name, role))],
      label: t('Create'),
      check: () => {
        checkPassword(values.password);
        return checkRoles([...chosen]);
      },
    };
  });
}

export function chooseRoles(directory, user) {
  const chosen = new Set(user.roles);
  openDialog(t('Roles of {name}', names({ name: user.name })), () => {
    // Only the boxes that the user has changed count, so that another administrator's changes stay.
    const { roles: now } = directory().users.find(({ name }) => name === user.name) ?? user;
    const granted = [...chosen].filter((role) => !user.roles.includes(role) && !now.includes(role));
    const revoked = user.roles.filter((role) => !chosen.has(role) && now.includes(role));
    return {
      content: rolePicker(directory, chosen),
      effects: [...granted.map((role) => grantRole(user.name, role)), ...revoked.map((role) => revokeRole(user.name, role))],
      label: t('Save'),
      check: () => checkRoles(granted),
    };
  });
}

/**
 * Whether a new password works, or null if that is unknown. The API accepts and ignores the password of a user who was created
 * without one. Only a login reveals that, and only while authentication is on.
 */
function isPasswordUsable(name, password) {
  return call('auth/authenticate', { name, password }).then(() => true, (error) => (/no password user/.test(error.message) ? false : null));
}

export function changePassword({ name }) {
  const values = { password: '' };
  openDialog(t('New password for {name}', names({ name })), () => ({
    content: passwordField(t('Password'), values),
    effects: [{ text: t('All logins of {name} end.', names({ name })) }],
    command: nameCommand('user passwd', name),
    label: t('Save'),
    check: () => checkPassword(values.password),
    submit: async () => {
      const { password } = values;
      const isOwn = hasLogin() && name === state.session.user;
      await (isOwn ? changeOwnPassword(name, password) : setPassword(name, password).run());
      const isUsable = isOwn || await isPasswordUsable(name, password);
      if (isUsable === false) throw new Error(t('{name} was created without a password, and can log in only with a certificate. To set a password, create the user again.', names({ name })));
      toast(isUsable ? t('The password was changed.') : t('The password could not be tested. It has no effect if {name} was created without a password.', names({ name })));
    },
  }));
}

export function deleteUser({ name }) {
  openDialog(t('Delete {name}?', names({ name })), () => ({
    effects: [removeUser(name, t('Clients that use it lose access immediately.'))], label: t('Delete'), danger: true,
  }));
}

export function createRole() {
  const values = { name: '' };
  openDialog(t('New role'), () => ({ content: field(t('Name'), textInput(values, 'name')), effects: [addRole(values.name || 'NAME')], label: t('Create') }));
}

export function deleteRole(directory, { name }) {
  openDialog(t('Delete {name}?', names({ name })), () => {
    const users = directory().users.filter(({ roles }) => roles.includes(name)).map((user) => fromText(user.name));
    return {
      effects: [{
        isDeletion: true, text: users.length > 0 ? t('These users lose the access that the role gives them:') : t('No user has this role.'), keys: users,
        command: nameCommand('role delete', name), run: () => call('auth/role/delete', { role: name }),
      }],
      label: t('Delete'),
      danger: true,
    };
  });
}

/** A grant replaces the role's permission for the same range, so the grant has to include the access that the role has there. */
function combinedAccess(permissions, range, access) {
  const isSame = ({ key, range_end: end = '' }) => key === range.key && end === (range.range_end ?? '');
  return permissions.filter(isSame).every(({ permType = 'READ' }) => permType === access) ? access : 'READWRITE';
}

/** All keys have to be chosen by name, so that an empty field grants nothing. */
export function grant(directory, role) {
  const values = { key: '', kind: 'prefix', access: 'READ' };
  const kinds = { prefix: t('all keys that begin with this'), key: t('only this key'), all: t('all keys in the cluster') };
  openDialog(t('Give {name} access to keys', names({ name: role.name })), () => {
    const { kind, access: wanted } = values;
    const key = kind === 'all' ? '' : parseName(values.key);
    const range = kind === 'key' ? { key: toBase64(key) } : rangeOf(key);
    const isComplete = kind === 'all' || key !== '';
    const access = combinedAccess((directory().roles.find(({ name }) => name === role.name) ?? role).permissions, range, wanted);
    return {
      content: [
        kind !== 'all' && field(t('Key or prefix'), textInput(values, 'key')),
        field(t('Which keys'), select(values, 'kind', kinds)), field(t('Access'), select(values, 'access', ACCESS)),
      ],
      effects: [isComplete && {
        text: [t('New permission: {access} for', { access: ACCESS[access] }), ' ', rangeText(range)],
        command: keyCommand(`role grant-permission${kind === 'key' ? '' : ' --prefix'}`, fromText(role.name), access.toLowerCase(), key),
        run: () => call('auth/role/grant', { name: role.name, perm: { permType: access, ...range } }),
      }, isComplete && access !== wanted && { text: t('This includes the access that the role already has to these keys.') }],
      check: async () => {
        const { perm = [] } = await call('auth/role/get', { role: role.name });
        if (combinedAccess(perm, range, wanted) !== access) throw new Error(t('Nothing was changed, because the role was changed in the meantime. Check it again.'));
      },
      label: t('Save'),
      danger: kind === 'all',
    };
  });
}

function revokeCommand(role, range) {
  const key = fromBase64(range.key);
  const end = fromBase64(range.range_end);
  const command = (flag, ...keys) => keyCommand(`role revoke-permission${flag}`, fromText(role), ...keys);
  if (end === '') return command('', key);
  if (end === '\0') return command(' --from-key', key === '\0' ? '' : key);
  return end === endOf(key) ? command(' --prefix', key) : command('', key, end);
}

export function revoke(role, permission) {
  openDialog(t('Revoke this permission?'), () => ({
    effects: [{
      isDeletion: true, text: [t('{name} loses the access to', names({ name: role.name })), ' ', rangeText(permission)], command: revokeCommand(role.name, permission),
      run: () => call('auth/role/revoke', { role: role.name, key: permission.key, range_end: permission.range_end ?? '' }),
    }],
    label: t('Revoke'),
    danger: true,
  }));
}

/**
 * The API does not tell whether root has a password, and cannot give one to a user who was created without. A wrong guess would
 * lock everybody out, so the user has to choose what happens to an existing root.
 */
export function turnAuthenticationOn(directory) {
  const values = { root: '', password: '' };
  const choices = {
    '': '',
    change: t('has a password: change it'),
    keep: t('has a password or certificate that I can use: keep it'),
    recreate: t('may have no password: delete the user and create it again'),
  };
  let rolesToRestore = []; // of the deleted root, for another attempt after a failure
  openDialog(t('Turn authentication on?'), () => {
    const { users, roles } = directory();
    const exists = (role) => roles.some(({ name }) => name === role);
    const root = users.find(({ name }) => name === ROOT);
    const isNew = !root || values.root === 'recreate';
    const hasPassword = isNew || values.root === 'change';
    const wanted = [...new Set([ROOT, ...(root?.roles ?? []), ...rolesToRestore.filter(exists)])];
    const deletion = t('Delete the user root, which has the roles: {roles}.', names({ roles: root?.roles.join(', ') || t('none') }));
    return {
      content: [
        h('p', {}, t('After that, every client has to log in. Create users for your clients first, or they will stop working.')),
        root && warning(t('The user root may have no password. Then a password change has no effect, and nobody can log in as root without a client certificate.')),
        root && field(t('The user root'), select(values, 'root', choices, { required: true })),
        hasPassword && passwordField(t('Password of root, who can do everything'), values),
      ],
      effects: [
        // Before a deletion, this step proves that the cluster accepts the password.
        root && hasPassword && setPassword(ROOT, values.password),
        root && isNew && removeUser(ROOT, deletion),
        isNew && addUser(ROOT, values.password),
        !exists(ROOT) && addRole(ROOT),
        ...wanted.filter((role) => isNew || !root.roles.includes(role)).map((role) => grantRole(ROOT, role)),
        { text: t('Turn authentication on.'), command: 'kvorumctl auth enable', run: () => call('auth/enable') },
      ],
      label: t('Turn on'),
      check: () => {
        if (hasPassword) checkPassword(values.password);
        if (isNew) rolesToRestore = wanted;
      },
    };
  });
}
