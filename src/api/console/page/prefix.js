// One prefix: size, quotas, changes and actions.

import { goToOverview } from './address.js';
import { Changes } from './changes.js';
import { h } from './dom.js';
import { exportPrefix } from './export.js';
import { number, size } from './format.js';
import { deletePrefix } from './key_actions.js';
import { mayWrite } from './live.js';
import { Quotas } from './quotas.js';
import { t } from './text.js';
import { measure, measuredHeading, usageList } from './usage.js';
import { loaded, View } from './view.js';
import { button, definitions, iconButton, keyName } from './widgets.js';

const BIGGEST = 10;

export class PrefixView extends View {
  /** An empty prefix stands for all keys. */
  constructor(prefix) {
    super();
    this.prefix = prefix;
    this.usage = this.source((signal) => measure(prefix, signal), { isCostly: true, follows: ({ key }) => key.startsWith(prefix) });
    this.quotas = this.own(new Quotas());
    this.changes = this.own(new Changes(prefix));
  }

  sizes(usage) {
    return [
      definitions('figures', [[t('Keys'), number(usage.keys)], [t('Size'), size(usage.bytes)], [t('History'), size(usage.historyBytes)]]),
      usage.children.length > 0 && h('section', {}, measuredHeading(t('Largest prefixes and keys'), this.usage), usageList(usage, BIGGEST)),
    ];
  }

  render() {
    const { prefix } = this;
    return h('article', { class: 'overview prefix' },
      h('header', { class: 'key-header' },
        iconButton('back', t('Back'), goToOverview, { class: 'icon-button only-narrow' }),
        h('h1', {}, prefix === '' ? t('All keys') : keyName(prefix)),
        h('div', { class: 'actions' },
          button(t('Export…'), () => exportPrefix(prefix), { name: 'download' }),
          mayWrite(prefix) && button(t('Undo…'), () => this.changes.undo(), { name: 'undo' }),
          mayWrite(prefix) && prefix !== '' && iconButton('trash', t('Delete…'), () => deletePrefix(prefix)))),
      loaded(this.usage, (usage) => this.sizes(usage)), this.quotas.render(prefix, this.usage.value), this.changes.render());
  }
}
