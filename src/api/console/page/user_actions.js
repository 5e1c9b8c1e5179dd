// Dialogs for users, roles and permissions. `directory()` returns the current { users, roles }.

import { call, endOf, fromBase64, fromText, rangeOf, toBase64 } from './api.js';
import { openDialog } from './dialog.js';
import { h } from './dom.js';
import { keyCommand, nameCommand } from './format.js';
import { toast } from './messages.js';
import { t } from './text.js';
import { rangeText } from './watches.js';
import { checkbox, field, select, textInput, visibleText, warning } from './widgets.js';

export const ROOT = 'root';
export const ACCESS = { READ: t('read'), WRITE: t('write'), READWRITE: t('read and write') };

const passwordField = (label, values) => field(label, textInput(values, 'password', { type: 'password', autocomplete: 'new-password' }));
const names = (values) => Object.fromEntries(Object.entries(values).map(([name, text]) => [name, visibleText(text)]));

// Effects for openDialog.

const addUser = (name, password) => ({
  text: t('Create the user {name}.', names({ name })), command: nameCommand('user add', name), run: () => call('auth/user/add', { name, password }),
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
    all.map((role) => checkbox(visibleText(role), chosen.has(role), (isOn) => chosen[isOn ? 'add' : 'delete'](role), { key: role })),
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
      check: () => checkRoles([...chosen]),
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

export function changePassword({ name }) {
  const values = { password: '' };
  openDialog(t('New password for {name}', names({ name })), () => ({
    content: passwordField(t('Password'), values),
    effects: [{ text: t('All logins of {name} end.', names({ name })) }],
    command: nameCommand('user passwd', name),
    label: t('Save'),
    submit: async () => {
      await call('auth/user/changepw', { name, password: values.password });
      toast(t('The password was changed.'));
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

/** All keys have to be chosen by name, so that an empty field grants nothing. */
export function grant(role) {
  const values = { key: '', kind: 'prefix', access: 'READ' };
  const kinds = { prefix: t('all keys that begin with this'), key: t('only this key'), all: t('all keys in the cluster') };
  openDialog(t('Give {name} access to keys', names({ name: role.name })), () => {
    const { kind, access } = values;
    const key = kind === 'all' ? '' : fromText(values.key);
    const range = kind === 'key' ? { key: toBase64(key) } : rangeOf(key);
    const isComplete = kind === 'all' || key !== '';
    return {
      content: [
        kind !== 'all' && field(t('Key or prefix'), textInput(values, 'key')),
        field(t('Which keys'), select(values, 'kind', kinds)), field(t('Access'), select(values, 'access', ACCESS)),
      ],
      effects: [isComplete && {
        text: [t('New permission: {access} for', { access: ACCESS[access] }), ' ', rangeText(range)],
        command: keyCommand(`role grant-permission${kind === 'key' ? '' : ' --prefix'}`, fromText(role.name), access.toLowerCase(), key),
        run: () => call('auth/role/grant', { name: role.name, perm: { permType: access, ...range } }),
      }],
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
 * The API does not tell whether root has a password, and cannot give one to a user who was created without. So root is
 * created anew, unless the user vouches for root's login.
 */
export function turnAuthenticationOn(directory) {
  const values = { password: '' };
  let keepsLogin = false;
  openDialog(t('Turn authentication on?'), () => {
    const { users, roles } = directory();
    const root = users.find(({ name }) => name === ROOT);
    const isKept = Boolean(root) && keepsLogin;
    const granted = isKept ? [ROOT].filter((role) => !root.roles.includes(role)) : [...new Set([ROOT, ...(root?.roles ?? [])])];
    return {
      content: [
        h('p', {}, t('After that, every client has to log in. Create users for your clients first, or they will stop working.')),
        root && warning(t('The user root may have no password. Then nobody can log in as root without a client certificate.')),
        !isKept && passwordField(t('Password of root, who can do everything'), values),
        root && checkbox(t('Keep root as it is: I have its password or a certificate'), keepsLogin, (isOn) => (keepsLogin = isOn)),
      ],
      effects: [
        root && !isKept && removeUser(ROOT, t('Delete the user root, with its old password.')),
        !isKept && addUser(ROOT, values.password),
        !roles.some(({ name }) => name === ROOT) && addRole(ROOT),
        ...granted.map((role) => grantRole(ROOT, role)),
        { text: t('Turn authentication on.'), command: 'kvorumctl auth enable', run: () => call('auth/enable') },
      ],
      label: t('Turn on'),
    };
  });
}
