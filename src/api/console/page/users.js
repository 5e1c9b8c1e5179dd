// Users, roles and permissions.

import { call, endOf, fromBase64, fromText, toBase64 } from './api.js';
import { button, commandLine, explain, field, fill, h, icon, iconButton, nothing, openDialog, openMenu, toast, submitButton, table, tag } from './dom.js';
import { keyCommand, nameCommand } from './format.js';
import { refreshSession, state } from './live.js';
import { t } from './text.js';
import { rangeText } from './watches.js';

const ROOT = 'root';

const nameInput = (value = '') => h('input', { autocomplete: 'off', spellcheck: 'false', autocapitalize: 'off', required: true, autofocus: true, value });
const passwordInput = () => h('input', { type: 'password', autocomplete: 'new-password', required: true });

const ACCESS = { READ: t('read'), WRITE: t('write'), READWRITE: t('read and write') };

function revokeCommand(role, range) {
  const key = fromBase64(range.key);
  const end = fromBase64(range.range_end);
  const command = (flag, ...keys) => keyCommand(`role revoke-permission${flag}`, fromText(role), ...keys);
  if (end === '') return command('', key);
  if (end === '\0') return command(' --from-key', key === '\0' ? '' : key);
  return end === endOf(key) ? command(' --prefix', key) : command('', key, end);
}

export class Users {
  constructor() {
    this.body = h('div', { class: 'page-body' });
    this.element = h('div', { class: 'page' }, h('header', {}, h('h1', {}, t('Users'))), this.body);
    this.refresh();
  }

  end() {}

  async refresh() {
    const { session } = state;
    if (session.authentication && !session.administrator) {
      fill(this.body, h('section', {},
        h('p', {}, t('You are {name}. You may read:', { name: session.user })),
        h('ul', { class: 'ranges' }, (session.readable ?? []).map((range) => h('li', {}, rangeText(range)))),
        h('p', {}, t('and write:')),
        h('ul', { class: 'ranges' }, (session.writable ?? []).map((range) => h('li', {}, rangeText(range)))),
        h('p', { class: 'soft' }, t('Only administrators can see all users.'))));
      return;
    }
    try {
      const [users, roles] = await Promise.all([
        call('auth/user/list').then(({ users: names = [] }) => Promise.all(names.map(async (name) => ({ name, roles: (await call('auth/user/get', { name })).roles ?? [] })))),
        call('auth/role/list').then(({ roles: names = [] }) => Promise.all(names.map(async (role) => ({ name: role, permissions: (await call('auth/role/get', { role })).perm ?? [] })))),
      ]);
      this.users = users;
      this.roles = roles;
      this.render();
    } catch (error) {
      fill(this.body, nothing(t('Users cannot be shown'), explain(error)));
    }
  }

  /** A dialog whose work is followed by a fresh list. */
  ask(title, content, label, work, danger = false) {
    openDialog(title, content, {
      actions: [submitButton(label, { danger })],
      submit: async () => {
        await work();
        await this.refresh();
      },
    });
  }

  render() {
    const isOn = state.session.authentication ?? false;
    const userRow = (user) => h('tr', {},
      h('td', {}, h('strong', {}, user.name)),
      h('td', { 'data-label': t('Roles') }, h('span', { class: 'tags' }, user.roles.map((role) => tag(role, role === ROOT ? 'accent' : '')), user.roles.length === 0 && h('span', { class: 'soft' }, t('none')))),
      h('td', { class: 'end' }, iconButton('more', t('Actions for {name}', { name: user.name }), ({ currentTarget }) => openMenu(currentTarget, [
        ['users', t('Roles'), () => this.chooseRoles(user)],
        ['edit', t('New password'), () => this.changePassword(user)],
        ['trash', t('Delete'), () => this.deleteUser(user), true],
      ]), { 'aria-haspopup': 'menu' })));
    const roleRow = (role) => h('tr', {},
      h('td', {}, h('strong', {}, role.name)),
      h('td', { 'data-label': t('Keys') }, h('ul', { class: 'ranges' }, role.name === ROOT ? h('li', {}, t('everything')) : role.permissions.map((permission) =>
        h('li', {}, rangeText(permission), ' ', h('span', { class: 'soft' }, ACCESS[permission.permType ?? 'READ']),
          iconButton('close', t('Revoke this permission'), () => this.revoke(role, permission)))), role.name !== ROOT && role.permissions.length === 0 && h('li', { class: 'soft' }, t('none')))),
      h('td', { class: 'end' }, role.name !== ROOT && iconButton('more', t('Actions for {name}', { name: role.name }), ({ currentTarget }) => openMenu(currentTarget, [
        ['plus', t('Give access to more keys'), () => this.grant(role)],
        ['trash', t('Delete'), () => this.deleteRole(role), true],
      ]), { 'aria-haspopup': 'menu' })));
    fill(this.body,
      isOn ? '' : h('div', { class: 'notice' }, icon('warning'), h('div', {},
        h('p', {}, h('strong', {}, t('Anyone who can reach this port can do everything.')), ' ', t('Users and roles have no effect until authentication is on.')),
        h('div', { class: 'actions' }, button(t('Turn authentication on'), () => this.turnOn())))),
      h('section', {}, h('div', { class: 'section-head' }, h('h2', {}, t('Users')), button(t('New user'), () => this.createUser(), { name: 'plus', kind: 'quiet' })),
        this.users.length > 0 ? table([t('Name'), t('Roles'), ''], this.users.map(userRow)) : nothing(t('There are no users'), '')),
      h('section', {}, h('div', { class: 'section-head' }, h('h2', {}, t('Roles')), button(t('New role'), () => this.createRole(), { name: 'plus', kind: 'quiet' })),
        this.roles.length > 0 ? table([t('Name'), t('Keys'), ''], this.roles.map(roleRow)) : nothing(t('There are no roles'), t('A role gives its users access to some keys.'))));
  }

