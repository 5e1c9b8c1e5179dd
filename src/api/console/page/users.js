// Users, roles and permissions.

import { call, mapLimited } from './api.js';
import { h } from './dom.js';
import { sources, state } from './live.js';
import { menuButton } from './menu.js';
import { t } from './text.js';
import * as actions from './user_actions.js';
import { loaded, page, View } from './view.js';
import { rangeText } from './watches.js';
import { button, icon, iconButton, nothing, table, tag, visibleUser } from './widgets.js';

const EVERY_MS = 5000;

const { ACCESS, ROOT } = actions;

/** Leaves out a user or role that is deleted between the list and the details. */
async function loadEach(names, load) {
  const found = await mapLimited(names ?? [], (name) => load(name).catch((error) => {
    if (!/name not found/.test(error.message)) throw error;
  }));
  return found.filter(Boolean);
}

/** Each read of a user or role is a Raft entry, so only the auth revision is polled. */
async function loadDirectory(signal, previous) {
  if (!state.session.administrator) return { users: [], roles: [] };
  const ask = (path, body) => call(`auth/${path}`, body, { signal });
  const { authRevision: revision = '0' } = await ask('status');
  if (revision === previous?.revision) return previous;
  return {
    revision,
    users: await loadEach((await ask('user/list')).users, async (name) => ({ name, roles: (await ask('user/get', { name })).roles ?? [] })),
    roles: await loadEach((await ask('role/list')).roles, async (name) => ({ name, permissions: (await ask('role/get', { role: name })).perm ?? [] })),
  };
}

const none = (element) => h(element, { class: 'soft' }, t('none'));

function ownRights({ user, readable = [], writable = [] }) {
  const list = (ranges) => h('ul', { class: 'ranges' }, ranges.map((range) => h('li', {}, rangeText(range))), ranges.length === 0 && none('li'));
  return h('section', {},
    h('p', {}, t('You are {name}. You may read:', { name: visibleUser(user) })), list(readable),
    h('p', {}, t('and write:')), list(writable),
    h('p', { class: 'soft' }, t('Only administrators can see all users.')));
}

const sectionHead = (title, label, action) =>
  h('div', { class: 'section-head' }, h('h2', {}, title), button(label, action, { name: 'plus', kind: 'quiet' }));

export class Users extends View {
  data = this.source(loadDirectory, { everyMs: EVERY_MS });
  directory = () => this.data.value ?? { users: [], roles: [] };

  userRow(user) {
    const name = visibleUser(user.name);
    return h('tr', { key: user.name },
      h('td', { class: 'wraps' }, h('strong', {}, name)),
      h('td', { 'data-label': t('Roles'), class: 'wraps' },
        h('span', { class: 'tags' }, user.roles.map((role) => tag(visibleUser(role), role === ROOT && 'accent')), user.roles.length === 0 && none('span'))),
      h('td', { class: 'end' }, menuButton(t('Actions for {name}', { name }), () => [
        ['users', t('Roles'), () => actions.chooseRoles(this.directory, user)],
        ['edit', t('New password'), () => actions.changePassword(user)],
        !(user.name === ROOT && state.session.authentication) && ['trash', t('Delete'), () => actions.deleteUser(user), true],
      ])));
  }

  roleRow(role) {
    const name = visibleUser(role.name);
    const revoke = ({ currentTarget }, permission) => {
      // The dialog gives the focus back to this button, which outlives the permission.
      currentTarget.closest('tr').querySelector('[aria-haspopup]').focus();
      actions.revoke(role, permission);
    };
    const permissionItem = (permission) => h('li', { key: `${permission.key} ${permission.range_end}` },
      rangeText(permission), ' ', h('span', { class: 'soft' }, ACCESS[permission.permType ?? 'READ']),
      iconButton('close', t('Revoke this permission'), (event) => revoke(event, permission)));
    return h('tr', { key: role.name },
      h('td', { class: 'wraps' }, h('strong', {}, name)),
      h('td', { 'data-label': t('Keys'), class: 'wraps' }, h('ul', { class: 'ranges' },
        role.name === ROOT ? h('li', {}, t('everything')) : role.permissions.length === 0 ? none('li') : role.permissions.map(permissionItem))),
      h('td', { class: 'end' }, role.name !== ROOT && menuButton(t('Actions for {name}', { name }), () => [
        ['plus', t('Give access to more keys'), () => actions.grant(this.directory, role)],
        ['trash', t('Delete'), () => actions.deleteRole(this.directory, role), true],
      ])));
  }

  lists({ users, roles }) {
    return [
      !state.session.authentication && !sources.session.isOld && h('div', { class: 'notice' }, icon('warning'), h('div', {},
        h('p', {}, h('strong', {}, t('Anyone who can reach this port can do everything.')), ' ', t('Users and roles have no effect until authentication is on.')),
        h('div', { class: 'actions' }, button(t('Turn authentication on'), () => actions.turnAuthenticationOn(this.directory))))),
      h('section', { class: 'users' }, sectionHead(t('Users'), t('New user'), () => actions.createUser(this.directory)),
        users.length > 0 ? table([t('Name'), t('Roles'), ''], users.map((user) => this.userRow(user))) : nothing(t('There are no users'), '')),
      h('section', { class: 'roles' }, sectionHead(t('Roles'), t('New role'), actions.createRole),
        roles.length > 0 ? table([t('Name'), t('Keys'), ''], roles.map((role) => this.roleRow(role)))
          : nothing(t('There are no roles'), t('A role gives its users access to some keys.'))),
    ];
  }

  render() {
    return page(t('Users'), {},
      state.session.administrator ? loaded(this.data, (directory) => this.lists(directory), t('Users cannot be shown')) : ownRights(state.session));
  }
}