  turnOn() {
    const hasRoot = this.users.some((user) => user.name === ROOT);
    const password = passwordInput();
    this.ask(t('Turn authentication on?'), [
      h('p', {}, t('After that, every client has to log in. Create users for your clients first, or they will stop working.')),
      !hasRoot && field(t('Password of root, who can do everything'), password),
      commandLine(`${hasRoot ? '' : 'kvorumctl user add root\nkvorumctl user grant-role root root\n'}kvorumctl auth enable`),
    ], t('Turn on'), async () => {
      if (!hasRoot) await call('auth/user/add', { name: ROOT, password: password.value });
      if (!this.roles.some((role) => role.name === ROOT)) await call('auth/role/add', { name: ROOT });
      if (!this.users.find((user) => user.name === ROOT)?.roles.includes(ROOT)) await call('auth/user/grant', { user: ROOT, role: ROOT });
      await call('auth/enable');
      await refreshSession();
      location.reload();
    });
  }

  rolePicker(chosen) {
    const boxes = this.roles.map((role) => h('input', { type: 'checkbox', value: role.name, checked: chosen.includes(role.name) }));
    const element = h('fieldset', {}, h('legend', { class: 'label' }, t('Roles')), boxes.map((box) => h('label', { class: 'choice' }, box, box.value)),
      boxes.length === 0 && h('p', { class: 'soft' }, t('There are no roles')));
    return { element, chosen: () => boxes.filter((box) => box.checked).map((box) => box.value) };
  }

  createUser() {
    const name = nameInput();
    const password = passwordInput();
    const picker = this.rolePicker([]);
    this.ask(t('New user'), [field(t('Name'), name), field(t('Password'), password), picker.element, commandLine(() => [nameCommand('user add', name.value || 'NAME'), ...picker.chosen().map((role) => nameCommand('user grant-role', name.value || 'NAME', role))].join('\n'), undefined, [name, picker.element])], t('Create'), async () => {
      await call('auth/user/add', { name: name.value, password: password.value });
      for (const role of picker.chosen()) await call('auth/user/grant', { user: name.value, role });
    });
  }

  chooseRoles(user) {
    const picker = this.rolePicker(user.roles);
    const changes = () => [
      ...picker.chosen().filter((role) => !user.roles.includes(role)).map((role) => ['grant', role]),
      ...user.roles.filter((role) => !picker.chosen().includes(role)).map((role) => ['revoke', role]),
    ];
    this.ask(t('Roles of {name}', { name: user.name }), [picker.element, commandLine(() => changes().map(([verb, role]) => nameCommand(`user ${verb}-role`, user.name, role)).join('\n') || nameCommand('user get', user.name), undefined, [picker.element])], t('Save'), async () => {
      for (const [verb, role] of changes()) {
        if (verb === 'grant') await call('auth/user/grant', { user: user.name, role });
        else await call('auth/user/revoke', { name: user.name, role });
      }
    });
  }

  changePassword(user) {
    const password = passwordInput();
    this.ask(t('New password for {name}', { name: user.name }), [field(t('Password'), password), commandLine(nameCommand('user passwd', user.name))], t('Save'), async () => {
      await call('auth/user/changepw', { name: user.name, password: password.value });
      toast(t('The password was changed.'));
    });
  }

  deleteUser(user) {
    this.ask(t('Delete {name}?', { name: user.name }), [h('p', {}, t('Clients that use it lose access immediately.')), commandLine(nameCommand('user delete', user.name))], t('Delete'), () => call('auth/user/delete', { name: user.name }), true);
  }

  createRole() {
    const name = nameInput();
    this.ask(t('New role'), [field(t('Name'), name), commandLine(() => nameCommand('role add', name.value || 'NAME'), undefined, [name])], t('Create'), () => call('auth/role/add', { name: name.value }));
  }

  deleteRole(role) {
    this.ask(t('Delete {name}?', { name: role.name }), [h('p', {}, t('Its users lose the access that it gives them.')), commandLine(nameCommand('role delete', role.name))], t('Delete'), () => call('auth/role/delete', { role: role.name }), true);
  }

  grant(role) {
    const key = h('input', { autocomplete: 'off', spellcheck: 'false', autocapitalize: 'off', autofocus: true });
    const kind = h('select', {}, h('option', { value: 'prefix' }, t('all keys that begin with this')), h('option', { value: 'key' }, t('only this key')));
    const access = h('select', {}, Object.entries(ACCESS).reverse().map(([name, label]) => h('option', { value: name }, label)));
    this.ask(t('Give {name} access to keys', { name: role.name }), [
      field(t('Name'), key), field(t('Which keys'), kind), field(t('Access'), access),
      commandLine(() => nameCommand(`role grant-permission${kind.value === 'prefix' ? ' --prefix' : ''}`, role.name, access.value.toLowerCase(), key.value), undefined, [key, kind, access]),
    ], t('Save'), () => {
      const name = fromText(key.value);
      const isPrefix = kind.value === 'prefix';
      return call('auth/role/grant', {
        name: role.name,
        perm: { permType: access.value, key: toBase64(isPrefix ? name || '\0' : name), range_end: isPrefix ? toBase64(endOf(name)) : '' },
      });
    });
  }

  revoke(role, permission) {
    this.ask(t('Revoke this permission?'), [h('p', {}, rangeText(permission)), commandLine(revokeCommand(role.name, permission))], t('Revoke'),
      () => call('auth/role/revoke', { role: role.name, key: permission.key, range_end: permission.range_end ?? '' }), true);
  }
}
